//! Answers "may I stop these machines now?": finds the calls that reach a namespace although it is drained.
//!
//! Each member polls the other site by itself, so each says where its own callers go.

use std::collections::{BTreeMap, BTreeSet};

use rollcall_api_types::drains::{DrainedCalls, LendingRule, StayReason, StayingService};
use rollcall_core::{Freshness, Millis, RemoteNamespace, Selection, ServiceKey};
use rollcall_node::fallbacks::{Borrowing, DrainedNamespaces, FallbackRule};
use rollcall_node::rights::Scope;
use rollcall_node::{Node, Subject};
use serde::{Deserialize, Serialize};

use super::report::{SitesHere, older_readers};
use crate::application::Application;
use crate::request::member_questions::{Question, ask_all};
use crate::request::names;
use crate::request::sender::Sender;
use crate::store::fallback_values::shown;

/// Largest number of services in a report.
const MAX_SERVICES: usize = 1000;
/// Largest number of clusters of each, and of the services of a rule.
const MAX_NAMED: usize = 10;
/// Stands for the groups that have neither an instance nor a rule of their own.
const ANY_GROUP: &str = "*";

/// Asks a member where its callers go while a namespace is drained.
#[derive(Serialize, Deserialize)]
pub(crate) struct DrainedCallsHere {
    namespace: String,
}

impl Question for DrainedCallsHere {
    const NAME: &'static str = "drainedCalls";
    type Answer = DrainedCalls;

    async fn answer(self, app: &Application, scope: Scope) -> DrainedCalls {
        at_this_member(app, scope, self.namespace).await
    }
}

/// The calls at all members.
pub(super) async fn at_all_members(app: &Application, sender: &Sender, namespace: &str) -> DrainedCalls {
    let question = DrainedCallsHere {
        namespace: namespace.to_owned(),
    };
    let mut told = ask_all(app, sender, question).await;
    let mut calls = told.answers.pop().map(|(_, calls)| calls).unwrap_or_default();
    told.answers
        .into_iter()
        .for_each(|(_, other)| merge(&mut calls, other));
    calls.older_readers = older_readers(&ask_all(app, sender, SitesHere {}).await, namespace);
    calls.missing = told.missing;
    calls.may_stop &= calls.older_readers.is_empty() && calls.missing.is_empty();
    calls
}

/// A call that stays at one member stays.
fn merge(all: &mut DrainedCalls, other: DrainedCalls) {
    all.may_stop &= other.may_stop;
    if other.moving_count < all.moving_count {
        all.moving_count = other.moving_count;
        (all.instances_here, all.instances_there) = (other.instances_here, other.instances_there);
        all.sites = other.sites;
    }
    let staying = std::mem::take(&mut all.staying).into_iter().chain(other.staying);
    let staying = BTreeMap::from_iter(staying.map(|it| (it.service.clone(), it)));
    all.staying_count = all.staying_count.max(other.staying_count).max(staying.len());
    all.staying = staying.into_values().take(MAX_SERVICES).collect();
    for rule in other.rules {
        if all.rules.iter().all(|known| known.rule != rule.rule) {
            all.rules.push(rule);
        }
    }
    all.rule_count = all.rule_count.max(other.rule_count).max(all.rules.len());
}

/// The calls at this member, by the decisions that its callers get.
pub(super) async fn at_this_member(app: &Application, scope: Scope, namespace: String) -> DrainedCalls {
    app.scans().run(move |node| scan(node, &scope, &namespace)).await
}

fn scan(node: &Node, scope: &Scope, namespace: &str) -> DrainedCalls {
    let (rules, lists) = (node.fallbacks.rules(), node.fallbacks.sources());
    let mut drained = DrainedNamespaces::clone(&node.fallbacks.drained());
    let is_drained = drained.insert(namespace.into(), Some(Millis(0))).is_some();
    let borrowing = |service: &ServiceKey| lists.borrowing_with(&rules, &drained, service);
    let mut lenders = Vec::from_iter(rules.iter().map(|rule| (rule, LendingRule::new(shown(rule)))));
    lenders.retain(|(rule, _)| rule.sources.iter().any(|source| source.namespace == namespace));
    let (mut calls, mut sites) = (DrainedCalls::default(), BTreeSet::new());
    for service in node.registry().catalog().in_namespace(namespace) {
        let own = lists.shown(&service);
        let n_called = own.map_or(0, |own| own.called(Selection::default()).count());
        if n_called == 0 {
            continue;
        }
        for (rule, lender) in &mut lenders {
            let is_lent = |found: Borrowing| {
                found.rule == **rule && found.borrowed.iter().any(|(source, _)| *source == service)
            };
            if borrowers(rule, &service)
                .filter_map(|it| borrowing(&it))
                .any(is_lent)
            {
                lender.service_count += 1;
                let is_named = lender.services.len() < MAX_NAMED && scope.shows(&service);
                lender.services.extend(is_named.then(|| names::name_of(&service)));
            }
        }
        match borrowing(&service) {
            Some(found) if found.has_moved() => {
                calls.moving_count += 1;
                calls.instances_here += n_called;
                for (source, instances) in &found.borrowed {
                    calls.instances_there += instances.len();
                    sites.extend(RemoteNamespace::parse(source.namespace()).map(|it| it.site.to_string()));
                }
            }
            found => {
                calls.staying_count += 1;
                if calls.staying.len() < MAX_SERVICES && scope.shows(&service) {
                    calls.staying.push(staying(node, &service, found.as_ref()));
                }
            }
        }
    }
    lenders.retain(|(_, lender)| lender.service_count > 0);
    calls.rule_count = lenders.len();
    lenders.retain(|(rule, _)| scope.shows(Subject::Namespace(&rule.namespace)));
    calls.rules = lenders.into_iter().map(|(_, lender)| lender).collect();
    calls.sites = sites.into_iter().collect();
    calls.may_stop = is_drained && calls.staying_count + calls.rule_count == 0;
    calls.namespace = namespace.to_owned();
    calls
}

/// The other services to which a rule may lend `service`.
fn borrowers<'a>(rule: &'a FallbackRule, service: &'a ServiceKey) -> impl Iterator<Item = ServiceKey> + 'a {
    let groups = match &rule.group {
        Some(group) => [Some(group.as_str()), None],
        None => [Some(service.group()), Some(ANY_GROUP)],
    };
    let keys = groups.into_iter().flatten();
    keys.map(|group| ServiceKey::new(&rule.namespace, group, service.name()))
        .filter(move |key| key != service)
}

fn staying(node: &Node, service: &ServiceKey, found: Option<&Borrowing>) -> StayingService {
    let clusters = found.into_iter().flat_map(Borrowing::unserved_clusters);
    StayingService {
        service: names::name_of(service),
        reason: reason_to_stay(node, found),
        clusters: clusters.take(MAX_NAMED).map(ToString::to_string).collect(),
    }
}

fn reason_to_stay(node: &Node, found: Option<&Borrowing>) -> StayReason {
    let Some(found) = found.filter(|found| found.rule.has_remote_source()) else {
        return StayReason::NoRemoteRule;
    };
    let mut current = Vec::from_iter(found.rule.sources.iter().map(|source| &source.namespace));
    current.retain(|id| {
        RemoteNamespace::is_qualified(id) && node.fallbacks.sources().freshness(id) == Freshness::Current
    });
    if current.is_empty() {
        StayReason::SiteNotCurrent
    } else if current.iter().all(|id| node.fallbacks.is_drained(id)) {
        StayReason::SiteDrained
    } else {
        StayReason::NoUsableInstance
    }
}
