//! Numbers of rows by their state: of a service, and of the whole registry without a walk through its services.

use std::ops::AddAssign;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use crate::events::InstanceView;

/// Numbers of rows. Each row counts once, in the last of the first four fields that fits it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RowCounts {
    /// Healthy rows.
    pub healthy: usize,
    /// Unhealthy rows.
    pub unhealthy: usize,
    /// Rows that their publisher or an operator has disabled.
    pub disabled: usize,
    /// Rows in quarantine.
    pub quarantined: usize,
    /// Those of the healthy rows that have the weight 0.
    pub weightless: usize,
}

impl RowCounts {
    /// The number of all rows.
    pub fn total(&self) -> usize {
        self.healthy + self.unhealthy + self.disabled + self.quarantined
    }

    /// The number of [usable](crate::Instance::is_usable) rows.
    pub fn usable(&self) -> usize {
        self.healthy - self.weightless
    }
}

impl AddAssign for RowCounts {
    fn add_assign(&mut self, other: Self) {
        self.healthy += other.healthy;
        self.unhealthy += other.unhealthy;
        self.disabled += other.disabled;
        self.quarantined += other.quarantined;
        self.weightless += other.weightless;
    }
}

/// Counts the rows of a registry that clients do not call.
#[derive(Debug, Default)]
pub(super) struct UnusableRows {
    unhealthy: AtomicUsize,
    disabled: AtomicUsize,
    quarantined: AtomicUsize,
    weightless: AtomicUsize,
}

impl UnusableRows {
    /// Counts the change of a row.
    pub(super) fn note(&self, before: Option<&InstanceView>, after: Option<&InstanceView>) {
        if let Some(count) = after.and_then(|row| self.count_of(row)) {
            count.fetch_add(1, Relaxed);
        }
        if let Some(count) = before.and_then(|row| self.count_of(row)) {
            count.fetch_sub(1, Relaxed);
        }
    }

    fn count_of(&self, row: &InstanceView) -> Option<&AtomicUsize> {
        match row.listed() {
            None => Some(&self.quarantined),
            Some(instance) if !instance.enabled => Some(&self.disabled),
            Some(instance) if !instance.healthy => Some(&self.unhealthy),
            Some(instance) => (!instance.is_usable()).then_some(&self.weightless),
        }
    }

    /// The counts of a registry with `n_listed` rows outside of quarantines.
    pub(super) fn among(&self, n_listed: usize) -> RowCounts {
        let (unhealthy, disabled) = (self.unhealthy.load(Relaxed), self.disabled.load(Relaxed));
        let healthy = n_listed.saturating_sub(unhealthy + disabled);
        RowCounts {
            healthy,
            unhealthy,
            disabled,
            quarantined: self.quarantined.load(Relaxed),
            weightless: self.weightless.load(Relaxed).min(healthy),
        }
    }
}
