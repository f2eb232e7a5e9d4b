//! The names under which release 0.4.0 exported items of this crate, so that programs written against it still compile.

pub use crate::registry::turn::ReplicationLog as Journal;
