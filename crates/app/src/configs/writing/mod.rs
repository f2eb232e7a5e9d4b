//! writing

pub mod batch;
mod check;
pub(crate) mod delivery_warnings;
pub mod edit;
mod harms;
pub(crate) mod listener_census;
pub mod metadata;
mod promote;
mod publication;
mod rule_checks;
pub(crate) mod submit;
pub(crate) mod syntax_check;
mod unchanged;
mod undo;
