//! Computes the digests of the state at a checkpoint of the log. Only the view is taken while entries wait; a thread of its own
//! reads the rows.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use rollcall_os::blocking_work::run_blocking;
use tokio::sync::Notify;
use tracing::warn;

use super::database::Database;
use super::disk_rows::{Moment, checksums_of_parts};
use super::redb_file::without_panic;
use crate::digests::Digests;
use crate::tables::RowsError;

/// The newest checkpoint that this process has applied.
#[derive(Default)]
pub(crate) struct Checkpoints {
    /// The view that waits to be read. A later one replaces it.
    pending: Mutex<Option<Moment>>,
    captured: Notify,
    is_closed: AtomicBool,
    /// Held while a view is read.
    reading: Mutex<()>,
    digests: Mutex<Option<Digests>>,
}

impl std::fmt::Debug for Checkpoints {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Checkpoints").finish_non_exhaustive()
    }
}

impl Checkpoints {
    /// The newest digests.
    pub(crate) fn digests(&self) -> Option<Digests> {
        self.digests.lock().clone()
    }

    /// Takes the view of the state right after a checkpoint. Without one, the replica counts as not compared. Blocks.
    pub(super) fn capture(&self, database: &Database) {
        let mut pending = self.pending.lock();
        if !self.is_closed.load(Ordering::Relaxed) {
            *pending = database.view().ok();
        }
        self.captured.notify_one();
    }

    /// Reads the captured views as long as the store runs.
    pub(crate) async fn run(self: Arc<Self>) {
        loop {
            self.captured.notified().await;
            let checkpoints = self.clone();
            if let Ok(Err(error)) = run_blocking(move || checkpoints.read_pending()).await {
                warn!(%error, "cannot read the store, so this replica is not compared");
            }
        }
    }

    fn read_pending(&self) -> Result<(), RowsError> {
        let _reading = self.reading.lock();
        let pending = self.pending.lock().take();
        if let Some(view) = pending {
            let digests = without_panic(|| digests_of(&view))??;
            *self.digests.lock() = Some(digests);
        }
        Ok(())
    }

    /// Waits until no view keeps the files open. Blocks.
    pub(super) fn close(&self) {
        self.is_closed.store(true, Ordering::Relaxed);
        let _reading = self.reading.lock();
        *self.pending.lock() = None;
    }
}

/// The index and the rows come from one view, so they always belong together.
pub(super) fn digests_of(view: &Moment) -> Result<Digests, RowsError> {
    let mut digests = Digests::new(view.reached().0.map_or(0, |last| last.index));
    checksums_of_parts(view, &mut |key, checksum| digests.add(key, checksum))?;
    Ok(digests)
}
