//! All operator data of this member, for a backup, and overrides that are written without the owner of their service.

use std::sync::Arc;

use crate::clock::Stamp;
use crate::events::Cause;
use crate::model::instance::{Instance, RowKey};
use crate::model::service_key::ServiceKey;
use crate::registry::edit::Author;
use crate::registry::inspection::RowOverride;
use crate::registry::operation::{RowOp, Versioned, VersionedValue};
use crate::registry::overrides::Override;
use crate::registry::row::overlaid;
use crate::registry::rows_by_origin::Inventory;
use crate::registry::service_table::ServiceTable;
use crate::registry::state::Registry;
use crate::registry::turn::Turn;
use crate::registry::write_checks::{Refusal, WriteChecks};

impl Inventory<'_> {
    /// The records and the overrides of a bucket, sorted by kind and key. Leaves out removals.
    pub fn operator_data(&self, bucket: usize) -> Vec<RowOp> {
        let records = self.records.ops(bucket, false).into_iter();
        let mut found: Vec<_> = records.map(|(_, _, op)| op).collect();
        for service in self.services.in_bucket(bucket) {
            let rows = service.rows.lock();
            let mut overrides: Vec<_> = rows.overrides.iter().collect();
            overrides.sort_unstable_by_key(|(row, _)| *row);
            found.extend(overrides.into_iter().map(|(row, over)| RowOp::Versioned {
                service: service.key.clone(),
                row: row.clone(),
                stamp: over.stamp,
                value: VersionedValue::Override(over.value.clone()),
            }));
        }
        found
    }
}

impl ServiceTable {
    /// An override of a row with the values that are registered now in its unset parts.
    pub fn filled(&self, service: &ServiceKey, row: &RowKey, over: Override) -> Override {
        let details = self.get(service).and_then(|service| service.details(row));
        over.filled(details.as_ref().map(|details| &*details.shown.instance))
    }
}

impl Registry {
    /// The overrides with an unset part, sorted by service and row.
    pub fn partial_overrides(&self) -> Vec<(ServiceKey, RowOverride)> {
        let mut found = Vec::new();
        for service in self
            .overridden_services()
            .iter()
            .filter_map(|key| self.service(key))
        {
            let partial = service
                .overrides()
                .into_iter()
                .filter(|over| over.value.is_partial());
            found.extend(partial.map(|over| (service.key.clone(), over)));
        }
        found
    }

    /// Fills the unset parts of all overrides. Each new version is just above the former, so that a later change at another member wins.
    pub fn fill_overrides(&self, turn: &mut Turn<'_>) {
        for (service, over) in self.partial_overrides() {
            let stamp = Stamp {
                time: over.stamp.time + 1,
                member: self.me(),
            };
            self.clock().observe(stamp.time);
            let value = VersionedValue::Override(over.filled().into());
            self.edit_existing(&service, turn, |edit| {
                edit.because(Cause::Repair);
                self.put_versioned(edit, &over.row, Versioned { stamp, value }, Author::This)
            });
        }
    }

    /// Sets the override of a row that may come later. The write is newer than every version that this member knows.
    pub fn restore_override(&self, service: &ServiceKey, row: &RowKey, value: Override, turn: &mut Turn<'_>) {
        let value = VersionedValue::Override(Arc::new(value));
        self.edit(service, turn, |edit| self.write_newest(edit, row, value));
    }

    /// Replaces the override of a row by what `change` makes of it; `None` removes it. `change` also gets the registered
    /// instance, if the row exists, and must not call the registry. The write is newer than every version that this
    /// member knows.
    ///
    /// # Errors
    /// [`Refusal`] when the row that readers would see breaks `checks`. Then nothing changes.
    pub fn change_override(
        &self,
        (service, row): (&ServiceKey, &RowKey),
        checks: WriteChecks<'_>,
        change: impl FnOnce(Option<&Instance>, Option<&Override>) -> Option<Override>,
        turn: &mut Turn<'_>,
    ) -> Result<(), Refusal> {
        let hash = row.stable_hash(service);
        let done = self.edit_existing(service, turn, |edit| {
            let former = edit.rows.overrides.get(row).map(|over| over.value.clone());
            let registered = edit.rows.find(hash).and_then(|row| row.shown());
            let registered = registered.map(|shown| shown.instance.clone());
            let Some(value) = change(registered.as_deref(), former.as_deref()) else {
                self.end_override(edit, row, None);
                return Ok(());
            };
            checks.check_metadata(&value.metadata)?;
            if let Some(registered) = &registered {
                let before = overlaid(registered, former.as_deref());
                checks.check_change(&before, &overlaid(registered, Some(&value)))?;
            }
            if former.as_deref() != Some(&value) {
                self.write_newest(edit, row, VersionedValue::Override(Arc::new(value)));
            }
            Ok(())
        });
        done.unwrap_or(Ok(()))
    }
}
