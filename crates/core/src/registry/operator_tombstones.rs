//! What the registry does with expired tombstones of operator data after a start.

use std::sync::atomic::Ordering;

use crate::clock::{Now, SETTLING_TIME};
use crate::registry::digest::versioned_row_id;
use crate::registry::operation::{Versioned, VersionedKind, VersionedValue};
use crate::registry::state::Registry;
use crate::registry::tombstone_expiry::{OPERATOR_TOMBSTONE_LIFE, TombstoneExpiry};
use crate::registry::tombstone_index::{IndexedTombstone, TombstoneIndex};

impl Registry {
    /// Takes the tombstones that stay on disk. Call this before any data of other members arrive.
    pub fn index_tombstones(&self, tombstones: Vec<IndexedTombstone>) {
        let newest = tombstones.iter().map(|tombstone| tombstone.stamp.time).max();
        self.clock.observe(newest.unwrap_or_default());
        *self.tombstone_index.write() = TombstoneIndex::new(tombstones);
    }

    /// Replaces an override by its tombstone, if the start has left a newer one on disk.
    pub(super) fn unless_removed(&self, hash: u64, versioned: Versioned) -> Versioned {
        if versioned.value.kind() != VersionedKind::Override {
            return versioned;
        }
        let id = versioned_row_id(hash, VersionedKind::Override);
        let removed = self.tombstone_index.read().removal_of(id, versioned.stamp);
        removed.map_or(versioned, |stamp| Versioned {
            stamp,
            value: VersionedValue::NoOverride,
        })
    }

    /// Notes that all members have compared their data with this process, so none has what its tombstones remove.
    pub fn note_compared(&self) {
        self.is_compared.store(true, Ordering::Relaxed);
    }

    /// Which tombstones of operator data may be deleted now. `None` until the clock has settled and the members have compared
    /// their data. A member that stays away delays that by one lifetime of tombstones at most.
    pub fn tombstone_expiry(&self, now: Now) -> Option<TombstoneExpiry> {
        let wait = match self.is_compared.load(Ordering::Relaxed) {
            true => SETTLING_TIME,
            false => OPERATOR_TOMBSTONE_LIFE,
        };
        (now.mono >= wait).then(|| TombstoneExpiry::by(&self.clock, now))
    }
}
