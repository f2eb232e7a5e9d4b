//! copies

pub mod listeners;
pub(crate) mod marks;
pub(crate) mod missing;
pub(crate) mod unconfirmed;
