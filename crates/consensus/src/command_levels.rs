//! Keeps commands out of the log until every member can apply them.
//!
//! A member that meets an unknown command must stop. So each command has a level ([`Command::level`](crate::Command::level)), each member says in
//! its introductions the highest level that it knows, and a write is refused while a member of the group knows less. What
//! members have said last is in the file `levels`, so that a member that is down holds up no write, also after a restart.
//!
//! To add a command, give it the level [`KNOWN`]. Raise that first if a release has it already.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use parking_lot::Mutex;

use crate::identity::{read_framed, write_framed};
use crate::raft_types::NodeId;

/// The level of the previous release. Older members are refused, so commands up to this level wait for nobody, whatever the file
/// says of a member that is down.
pub(crate) const OLDEST: u8 = 12;
/// The highest level that this version knows.
pub(crate) const KNOWN: u8 = 13;

/// Levels by member.
pub(crate) type Levels = BTreeMap<NodeId, u8>;

/// The levels in the file.
#[derive(Debug)]
pub(crate) struct SavedLevels {
    path: PathBuf,
    saved: Mutex<Levels>,
}

impl SavedLevels {
    /// Reads the file in `dir`. A missing or damaged one says nothing: members introduce themselves again. Blocks.
    pub(crate) fn open(dir: &Path) -> SavedLevels {
        let path = dir.join("levels");
        let saved = std::fs::read(&path).ok().and_then(|bytes| read_framed(&bytes));
        SavedLevels {
            path,
            saved: Mutex::new(saved.unwrap_or_default()),
        }
    }

    /// What the file has.
    pub(crate) fn get(&self) -> Levels {
        self.saved.lock().clone()
    }

    /// Replaces the file. Blocks.
    pub(crate) fn save(&self, levels: Levels) -> std::io::Result<()> {
        write_framed(&self.path, &levels)?;
        *self.saved.lock() = levels;
        Ok(())
    }
}
