//! `rollcall config take-over`.
//!
//! | file | contents |
//! |---|---|
//! | `keys.rs` | brings chosen keys of one configuration into another |
//! | `file/` | merges a saved change into a namespace, or into the files of a checkout |

pub(crate) mod file;
pub(super) mod keys;
