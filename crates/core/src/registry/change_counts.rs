//! Counts the changes of each bucket, so that background work can find the changed services. No write has to call it.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use crate::model::service_key::{N_BUCKETS, ServiceKey};
use crate::sync::Mutex;

/// Number of changes of a bucket whose services are remembered. Who is further behind looks at the whole bucket.
const RECENT: usize = 16;

/// The number of changes of each bucket: of rows, and of what is known of their publishers.
#[derive(Debug)]
pub(super) struct ChangeCounts([BucketCounts; N_BUCKETS]);

#[derive(Debug, Default)]
struct BucketCounts {
    /// Changes under the lock of `recent`.
    n_changes: AtomicU64,
    /// The services of the last changes, the newest first.
    recent: Mutex<VecDeque<ServiceKey>>,
    /// The number of changes up to the last one of any service that the registry has dropped since.
    n_until_dropped: AtomicU64,
}

impl ChangeCounts {
    pub(super) fn new() -> Self {
        ChangeCounts(std::array::from_fn(|_| BucketCounts::default()))
    }

    pub(super) fn all(&self) -> Vec<u64> {
        self.0
            .iter()
            .map(|counts| counts.n_changes.load(Relaxed))
            .collect()
    }

    /// Counts a change, and returns the count with it. Callers hold the lock of the changed service.
    pub(super) fn add(&self, bucket: usize, service: &ServiceKey) -> u64 {
        let Some(counts) = self.0.get(bucket) else {
            return 0;
        };
        let mut recent = counts.recent.lock();
        recent.truncate(RECENT - 1);
        recent.push_front(service.clone());
        counts.n_changes.fetch_add(1, Relaxed) + 1
    }

    /// The service of each change after the bucket had `n_changes`. `None` when these are too many.
    pub(super) fn since(&self, bucket: usize, n_changes: u64) -> Option<Vec<ServiceKey>> {
        let counts = self.0.get(bucket)?;
        let recent = counts.recent.lock();
        let n_new = usize::try_from(counts.n_changes.load(Relaxed).checked_sub(n_changes)?).ok()?;
        (n_new <= recent.len()).then(|| recent.range(..n_new).cloned().collect())
    }

    /// Notes that a service is dropped whose last change had this count. Callers hold the lock of the shard.
    pub(super) fn note_dropped(&self, bucket: usize, last_change: u64) {
        if let Some(counts) = self.0.get(bucket) {
            counts.n_until_dropped.fetch_max(last_change, Relaxed);
        }
    }

    /// True when a service has changed after the bucket had `n_changes`, and was dropped since.
    pub(super) fn has_dropped_since(&self, bucket: usize, n_changes: u64) -> bool {
        let counts = self.0.get(bucket);
        counts.is_some_and(|counts| counts.n_until_dropped.load(Relaxed) > n_changes)
    }
}
