//! What surrounds the store's decision on rules: finds out whom a change reaches, and explains a refusal.

use std::collections::BTreeMap;
use std::slice;
use std::sync::Arc;

use futures_util::future::join_all;
use rollcall_configs::draft::{is_encrypted, table_key};
use rollcall_configs::refusal::Refusal;
use rollcall_configs::rule_refusal::{Hindrance, Listeners, RuleRefusal};
use rollcall_configs::table::Table;
use rollcall_configs::writer::Writer;
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::configurations::rules::{Exemption, RuleViolation};
use rollcall_consensus::parts::configurations::{self as part, Edit, Key};
use rollcall_core::ConfigurationKey;
use rollcall_node::rights::Scope;
use rollcall_platform::metrics::counters;
use rollcall_runtime::executor::Executor;

use crate::configs::disk_reads::DiskReads;
use crate::configs::upstream::UpstreamSlot;
use crate::configs::writing::listener_census::{CensusSlot, ListenerCensus};

counters! {
    pub(crate) struct RuleCounts {
        /// Changes of configurations that a rule has refused.
        forbidden = "rollcall_configuration_rule_refusals",
        /// Requests with which an administrator has overridden the rules.
        overrides = "rollcall_configuration_rule_overrides",
    }
}

/// The checks of writes against the rules for reviews and rollouts.
#[derive(Debug)]
pub struct RuleChecks {
    pub(crate) table: Arc<Table>,
    pub(crate) rows: Arc<DiskReads>,
    pub(crate) upstream: UpstreamSlot,
    pub(crate) census: CensusSlot,
    pub(crate) counts: RuleCounts,
}

impl RuleChecks {
    /// Counts a request with which an administrator overrides the rules.
    pub fn count_override(&self) {
        self.counts.overrides.add();
    }

    /// Sets who finds listeners. Until then, each configuration counts as having some.
    pub(crate) fn set_census(&self, census: Arc<dyn ListenerCensus>) {
        self.census.get_or_init(|| census);
    }

    /// Whether anybody listens to one of these configurations. During a bridge, clients of Nacos may.
    pub(crate) async fn listeners(&self, keys: &[ConfigurationKey]) -> Listeners {
        let Some(census) = self.census.get().filter(|_| !self.upstream.is_set()) else {
            return Listeners::Present;
        };
        census.listeners(keys).await
    }

    /// The same, but asks only where the answer can change the decision on their edits.
    pub(crate) async fn listeners_for_rules(&self, keys: &[Key], exemption: &Exemption) -> Listeners {
        let passes = exemption.is_copy || exemption.is_rollout || exemption.override_reason.is_some();
        let rules = self.table.rules();
        let needs_rollout = |key: &&Key| {
            rules
                .iter()
                .any(|rule| rule.rollout.is_some() && rule.holds_for(key, &exemption.roles))
        };
        let ruled = Vec::from_iter(keys.iter().filter(needs_rollout).map(table_key));
        match ruled.is_empty() || passes {
            true => Listeners::Present,
            false => self.listeners(&ruled).await,
        }
    }

    /// The same for each configuration of these edits for which a rule holds.
    pub(super) async fn listeners_of_ruled(
        &self,
        edits: &[Edit],
        exemption: &Exemption,
    ) -> BTreeMap<Key, Listeners> {
        let rules = self.table.rules();
        let is_ruled = |key: &&Key| rules.iter().any(|rule| rule.holds_for(key, &exemption.roles));
        let keys = Vec::from_iter(
            edits
                .iter()
                .map(|edit| edit.action.key())
                .filter(is_ruled)
                .cloned(),
        );
        let asking: Vec<_> = keys
            .iter()
            .map(|key| self.listeners_for_rules(slice::from_ref(key), exemption))
            .collect();
        let listeners = join_all(asking).await;
        keys.into_iter().zip(listeners).collect()
    }

    /// Asks this member's copy of the store whether the rules allow an edit.
    pub(crate) async fn check_rules(&self, edit: Edit, exemption: Exemption) -> Result<Edit, Refusal> {
        let (listeners, checked) = self.unmet_rule(edit, exemption).await?;
        checked.map_err(|violation| {
            self.refuse(RuleRefusal {
                listeners,
                ..RuleRefusal::from(*violation)
            })
        })
    }

    /// The same without a refusal. Also returns whom the edit reaches.
    pub(crate) async fn unmet_rule(
        &self,
        mut edit: Edit,
        exemption: Exemption,
    ) -> Result<(Listeners, Result<Edit, Box<RuleViolation>>), StoreError> {
        if self.table.rules().is_empty() {
            return Ok((Listeners::Present, Ok(edit)));
        }
        let listeners = self
            .listeners_for_rules(slice::from_ref(edit.action.key()), &exemption)
            .await;
        let reach = listeners.reach();
        let checked = self
            .rows
            .read(move |rows| Ok(part::check_rules(rows, &mut edit, &exemption, reach)?.map(|()| edit)));
        Ok((listeners, checked.await?))
    }

    /// As [`RuleChecks::refuse`], where nobody has asked for listeners.
    #[allow(clippy::boxed_local, reason = "outcomes of the store have it in a box")]
    pub(crate) fn forbidden(&self, violation: Box<RuleViolation>) -> Refusal {
        self.refuse(RuleRefusal::from(*violation))
    }

    /// Counts a write that a rule forbids, and adds what keeps its writer from the usual way.
    pub(crate) fn refuse(&self, mut refusal: RuleRefusal) -> Refusal {
        self.counts.forbidden.add();
        let releases = self.table.releases(&table_key(&refusal.key));
        let attributes = releases.formal().map(|formal| formal.attributes.clone());
        if self.upstream.is_set() {
            refusal.hindrance = Some(Hindrance::Bridge);
        } else if is_encrypted(&refusal.key.data_id, &attributes.unwrap_or_default()) {
            refusal.hindrance = Some(Hindrance::Encryption);
        }
        Refusal::Rule(Box::new(refusal))
    }
}

/// What the store must know of a writer to decide on rules.
pub(crate) fn exemption(Writer { standing, .. }: &Writer, exec: &Executor) -> Exemption {
    let mut exemption = Exemption {
        reverts: standing.reverts,
        override_reason: standing.override_reason.clone(),
        is_copy: standing.is_copy,
        ..Exemption::default()
    };
    if let Ok(Scope::Of(account)) = exec
        .node()
        .rights()
        .scope_with_login(&standing.identity, exec.now())
    {
        exemption.roles.clone_from(&account.roles);
    }
    exemption
}
