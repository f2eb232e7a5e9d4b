//! The HTTP API of Nacos, versions 1 to 3, and paths of our own.
//!
//! Each resource has one module. A folder has the common part in `mod.rs`, and in `v1.rs`, `v2.rs` and `v3.rs` what
//! only that version of the API has.
//!
//! | how a request is served | |
//! |---|---|
//! | `handle_request.rs` | reads a request, finds its route, calls `Admission::admit` and the handler |
//! | `route_table/` | the table of all paths; `route.rs` is the form of a row, `router.rs` finds one |
//! | `handler.rs` | a function for a row, with its description |
//! | `request/` | parameters, headers, credentials, the client's address, CORS |
//! | `reply/` | responses and error pages |
//! | `audited.rs` | which requests stand in the audit log |
//! | `request_metrics.rs` | metrics of requests |
//! | `app.rs` | the service and its settings |
//!
//! | resources | |
//! |---|---|
//! | `naming/` | instances, services, clients, switches |
//! | `configs/` | configurations of applications |
//! | `ai/` | MCP servers, agents, prompts and skills |
//! | `namespace/` | namespaces |
//! | `auth/` | logins, users, roles and permissions |
//! | `cluster/` | members, connections, health, metrics and log levels |
//! | `rollcall/` | paths that only this server has |
//! | `console.rs` | the page and the assets of the web console |
//! | `openapi/` | the description of this API |

mod ai;
pub mod allowed_risks;
pub mod app;
pub mod audited;
pub mod auth;
pub(crate) mod cluster;
pub mod configs;
mod console;
mod handle_request;
pub mod handler;
pub mod namespace;
pub(crate) mod naming;
mod openapi;
mod refusals;
pub mod reply;
pub mod request;
pub mod request_metrics;
pub mod rollcall;
pub mod route;
mod route_table;
mod router;
pub mod rule_override;
#[cfg(test)]
pub(crate) mod tests;
