//! Shows operators what readers do not see: hidden rows, and registered values beside overridden ones.

use std::sync::Arc;

use crate::clock::{Millis, Stamp};
use crate::events::Cause;
use crate::model::instance::{Instance, RowKey};
use crate::model::service_key::ServiceKey;
use crate::registry::overrides::Override;
use crate::registry::row::{Publication, overlaid};
use crate::registry::row_counts::RowCounts;
use crate::registry::service::{Rows, Service};
use crate::registry::state::Registry;
use crate::registry::view::ServiceView;

/// The state of a service.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ServiceStatus {
    /// Its rows by state.
    pub rows: RowCounts,
    /// True while the catalogue has it.
    pub is_listed: bool,
    /// True when operators have created it, or changed its settings.
    pub has_settings: bool,
    /// True when it takes persistent instances.
    pub is_persistent: bool,
    /// Number of its quarantines.
    pub n_quarantines: usize,
    /// Wall time of the last change of a row, if this member has seen one.
    pub changed_at: Option<Millis>,
    /// Wall time since which it has no usable row, if this member has seen that begin.
    pub unusable_since: Option<Millis>,
}

/// One row with all that decides what readers see.
#[derive(Clone, Debug)]
pub struct RowDetails {
    /// The publication that counts.
    pub shown: Publication,
    /// The other publications of the row.
    pub others: Vec<Publication>,
    /// The instance that readers see, or would see without a quarantine.
    pub effective: Arc<Instance>,
    /// True for a row in quarantine.
    pub is_hidden: bool,
    /// Wall time and cause of the last change of its state, if this member has seen one.
    pub since: Option<(Millis, Cause)>,
}

/// The override of a row.
#[derive(Clone, Debug)]
pub struct RowOverride {
    /// The row.
    pub row: RowKey,
    /// What operators have set.
    pub value: Arc<Override>,
    /// When they have set it.
    pub stamp: Stamp,
    /// The instance from the publisher; `None` while the row is gone.
    pub registered: Option<Arc<Instance>>,
}

impl RowOverride {
    /// The override with the registered values in its unset parts.
    pub fn filled(&self) -> Override {
        (*self.value).clone().filled(self.registered.as_deref())
    }
}

impl Service {
    /// The state of the service. Reads no row.
    pub fn status(&self) -> ServiceStatus {
        let rows = self.rows.lock();
        let view = self.view();
        let (healthy, disabled) = view.n_serving_and_disabled();
        let is_made_persistent = rows.settings.as_ref().is_some_and(|s| !s.is_ephemeral);
        ServiceStatus {
            rows: RowCounts {
                healthy,
                unhealthy: view.len() - healthy - disabled,
                disabled,
                quarantined: match rows.hidden.is_empty() {
                    true => 0,
                    false => rows.len().saturating_sub(view.len() + rows.masks.len()),
                },
                weightless: healthy.saturating_sub(rows.n_usable),
            },
            is_listed: rows.listed.is_some(),
            has_settings: rows.settings.is_some(),
            is_persistent: match rows.len() {
                0 => rows.was_persistent || is_made_persistent,
                _ => rows.n_persistent > 0,
            },
            n_quarantines: rows.hidden.len(),
            changed_at: rows.changed_at,
            unusable_since: rows.unusable_since,
        }
    }

    /// The rows in quarantine as readers would see them, sorted, and the list of all other rows at the same moment.
    pub fn hidden_and_listed(&self) -> (Vec<Arc<Instance>>, Arc<ServiceView>) {
        let rows = self.rows.lock();
        let view = self.view();
        if rows.hidden.is_empty() {
            return (Vec::new(), view);
        }
        let registered = rows.iter().filter_map(|row| Some(&row.shown()?.instance));
        let hidden = registered
            .filter(|i| rows.is_quarantined(&i.row_key()) && view.get(&i.ip, i.port, &i.cluster).is_none());
        let mut hidden: Vec<_> = hidden
            .map(|i| overlaid(i, rows.overrides.get(&i.row_key()).map(|over| &*over.value)))
            .collect();
        drop(rows);
        hidden.sort_by_key(|instance| instance.row_key());
        (hidden, view)
    }

    /// One row, also if it is in quarantine.
    pub fn details(&self, key: &RowKey) -> Option<RowDetails> {
        let hash = key.stable_hash(&self.key);
        let rows = self.rows.lock();
        let row = rows.find(hash)?;
        let shown = rows.dated(row.shown()?);
        let others = row.publications.iter().filter(|p| p.publisher != shown.publisher);
        Some(RowDetails {
            others: others.map(|p| rows.dated(p)).collect(),
            effective: rows.overlaid(hash, key)?,
            is_hidden: rows.is_quarantined(key),
            since: row.since.get(),
            shown,
        })
    }

    /// The override of a row.
    pub fn override_of(&self, row: &RowKey) -> Option<RowOverride> {
        self.row_override(&self.rows.lock(), row)
    }

    /// The overrides of all rows, also of those that are gone, sorted by row.
    pub fn overrides(&self) -> Vec<RowOverride> {
        let rows = self.rows.lock();
        let all = rows.overrides.keys();
        let mut all: Vec<_> = all.filter_map(|row| self.row_override(&rows, row)).collect();
        drop(rows);
        all.sort_unstable_by(|a, b| a.row.cmp(&b.row));
        all
    }

    fn row_override(&self, rows: &Rows, row: &RowKey) -> Option<RowOverride> {
        let over = rows.overrides.get(row)?;
        let shown = rows.find(row.stable_hash(&self.key)).and_then(|row| row.shown());
        Some(RowOverride {
            row: row.clone(),
            value: over.value.clone(),
            stamp: over.stamp,
            registered: shown.map(|shown| shown.instance.clone()),
        })
    }
}

impl Registry {
    /// The rows of all services by state. Reads no service.
    pub fn row_counts(&self) -> RowCounts {
        self.unusable_rows.among(self.n_rows())
    }

    /// The services that have an override of a row, sorted.
    pub fn overridden_services(&self) -> Vec<ServiceKey> {
        self.overridden.lock().iter().cloned().collect()
    }
}
