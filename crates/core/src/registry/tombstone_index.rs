//! Hashes and stamps of the tombstones that a start has left on disk, because they seem expired.
//!
//! They must stay effective for a while: the clock may be wrong, or the whole cluster was off while one member still had a
//! removed setting. An entry takes 24 bytes, counts for no limit, and is in no snapshot.

use crate::clock::Stamp;
use crate::registry::digest::{record_id, versioned_row_id};
use crate::registry::operation::RowOp;
use crate::registry::tombstone_expiry::TombstoneExpiry;

/// What the index holds of one tombstone.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct IndexedTombstone {
    id: u64,
    pub(super) stamp: Stamp,
}

impl IndexedTombstone {
    /// The entry for a removal; `None` for an operation without a version.
    pub fn of(removal: &RowOp) -> Option<Self> {
        let id = match removal {
            RowOp::Record { key, .. } => record_id(key.stable_hash()),
            RowOp::Versioned {
                service, row, value, ..
            } => versioned_row_id(row.stable_hash(service), value.kind()),
            RowOp::Publish { .. } | RowOp::Withdraw { .. } | RowOp::ClientGone { .. } => return None,
        };
        removal.version().map(|stamp| IndexedTombstone { id, stamp })
    }
}

/// The entries, sorted by the ids that digests use too.
#[derive(Debug, Default)]
pub(super) struct TombstoneIndex(Vec<IndexedTombstone>);

impl TombstoneIndex {
    pub(super) fn new(mut entries: Vec<IndexedTombstone>) -> Self {
        entries.sort_unstable_by_key(|entry| entry.id);
        entries.shrink_to_fit();
        TombstoneIndex(entries)
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// The stamp of the tombstone that removes this version of a row or record.
    pub(super) fn removal_of(&self, id: u64, version: Stamp) -> Option<Stamp> {
        let at = self.0.binary_search_by_key(&id, |entry| entry.id).ok()?;
        Some(self.0[at].stamp).filter(|removed| *removed >= version)
    }

    pub(super) fn forget(&mut self, expiry: TombstoneExpiry) {
        self.0.retain(|entry| !expiry.has_expired(entry.stamp));
        self.0.shrink_to_fit();
    }
}
