//! When the tombstones of operator data expire. Their age comes from their stamps, so neither a restart nor a transfer to
//! another member renews them.

use crate::clock::{HybridClock, Millis, Now, SETTLING_TIME, Stamp};
use crate::registry::operation::{RowOp, VersionedValue};

/// Time for which the removal of operator data is remembered.
pub const OPERATOR_TOMBSTONE_LIFE: Millis = Millis::secs(7 * 86_400);

/// Tells which tombstones of operator data have expired at one moment.
#[derive(Clone, Copy, Debug)]
pub struct TombstoneExpiry {
    now: Now,
    hybrid: Millis,
    life: Millis,
}

impl TombstoneExpiry {
    /// The expiry by the wall clock alone, for a process that has not read its stamps yet.
    pub fn at(now: Now) -> Self {
        Self::by(&HybridClock::default(), now)
    }

    pub(super) fn by(clock: &HybridClock, now: Now) -> Self {
        let hybrid = clock.wall(now);
        TombstoneExpiry {
            now,
            hybrid,
            life: OPERATOR_TOMBSTONE_LIFE,
        }
    }

    /// The same with another lifetime.
    pub(super) fn after(self, life: Millis) -> Self {
        TombstoneExpiry { life, ..self }
    }

    /// True when `op` is an expired tombstone of operator data.
    pub fn covers(&self, op: &RowOp) -> bool {
        match op {
            RowOp::Record {
                stamp, record: None, ..
            }
            | RowOp::Versioned {
                stamp,
                value: VersionedValue::NoOverride,
                ..
            } => self.has_expired(*stamp),
            _ => false,
        }
    }

    pub(super) fn has_expired(&self, stamp: Stamp) -> bool {
        let (written, wall) = (stamp.millis(), self.now.earliest());
        // A wrong clock can leave the hybrid clock years ahead. That must neither age earlier stamps nor preserve later ones.
        let present = if written > wall { self.hybrid } else { wall };
        present.since(written) > self.life
    }

    /// True when a tombstone that came at the monotonic time `arrived` may leave memory. One that has come late is part of a
    /// repair, which other members may still need.
    pub(super) fn may_forget(&self, stamp: Stamp, arrived: Millis) -> bool {
        self.has_expired(stamp) && self.now.mono.since(arrived) >= SETTLING_TIME
    }
}
