//! The table of records, and all reads of it. Writes change rows and lists too, so they are in `records.rs`.

use std::collections::BTreeMap;
use std::ops::Bound::{Included, Unbounded};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use smol_str::SmolStr;

use crate::clock::{Millis, Stamp};
use crate::model::instance::RowKey;
use crate::model::service_key::{N_BUCKETS, ServiceKey};
use crate::registry::digest::record_id;
use crate::registry::operation::RowOp;
use crate::registry::record::{
    ClusterSettings, HiddenRows, Quarantine, Record, RecordEnd, RecordKey, RecordKind, ServiceSettings,
};
use crate::registry::released_forms::has_reserved_clusters;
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
pub struct RecordTable {
    pub(super) buckets: Vec<RwLock<Bucket>>,
    /// Number of times that a switch was set or removed.
    pub(super) n_switched: AtomicU64,
    /// Number of records of each kind, remembered removals included.
    counts: [AtomicUsize; RecordKind::ALL.len()],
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

    /// Notes that `key` is new in its bucket.
    pub(super) fn note_new(&self, key: &RecordKey) {
        self.count(key.kind()).fetch_add(1, Ordering::Relaxed);
    }

    /// Notes that `key` was taken out of its bucket.
    pub(super) fn note_forgotten(&self, key: &RecordKey) {
        self.count(key.kind()).fetch_sub(1, Ordering::Relaxed);
    }

    fn count(&self, kind: RecordKind) -> &AtomicUsize {
        &self.counts[kind as usize]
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

    /// The health that members have found out after `time`.
    pub(super) fn found_health(&self, service: &ServiceKey, key: &RowKey, time: u64) -> Option<bool> {
        let key = RecordKey::Health(service.clone(), key.clone());
        let table = self.of(&key).read();
        let stored = table.get(&key).filter(|stored| stored.stamp.time > time)?;
        match stored.record {
            Some(Record::Health(healthy)) => Some(healthy),
            _ => None,
        }
    }

    /// The content of a record; `None` when there is none.
    pub fn get(&self, key: &RecordKey) -> Option<Record> {
        self.of(key).read().get(key)?.record.clone()
    }

    /// True while this member remembers the removal of a record.
    pub fn is_removed(&self, key: &RecordKey) -> bool {
        self.of(key)
            .read()
            .get(key)
            .is_some_and(|stored| stored.record.is_none())
    }

    /// The number of records of a kind, remembered removals included.
    pub fn n_of(&self, kind: RecordKind) -> usize {
        self.count(kind).load(Ordering::Relaxed)
    }

    /// The number of records of the same kind as `key`, remembered removals included. `None` when this member has
    /// `key` already.
    pub fn n_beside(&self, key: &RecordKey) -> Option<usize> {
        let is_known = self.of(key).read().contains_key(key);
        (!is_known).then(|| self.n_of(key.kind()))
    }

    /// The settings of a service, if there are any.
    pub fn service_settings(&self, service: &ServiceKey) -> Option<Arc<ServiceSettings>> {
        match self.get(&RecordKey::Service(service.clone()))? {
            Record::Service(settings) => Some(settings),
            _ => None,
        }
    }

    /// All records, sorted by key.
    pub fn all(&self) -> Vec<(RecordKey, Record)> {
        self.matching(|_, _| true)
    }

    /// The records for which `is_meant` is true, sorted by key. `is_meant` must not call the registry.
    pub fn matching(&self, is_meant: impl Fn(&RecordKey, &Record) -> bool) -> Vec<(RecordKey, Record)> {
        let copy =
            |key: &RecordKey, record: &Record| is_meant(key, record).then(|| (key.clone(), record.clone()));
        self.live(None, copy)
    }

    /// A number that changes whenever a switch is set or removed. Read this number before [`RecordTable::switches`].
    pub fn n_switched(&self) -> u64 {
        self.n_switched.load(Ordering::Acquire)
    }

    /// The switches that are set, sorted by name. Reads every bucket.
    pub fn switches(&self) -> Vec<(SmolStr, SmolStr)> {
        // Switches sort after all other records.
        let from = RecordKey::Switch(SmolStr::default());
        self.live(Some(&from), |key, record| match (key, record) {
            (RecordKey::Switch(name), Record::Switch(value)) => Some((name.clone(), value.clone())),
            _ => None,
        })
    }

    /// The settings of a cluster, if there are any.
    pub fn cluster_settings(&self, service: &ServiceKey, cluster: &str) -> Option<Arc<ClusterSettings>> {
        match self.get(&RecordKey::Cluster(service.clone(), cluster.into()))? {
            Record::Cluster(settings) if !has_reserved_clusters(service) => Some(settings),
            _ => None,
        }
    }

    /// The clusters of a service that have settings, sorted.
    pub fn clusters(&self, service: &ServiceKey) -> Vec<SmolStr> {
        if has_reserved_clusters(service) {
            return Vec::new();
        }
        let from = RecordKey::Cluster(service.clone(), SmolStr::default());
        let table = self.of(&from).read();
        let of_service = table.range(&from..).map_while(|(key, stored)| match key {
            RecordKey::Cluster(of, cluster) if of == service => Some((cluster, stored)),
            _ => None,
        });
        let set = of_service.filter(|(_, stored)| stored.record.is_some());
        set.map(|(cluster, _)| cluster.clone()).collect()
    }

    /// The keys of the records that the deletion of a service removes beside its own, sorted.
    pub fn ending_with(&self, service: &ServiceKey) -> Vec<RecordKey> {
        let own = RecordKey::Service(service.clone());
        let ends = |key: &RecordKey, record: &Record| {
            let is_reserved = key.kind() == RecordKind::Cluster && has_reserved_clusters(service);
            key.service() == Some(service) && key.end(record) == RecordEnd::WithService && !is_reserved
        };
        let table = self.of(&own).read();
        let ending = table
            .iter()
            .filter(|(key, stored)| stored.record.as_ref().is_some_and(|record| ends(key, record)));
        ending.map(|(key, _)| key.clone()).collect()
    }

    /// The hidden rows of a service, with their quarantines.
    pub fn hidden_rows(&self, service: &ServiceKey) -> Vec<(HiddenRows, Arc<Quarantine>)> {
        let first = HiddenRows {
            ip: SmolStr::default(),
            port: 0,
            cluster: None,
        };
        let from = RecordKey::Quarantine(service.clone(), first);
        let table = self.of(&from).read();
        let mut found = Vec::new();
        for (key, stored) in table.range(from..) {
            match (key, &stored.record) {
                (RecordKey::Quarantine(of, rows), Some(Record::Quarantine(why))) if of == service => {
                    found.push((rows.clone(), why.clone()));
                }
                (RecordKey::Quarantine(of, _), None) if of == service => {}
                _ => break,
            }
        }
        found
    }

    /// The records of a bucket as operations, each with its id and stamp. With `graves`, includes remembered removals.
    pub(crate) fn ops(&self, bucket: usize, graves: bool) -> Vec<(u64, Stamp, RowOp)> {
        let table = self.bucket(bucket).read();
        let meant = table
            .iter()
            .filter(|(_, stored)| graves || stored.record.is_some());
        meant
            .map(|(key, stored)| {
                let op = RowOp::Record {
                    key: key.clone(),
                    stamp: stored.stamp,
                    record: stored.record.clone(),
                };
                (record_id(key.stable_hash()), stored.stamp, op)
            })
            .collect()
    }

    /// The current state of a record as an operation: the content, or the removal if this member remembers one.
    pub fn op(&self, key: &RecordKey) -> Option<RowOp> {
        let table = self.of(key).read();
        let stored = table.get(key)?;
        Some(RowOp::Record {
            key: key.clone(),
            stamp: stored.stamp,
            record: stored.record.clone(),
        })
    }
}
