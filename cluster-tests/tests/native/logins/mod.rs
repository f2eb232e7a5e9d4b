//! Logins by LDAP and OIDC: with OpenLDAP, oidc-provider and Keycloak, and with fake servers for what real ones never send.

mod bad_tokens;
mod browser;
#[cfg(feature = "all")]
mod cost;
mod fake_directory;
mod fake_provider;
#[cfg(feature = "all")]
mod keycloak;
#[cfg(feature = "all")]
mod ldap;
#[cfg(feature = "all")]
mod ldap_servers;
mod oidc;
mod settings;
mod steps;
