//! When the failure began and ended, and by when applications must know of a change.

use std::cell::Cell;
use std::time::{Duration, Instant};

use tokio::time::sleep;

/// Time between two looks at an application.
pub(super) const TICK: Duration = Duration::from_millis(100);
/// Added to each limit, for unoptimised nodes on a busy machine.
const SLACK: Duration = secs(5);
/// Time after an outage in which applications recover, and another site trusts the lists again.
pub(super) const RECOVERY: Duration = secs(60);
/// Time after a repair in which the failed node has the data of the others.
const CATCH_UP: Duration = secs(15);

pub(super) const fn secs(n: u64) -> Duration {
    Duration::from_secs(n)
}

/// What `guarantees.md` allows in a failure. No failure lets a live instance that was listed disappear, but for `loses_lists`.
#[derive(Clone, Copy)]
pub(super) struct Limits {
    /// Time until a client has left a node that does not work.
    pub(super) move_time: Duration,
    /// Further time for which a dead instance may stay listed.
    pub(super) grace: Duration,
    /// The failed node may serve old lists.
    pub(super) has_old_lists: bool,
    /// Time for which the failed node may serve old configurations, to new connections and long polls. Then it refuses them.
    pub(super) old_store_time: Duration,
    /// The failed node keeps answering, also over DNS, and keeps its listeners for up to a minute.
    pub(super) keeps_serving: bool,
    /// An instance with heartbeats that has died during the failure may get one more timeout after it.
    pub(super) revives_dead: bool,
    /// No node serves until the repair.
    pub(super) is_outage: bool,
    /// After the hold, local lists lack instances until their providers have registered again.
    pub(super) loses_lists: bool,
    /// A rollout may pause until a person decides, because a node cannot tell a crash from a move.
    pub(super) pauses_rollouts: bool,
    /// Further time for a change to cross the bridge, until other members have taken over.
    pub(super) bridge_delay: Duration,
}

pub(super) struct Timeline {
    pub(super) limits: Limits,
    /// When all features were set up. The failure follows some seconds later.
    pub(super) announced: Cell<Option<Instant>>,
    pub(super) began: Cell<Option<Instant>>,
    /// True once the repair has begun.
    pub(super) is_hold_over: Cell<bool>,
    pub(super) repaired: Cell<Option<Instant>>,
}

impl Timeline {
    pub(super) fn new(limits: Limits) -> Self {
        Timeline {
            limits,
            announced: Cell::default(),
            began: Cell::default(),
            is_hold_over: Cell::default(),
            repaired: Cell::default(),
        }
    }

    /// When applications must know of a change, however the cluster is.
    pub(super) fn deadline(&self, change: Instant, limit: Duration) -> Instant {
        change + limit + self.limits.move_time + SLACK
    }

    /// True when applications must know of a change at `now`. An outage before the deadline defers it until `recovery` after the
    /// repair.
    pub(super) fn is_due(&self, change: Instant, limit: Duration, recovery: Duration, now: Instant) -> bool {
        let deadline = self.deadline(change, limit);
        let is_deferred = self.limits.is_outage && self.began.get().is_some_and(|began| began < deadline);
        let has_recovered = |repaired| now > self.deadline(repaired, limit.max(recovery));
        now > deadline && (!is_deferred || self.repaired.get().is_some_and(has_recovered))
    }

    /// True from the failure until this time after its repair.
    pub(super) fn is_within(&self, time: Duration) -> bool {
        self.began.get().is_some()
            && self
                .repaired
                .get()
                .is_none_or(|repaired| repaired.elapsed() < time)
    }

    pub(super) fn is_failed_node_behind(&self) -> bool {
        self.is_within(CATCH_UP)
    }

    pub(super) fn may_serve_old_store(&self) -> bool {
        let is_early = |began: Instant| began.elapsed() < self.limits.old_store_time;
        self.is_failed_node_behind() && self.began.get().is_some_and(is_early)
    }

    pub(super) fn may_revive(&self, died: Instant, timeout: Duration) -> bool {
        let failure = self.began.get().zip(self.repaired.get());
        self.limits.revives_dead
            && !timeout.is_zero()
            && failure.is_some_and(|(began, repaired)| (began..repaired).contains(&died))
            && self.is_within(timeout + SLACK)
    }

    pub(super) fn are_lists_lost(&self) -> bool {
        self.limits.loses_lists && self.is_hold_over.get() && self.is_within(RECOVERY)
    }

    /// A time in seconds since the failure began.
    pub(super) fn show(&self, time: Instant) -> String {
        match self.began.get() {
            Some(began) if time >= began => format!("{:.1} s", (time - began).as_secs_f64()),
            Some(began) => format!("-{:.1} s", (began - time).as_secs_f64()),
            None => "before".into(),
        }
    }

    pub(super) fn log(&self, text: &str) {
        println!(
            "{:.1} {:>8} {text}",
            jiff::Timestamp::now(),
            self.show(Instant::now())
        );
    }
}

pub(super) async fn until(condition: impl Fn() -> bool) {
    while !condition() {
        sleep(TICK).await;
    }
}

/// Waits until a moment of the timeline is so long ago.
pub(super) async fn after(moment: &Cell<Option<Instant>>, time: Duration) {
    until(|| moment.get().is_some_and(|moment| moment.elapsed() >= time)).await;
}
