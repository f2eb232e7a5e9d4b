//! A wall clock that a test can set. This needs no root: the process loads a small library (`wall_clock.c`) before the C
//! library. The monotonic clock changes only with [`WallClock::skip`] and [`WallClock::run_for`].

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use anyhow::Result;
use parking_lot::Mutex;
use tempfile::TempDir;

use crate::model::unique;
use crate::preload;

/// Factor by which the monotonic clock slows down. If it stopped, a request that waits for a timer would never end.
const SLOWDOWN: u32 = 20;

/// The pace of the monotonic clock.
#[derive(Debug, Default)]
struct Pace {
    /// The lag while it runs at full speed.
    lag: Duration,
    /// The real time since 1970 at which it slows down.
    runs_until: Option<Duration>,
}

impl Pace {
    fn lag_at(&self, now: Duration) -> Duration {
        let slow = now.saturating_sub(self.runs_until.unwrap_or(now));
        self.lag + slow.saturating_sub(slow / SLOWDOWN)
    }
}

/// The wall clock of some nodes. Clones are the same clock.
#[derive(Clone, Debug)]
pub struct WallClock {
    dir: Arc<TempDir>,
    library: PathBuf,
    file: PathBuf,
    pace: Arc<Mutex<Pace>>,
}

impl WallClock {
    /// Prepares a clock that is right.
    ///
    /// # Errors
    /// There is no C compiler, or no temporary directory.
    pub fn prepare() -> Result<Self> {
        let dir = Arc::new(tempfile::tempdir()?);
        let library = preload::build("wall_clock.c", dir.path())?;
        WallClock::with_library(dir, library)
    }

    /// Prepares an independent clock, without the time for the compiler.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn prepare_another(&self) -> Result<Self> {
        WallClock::with_library(self.dir.clone(), self.library.clone())
    }

    fn with_library(dir: Arc<TempDir>, library: PathBuf) -> Result<Self> {
        let file = dir.path().join(unique("offsets"));
        std::fs::write(&file, [0; 32])?;
        Ok(WallClock {
            dir,
            library,
            file,
            pace: Arc::default(),
        })
    }

    /// Sets the clock so many seconds ahead of the right time, or behind it.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn set_ahead(&self, seconds: i64) -> Result<()> {
        let file = File::options().write(true).open(&self.file)?;
        Ok(file.write_all_at(&seconds.to_ne_bytes(), 0)?)
    }

    /// Lets whole seconds pass at once, also on the monotonic clock. To a running node it looks like a pause of that length.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn skip(&self, time: Duration) -> Result<()> {
        let file = File::options().read(true).write(true).open(&self.file)?;
        let mut skipped = [0; 8];
        file.read_exact_at(&mut skipped, 8)?;
        Ok(file.write_all_at(&(u64::from_ne_bytes(skipped) + time.as_secs()).to_ne_bytes(), 8)?)
    }

    /// Lets the monotonic clock run at full speed for at least this time, and then 20 times more slowly until the next call.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn run_for(&self, time: Duration) -> Result<()> {
        let file = File::options().write(true).open(&self.file)?;
        let mut pace = self.pace.lock();
        let now = UNIX_EPOCH.elapsed()?;
        let lag = pace.lag_at(now);
        let runs_until = pace.runs_until.unwrap_or(now).max(now + time);
        *pace = Pace {
            lag,
            runs_until: Some(runs_until),
        };
        file.write_all_at(&i64::try_from(lag.as_nanos())?.to_ne_bytes(), 16)?;
        Ok(file.write_all_at(&i64::try_from(runs_until.as_nanos())?.to_ne_bytes(), 24)?)
    }

    /// The time that the monotonic clock has lost between the calls of [`WallClock::run_for`].
    pub fn lag(&self) -> Duration {
        self.pace.lock().lag_at(UNIX_EPOCH.elapsed().unwrap_or_default())
    }

    pub(crate) fn put_under(&self, command: &mut Command) {
        preload::add(command, &self.library).env("CLOCK_AHEAD_BY", &self.file);
    }
}
