//! Levels, timestamps and escaping of the log.

pub mod escaping;
pub mod levels;
pub mod program_target;
pub mod timestamps;
