//! The period in which the operator data of a file were those of a running cluster.

use rollcall_core::Millis;
use rollcall_core::registry::OPERATOR_TOMBSTONE_LIFE;

/// Time by which the end of the period may be behind on disk. Also covers the difference between the clocks of members.
const PRECISION: Millis = Millis::secs(3_600);

/// A period, in wall times.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Tenure {
    /// Since when this member, or those that it has its data from, have held them. A restart is no break, unless the tenure
    /// lapses in it.
    pub since: Millis,
    /// When this member last served with a majority.
    pub until: Millis,
}

impl Tenure {
    /// True when other members may have forgotten removals that this one has missed.
    pub fn has_lapsed(self, now: Millis) -> bool {
        now.since(self.until) + PRECISION > OPERATOR_TOMBSTONE_LIFE
    }

    /// True when the difference from `stored` is worth no write of its own.
    pub(super) fn is_close_to(self, stored: Tenure) -> bool {
        self.since == stored.since && self.until.0.abs_diff(stored.until.0) < PRECISION.0
    }
}
