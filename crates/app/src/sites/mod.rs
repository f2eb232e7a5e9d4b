//! The administration of sites. `site_polls` reads them.

pub mod administration;
mod checks;
mod drains;
pub mod report;

pub use drains::{end_drain, list_drains, set_drain};
