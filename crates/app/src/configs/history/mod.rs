//! history

pub(crate) mod eviction;
mod key_history;
mod versions;
