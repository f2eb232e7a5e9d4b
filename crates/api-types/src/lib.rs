//! Requests and responses of the native API, `/rollcall/v1/`.
//!
//! Each area declares its endpoints once, with [`endpoints!`]. The routes of the server, the OpenAPI document and the
//! calls of the command line all follow from these declarations. Doc comments become the descriptions in the document.

pub mod administration;
pub mod ai;
pub mod artifacts;
pub mod bridge;
pub mod changes;
mod cold_sort;
mod condition;
pub mod configurations;
mod consistency;
pub mod drains;
pub mod endpoint;
mod error;
mod error_detail;
pub mod events;
pub mod fallbacks;
mod may;
mod names;
pub mod naming;
pub mod openapi;
mod page;
pub mod query;
pub mod review;
pub mod rollouts;
mod scalars;
pub mod secrets;
mod short_list;
pub mod site_polls;
pub mod sites;
mod sorting;
pub mod webhooks;

pub use cold_sort::ColdSort;
pub use condition::{Conditional, Etag};
pub use consistency::Consistency;
pub use endpoint::{Endpoint, EventStream, Json, JsonLines, NoQuery, Nothing, Zip};
pub use error::{ApiError, ErrorCode};
pub use error_detail::{ErrorDetail, ItemKind};
pub use may::May;
pub use names::{DEFAULT_GROUP, DEFAULT_NAMESPACE, InNamespace, Name, default_group, default_namespace};
pub use page::{Cursor, Limit, MissingMember, MissingReason, Page, Paging};
pub use scalars::{Span, Time, U64, ValueError};
pub use sorting::Sort;

/// The header in which a failed readiness check says why the node is unready.
pub const UNREADY_HEADER: &str = "rollcall-unready";
