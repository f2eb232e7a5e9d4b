//! The notes about fallbacks in production. Each shows for the namespaces at both ends.

use std::collections::BTreeSet;

use rollcall_api_types::Time;
use rollcall_api_types::fallbacks::FallbackSource;
use rollcall_api_types::naming::{Problem, ProblemKind};
use rollcall_core::{Freshness, RemoteNamespace, ServiceKey};
use rollcall_node::rights::Scope;
use rollcall_node::{Node, Subject};
use rollcall_runtime::executor::Executor;

use crate::namespaces::production_flag;
use crate::naming::filters::ServiceFilter;
use crate::request::names;
use crate::status::reports::{Asked, Reports};
use crate::store::fallback_values::shown;

/// The services of production namespaces that borrow now, and that have callers at this node.
pub(super) fn borrowers(
    exec: &Executor,
    scope: &Scope,
    within: &ServiceFilter,
) -> impl Iterator<Item = Problem> {
    let node = exec.node();
    let called = called_in_production(exec).into_iter();
    called
        .filter(|service| scope.shows(service))
        .filter_map(move |service| {
            let borrowed = node.fallbacks.borrowing(&service)?.borrowed;
            let sources = || borrowed.iter().map(|(source, _)| source);
            if !sources().any(|source| within.has(source) || within.has(&service)) {
                return None;
            }
            let places = sources().map(|source| place(node, source));
            let own = node.registry().service(&service);
            Some(Problem {
                subject: Some(names::name_of(&service)),
                message: Some(Vec::from_iter(places).join(", ")),
                since: own
                    .and_then(|own| own.status().unusable_since)
                    .map(|time| Time(time.0)),
                ..Problem::new(ProblemKind::ProductionBorrows)
            })
        })
}

fn place(node: &Node, source: &ServiceKey) -> String {
    let place = FallbackSource {
        namespace: source.namespace().to_owned(),
        group: Some(source.group().to_owned()),
    };
    match node.fallbacks.sources().freshness(source.namespace()) {
        Freshness::Stale => format!("{place} (stale)"),
        Freshness::Current | Freshness::Missing => place.to_string(),
    }
}

/// Callers over DNS and plain HTTP do not subscribe, so recent queries count too.
fn called_in_production(exec: &Executor) -> BTreeSet<ServiceKey> {
    let node = exec.node();
    let rules = node.fallbacks.rules();
    let mut namespaces: BTreeSet<_> = rules.iter().map(|rule| rule.namespace.as_str()).collect();
    namespaces.retain(|id| production_flag::is_set(exec, id));
    if namespaces.is_empty() {
        return BTreeSet::new();
    }
    let mut called = node.fallbacks.recently_read();
    node.pushes
        .each_subscribed(|service, _| called.push(service.clone()));
    called
        .into_iter()
        .filter(|service| namespaces.contains(service.namespace()))
        .collect()
}

/// The rules that link a production namespace with an unmarked one. A mark may change after its rule was checked.
pub(super) fn links(reports: &Reports<'_>) -> Vec<Problem> {
    let Asked { app, scope, within } = reports.asked;
    let exec = app.executor();
    let mark_of = |id: &str| match RemoteNamespace::parse(id) {
        Some(remote) => app.site_polls().production_flag(&remote),
        None => Some(production_flag::is_set(exec, id)),
    };
    let rules = exec.node().fallbacks.rules();
    let mut notes = Vec::new();
    for rule in rules
        .iter()
        .filter(|rule| scope.shows(Subject::Namespace(&rule.namespace)))
    {
        let is_production = production_flag::is_set(exec, &rule.namespace);
        let sources = rule.sources.iter().map(|source| &source.namespace);
        let linked = sources
            .filter(|id| within.has_namespace(id) || within.has_namespace(&rule.namespace))
            .filter(|id| mark_of(id.as_str()).is_some_and(|mark| mark != is_production));
        notes.extend(linked.map(|id| Problem {
            message: Some(format!("{} -> {id}", shown(rule))),
            ..Problem::new(ProblemKind::ProductionLinked)
        }));
    }
    notes
}
