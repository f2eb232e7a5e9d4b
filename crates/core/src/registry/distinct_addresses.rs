//! Lists with one entry for each `ip:port`, for clients that fail on an address that is listed twice.

use std::sync::Arc;

use crate::model::instance::Instance;
use crate::registry::selection::Selection;
use crate::registry::view::ServiceView;
use crate::sdk::Sdk;

/// Whether the client with this name and version needs such lists.
pub fn needs_distinct_addresses(client_version: &str) -> bool {
    Sdk::of(client_version).needs_distinct_addresses
}

impl ServiceView {
    /// The list in which `selection` takes no address twice; `None` if this is such a list. Of each address it keeps the
    /// first usable row, or else the first healthy one, or else the first.
    pub fn with_distinct_addresses(&self, selection: &Selection<'_>) -> Option<Arc<Self>> {
        let rank = |row: &Instance| (row.is_usable(), row.healthy);
        let mut rows = self.instances().filter(|row| selection.takes(row));
        let mut kept = rows.next()?;
        // A row that is set again loses its further entries.
        let alone = |row: &Arc<Instance>| (row.row_key(), Some(row.clone()));
        let mut changes: Vec<_> = self.rows_with_entries().map(alone).collect();
        for row in rows {
            if row.port != kept.port || row.ip != kept.ip {
                kept = row;
            } else if rank(row) > rank(kept) {
                changes.push((kept.row_key(), None));
                kept = row;
            } else {
                changes.push((row.row_key(), None));
            }
        }
        (!changes.is_empty()).then(|| Arc::new(self.changed(self.version(), &changes, self.protection())))
    }
}
