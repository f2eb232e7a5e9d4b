//! Backup and restore of the replicated store and all operator data. `rollcall_transfer::backup` has the form of the lines.

mod credentials;
#[cfg(test)]
mod every_kind_tests;
pub mod restore;
pub mod save;
