//! Removes expired data from the registry, a few buckets at a time: empty services, old removals, overrides and
//! quarantines. Also keeps the hybrid clock running, by which the ages of stamps count.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use rollcall_core::registry::{Lives, N_BUCKETS};
use rollcall_core::{Metrics, Millis, Now, ServiceKey};

use crate::base::Base;
use crate::room::Room;
use crate::turn::Turn;

/// Time in which every bucket is cleaned once.
const ROUND: Millis = Millis(10_000);
/// Time for which removals are remembered while a member is cut off. It still lists what was removed, and brings that back if
/// nobody remembers.
const TOMBSTONE_LIFE_IN_CUT: Millis = Millis::secs(3_600);
/// Number of buckets after which operator data are cleaned, about once a second. This also ends quarantines.
const BUCKETS_PER_RECORDS: usize = N_BUCKETS / 10;

/// The next bucket to clean, and the time for it.
pub(crate) struct Cleaning {
    base: Arc<Base>,
    next: AtomicU64,
    bucket: AtomicU64,
}

impl Cleaning {
    pub(crate) fn new(base: &Arc<Base>, now: Now) -> Self {
        Cleaning {
            base: base.clone(),
            next: AtomicU64::new(now.mono.0),
            bucket: AtomicU64::new(0),
        }
    }
}

impl Room for Cleaning {
    fn tick(&self, turn: &mut Turn<'_>) -> Option<Millis> {
        let Base {
            config,
            registry,
            engine,
            ..
        } = &*self.base;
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
                true => config.tombstone_life.max(TOMBSTONE_LIFE_IN_CUT),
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
                registry.clean_records(lives.operator_tombstone, &owns, turn);
            }
            registry.clean(bucket, lives, &owns, turn);
            due += ROUND.0 / N_BUCKETS as u64;
            n_cleaned += 1;
        }
        let next = due.max(now.0.saturating_sub(ROUND.0));
        self.next.store(next, Ordering::Relaxed);
        // A node that is idle cleans with its regular tick.
        None
    }

    fn metrics(&self, _: &mut Metrics, _: Now) {}
}
