//! The registry of one member: all services with their rows, all clients with their publications, and the digests.
//!
//! The lock of a service puts the writes of that service in order. Reads use the current view and do not need the
//! lock. The order of locks is: clients by their ids, shard, service, records, replication log or events. Code with one
//! of these locks must not call back.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use crate::clock::{HybridClock, Millis, Now, Stamp};
use crate::events::{Announcements, Recorder};
use crate::member_id::MemberId;
use crate::metrics::{Count, Metrics};
use crate::model::instance::Instance;
use crate::model::service_key::{N_BUCKETS, ServiceKey};
use crate::registry::answer_budget::AnswerBudget;
use crate::registry::beat_schedule::BeatWatch;
use crate::registry::catalog::Catalog;
use crate::registry::change_counts::ChangeCounts;
use crate::registry::client_id::ClientId;
use crate::registry::clients::Clients;
use crate::registry::digest::Digests;
use crate::registry::flagged_queue::FlaggedQueue;
use crate::registry::held_lists::HeldLists;
use crate::registry::last_reads::ReadOver;
use crate::registry::listing_observer::ListingObserver;
use crate::registry::masks::MaskedServices;
use crate::registry::metadata_pool::MetadataPool;
use crate::registry::operation::RowOp;
use crate::registry::record_table::RecordTable;
use crate::registry::ref_time::RefTime;
use crate::registry::row_counts::UnusableRows;
use crate::registry::service::Service;
use crate::registry::service_table::ServiceTable;
use crate::registry::supersessions::Supersessions;
use crate::registry::tombstone_index::TombstoneIndex;
use crate::registry::view::ServiceView;
use crate::sync::{Mutex, RwLock};

/// Version of the list of a service that does not exist.
const ABSENT_VERSION: u64 = 0;

/// All registry data of one member.
#[derive(Debug)]
pub struct Registry {
    pub(super) me: MemberId,
    pub(super) seed: u64,
    pub(super) services: ServiceTable,
    pub(super) clients: Clients,
    pub(super) catalog: Catalog,
    pub(super) listing_observer: OnceLock<Arc<dyn ListingObserver>>,
    pub(super) clock: HybridClock,
    pub(super) digests: Digests,
    /// The digests of persistent instances.
    pub(super) stored_digests: Digests,
    pub(super) next_version: AtomicU64,
    /// The latest `lastRefTime` of any service that did not exist. Used under the lock of that service's shard, so that the
    /// times of a new service begin after it.
    absent_ref_time: AtomicU64,
    pub(super) n_rows: AtomicUsize,
    pub(super) unusable_rows: UnusableRows,
    pub(super) n_orphans: AtomicUsize,
    pub(super) answers: Arc<AnswerBudget>,
    pub(super) metadata: MetadataPool,
    pub(super) beat_watch: Mutex<BeatWatch>,
    pub(super) records: RecordTable,
    pub(super) held_lists: HeldLists,
    pub(super) masked: MaskedServices,
    /// Memory of the tombstones of instances.
    pub(super) n_tombstone_bytes: AtomicUsize,
    /// Tombstones that were forgotten early, to keep the budget.
    pub(super) tombstones_dropped: Count,
    /// Held by the thread that does so.
    pub(super) forgetting: Mutex<()>,
    /// No other lock is taken while this one is held.
    pub(super) tombstone_index: RwLock<TombstoneIndex>,
    /// See [`Registry::note_compared`].
    pub(super) is_compared: AtomicBool,
    /// The services that have an override of a row.
    pub(super) overridden: Mutex<BTreeSet<ServiceKey>>,
    /// True once this member has all persistent instances of its copy of the store.
    pub(super) has_persistent: AtomicBool,
    pub(super) events: Recorder,
    pub(super) announcements: Announcements,
    pub(super) supersessions: Supersessions,
    pub(super) change_counts: ChangeCounts,
    /// For each bucket, the services that have something that expires.
    pub(super) to_clean: Vec<Mutex<BTreeSet<ServiceKey>>>,
    /// Changes of operator data since the last call of [`Registry::take_durable`].
    durable: FlaggedQueue<RowOp>,
    /// Connections whose living rows were deregistered since the last call of [`Registry::take_deregistered`].
    pub(super) deregistered: FlaggedQueue<DeregisteredHolder>,
}

/// A connection that still publishes a deregistered row.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct DeregisteredHolder {
    /// The connection.
    pub client: ClientId,
    /// The service of the row.
    pub service: ServiceKey,
    /// The deregistration came in a backlog, whose changes readers see later.
    pub(super) is_deferred: bool,
}

impl Registry {
    /// Creates an empty registry of member `me`. `seed` is for all hash maps. `answer_budget` is the largest number of
    /// bytes of encoded answers to keep.
    pub fn new(me: MemberId, seed: u64, answer_budget: usize, now: Millis) -> Self {
        Registry {
            me,
            seed,
            services: ServiceTable::new(seed),
            clients: Clients::new(seed),
            catalog: Catalog::default(),
            listing_observer: OnceLock::new(),
            clock: HybridClock::default(),
            digests: Digests::new(seed),
            stored_digests: Digests::new(seed),
            next_version: AtomicU64::new(1),
            absent_ref_time: AtomicU64::new(0),
            n_rows: AtomicUsize::new(0),
            unusable_rows: UnusableRows::default(),
            n_orphans: AtomicUsize::new(0),
            answers: Arc::new(AnswerBudget::new(answer_budget)),
            metadata: MetadataPool::new(seed),
            beat_watch: Mutex::new(BeatWatch::new(now)),
            records: RecordTable::default(),
            held_lists: HeldLists::default(),
            masked: MaskedServices::default(),
            n_tombstone_bytes: AtomicUsize::new(0),
            tombstones_dropped: Count::default(),
            forgetting: Mutex::default(),
            tombstone_index: RwLock::default(),
            is_compared: AtomicBool::new(false),
            overridden: Mutex::default(),
            has_persistent: AtomicBool::new(false),
            events: Recorder::default(),
            announcements: Announcements::default(),
            supersessions: Supersessions::default(),
            change_counts: ChangeCounts::new(),
            to_clean: (0..N_BUCKETS).map(|_| Mutex::default()).collect(),
            durable: FlaggedQueue::new(),
            deregistered: FlaggedQueue::new(),
        }
    }

    /// The id of this member.
    pub fn me(&self) -> MemberId {
        self.me
    }

    /// The hybrid clock for the stamps of this member.
    pub fn clock(&self) -> &HybridClock {
        &self.clock
    }

    /// The digests over all rows but persistent instances.
    pub fn digests(&self) -> &Digests {
        &self.digests
    }

    /// The names of all services.
    pub fn catalog(&self) -> &Catalog {
        &self.catalog
    }

    /// The records of operators.
    pub fn records(&self) -> &RecordTable {
        &self.records
    }

    /// The connections of all members.
    pub fn clients(&self) -> &Clients {
        &self.clients
    }

    /// The guards against empty lists, and the lists that they hold.
    pub fn held_lists(&self) -> &HeldLists {
        &self.held_lists
    }

    /// The services with their rows.
    pub fn services(&self) -> &ServiceTable {
        &self.services
    }

    /// Tells `observer` of all listed services, and of each change from now on. Only the first observer is taken.
    pub fn observe_listing(&self, observer: Arc<dyn ListingObserver>) {
        if self.listing_observer.set(observer.clone()).is_err() {
            return;
        }
        for service in self.services.all() {
            let rows = service.rows.lock();
            if rows.listed.is_some() {
                observer.listed(&service);
            }
        }
    }

    /// Takes a service out of the catalogue. Callers hold the lock of the service.
    pub(super) fn unlist(&self, key: &ServiceKey) {
        self.catalog.remove(key);
        if let Some(observer) = self.listing_observer.get() {
            observer.unlisted(key);
        }
    }

    /// The number of rows that readers could see.
    pub fn n_rows(&self) -> usize {
        self.n_rows.load(Ordering::Relaxed)
    }

    /// The number of orphans.
    pub fn n_orphans(&self) -> usize {
        self.n_orphans.load(Ordering::Relaxed)
    }

    /// The number of bytes of encoded answers in memory.
    pub fn answer_bytes(&self) -> usize {
        self.answers.used()
    }

    /// The number of bytes for the remembered removals of instances.
    pub fn tombstone_bytes(&self) -> usize {
        self.n_tombstone_bytes.load(Ordering::Relaxed)
    }

    /// The service, if it exists.
    pub fn service(&self, key: &ServiceKey) -> Option<Arc<Service>> {
        self.services.get(key)
    }

    /// The list that readers of a service get, and the `lastRefTime` for a message with that list. A service that does
    /// not exist has an empty list.
    pub fn read(&self, key: &ServiceKey, now: Now) -> (Arc<ServiceView>, Millis) {
        let wall = self.clock.wall(now);
        let shard = self.services.shard(key).read();
        if let Some(service) = shard.get(key).cloned() {
            drop(shard);
            return service.read(wall);
        }
        // The first list may come from another member in the same millisecond, and must have a greater time.
        let time = wall - Millis(1);
        let latest = Millis(self.absent_ref_time.fetch_max(time.0, Ordering::Relaxed));
        drop(shard);
        (Arc::new(self.empty_view(key)), time.max(latest))
    }

    /// Notes that somebody has read the list of a service. Keeps nothing if the service does not exist.
    pub fn note_read(&self, key: &ServiceKey, over: ReadOver, from: IpAddr, now: Now) {
        if let Some(service) = self.services.shard(key).read().get(key) {
            service.last_reads.note(over, from, now.wall);
        }
    }

    /// The list of a service that does not exist.
    pub fn empty_view(&self, key: &ServiceKey) -> ServiceView {
        ServiceView::empty(key.clone(), ABSENT_VERSION, self.answers.clone())
    }

    /// Removes and returns the changes of overrides and records since the last call, in order. The caller stores them
    /// on disk. Only one task may do so, or an older change could overtake a newer one.
    pub fn take_durable(&self) -> Vec<RowOp> {
        self.durable.take()
    }

    pub(super) fn push_durable(&self, op: RowOp) {
        self.durable.push(op);
    }

    /// True when [`Registry::take_durable`] has changes.
    #[inline]
    pub fn has_durable(&self) -> bool {
        self.durable.has_items()
    }

    /// Adds the metrics of the registry.
    pub fn metrics(&self, out: &mut Metrics) {
        self.events.metrics(out);
        out.gauge("rollcall_services", "Listed services", self.catalog.len());
        out.gauge(
            "rollcall_instances",
            "Instances that this node knows, of all members",
            self.n_rows(),
        );
        out.gauge(
            "rollcall_lists_held",
            "Services without instances whose last list readers still see",
            self.held_lists.held.lock().len(),
        );
        out.gauge(
            "rollcall_orphans",
            "Instances kept although their member is not alive, one count for each publisher",
            self.n_orphans(),
        );
        out.gauge(
            "rollcall_clients",
            "Known clients with instances, of all members",
            self.clients.len(),
        );
        out.gauge(
            "rollcall_tombstone_bytes",
            "Memory for the remembered removals of instances, 32 MiB at most",
            self.tombstone_bytes(),
        );
        out.counter(
            "rollcall_tombstones_dropped",
            "Removals of instances forgotten before their time, for lack of room",
            &self.tombstones_dropped,
        );
        out.gauge(
            "rollcall_operator_tombstones_indexed",
            "Expired removals of operator settings that the start has left on disk, and that still apply",
            self.tombstone_index.read().len(),
        );
        out.gauge(
            "rollcall_answer_bytes",
            "Memory for encoded responses (answer_budget)",
            self.answer_bytes(),
        );
    }

    pub(super) fn stamp(&self, now: Now) -> Stamp {
        Stamp {
            time: self.clock.tick(now),
            member: self.me,
        }
    }

    /// Shares the metadata of an instance with other instances that have the same metadata.
    pub(super) fn pooled(&self, mut instance: Instance) -> Arc<Instance> {
        instance.metadata = self.metadata.share(instance.metadata);
        Arc::new(instance)
    }

    /// Does the same for an instance from another member.
    pub(super) fn pooled_arc(&self, mut instance: Arc<Instance>) -> Arc<Instance> {
        if let Some(own) = Arc::get_mut(&mut instance) {
            own.metadata = self.metadata.share(std::mem::take(&mut own.metadata));
        }
        instance
    }

    pub(super) fn service_or_new(&self, key: &ServiceKey) -> Arc<Service> {
        if let Some(found) = self.service(key) {
            return found;
        }
        let view = ServiceView::empty(key.clone(), self.next_version(), self.answers.clone());
        let fresh = || {
            let absent = Millis(self.absent_ref_time.load(Ordering::Relaxed));
            let ref_time = RefTime::after(ABSENT_VERSION, absent);
            Arc::new(Service::new(key.clone(), view, ref_time, self.seed))
        };
        self.services
            .shard(key)
            .write()
            .entry(key.clone())
            .or_insert_with(fresh)
            .clone()
    }

    pub(super) fn next_version(&self) -> u64 {
        self.next_version.fetch_add(1, Ordering::Relaxed) + 1
    }
}
