//! Which rule's rollout plan holds for the files of a rollout.

use std::collections::BTreeSet;

use rollcall_api_types::rollouts::RolloutPlan;
use rollcall_configs::draft::store_key;
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::configurations::rules::Pattern;
use rollcall_core::ConfigurationKey;
use smol_str::SmolStr;

use crate::application::Application;
use crate::store::documents::plans::StoredPlan;

/// The defaults for a rollout of these configurations.
pub(crate) fn default_plan(app: &Application, keys: &[ConfigurationKey]) -> Result<RolloutPlan, StoreError> {
    Ok(demanded_plan(app, keys)?.unwrap_or_default())
}

/// The same, if a rule asks for a rollout.
pub(crate) fn demanded_plan(
    app: &Application,
    keys: &[ConfigurationKey],
) -> Result<Option<RolloutPlan>, StoreError> {
    Ok(deciding_plan(app, keys, &BTreeSet::new())?.map(|(_, plan)| plan.into()))
}

/// The plan that is enforced on an author with these roles, and its rule.
pub(super) fn enforced_plan(
    app: &Application,
    keys: &[ConfigurationKey],
    roles: &BTreeSet<SmolStr>,
) -> Result<Option<(Pattern, RolloutPlan)>, StoreError> {
    let enforced = deciding_plan(app, keys, roles)?.filter(|(_, plan)| plan.enforced);
    Ok(enforced.map(|(pattern, plan)| (pattern, plan.into())))
}

/// Of several rules with a plan, one that enforces it counts first, and then the one with the most literal characters.
fn deciding_plan(
    app: &Application,
    keys: &[ConfigurationKey],
    roles: &BTreeSet<SmolStr>,
) -> Result<Option<(Pattern, StoredPlan)>, StoreError> {
    let rules = app.configurations().table().rules();
    let keys = Vec::from_iter(keys.iter().map(store_key));
    let mut plans = Vec::new();
    for rule in rules
        .iter()
        .filter(|rule| keys.iter().any(|key| rule.holds_for(key, roles)))
    {
        plans.extend(StoredPlan::of(rule)?.map(|plan| (rule.pattern.clone(), plan)));
    }
    Ok(plans
        .into_iter()
        .max_by_key(|(pattern, plan)| (plan.enforced, pattern.to_string().replace('*', "").len())))
}
