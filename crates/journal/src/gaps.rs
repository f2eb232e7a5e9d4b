//! The times of which a node lacks events.

use rollcall_core::{Millis, clock};
use serde::{Deserialize, Serialize};

/// Largest number of gaps. With more, the two oldest become one.
const MAX_GAPS: usize = 256;
/// Gaps of one reason that are at most so far apart become one.
const NEAR: u64 = clock::ticks(Millis::secs(1));

/// A time of which events may be missing.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Gap {
    /// Its first moment.
    pub from: u64,
    /// Its last moment.
    pub to: u64,
    /// Why.
    pub reason: GapReason,
}

/// Why events are missing.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum GapReason {
    /// The node did not run, or did not serve yet.
    NodeDown,
    /// The queue was full.
    Overflow,
    /// The disk did not take the events.
    DiskFailed,
    /// A file is damaged or missing.
    Damaged,
    /// The history of this node begins later.
    NotKept,
}

/// A bounded list of gaps, sorted by their begin.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Gaps(Vec<Gap>);

impl Gaps {
    /// Adds a gap. A clock that was set back may give its ends in the wrong order.
    pub(crate) fn add(&mut self, one_end: u64, other_end: u64, reason: GapReason) {
        let (mut from, mut to) = (one_end.min(other_end), one_end.max(other_end));
        self.0.retain(|gap| {
            let is_near = gap.from <= to.saturating_add(NEAR) && from <= gap.to.saturating_add(NEAR);
            if is_near && gap.reason == reason {
                (from, to) = (from.min(gap.from), to.max(gap.to));
                return false;
            }
            true
        });
        let at = self.0.partition_point(|gap| gap.from <= from);
        self.0.insert(at, Gap { from, to, reason });
        if self.0.len() > MAX_GAPS {
            let second = self.0.remove(1);
            self.0[0].to = self.0[0].to.max(second.to);
        }
    }

    /// Forgets the gaps that end before this time.
    pub(crate) fn forget_before(&mut self, time: u64) {
        self.0.retain(|gap| gap.to >= time);
    }

    /// Ends all gaps at this time at the latest.
    pub(crate) fn forget_after(&mut self, time: u64) {
        self.0.retain_mut(|gap| {
            gap.to = gap.to.min(time);
            gap.from <= time
        });
    }

    pub(crate) fn all(&self) -> &[Gap] {
        &self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gaps_stay_few_and_still_cover_every_missing_moment() {
        let mut gaps = Gaps::default();
        gaps.add(9, 5, GapReason::Overflow);
        gaps.add(10, 12, GapReason::Overflow);
        assert_eq!(
            gaps.all()
                .iter()
                .map(|gap| (gap.from, gap.to))
                .collect::<Vec<_>>(),
            [(5, 12)]
        );
        let times = || (1..1000).map(|n| n * 2 * NEAR);
        times().for_each(|time| gaps.add(time, time, GapReason::Overflow));
        assert_eq!(gaps.all().len(), MAX_GAPS);
        assert!(times().all(|time| gaps.all().iter().any(|gap| (gap.from..=gap.to).contains(&time))));
    }
}
