//! The disk snapshot of ephemeral instances (setting `ephemeral_copy`): when it is written and read, and its metrics.
//!
//! A separate thread writes and reads the files, so a slow disk delays no request. If the snapshot cannot be read, the node
//! starts without it, does not change it, and writes a warning to the log.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use rollcall_core::{Count, Millis};
use rollcall_platform::metrics::Sources;
use tracing::{info, warn};

use crate::disk::snapshot_files::DiskSnapshotFiles;
use crate::disk::snapshot_format::DiskSnapshotError;
use crate::node_driver::NodeDriver;

/// Longest time to write a snapshot. After this time, the disk hangs or is far too slow.
const WRITE_TIMEOUT: Millis = Millis::secs(30);

/// The files, and the results of the last writes.
#[derive(Debug)]
pub struct DiskSnapshot {
    path: PathBuf,
    files: Mutex<DiskSnapshotFiles>,
    /// True when the node has never run with this directory before.
    is_first_run: bool,
    /// Monotonic time of the last disk snapshot that was written, in milliseconds; 0 before the first.
    written_at: AtomicU64,
    size: AtomicU64,
    failures: Count,
    pace: Mutex<Pace>,
}

/// State of the writing.
#[derive(Debug, Default)]
struct Pace {
    /// Time when the current write began.
    since: Option<Millis>,
    /// True when the last write failed.
    has_failed: bool,
}

impl Pace {
    fn is_failing(&self, now: Millis) -> bool {
        self.has_failed || self.since.is_some_and(|since| now.since(since) > WRITE_TIMEOUT)
    }
}

impl DiskSnapshot {
    /// The disk snapshot in the file `path`, whose directory exists. `is_first_run`: the node has never run with this directory
    /// before.
    pub fn new(path: PathBuf, is_first_run: bool) -> Self {
        DiskSnapshot {
            files: Mutex::new(DiskSnapshotFiles::new(path.clone())),
            path,
            is_first_run,
            written_at: AtomicU64::new(0),
            size: AtomicU64::new(0),
            failures: Count::default(),
            pace: Mutex::default(),
        }
    }

    /// Monotonic time of the last disk snapshot that this process wrote; `None` before the first.
    pub fn written_at(&self) -> Option<Millis> {
        Some(Millis(self.written_at.load(Ordering::Relaxed))).filter(|at| at.0 > 0)
    }

    /// Size of the last disk snapshot that this process wrote, in bytes.
    pub fn size(&self) -> u64 {
        self.size.load(Ordering::Relaxed)
    }

    /// True when the last write failed, or when the current write takes longer than [`WRITE_TIMEOUT`].
    pub fn is_failing(&self, now: Millis) -> bool {
        self.pace.lock().is_failing(now)
    }

    /// Brings the disk snapshot up to date, unless the node does not hold everything. Blocks the thread.
    pub fn write(&self, exec: &impl NodeDriver) {
        let mut files = self.files.lock();
        let now = exec.now();
        let snapshots = &exec.node().disk_snapshots;
        let Some(begun) = snapshots.begin(now) else {
            return snapshots.end(false);
        };
        self.pace.lock().since = Some(now.mono);
        let written = files.write(&begun, snapshots.all_parts(), |services| {
            snapshots.parts_of(services)
        });
        let ended = Pace {
            since: None,
            has_failed: written.is_err(),
        };
        let had_failed = std::mem::replace(&mut *self.pace.lock(), ended).has_failed;
        snapshots.end(written.is_ok());
        match written {
            Ok(size) => {
                if had_failed {
                    info!(
                        file = %self.path.display(),
                        "the copy of ephemeral instances is written again"
                    );
                }
                self.size.store(size, Ordering::Relaxed);
                self.written_at.store(now.mono.0, Ordering::Relaxed);
            }
            Err(error) => {
                self.failures.add();
                if !had_failed {
                    warn!(
                        file = %self.path.display(),
                        %error,
                        "the copy of ephemeral instances cannot be written"
                    );
                }
            }
        }
    }

    /// Writes the last disk snapshot of this process. It ends as one file, because earlier releases skip today's file
    /// of changes. The changes come first, as the process may not wait for the rest. Blocks the thread.
    pub fn finish(&self, exec: &impl NodeDriver) {
        self.write(exec);
        if self.files.lock().start_over() {
            self.write(exec);
        }
    }

    /// Passes the disk snapshot to the node if the snapshot is complete and young enough. Blocks the thread.
    pub fn offer(&self, exec: &impl NodeDriver) {
        let file = self.path.display();
        match self.hand_in(exec) {
            Ok(n_parts) => {
                info!(
                    %file,
                    n_parts,
                    "cold start: offering the instances of the copy until their clients return"
                )
            }
            Err(DiskSnapshotError::Io(error)) if error.kind() == io::ErrorKind::NotFound => {
                info!(%file, "cold start without a copy of ephemeral instances");
                if self.is_first_run {
                    return exec.with_node(|node, turn| node.disk_snapshots.has_never_run(turn));
                }
            }
            Err(error) => warn!(
                %file,
                %error,
                "cold start: the copy of ephemeral instances is not used"
            ),
        }
        exec.with_node(|node, turn| node.disk_snapshots.taken(turn));
    }

    fn hand_in(&self, exec: &impl NodeDriver) -> Result<u64, DiskSnapshotError> {
        let files = self.files.lock();
        // Check everything before the node uses any part.
        let (begun, _) = files.read(|_| {})?;
        let now = exec.now();
        if !exec.node().disk_snapshots.open(begun, now) {
            files.read(|part| exec.node().lists.expect_providers(part.services_with_instances()))?;
            return Err(DiskSnapshotError::Old(now.wall.since(begun.wall).0));
        }
        let (_, n_parts) = files.read(|part| {
            exec.with_node(|node, turn| node.disk_snapshots.take(part, turn));
        })?;
        Ok(n_parts)
    }
}

impl DiskSnapshot {
    /// Adds the metrics of the disk snapshot to those of the process.
    pub fn add_metrics(self: &Arc<Self>, sources: &Sources) {
        let snapshot = self.clone();
        sources.add(move |now, out| {
            if let Some(at) = snapshot.written_at() {
                out.gauge(
                    "rollcall_copy_age_seconds",
                    "Age of the last disk snapshot that this process wrote. Missing before the first one, \
                     and without ephemeral_copy",
                    (now.mono.since(at).0 / 1000) as usize,
                );
            }
            out.gauge(
                "rollcall_copy_bytes",
                "Size of the last disk snapshot that this process wrote",
                snapshot.size() as usize,
            );
            out.flag(
                "rollcall_copy_failing",
                "1 after a disk snapshot failed or takes longer than 30 s, until the next one is written",
                snapshot.is_failing(now.mono),
            );
            out.counter(
                "rollcall_copy_failures",
                "Disk snapshots that could not be written",
                &snapshot.failures,
            );
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writing_fails_from_an_error_or_a_long_wait_until_a_snapshot_is_written() {
        let since = |ms| Some(Millis(ms));
        for (since, has_failed, is_failing) in [
            (None, false, false),
            (None, true, true),
            (since(1_000), false, false),
            (since(1_000), true, true),
            (since(999), false, true),
        ] {
            let pace = Pace { since, has_failed };
            assert_eq!(pace.is_failing(Millis(31_000)), is_failing, "{pace:?}");
        }
    }
}
