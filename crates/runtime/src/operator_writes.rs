//! Tells a request whether it has changed operator data, so that it can wait for the disk.

use std::cell::Cell;

tokio::task_local! {
    static HAS_WRITTEN: Cell<bool>;
}

/// Runs `work`. Also returns true if one of its own calls of the node has changed an override or a record.
pub async fn watch<T>(work: impl Future<Output = T>) -> (T, bool) {
    let watched = async { (work.await, HAS_WRITTEN.with(Cell::get)) };
    HAS_WRITTEN.scope(Cell::new(false), watched).await
}

/// The result of work that another thread has done for a task.
#[derive(Debug)]
pub struct DoneApart<T>(T, bool);

/// Runs `work` on the present thread, for a task that waits for it.
pub fn apart<T>(work: impl FnOnce() -> T) -> DoneApart<T> {
    HAS_WRITTEN.sync_scope(Cell::new(false), || {
        DoneApart(work(), HAS_WRITTEN.with(Cell::get))
    })
}

impl<T> DoneApart<T> {
    /// The result. The changes of the work now count as those of the present task.
    pub fn take(self) -> T {
        if self.1 {
            note();
        }
        self.0
    }
}

/// Notes such a change by the present task.
#[cold]
pub(crate) fn note() {
    let _ = HAS_WRITTEN.try_with(|has| has.set(true)); // Timers change operator data too, and nobody waits for them.
}
