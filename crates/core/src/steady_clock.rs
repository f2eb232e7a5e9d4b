//! The wall time without recent steps. A step of the wall clock may be a mistake that is corrected a moment later, so it
//! counts for ages and ends only when it has lasted.

use std::sync::atomic::{AtomicI64, Ordering::Relaxed};

use crate::clock::{Millis, Now, SETTLING_TIME};
use crate::sync::Mutex;

/// Largest change of the wall clock against the monotonic one that is no step, in milliseconds.
const DRIFT: u64 = 2_000;
/// Further steps of less than so many milliseconds do not prolong the wait. Some virtual machines make one every minute.
const SMALL_STEP: u64 = 60_000;

/// What has happened to the wall clock. The numbers are milliseconds, negative for a step back.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClockChange {
    /// It has stepped by so much.
    Stepped(i64),
    /// It has stepped by so much, back to the steady time.
    Returned(i64),
    /// Its difference from the steady time has lasted, and counts from now on.
    Settled(i64),
}

/// A step that does not count yet.
#[derive(Clone, Copy, Debug)]
struct Step {
    offset: i64,
    since: Millis,
}

/// Gives [`Now::steady`].
#[derive(Debug)]
pub struct SteadyClock {
    /// The steady time less the monotonic time, in milliseconds.
    offset: AtomicI64,
    step: Mutex<Option<Step>>,
}

fn offset_of(mono: Millis, wall: Millis) -> i64 {
    wall.0.wrapping_sub(mono.0).cast_signed()
}

impl SteadyClock {
    /// A clock that begins at this reading of both clocks.
    pub fn new(mono: Millis, wall: Millis) -> Self {
        SteadyClock {
            offset: AtomicI64::new(offset_of(mono, wall)),
            step: Mutex::new(None),
        }
    }

    /// The steady time at this reading of both clocks.
    pub fn at(&self, mono: Millis, wall: Millis) -> Millis {
        let offset = self.offset.load(Relaxed);
        match offset_of(mono, wall).abs_diff(offset) <= DRIFT {
            true => wall,
            false => Millis(mono.0.saturating_add_signed(offset)),
        }
    }

    /// Looks for a step, and lets one count that has lasted. Call this about once a second.
    pub fn observe(&self, now: Now) -> Option<ClockChange> {
        let mut step = self.step.lock();
        let (offset, steady) = (offset_of(now.mono, now.wall), self.offset.load(Relaxed));
        let before = step.take();
        let moved = offset.saturating_sub(before.map_or(steady, |step| step.offset));
        if offset.abs_diff(steady) <= DRIFT {
            self.offset.store(offset, Relaxed);
            return before.map(|_| ClockChange::Returned(moved));
        }
        let lasting = before.filter(|_| moved.unsigned_abs() < SMALL_STEP);
        let since = lasting.map_or(now.mono, |step| step.since);
        if now.mono.since(since) >= SETTLING_TIME {
            self.offset.store(offset, Relaxed);
            return Some(ClockChange::Settled(offset.saturating_sub(steady)));
        }
        *step = Some(Step { offset, since });
        (moved.unsigned_abs() > DRIFT).then_some(ClockChange::Stepped(moved))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: u64 = 1_700_000_000_000;
    const HOURS: i64 = 8 * 3_600_000;

    /// Observes the clock at this second with this error. Returns the change, and the error of the steady time.
    fn look(clock: &SteadyClock, second: u64, error: i64) -> (Option<ClockChange>, i64) {
        let (mono, right) = (Millis::secs(second), Millis(START + second * 1000));
        let wall = Millis(right.0.saturating_add_signed(error));
        let change = clock.observe(Now::at(mono, wall));
        (change, offset_of(right, clock.at(mono, wall)))
    }

    #[test]
    fn a_step_counts_only_when_it_has_lasted() {
        for by in [HOURS, -HOURS] {
            let clock = SteadyClock::new(Millis(0), Millis(START));
            assert_eq!(
                clock.at(Millis(0), Millis(START.saturating_add_signed(by))).0,
                START
            );
            assert_eq!(look(&clock, 1, by), (Some(ClockChange::Stepped(by)), 0));
            assert_eq!(look(&clock, 300, by), (None, 0));
            assert_eq!(look(&clock, 301, 0), (Some(ClockChange::Returned(-by)), 0));
            assert_eq!(look(&clock, 302, by), (Some(ClockChange::Stepped(by)), 0));
            assert_eq!(look(&clock, 500, 2 * by), (Some(ClockChange::Stepped(by)), 0));
            assert_eq!(look(&clock, 799, 2 * by), (None, 0));
            assert_eq!(
                look(&clock, 800, 2 * by),
                (Some(ClockChange::Settled(2 * by)), 2 * by)
            );
            assert_eq!(look(&clock, 801, 2 * by), (None, 2 * by));
        }
    }

    #[test]
    fn drift_is_no_step_and_small_steps_in_a_row_settle() {
        let clock = SteadyClock::new(Millis(0), Millis(START));
        for n in 1..100 {
            assert_eq!(look(&clock, n as u64, n * 100), (None, n * 100));
        }
        let clock = SteadyClock::new(Millis(0), Millis(START));
        let errors = (1..=6).map(|n| look(&clock, n as u64 * 60, n * 5_000).1);
        assert_eq!(errors.collect::<Vec<_>>(), [0, 0, 0, 0, 0, 30_000]);
    }
}
