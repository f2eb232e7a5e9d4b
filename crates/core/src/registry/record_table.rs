//! The table of records.

use std::collections::BTreeMap;
use std::ops::Bound::{Included, Unbounded};
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use crate::clock::{Millis, Stamp};
use crate::model::service_key::N_BUCKETS;
use crate::registry::record::{N_KINDS, Record, RecordKey};
use crate::sync::RwLock;

/// A record with its version.
#[derive(Clone, Debug)]
pub(super) struct Stored {
    pub(super) stamp: Stamp,
    /// Content; `None` for a removal.
    pub(super) record: Option<Record>,
    /// Time when this member stored the record.
    pub(super) at: Millis,
    /// The cluster time at `at`, from which an end in the record is counted on the monotonic clock. `None` for an old record
    /// while the wall time at the start is in doubt.
    pub(super) cluster_time: Option<Millis>,
}

/// The table of records, by bucket. Records about a service are in the bucket of the service.
#[derive(Debug)]
pub(crate) struct RecordTable {
    pub(super) buckets: Vec<RwLock<Bucket>>,
    /// Number of times that a switch was set or removed.
    pub(super) n_switched: AtomicU64,
    /// Number of records of each kind, remembered removals included.
    counts: [AtomicUsize; N_KINDS],
}

pub(super) type Bucket = BTreeMap<RecordKey, Stored>;

impl Default for RecordTable {
    fn default() -> Self {
        RecordTable {
            buckets: (0..N_BUCKETS).map(|_| RwLock::default()).collect(),
            n_switched: AtomicU64::new(0),
            counts: Default::default(),
        }
    }
}

impl RecordTable {
    pub(super) fn bucket(&self, bucket: usize) -> &RwLock<Bucket> {
        &self.buckets[bucket % N_BUCKETS]
    }

    pub(super) fn of(&self, key: &RecordKey) -> &RwLock<Bucket> {
        self.bucket(key.bucket())
    }

    /// Number of records of the same kind as `key`, remembered removals included.
    pub(super) fn n_like(&self, key: &RecordKey) -> usize {
        self.count(key).load(Ordering::Relaxed)
    }

    /// Notes that `key` is new in its bucket.
    pub(super) fn note_new(&self, key: &RecordKey) {
        self.count(key).fetch_add(1, Ordering::Relaxed);
    }

    /// Notes that `key` was taken out of its bucket.
    pub(super) fn note_forgotten(&self, key: &RecordKey) {
        self.count(key).fetch_sub(1, Ordering::Relaxed);
    }

    fn count(&self, key: &RecordKey) -> &AtomicUsize {
        &self.counts[key.kind() % N_KINDS]
    }

    /// Calls `read` for each record whose key is not before `from`, and returns the results, sorted by key.
    pub(super) fn live<T>(
        &self,
        from: Option<&RecordKey>,
        read: impl Fn(&RecordKey, &Record) -> Option<T>,
    ) -> Vec<T> {
        let mut found: Vec<(RecordKey, T)> = Vec::new();
        for bucket in &self.buckets {
            let bucket = bucket.read();
            let records = bucket.range((from.map_or(Unbounded, Included), Unbounded));
            let live = records.filter_map(|(key, stored)| {
                let read = read(key, stored.record.as_ref()?)?;
                Some((key.clone(), read))
            });
            found.extend(live);
        }
        found.sort_by(|a, b| a.0.cmp(&b.0));
        found.into_iter().map(|(_, read)| read).collect()
    }
}
