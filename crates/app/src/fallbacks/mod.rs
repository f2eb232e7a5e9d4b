//! The administration of fallback rules. `rollcall_node::fallbacks` applies them.

pub mod administration;
pub(crate) mod checks;
mod report;
