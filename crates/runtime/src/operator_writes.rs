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

/// Notes such a change by the present task.
#[cold]
pub(crate) fn note() {
    let _ = HAS_WRITTEN.try_with(|has| has.set(true)); // Timers change operator data too, and nobody waits for them.
}
