//! The administration of sites. `site_polls` reads them.

pub mod administration;
mod checks;
pub mod report;
