//! A wall clock that a test can set. This needs no root: the process loads a small library (`wall_clock.c`) before the C
//! library. The monotonic clock moves only with [`WallClock::skip`].

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use tempfile::TempDir;

use crate::preload;

/// The wall clock of some nodes. Clones are the same clock.
#[derive(Clone, Debug)]
pub struct WallClock {
    dir: Arc<TempDir>,
    library: PathBuf,
}

impl WallClock {
    /// Prepares a clock that is right.
    ///
    /// # Errors
    /// There is no C compiler, or no temporary directory.
    pub fn prepare() -> Result<Self> {
        let dir = Arc::new(tempfile::tempdir()?);
        let library = preload::build("wall_clock.c", dir.path())?;
        let clock = WallClock { dir, library };
        std::fs::write(clock.file(), [0; 16])?;
        Ok(clock)
    }

    /// Sets the clock so many seconds ahead of the right time, or behind it.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn set_ahead(&self, seconds: i64) -> Result<()> {
        let file = File::options().write(true).open(self.file())?;
        Ok(file.write_all_at(&seconds.to_ne_bytes(), 0)?)
    }

    /// Lets whole seconds pass at once, also on the monotonic clock. To a running node it looks like a pause of that length.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn skip(&self, time: Duration) -> Result<()> {
        let file = File::options().read(true).write(true).open(self.file())?;
        let mut skipped = [0; 8];
        file.read_exact_at(&mut skipped, 8)?;
        Ok(file.write_all_at(&(u64::from_ne_bytes(skipped) + time.as_secs()).to_ne_bytes(), 8)?)
    }

    fn file(&self) -> PathBuf {
        self.dir.path().join("ahead")
    }

    pub(crate) fn put_under(&self, command: &mut Command) {
        preload::add(command, &self.library).env("CLOCK_AHEAD_BY", self.file());
    }
}
