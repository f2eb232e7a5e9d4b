//! The limits on rollouts that have not ended.

use std::collections::BTreeMap;

use smol_str::SmolStr;

use crate::rollouts::state::Rollouts;

/// Largest number in the cluster. The leader surveys each one every second.
pub(crate) const MAX_OPEN: usize = 128;
/// Largest number in one namespace. A pause has no end, so one team could otherwise block all others.
pub(crate) const MAX_OPEN_PER_NAMESPACE: usize = 32;

/// The number of open rollouts in each namespace.
pub(crate) struct OpenRollouts(BTreeMap<SmolStr, usize>);

impl OpenRollouts {
    pub(crate) fn count(rollouts: &Rollouts) -> Self {
        let mut counts: BTreeMap<SmolStr, usize> = BTreeMap::new();
        for stored in rollouts.all() {
            if !stored.rollout.state.has_ended() {
                *counts.entry(stored.key().namespace().into()).or_default() += 1;
            }
        }
        OpenRollouts(counts)
    }

    pub(crate) fn total(&self) -> usize {
        self.0.values().sum()
    }

    pub(crate) fn in_fullest_namespace(&self) -> usize {
        self.0.values().copied().max().unwrap_or_default()
    }

    /// Why a namespace has no room for another rollout.
    pub(super) fn reached_limit(&self, namespace: &str) -> Option<String> {
        if self
            .0
            .get(namespace)
            .is_some_and(|n| *n >= MAX_OPEN_PER_NAMESPACE)
        {
            return Some(format!(
                "{MAX_OPEN_PER_NAMESPACE} rollouts are open already in its namespace; abort or promote one"
            ));
        }
        (self.total() >= MAX_OPEN).then(|| format!("{MAX_OPEN} rollouts are open already in the cluster"))
    }
}
