//! A change that is saved to a file, and merged into another namespace or cluster.
//!
//! | file | contents |
//! |---|---|
//! | [`file`](mod@file) | writes and reads the file |
//! | [`merge`] | what its change of one configuration does to the target |

pub mod file;
pub mod merge;
#[cfg(test)]
mod tests;
