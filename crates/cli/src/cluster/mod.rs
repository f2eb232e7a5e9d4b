//! The commands about the cluster as a whole.

pub(crate) mod members;
pub(crate) mod namespaces;
pub(crate) mod status;
pub(crate) mod switches;

use clap::Command;

/// Describes the commands.
pub(crate) fn describe() -> impl Iterator<Item = Command> {
    [status::describe(), namespaces::describe(), switches::describe()]
        .into_iter()
        .chain(members::describe())
}
