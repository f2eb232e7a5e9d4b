//! The I/O of the polls between sites, at both ends. `rollcall_sites` makes the decisions.

mod files;
mod polling;
mod probing;
mod requests;
mod responses;
mod source;
pub(crate) mod state;

pub use files::{save, save_in};
pub(crate) use polling::follow_rows;
pub(crate) use probing::{check_url, probe};
pub use responses::respond;
pub(crate) use source::shown_state;
