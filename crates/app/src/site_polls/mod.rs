//! The I/O of the polls between sites, at both ends. `rollcall_sites` makes the decisions.

mod files;
mod former_names;
mod polling;
mod probing;
mod requests;
mod responses;
mod source;
pub(crate) mod state;
mod vouching;

pub use files::{save, save_in};
pub use former_names::respond;
pub(crate) use polling::follow_rows;
pub(crate) use probing::{check_url, probe};
pub use responses::{Accepted, EncodedLists, respond_with};
pub(crate) use source::shown_state;
pub(crate) use vouching::watch_import;
