//! The native API, `/rollcall/v1/`. `rollcall_api_types` declares its endpoints, and each area here has a row for each.
//!
//! It serves operators, and not clients. So it is a crate of its own, which is compiled for size.
//!
//! | file | contents |
//! |---|---|
//! | `serve.rs` | the way of a request: route, query, admission control, audit log, handler |
//! | `table.rs`, `row.rs` | the rows of all areas; the form of a row |
//! | `request.rs`, `payload.rs` | what a handler gets; the bodies of requests and responses |
//! | `failure.rs` | every error in the native form |
//! | `identity.rs`, `cookie.rs` | who the caller is; the cookie of a session |
//! | `naming/`, `events/`, `configurations/`, `administration/`, `bridge.rs`, `fallbacks.rs`, `secrets.rs`, `webhooks.rs` | the handlers |

mod administration;
mod ai;
mod artifacts;
mod bridge;
mod changes;
mod configurations;
mod cookie;
mod events;
mod failure;
mod fallbacks;
mod identity;
mod naming;
pub mod payload;
pub mod request;
mod review;
mod rollouts;
pub mod row;
mod secrets;
mod serve;
mod site_polls;
mod sites;
mod table;
#[cfg(test)]
mod tests;
mod webhooks;

pub use failure::Failure;
pub use payload::{Download, Events, ServerEvent};
pub use request::Request;
pub use row::{Row, row};
pub use serve::Native;
