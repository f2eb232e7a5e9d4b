//! The commands about the cluster as a whole.

pub(crate) mod access_log;
pub(crate) mod drain;
pub(crate) mod members;
pub(crate) mod namespaces;
pub(crate) mod problem_words;
pub(crate) mod status;
pub(crate) mod switches;
pub(crate) mod unconfirmed;
mod unready;
