//! reading

pub(crate) mod changed_keys;
pub mod compare;
pub(crate) mod disk_reads;
pub mod fetches;
pub(crate) mod filter;
pub mod list;
pub mod listeners;
mod merge;
mod poll_succession;
pub mod take_over;
pub mod texts;
