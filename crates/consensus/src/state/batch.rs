//! The changes of applied entries with their size, on their way to the feed.

use crate::parts::Change;
use crate::tables::RowChange;

/// What a change counts beside its row, and a batch beside its changes, in bytes.
pub(super) const OVERHEAD: usize = 256;

/// The changes of some entries.
#[derive(Debug, Default)]
pub(super) struct Batch {
    pub(super) changes: Vec<Change>,
    pub(super) n_bytes: usize,
}

impl Batch {
    /// Adds a changed row, if readers need it.
    pub(super) fn add(&mut self, row: &RowChange) {
        if let Some(change) = Change::read(row) {
            self.changes.push(change);
            self.n_bytes += OVERHEAD + row.key.len() + row.value.as_ref().map_or(0, Vec::len);
        }
    }
}
