//! Sites: their administration, the drain of a namespace, and in `polls` the exchange of lists.

pub mod administration;
mod checks;
pub(crate) mod drained_calls;
mod drains;
pub(crate) mod polls;
pub mod report;

pub use drains::{drained_calls, end_drain, list_drains, set_drain};
pub use polls::{Accepted, EncodedLists, respond_to_poll, save_lists, save_lists_in};
