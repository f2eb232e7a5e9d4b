//! Overrides whose ephemeral instances have gone without a deregistration.

use crate::clock::Millis;
use crate::events::Cause;
use crate::model::instance::RowKey;
use crate::model::service_key::ServiceKey;
use crate::registry::overrides::Override;
use crate::registry::service::{OverrideRow, Rows};
use crate::registry::state::Registry;
use crate::registry::turn::Turn;

impl Registry {
    /// Ends the overrides of a service whose instances this member saw go before `gone_before`, except those that `is_kept`.
    /// That is called without a lock.
    pub fn end_abandoned_overrides(
        &self,
        key: &ServiceKey,
        gone_before: Millis,
        is_kept: &dyn Fn(&RowKey, &Override) -> bool,
        turn: &mut Turn<'_>,
    ) {
        let Some(service) = self.service(key) else { return };
        let is_abandoned = |rows: &Rows, row: &RowKey, over: &OverrideRow| {
            over.has_met_instance && over.row_seen < gone_before && rows.find(row.stable_hash(key)).is_none()
        };
        let mut due: Vec<_> = {
            let rows = service.rows.lock();
            let abandoned = rows
                .overrides
                .iter()
                .filter(|(row, over)| is_abandoned(&rows, row, over));
            abandoned
                .map(|(row, over)| (row.clone(), over.value.clone()))
                .collect()
        };
        due.retain(|(row, value)| !is_kept(row, value));
        due.sort_unstable_by(|a, b| a.0.cmp(&b.0));
        for (row, _) in due {
            self.edit_existing(key, turn, |edit| {
                // The instance may have returned, or the override been set anew.
                if edit
                    .rows
                    .overrides
                    .get(&row)
                    .is_some_and(|over| is_abandoned(&edit.rows, &row, over))
                {
                    edit.because(Cause::Expired);
                    self.end_override(edit, &row, None);
                }
            });
        }
    }
}
