//! Works out what the change of a fallback rule does to the present lists.

use std::collections::BTreeSet;
use std::sync::Arc;

use rollcall_api_types::DEFAULT_GROUP;
use rollcall_api_types::fallbacks::{BorrowedListChange, FallbackReport, FallbackSource};
use rollcall_core::ServiceKey;
use rollcall_node::Node;
use rollcall_node::fallbacks::{FallbackRule, FallbackRules, SourceLists};

use crate::request::names::name_of;
use crate::store::fallback_values::shown;

/// Largest number of services in each list of a report.
const LISTED: usize = 1000;

/// The report of a dry run that sets or removes `rule`.
pub(super) fn of(
    node: &Node,
    rule: &FallbackRule,
    before: &FallbackRules,
    after: &FallbackRules,
) -> FallbackReport {
    let lists = node.fallbacks.sources();
    let is_this_rule = |other: &Arc<FallbackRule>| **other == *rule;
    let mut changes = Vec::new();
    let mut duplicates = Vec::new();
    for service in candidates(node, rule, [before, after]) {
        let [old, new] = [before, after].map(|rules| {
            lists
                .borrowing(rules, &service)
                .map(|it| it.borrowed)
                .unwrap_or_default()
        });
        if before.rule_for(&service) != after.rule_for(&service) && old != new {
            changes.push(BorrowedListChange {
                service: name_of(&service),
                before: old.iter().map(|(source, _)| name_of(source)).collect(),
                after: new.iter().map(|(source, _)| name_of(source)).collect(),
                instances: new.iter().map(|(_, instances)| instances.len()).sum(),
            });
        }
        if after.rule_for(&service).is_some_and(is_this_rule) {
            let mut places: BTreeSet<_> = rule.sources_of(&service).chain([service.clone()]).collect();
            places.retain(|place| lists.contains(place));
            if places.len() > 1 {
                duplicates.push(Vec::from_iter(places.iter().map(name_of)));
            }
        }
    }
    let is_set = after.iter().any(is_this_rule);
    let mut empty_sources = shown(rule).sources;
    empty_sources.retain(|source| is_set && !has_instance(lists, rule, source));
    FallbackReport {
        dry_run: true,
        rule: shown(rule),
        replaced: None,
        change_count: changes.len(),
        changes: changes.into_iter().take(LISTED).collect(),
        duplicate_count: duplicates.len(),
        duplicates: duplicates.into_iter().take(LISTED).collect(),
        empty_sources,
    }
}

/// The names that callers are likely to ask for. A rule without a group lends a source's group to every group, of which the
/// default one stands for the rest.
fn candidates(node: &Node, rule: &FallbackRule, states: [&FallbackRules; 2]) -> BTreeSet<ServiceKey> {
    let group = rule.group.as_deref();
    let lists = node.fallbacks.sources();
    let mut services = BTreeSet::from_iter(node.registry().catalog().in_namespace(&rule.namespace));
    for asked in BTreeSet::from([group, group.or(Some(DEFAULT_GROUP))]) {
        for rules in states {
            services.extend(lists.borrowed_names(rules, &rule.namespace, asked).into_keys());
        }
    }
    services
}

/// Whether a source has an instance of any service that the rule names.
fn has_instance(lists: SourceLists<'_>, rule: &FallbackRule, source: &FallbackSource) -> bool {
    let alone = FallbackRules::new([rule.clone()]);
    let group = rule.group.as_deref();
    let entries = lists.entries(&source.namespace, source.group.as_deref().or(group));
    entries.iter().any(|(service, has_instance)| {
        let asked = ServiceKey::new(&rule.namespace, group.unwrap_or(service.group()), service.name());
        *has_instance && alone.rule_for(&asked).is_some()
    })
}
