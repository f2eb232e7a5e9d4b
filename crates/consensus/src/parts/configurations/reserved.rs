//! Groups whose names begin with `~`. No API accepts such a name, so features keep their own data there, such as skills.
//!
//! They differ from ordinary configurations in three ways, on which all members must agree.
//! The history keeps no former text of them, or a few uploads of 4 MiB would push out what an `undo` of others needs. Their entries
//! are evicted first. And a rule refuses each write, because no proposal and no rollout can carry one.

use super::Key;

/// The first character of a reserved group.
pub const PREFIX: char = '~';

impl Key {
    /// True for a key in a reserved group.
    pub fn is_reserved(&self) -> bool {
        self.group.starts_with(PREFIX)
    }
}
