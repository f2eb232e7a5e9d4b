//! Groups whose names begin with `~`. No API accepts such a name, so features keep their own data there, such as skills.
//!
//! They differ from ordinary configurations in three ways, on which all members must agree. So each write has [`LEVEL`].
//! The history keeps no former text of them, or a few uploads of 4 MiB would push out what an `undo` of others needs. Their entries
//! are evicted first. And a rule refuses each write, because no proposal and no rollout can carry one.

use super::{Command, Key};

/// The level of each command that changes a reserved group.
pub const LEVEL: u8 = 11;
/// The first character of a reserved group.
pub const PREFIX: char = '~';

impl Key {
    /// True for a key in a reserved group.
    pub fn is_reserved(&self) -> bool {
        self.group.starts_with(PREFIX)
    }
}

impl Command {
    pub(crate) fn changes_reserved(&self) -> bool {
        match self {
            Command::Publish(publication, _) => publication.key.is_reserved(),
            Command::Remove(key, ..) | Command::Promote(key, ..) => key.is_reserved(),
            Command::Edit(edit) => edit.action.key().is_reserved(),
            Command::Batch(edits, _) | Command::BatchWithInstances(edits, ..) => {
                edits.iter().any(|edit| edit.action.key().is_reserved())
            }
            Command::RuledBatch(edits, ..) | Command::Together(edits, _) => {
                edits.iter().any(|(edit, _)| edit.action.key().is_reserved())
            }
            Command::Complete
            | Command::SetRule(_)
            | Command::SetEnforcingRule(_)
            | Command::RemoveRule(_)
            | Command::Evict(_)
            | Command::Mark(_) => false,
        }
    }
}
