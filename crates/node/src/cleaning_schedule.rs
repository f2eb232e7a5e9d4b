//! Removes expired data from the registry, a few buckets at a time: empty services, old removals, overrides and
//! quarantines. Also keeps the hybrid clock running, by which the ages of stamps count.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use rollcall_core::registry::{Lives, N_BUCKETS};
use rollcall_core::{Metrics, Millis, Now, ServiceKey};

use crate::component::Component;
use crate::context::NodeContext;
use crate::turn::Turn;

/// Time in which every bucket is cleaned once.
const CLEANING_INTERVAL: Millis = Millis(10_000);
/// Time for which removals are remembered while a member is cut off. It still lists what was removed, and brings that back if
/// nobody remembers.
const PARTITION_TOMBSTONE_TTL: Millis = Millis::secs(3_600);
/// Number of buckets after which operator data are cleaned, about once a second. This also ends quarantines.
const BUCKETS_PER_RECORDS: usize = N_BUCKETS / 10;
/// Time that the other members get to offer their surplus rows. A digest that agrees here covers only the rows of its sender.
const REPAIR_TIME: Millis = Millis::secs(60);

/// The next bucket to clean, and the time for it.
pub(crate) struct Cleaning {
    context: Arc<NodeContext>,
    next: AtomicU64,
    bucket: AtomicU64,
    /// When the digests of all members first agreed.
    first_in_sync: OnceLock<Millis>,
}

impl Cleaning {
    pub(crate) fn new(context: &Arc<NodeContext>, now: Now) -> Self {
        Cleaning {
            context: context.clone(),
            next: AtomicU64::new(now.mono.0),
            bucket: AtomicU64::new(0),
            first_in_sync: OnceLock::new(),
        }
    }

    /// Tells the registry when all members have compared their data with this process.
    fn watch_comparison(&self, now: Now) {
        let NodeContext { registry, engine, .. } = &*self.context;
        if registry.tombstone_expiry(now).is_none()
            && engine.is_ready()
            && engine.members_in_sync(now).len() == engine.members().len()
            && now.mono.since(*self.first_in_sync.get_or_init(|| now.mono)) >= REPAIR_TIME
        {
            registry.note_compared();
        }
    }
}

impl Component for Cleaning {
    fn tick(&self, turn: &mut Turn<'_>) -> Option<Millis> {
        let NodeContext {
            config,
            registry,
            engine,
            ..
        } = &*self.context;
        let now = turn.now.mono;
        // A member that is not ready has written nothing yet, so a correction of its clock leaves no lead.
        if engine.is_ready() {
            registry.clock().keep_running(turn.now);
        }
        let view = engine.view();
        let owns = |service: &ServiceKey| engine.is_ready() && view.owner(service) == Some(engine.me());
        let lives = Lives {
            empty_service: config.empty_service_life,
            tombstone: match engine.was_cut(config.tombstone_life, turn.now) {
                true => config.tombstone_life.max(PARTITION_TOMBSTONE_TTL),
                false => config.tombstone_life,
            },
            operator_tombstone: config.operator_tombstone_life,
            over: config.override_life,
        };
        let mut due = self.next.load(Ordering::Relaxed);
        let mut n_cleaned = 0;
        while due <= now.0 && n_cleaned < N_BUCKETS {
            let bucket = self.bucket.fetch_add(1, Ordering::Relaxed) as usize % N_BUCKETS;
            if bucket.is_multiple_of(BUCKETS_PER_RECORDS) {
                self.watch_comparison(turn.now);
                registry.clean_records(lives.operator_tombstone, &owns, turn);
            }
            registry.clean(bucket, lives, &owns, turn);
            due += CLEANING_INTERVAL.0 / N_BUCKETS as u64;
            n_cleaned += 1;
        }
        let next = due.max(now.0.saturating_sub(CLEANING_INTERVAL.0));
        self.next.store(next, Ordering::Relaxed);
        // A node that is idle cleans with its regular tick.
        None
    }

    fn metrics(&self, _: &mut Metrics, _: Now) {}
}
