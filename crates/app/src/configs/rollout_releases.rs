//! What configurations must know of rollouts, whose steps wake only the listeners that they concern.

use std::fmt;

use rollcall_core::ConfigurationKey;

/// Knows the gray releases that belong to rollouts.
pub(crate) trait RolloutReleases: fmt::Debug + Send + Sync {
    /// True when the gray release by addresses of this configuration is that of a rollout.
    fn contains(&self, key: &ConfigurationKey) -> bool;
}
