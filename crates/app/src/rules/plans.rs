//! Which rule's rollout plan holds for a configuration.

use std::collections::BTreeSet;

use rollcall_api_types::rollouts::RolloutPlan;
use rollcall_consensus::parts::configurations::rules::{Pattern, Rule};
use rollcall_core::ConfigurationKey;
use rollcall_domain::configs::draft::store_key;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::application::Application;

/// What [`Rule::rollout`] has.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct StoredPlan {
    #[serde(flatten)]
    pub(super) plan: serde_json::Map<String, serde_json::Value>,
    /// Left out unless it is true, so that 0.2.0 reads the plan.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) enforced: bool,
}

impl StoredPlan {
    pub(super) fn of(rule: &Rule) -> Option<Self> {
        Some(serde_json::from_str(rule.rollout.as_deref()?).unwrap_or_default())
    }

    pub(super) fn into_plan(self) -> RolloutPlan {
        serde_json::from_value(self.plan.into()).unwrap_or_default()
    }
}

pub(super) fn enforces_plan(rule: &Rule) -> bool {
    StoredPlan::of(rule).is_some_and(|stored| stored.enforced)
}

/// The defaults for a rollout of a configuration.
pub(crate) fn default_plan(app: &Application, key: &ConfigurationKey) -> RolloutPlan {
    demanded_plan(app, key).unwrap_or_default()
}

/// The same, if a rule asks for a rollout.
pub(crate) fn demanded_plan(app: &Application, key: &ConfigurationKey) -> Option<RolloutPlan> {
    StoredPlan::of(&planning_rule(app, key, &BTreeSet::new())?).map(StoredPlan::into_plan)
}

/// The plan that is enforced on an author with these roles, and its rule.
pub(crate) fn enforced_plan(
    app: &Application,
    key: &ConfigurationKey,
    roles: &BTreeSet<SmolStr>,
) -> Option<(Pattern, RolloutPlan)> {
    let rule = planning_rule(app, key, roles)?;
    let stored = StoredPlan::of(&rule).filter(|stored| stored.enforced)?;
    Some((rule.pattern, stored.into_plan()))
}

/// Of several rules with a plan, one that enforces it counts first, and then the one with the most literal characters.
fn planning_rule(app: &Application, key: &ConfigurationKey, roles: &BTreeSet<SmolStr>) -> Option<Rule> {
    let rules = app.configurations().table().rules();
    let key = store_key(key);
    let with_plan = rules
        .iter()
        .filter(|rule| rule.rollout.is_some() && rule.holds_for(&key, roles));
    let rank = |rule: &&Rule| {
        (
            enforces_plan(rule),
            rule.pattern.to_string().replace('*', "").len(),
        )
    };
    with_plan.max_by_key(rank).cloned()
}
