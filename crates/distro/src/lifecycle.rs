//! Tells for each request whether this member may serve at that moment.
//!
//! A member that starts collects what the others hold, and then serves. While the others do not list it, it takes no
//! writes but shows the lists that it has, and it begins anew when they list it again. A member that has begun to leave
//! serves nothing more. The hard case is a pause of the whole process, as in a frozen virtual machine. Meanwhile the
//! others may declare this member dead and its clients may move, so it must catch up as after a start.
//!
//! For example, node A has a tick at 0 s and is then frozen. It goes on at 2.901 s, and a worker takes a waiting
//! query before the next tick has run. `Lifecycle::stage` sees that the last tick is more than 2.9 s old
//! (`LONG_STALL_THRESHOLD`), and returns `CatchingUp`, so the query gets no old list. Then the tick notices the pause,
//! and marks the data as incomplete. Only after that does it store its own time, so there is no moment in which A seems
//! to serve. The test `a_member_serves_when_it_is_complete_and_catches_up_after_standing_still` plays this.
//!
//! It would be simpler to store the stage, and to let the tick change it. But after a pause all threads go on together,
//! and the requests that have piled up would get old lists before the tick has run. So the stage is computed from a few
//! atomic values and the present time.
//!
//! A single node that is frozen for a minute serves again at once, because no other member can have gone on without it.

use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering};

use rollcall_core::{Count, Metrics, Millis};

/// A tick that comes this late means that the process stood still. What it has not heard meanwhile says nothing of
/// others.
pub(crate) const STALL_THRESHOLD: Millis = Millis(2_000);
/// After standing still for this long the others may have counted this member as dead, and its clients may have moved.
/// It serves no list before it has caught up.
const LONG_STALL_THRESHOLD: Millis = Millis(2_900);
/// Time in which the ticks drop the orphans whose grace has ended.
const DROP_TIME: Millis = Millis(1_000);

/// In place of the time since which the lists are unconfirmed.
const CONFIRMED: u64 = u64::MAX;

/// How far a member is in its lifecycle.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Stage {
    /// It collects what the others hold, and has not served yet.
    Starting,
    /// It serves reads and owns services.
    Serving,
    /// It stood still, and collects what it has missed before it serves again.
    CatchingUp,
    /// The members that answer do not list it. It takes no writes.
    Unlisted {
        /// It shows the lists that it had, as nobody gives it newer ones.
        shows_lists: bool,
    },
    /// It is about to stop.
    Leaving,
}

/// The source of the lists that a member serves.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ServingSource {
    /// What the cluster holds, as far as it runs.
    Cluster,
    /// A disk snapshot, as most members have not answered since the start. Its instances may have registered with those, so
    /// none of them expires.
    Copy,
    /// Only the clients that have come, for the same reason. That a service has no instance here says nothing.
    Nothing,
}

/// How long the process stood still before a tick.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Stall {
    /// Not noticeably.
    None,
    /// For so long that others seem silent without being so.
    Short,
    /// For so long that others may have given this member up.
    Long,
}

/// The facts from which the stage is computed. They are read for each request, so they have no lock.
#[derive(Debug)]
pub(crate) struct Lifecycle {
    /// This member holds what the others hold.
    is_complete: AtomicBool,
    /// There is no other member.
    is_alone: AtomicBool,
    is_unlisted: AtomicBool,
    is_leaving: AtomicBool,
    /// A [`ServingSource`].
    serving_source: AtomicU8,
    /// Since when the lists are unconfirmed; [`CONFIRMED`] while they are not.
    unconfirmed_since: AtomicU64,
    /// When all clients have had their time to register again, after a cold start without a disk snapshot; else 0.
    providers_due: AtomicU64,
    /// When the rows of dead clients have gone, after a cold start with a disk snapshot; else 0.
    snapshot_rows_due: AtomicU64,
    /// Hybrid time from which on this process writes; 0 before. Older rows of this member are those of earlier
    /// processes.
    first_write: AtomicU64,
    /// Written after all that a stall changes, so read it before those fields.
    last_tick: AtomicU64,
    /// When the process last went on after a long stall; 0 for never.
    went_on: AtomicU64,
    stalls: Count,
}

impl Lifecycle {
    /// The life of a process that starts now.
    pub(crate) fn new(is_alone: bool, is_complete: bool, now: Millis) -> Self {
        Lifecycle {
            is_complete: AtomicBool::new(is_complete),
            is_alone: AtomicBool::new(is_alone),
            is_unlisted: AtomicBool::new(false),
            is_leaving: AtomicBool::new(false),
            serving_source: AtomicU8::new(ServingSource::Cluster as u8),
            unconfirmed_since: AtomicU64::new(CONFIRMED),
            providers_due: AtomicU64::new(0),
            snapshot_rows_due: AtomicU64::new(0),
            first_write: AtomicU64::new(0),
            last_tick: AtomicU64::new(now.0),
            went_on: AtomicU64::new(0),
            stalls: Count::default(),
        }
    }

    // === what holds now ===

    /// How far this member is at this moment.
    pub(crate) fn stage(&self, now: Millis) -> Stage {
        let shows_lists = self.is_awake(now) && self.is_complete();
        if self.is_leaving() {
            Stage::Leaving
        } else if self.is_unlisted() {
            Stage::Unlisted { shows_lists }
        } else if shows_lists {
            Stage::Serving
        } else if self.is_new() {
            Stage::Starting
        } else {
            Stage::CatchingUp
        }
    }

    /// True when this member has not served since it started, or began anew.
    pub(crate) fn is_new(&self) -> bool {
        self.first_write.load(Ordering::Relaxed) == 0
    }

    /// True when this member serves, as far as it knows: it may have stood still since its last tick.
    pub(crate) fn is_serving(&self) -> bool {
        self.is_complete() && !self.is_leaving() && !self.is_unlisted()
    }

    /// True when this member holds what the others hold, as far as it knows.
    pub(crate) fn is_complete(&self) -> bool {
        self.is_complete.load(Ordering::Acquire)
    }

    /// True while this member collects what the others hold. Members that do not list it would not send it anything,
    /// and what a process holds that has just stood still is old.
    pub(crate) fn is_collecting(&self, now: Millis) -> bool {
        self.is_awake(now) && !self.is_complete() && !self.is_leaving() && !self.is_unlisted()
    }

    pub(crate) fn is_unlisted(&self) -> bool {
        self.is_unlisted.load(Ordering::Relaxed)
    }

    pub(crate) fn is_leaving(&self) -> bool {
        self.is_leaving.load(Ordering::Relaxed)
    }

    pub(crate) fn serving_source(&self) -> ServingSource {
        serving_source_from(self.serving_source.load(Ordering::Relaxed))
    }

    /// Since when this member lacks the data of a majority.
    pub(crate) fn unconfirmed_since(&self) -> Option<Millis> {
        let since = self.unconfirmed_since.load(Ordering::Relaxed);
        (since != CONFIRMED).then_some(Millis(since))
    }

    /// True while the data of a majority confirm the lists of this member.
    pub(crate) fn is_confirmed(&self) -> bool {
        self.unconfirmed_since().is_none() && self.serving_source() == ServingSource::Cluster
    }

    pub(crate) fn awaits_providers(&self, now: Millis) -> bool {
        now.0 < self.providers_due.load(Ordering::Relaxed)
    }

    pub(crate) fn start_grace_end(&self) -> Millis {
        let providers_due = self.providers_due.load(Ordering::Relaxed);
        Millis(providers_due.max(self.snapshot_rows_due.load(Ordering::Relaxed)))
    }

    pub(crate) fn last_tick(&self) -> Millis {
        Millis(self.last_tick.load(Ordering::Acquire))
    }

    /// False after a pause of the process of over 2.9 s, until the next tick has handled it. The other members may
    /// have declared this one dead meanwhile. A single node has no others, so it is always awake.
    fn is_awake(&self, now: Millis) -> bool {
        now.since(self.last_tick()) <= LONG_STALL_THRESHOLD || self.is_alone.load(Ordering::Relaxed)
    }

    /// True when the process stood still for so long that clients may have given it up, and went on less than `within`
    /// ago or has not noticed yet.
    pub(crate) fn has_stood_still(&self, now: Millis, within: Millis) -> bool {
        let last_tick = self.last_tick();
        let went_on = Millis(self.went_on.load(Ordering::Relaxed));
        now.since(last_tick) > LONG_STALL_THRESHOLD || (went_on.0 > 0 && now.since(went_on) <= within)
    }

    /// True of a hybrid time at which this process wrote, and not an earlier process of the same member.
    pub(crate) fn has_written_at(&self, time: u64) -> bool {
        let first = self.first_write.load(Ordering::Relaxed);
        first > 0 && time > first
    }

    // === what happens ===

    /// Notes a tick. `react` gets how long the process stood still before. Other threads see the tick only afterwards, so they
    /// refuse requests until the stall has had its effect.
    pub(crate) fn tick(&self, now: Millis, react: impl FnOnce(Stall)) {
        react(match now.since(self.last_tick()) {
            gap if gap > LONG_STALL_THRESHOLD => {
                self.went_on.store(now.0, Ordering::Relaxed);
                Stall::Long
            }
            gap if gap > STALL_THRESHOLD => Stall::Short,
            _ => Stall::None,
        });
        self.last_tick.store(now.0, Ordering::Release);
    }

    /// True when this member has other members, is listed by them, and is not leaving. Only then have others gone on
    /// without it during a long stall.
    pub(crate) fn takes_part(&self) -> bool {
        !self.is_alone.load(Ordering::Relaxed) && !self.is_unlisted() && !self.is_leaving()
    }

    /// Notes that there are other members, or none any more.
    pub(crate) fn set_alone(&self, is_alone: bool) {
        self.is_alone.store(is_alone, Ordering::Relaxed);
    }

    /// Notes the hybrid time from which on this process writes. Only the first time counts: rows with an earlier time
    /// may be those of an earlier process.
    pub(crate) fn note_first_write(&self, time: u64) {
        let first = &self.first_write;
        let _ = first.compare_exchange(0, time, Ordering::Relaxed, Ordering::Relaxed);
    }

    /// Notes that this member now holds what the others hold.
    pub(crate) fn complete(&self) {
        self.is_complete.store(true, Ordering::Release);
    }

    /// Sets the source of the lists, and returns the former one.
    pub(crate) fn set_serving_source(&self, serving_source: ServingSource) -> ServingSource {
        serving_source_from(self.serving_source.swap(serving_source as u8, Ordering::Relaxed))
    }

    /// Notes since when the lists are unconfirmed.
    pub(crate) fn set_unconfirmed(&self, since: Option<Millis>) {
        self.unconfirmed_since
            .store(since.map_or(CONFIRMED, |since| since.0), Ordering::Relaxed);
    }

    /// Notes that this member begins without the instances of before, whose clients return by `due`.
    pub(crate) fn await_providers(&self, due: Millis) {
        self.providers_due.store(due.0, Ordering::Relaxed);
    }

    /// Notes the end of the grace for the rows of a disk snapshot.
    pub(crate) fn keep_snapshot_rows(&self, until: Millis) {
        self.snapshot_rows_due
            .store((until + DROP_TIME).0, Ordering::Relaxed);
    }

    /// Marks the data of this member as incomplete, because it may be old.
    pub(crate) fn catch_up(&self) {
        self.is_complete.store(false, Ordering::Relaxed);
    }

    /// Counts a long stall in which this member served.
    pub(crate) fn count_stall(&self) {
        self.stalls.add();
    }

    /// The others take this member for a new process: it begins anew.
    pub(crate) fn begin_anew(&self) {
        self.first_write.store(0, Ordering::Relaxed);
    }

    /// Sets whether this member is missing from the lists of the others, and returns the former value.
    pub(crate) fn set_unlisted(&self, is_unlisted: bool) -> bool {
        self.is_unlisted.swap(is_unlisted, Ordering::Relaxed)
    }

    /// This member begins to leave, for good.
    pub(crate) fn leave(&self) {
        self.is_leaving.store(true, Ordering::Relaxed);
    }

    pub(crate) fn metrics(&self, out: &mut Metrics) {
        out.counter(
            "rollcall_stalls",
            "Times this node stopped for a while (for example a frozen process) and had to load changes \
             before it served again",
            &self.stalls,
        );
        out.flag(
            "rollcall_unlisted",
            "1 while no answering member lists this node",
            self.is_unlisted(),
        );
        out.flag("rollcall_ready", "1 while this node serves", self.is_serving());
        out.flag(
            "rollcall_lists_unconfirmed",
            "1 while this node serves without the data of a majority of the members",
            !self.is_confirmed(),
        );
    }
}

fn serving_source_from(number: u8) -> ServingSource {
    match number {
        _ if number == ServingSource::Cluster as u8 => ServingSource::Cluster,
        _ if number == ServingSource::Copy as u8 => ServingSource::Copy,
        _ => ServingSource::Nothing,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lifecycle() -> Lifecycle {
        Lifecycle::new(false, false, Millis(0))
    }

    #[test]
    fn a_member_serves_when_it_is_complete_and_catches_up_after_standing_still() {
        let lifecycle = lifecycle();
        assert_eq!(lifecycle.stage(Millis(0)), Stage::Starting);
        assert!(lifecycle.is_collecting(Millis(0)));
        lifecycle.note_first_write(7);
        lifecycle.complete();
        assert_eq!(lifecycle.stage(Millis(2_900)), Stage::Serving);
        assert_eq!(
            lifecycle.stage(Millis(2_901)),
            Stage::CatchingUp,
            "before it notices"
        );
        lifecycle.tick(Millis(2_901), |stall| {
            assert_eq!(stall, Stall::Long);
            assert_eq!(
                lifecycle.stage(Millis(2_901)),
                Stage::CatchingUp,
                "while it notices"
            );
            lifecycle.catch_up();
            assert!(
                !lifecycle.is_collecting(Millis(2_901)),
                "the links still look current"
            );
        });
        assert_eq!(lifecycle.stage(Millis(2_901)), Stage::CatchingUp);
        lifecycle.tick(Millis(4_902), |stall| assert_eq!(stall, Stall::Short));
        assert!(lifecycle.has_stood_still(Millis(4_902), Millis(3_000)));
        assert!(!lifecycle.has_stood_still(Millis(6_902), Millis(3_000)));
    }

    #[test]
    fn a_member_that_nobody_lists_shows_what_it_has_and_one_that_leaves_shows_nothing() {
        let lifecycle = lifecycle();
        lifecycle.set_unlisted(true);
        assert_eq!(lifecycle.stage(Millis(0)), Stage::Unlisted { shows_lists: false });
        lifecycle.complete();
        assert_eq!(lifecycle.stage(Millis(0)), Stage::Unlisted { shows_lists: true });
        assert!(!lifecycle.is_serving() && !lifecycle.takes_part());
        lifecycle.leave();
        assert_eq!(lifecycle.stage(Millis(0)), Stage::Leaving);
    }

    #[test]
    fn a_member_that_is_alone_has_nobody_to_catch_up_with() {
        let lifecycle = Lifecycle::new(true, true, Millis(0));
        assert_eq!(lifecycle.stage(Millis(60_000)), Stage::Serving);
    }

    #[test]
    fn only_the_first_write_counts_until_the_member_begins_anew() {
        let lifecycle = lifecycle();
        assert!(!lifecycle.has_written_at(9));
        lifecycle.note_first_write(5);
        lifecycle.note_first_write(8);
        assert!(lifecycle.has_written_at(6) && !lifecycle.has_written_at(5));
        lifecycle.begin_anew();
        assert!(!lifecycle.has_written_at(9));
    }
}
