//! Shows at a source which fallback rules lend its instances. Their callers subscribe elsewhere, so it would look unused.

use rollcall_api_types::naming::ServiceLending;
use rollcall_core::ServiceKey;
use rollcall_node::fallbacks::{FallbackRule, FallbackRules};
use rollcall_node::rights::{Scope, subject_of};
use rollcall_node::{Node, Subject};
use rollcall_runtime::executor::Executor;
use rollcall_users::warning::Warning;

use crate::namespaces::production_flag;
use crate::naming::rows::has_instances;
use crate::request::names;
use crate::store::fallback_values::shown;

/// Largest number of rules that are named.
const NAMED_MAX: usize = 10;
/// Largest number of sources that a change of instances warns of.
const SOURCES_MAX: usize = 100;

/// The rules that may lend `source`, each with a service that would borrow by it.
fn rules_for<'a>(rules: &'a FallbackRules, source: &ServiceKey) -> Vec<(&'a FallbackRule, ServiceKey)> {
    let candidates = rules
        .iter()
        .filter(|rule| rule.sources.iter().any(|it| it.namespace == source.namespace()));
    let lending = candidates.filter_map(|rule| {
        // No group is called `*`, so it stands for all that have no rule of their own.
        [source.group(), "*"].into_iter().find_map(|asked| {
            let service = ServiceKey::new(
                &rule.namespace,
                rule.group.as_deref().unwrap_or(asked),
                source.name(),
            );
            let lends = rules.rule_for(&service) == Some(rule) && rules.lends(source, &service);
            lends.then_some((&**rule, service))
        })
    });
    lending.collect()
}

/// `None` when no rule has the service as a source.
pub(crate) fn of(exec: &Executor, scope: &Scope, source: &ServiceKey) -> Option<ServiceLending> {
    let node = exec.node();
    let rules = node.fallbacks.rules();
    let all = rules_for(&rules, source);
    let (production, others): (Vec<_>, Vec<_>) = all
        .iter()
        .filter(|(rule, _)| scope.shows(Subject::Namespace(&rule.namespace)))
        .partition(|(rule, _)| production_flag::is_set(exec, &rule.namespace));
    let (mut active, mut idle) = (Vec::new(), Vec::new());
    for (rule, service) in production.into_iter().chain(others).take(NAMED_MAX) {
        let found = node.fallbacks.sources().borrowing(&rules, service);
        match found.is_some_and(|found| found.borrowed.iter().any(|(from, _)| from == source)) {
            true => active.push(shown(rule)),
            false => idle.push(shown(rule)),
        }
    }
    (!all.is_empty()).then(|| ServiceLending {
        service: names::name_of(source),
        unnamed: all.len() - active.len() - idle.len(),
        active,
        idle,
    })
}

/// The same for those of the registered services whose number of usable instances is 0.
pub(super) fn of_emptied(
    exec: &Executor,
    scope: &Scope,
    usable: &[(ServiceKey, usize)],
) -> Vec<ServiceLending> {
    let emptied = usable
        .iter()
        .filter(|(service, n_usable)| *n_usable == 0 && has_instances(exec.node().registry(), service));
    emptied
        .filter_map(|(service, _)| of(exec, scope, service))
        .take(SOURCES_MAX)
        .collect()
}

/// Names the rules that lend the service in the resource of a permission, whether or not they do so now.
pub fn lending_rules(node: &Node, resource: &str) -> Option<Warning> {
    let Subject::Service {
        namespace,
        group,
        name,
    } = subject_of(resource)?
    else {
        return None;
    };
    let rules = node.fallbacks.rules();
    let lending = rules_for(&rules, &ServiceKey::new(namespace, group, name));
    let mut named: Vec<_> = lending.iter().map(|(rule, _)| shown(rule).to_string()).collect();
    let n_more = named.len().saturating_sub(NAMED_MAX);
    named.truncate(NAMED_MAX);
    named.extend((n_more > 0).then(|| format!("and {n_more} more in `rollcall fallbacks list -A`")));
    (!named.is_empty()).then(|| Warning::Lent(named.join(", ")))
}
