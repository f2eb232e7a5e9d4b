//! What checks the content of each write: its syntax, its secrets, and its harms.

use std::sync::Arc;

use quick_cache::sync::Cache;
use rollcall_configs::table::Table;
use rollcall_consensus::Store;
use rollcall_platform::metrics::counters;
use rollcall_platform::work_limit::WorkLimit;
use rollcall_settings::features::ConfigurationSettings;

use super::listener_census::CensusSlot;
use crate::configs::rollout_releases::RolloutReleases;
use crate::configs::texts::Texts;
use crate::store::vault::Vault;

/// Number of long texts that are checked at a time. A check needs many times the memory of its text.
pub(crate) const CHECKS: u32 = 2;

/// Number of texts that are remembered as faultless.
const REMEMBERED: usize = 4_096;

/// The type and the SHA-256 of long texts in which a check has found nothing. That a text is stored does not say so: it may
/// have been published with a warning, without a check, or as another type.
#[derive(Debug)]
pub(crate) struct FaultlessTexts(pub(super) Cache<(&'static str, [u8; 32]), ()>);

impl Default for FaultlessTexts {
    fn default() -> Self {
        FaultlessTexts(Cache::new(REMEMBERED))
    }
}

counters! {
    pub(crate) struct ContentCounts {
        /// Published configurations that are not what their type says.
        malformed = "rollcall_configurations_malformed",
        /// Publications without a key whose data id begins with cipher-: probably clear text.
        without_key = "rollcall_configurations_without_key",
    }
}

/// The checks of contents. `syntax_check.rs`, `harms.rs` and `secrets/checks.rs` have their methods.
#[derive(Debug)]
pub(crate) struct ContentChecks {
    pub(crate) store: Store,
    pub(crate) settings: Arc<ConfigurationSettings>,
    pub(crate) table: Arc<Table>,
    pub(crate) texts: Arc<Texts>,
    pub(crate) vault: Arc<Vault>,
    pub(crate) rollouts: Arc<dyn RolloutReleases>,
    pub(crate) census: CensusSlot,
    pub(crate) places: WorkLimit,
    pub(crate) faultless: FaultlessTexts,
    pub(crate) counts: ContentCounts,
}
