//! The `lastRefTime` of one list.

use crate::clock::Millis;

/// The version of a list that was last given out, and its time.
#[derive(Debug, Default)]
pub struct RefTime {
    version: u64,
    time: Millis,
}

impl RefTime {
    /// Follows the list `version`, which callers may have got with this `time`.
    pub fn after(version: u64, time: Millis) -> Self {
        RefTime { version, time }
    }

    /// The `lastRefTime` for a message with the list `version`. The time is not before `wall`, never falls, and rises
    /// with each other version. Go clients ignore a list whose time does not rise.
    pub fn of(&mut self, version: u64, wall: Millis) -> Millis {
        let is_other = std::mem::replace(&mut self.version, version) != version;
        self.time = wall.max(self.time + Millis(is_other.into()));
        self.time
    }
}
