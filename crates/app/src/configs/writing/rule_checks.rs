//! What surrounds the store's decision on rules: finds out whom a change reaches, and explains a refusal.

use std::slice;
use std::sync::Arc;

use futures_util::future::join_all;
use rollcall_configs::draft::{is_encrypted, table_key};
use rollcall_configs::rule_refusal::{Hindrance, Listeners, RuleRefusal};
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::configurations::rules::{Exemption, RuleViolation};
use rollcall_consensus::parts::configurations::{self as part, Edit, Key};
use rollcall_core::ConfigurationKey;

use crate::configs::writing::listener_census::ListenerCensus;
use crate::configs::{Configurations, Refusal};

impl Configurations {
    /// Sets who finds listeners. Until then, each configuration counts as having some.
    pub(crate) fn set_census(&self, census: Arc<dyn ListenerCensus>) {
        self.census.get_or_init(|| census);
    }

    /// Whether anybody listens to one of these configurations. During a bridge, clients of Nacos may.
    pub(crate) async fn listeners(&self, keys: &[ConfigurationKey]) -> Listeners {
        let Some(census) = self.census.get().filter(|_| self.upstream.read().is_none()) else {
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

    /// The listeners for each edit; `None` if no rule holds for any.
    pub(super) async fn listeners_if_ruled(
        &self,
        edits: &[Edit],
        exemption: &Exemption,
    ) -> Option<Vec<Listeners>> {
        let keys = edits.iter().map(|edit| edit.action.key());
        let rules = self.table.rules();
        let is_ruled = |key| rules.iter().any(|rule| rule.holds_for(key, &exemption.roles));
        if exemption.is_copy || !keys.clone().any(is_ruled) {
            return None;
        }
        let asking: Vec<_> = keys
            .map(|key| self.listeners_for_rules(slice::from_ref(key), exemption))
            .collect();
        Some(join_all(asking).await)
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
            .history
            .read(move |rows| Ok(part::check_rules(rows, &mut edit, &exemption, reach)?.map(|()| edit)));
        Ok((listeners, checked.await?))
    }

    /// As [`Configurations::refuse`], where nobody has asked for listeners.
    #[allow(clippy::boxed_local, reason = "outcomes of the store have it in a box")]
    pub(crate) fn forbidden(&self, violation: Box<RuleViolation>) -> Refusal {
        self.refuse(RuleRefusal::from(*violation))
    }

    /// Counts a write that a rule forbids, and adds what keeps its writer from the usual way.
    pub(crate) fn refuse(&self, mut refusal: RuleRefusal) -> Refusal {
        self.counts.forbidden.add();
        let releases = self.table.releases(&table_key(&refusal.key));
        let attributes = releases.formal().map(|formal| formal.attributes.clone());
        if self.upstream.read().is_some() {
            refusal.hindrance = Some(Hindrance::Bridge);
        } else if is_encrypted(&refusal.key.data_id, &attributes.unwrap_or_default()) {
            refusal.hindrance = Some(Hindrance::Encryption);
        }
        Refusal::Rule(Box::new(refusal))
    }
}
