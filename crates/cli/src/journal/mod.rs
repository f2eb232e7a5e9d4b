//! The commands that read the event journal.

pub(crate) mod events;
pub(crate) mod why;
mod wording;

use clap::Command;

/// Describes the commands.
pub(crate) fn describe() -> impl Iterator<Item = Command> {
    events::describe().into_iter().chain([why::describe()])
}
