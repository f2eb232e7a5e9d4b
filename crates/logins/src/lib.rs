//! Asks LDAP servers and providers of OpenID Connect who a user is. Knows neither the store nor roles.
//!
//! A login and its check run the same code, which notes each step in a [`Trace`].

pub mod ldap;
pub mod oidc;
mod outcome;
pub mod start_check;

pub use self::outcome::{GroupNeed, Profile, ProviderError, Trace};
