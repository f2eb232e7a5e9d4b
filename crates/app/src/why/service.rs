//! Explains a service by the list that its readers get.

use std::collections::BTreeSet;
use std::sync::Arc;

use rollcall_api_types::events::{
    Event, EventKind, InstanceExplanation, ServiceExplanation, WaitingSubscriber,
};
use rollcall_api_types::naming::SubscriberInfo;
use rollcall_api_types::{ColdSort, Name, Time};
use rollcall_core::{Instance, Now, Selection};
use rollcall_node::Node;
use rollcall_node::rights::Scope;
use rollcall_runtime::executor::Executor;

use crate::naming::{borrowed, dubbo, lending};
use crate::request::names;

/// Largest number of clusters that are named.
const MAX_CLUSTERS: usize = 20;

/// `last` is the last event that says whether the service is empty.
pub(super) fn explain(
    exec: &Executor,
    scope: &Scope,
    service: Name,
    last: Option<&Event>,
    waiting: &[SubscriberInfo],
    now: Now,
) -> ServiceExplanation {
    let node = exec.node();
    let registry = node.registry();
    let key = names::known_key(&service);
    let found = registry.service(&key);
    let status = found.map(|found| found.status()).unwrap_or_default();
    let view = node.lists.query(&key, now).view;
    let called = || view.called(Selection::default());
    let of_dubbo = |instance: &&Arc<Instance>| instance.enabled && dubbo::has_registered(instance);
    let n_by_dubbo = view
        .instances()
        .filter(of_dubbo)
        .count()
        .saturating_sub(called().filter(of_dubbo).count());
    let emptied = last.filter(|last| last.kind == EventKind::ServiceEmpty && status.rows.usable() == 0);
    let waiting = waiting.iter().filter(|subscriber| subscriber.service == service);
    let mut waiting: Vec<_> = waiting
        .map(|subscriber| WaitingSubscriber {
            identity: subscriber.identity.clone(),
            clusters: subscriber.clusters.clone(),
        })
        .collect();
    // A client may subscribe to several sets of clusters, and one of 1.x at several members.
    waiting.dedup_by(|one, other| one.identity.client == other.identity.client);
    let clusters: BTreeSet<_> = match waiting.is_empty() {
        true => BTreeSet::new(),
        false => called().map(|instance| instance.cluster.as_str()).collect(),
    };
    ServiceExplanation {
        service,
        alias_of: dubbo::registered_name(node, &key)
            .filter(|full| !status.is_listed && scope.shows(full))
            .map(|full| names::name_of(&full)),
        registered: status.rows.total(),
        usable: status.rows.usable(),
        called: called().count(),
        called_by_dubbo: (n_by_dubbo > 0).then_some(n_by_dubbo),
        protect_threshold: view.protection().filter(|_| view.is_protected()),
        unregistered: !status.is_listed && last.is_none(),
        waiting,
        clusters: clusters.into_iter().take(MAX_CLUSTERS).map(Into::into).collect(),
        empty_since: (emptied.map(|event| event.time)).or(status.unusable_since.map(|time| Time(time.0))),
        kept_until: registry
            .services()
            .held_until(&key)
            .map(|until| names::wall_time(until, now)),
        fallback: borrowed::fallback_of(node, &key),
        lending: lending::of(exec, scope, &key),
    }
}

/// Says of each instance whether a client of all clusters calls it. Reads the list of each service once.
pub(super) fn mark_called(node: &Node, items: &mut [InstanceExplanation], now: Now) {
    let mut by_service: Vec<_> = items.iter_mut().collect();
    by_service.cold_sort_by(|one, other| one.service.cmp(&other.service));
    for items in by_service.chunk_by_mut(|one, other| one.service == other.service) {
        let Some(service) = items.first().map(|item| names::known_key(&item.service)) else {
            continue;
        };
        let view = node.lists.query(&service, now).view;
        // Sorted, as the list is.
        let called: Vec<_> = view.called(Selection::default()).collect();
        for item in items {
            let row = (item.ip.as_str(), item.port, item.cluster.as_str());
            let place =
                called.binary_search_by_key(&row, |one| (one.ip.as_str(), one.port, one.cluster.as_str()));
            item.called = place.is_ok();
        }
    }
}
