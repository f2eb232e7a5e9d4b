//! HTTP requests between members: forwarded writes, and questions for paths of the main port.

pub(crate) mod forward_framing;
pub(crate) mod forwarded_writes;
pub(crate) mod questions;
pub(crate) mod received_writes;
pub mod signed_requests;
