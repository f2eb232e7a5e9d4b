//! Shows what services borrow by fallback rules.
//!
//! The permission for the asked name is enough. So this shows of a source only its name, and what callers get of it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rollcall_api_types::fallbacks::{BorrowingService, FallbacksQuery};
use rollcall_api_types::naming::{
    BorrowedInstance, BorrowedShare, InstanceStatus, InstancesQuery, ServiceFallback, ServiceSelector,
};
use rollcall_api_types::{ApiError, Cursor, DEFAULT_GROUP, Page};
use rollcall_core::model::host_port::join;
use rollcall_core::{Freshness, Instance, ServiceKey};
use rollcall_node::Node;
use rollcall_node::rights::Scope;

use crate::application::Application;
use crate::naming::filters::ServiceFilter;
use crate::naming::instances::InstanceFilter;
use crate::naming::overrides::Overrides;
use crate::naming::remote_sources;
use crate::request::names;
use crate::request::sender::Sender;
use crate::store::fallback_values::shown;

/// Largest number of addresses of a source.
const NAMED_MAX: usize = 10;

/// True while the callers of a service get instances of another one.
pub(crate) fn borrows(node: &Node, service: &ServiceKey) -> bool {
    let found = node.fallbacks.borrowing(service);
    found.is_some_and(|found| !found.borrowed.is_empty())
}

/// `None` when no rule applies to the service.
pub(crate) fn fallback_of(node: &Node, service: &ServiceKey) -> Option<ServiceFallback> {
    let found = node.fallbacks.borrowing(service)?;
    let share = |(source, instances): &(ServiceKey, Vec<Arc<Instance>>)| BorrowedShare {
        source: names::name_of(source),
        site: remote_sources::site_of(node, source),
        instances: instances.len(),
        addresses: instances
            .iter()
            .take(NAMED_MAX)
            .map(|it| join(&it.ip, it.port).to_string())
            .collect(),
    };
    Some(ServiceFallback {
        service: names::name_of(service),
        rule: shown(&found.rule),
        borrowed: found.borrowed.iter().map(share).collect(),
        remote: remote_sources::described(node, service),
    })
}

/// The services with the name of a checked selector that borrow now. The registry need not have them.
///
/// In one namespace, also those whose rule brings nothing, although the caller sees that name elsewhere, or a site
/// that is not being read may have it.
pub(crate) fn borrowers(node: &Node, scope: &Scope, selector: &ServiceSelector) -> BTreeSet<ServiceKey> {
    let rules = node.fallbacks.rules();
    let Some(name) = selector.name.as_deref().filter(|_| !rules.is_empty()) else {
        return BTreeSet::new();
    };
    let sources = node.fallbacks.sources();
    let namesakes = sources.with_name(name);
    let namespace = selector.namespace.as_deref().map(str::trim);
    let is_seen_in = |service: &ServiceKey, other: &ServiceKey| match rules.lends(other, service) {
        // No permission can name a remote namespace.
        true => remote_sources::is_remote(other) || scope.shows(other),
        false => other.group() == service.group() && scope.shows(other),
    };
    let is_missed = |service: &ServiceKey| {
        namespace.is_some()
            && rules.rule_for(service).is_some()
            && namesakes.iter().any(|other| is_seen_in(service, other))
    };
    let mut found = BTreeSet::new();
    for rule in rules
        .iter()
        .filter(|rule| namespace.is_none_or(|id| rule.namespace == id))
    {
        let in_group = |group: &str| ServiceKey::new(&rule.namespace, group, name);
        if let Some(group) = selector.group.as_deref().or(rule.group.as_deref()) {
            found.insert(in_group(group));
            continue;
        }
        for other in &namesakes {
            let service = in_group(other.group());
            if service == *other || rules.lends(other, &service) || is_missed(&service) {
                found.insert(service);
            }
        }
    }
    found.retain(|service| scope.shows(service) && (borrows(node, service) || is_missed(service)));
    if let Some(namespace) = namespace.filter(|_| found.is_empty()) {
        let is_unread = |source: &ServiceKey| sources.freshness(source.namespace()) != Freshness::Current;
        for rule in rules.in_namespace(namespace) {
            let group = selector.group.as_deref().or(rule.group.as_deref());
            let service = ServiceKey::new(namespace, group.unwrap_or(DEFAULT_GROUP), name);
            if scope.shows(&service) && remote_sources::of(node, &service).iter().any(is_unread) {
                found.insert(service);
            }
        }
    }
    found
}

/// One page of the instances that the services of one name borrow.
///
/// # Errors
/// The name is missing, or a filter or the cursor is wrong.
pub async fn list(
    app: &Application,
    sender: Sender,
    query: InstancesQuery,
) -> Result<Page<BorrowedInstance>, ApiError> {
    if query.services.name.is_none() {
        return Err(ApiError::invalid("name", "it is required"));
    }
    let filter = InstanceFilter::read(&query, ServiceFilter::read(&query.services)?)?;
    let after = query.paging.after::<String>()?;
    let limit = query.paging.limit.get();
    let shared = app.clone();
    let page = app.scans().page(move |node, _| {
        let mut first = BTreeMap::new();
        let mut total = 0;
        let mut has_more = false;
        for service in borrowers(node, &sender.scope, &query.services) {
            let Some(found) = node.fallbacks.borrowing(&service) else {
                continue;
            };
            for (source, instances) in &found.borrowed {
                for it in instances.iter().filter(|it| filter.has(it, status_of(it))) {
                    total += 1;
                    let place = format!("{} {} {:05} {}", service.as_str(), it.ip, it.port, it.cluster);
                    if after.as_ref().is_none_or(|after| place > *after) {
                        first.insert(
                            place,
                            (service.clone(), source.clone(), found.rule.clone(), it.clone()),
                        );
                    }
                    if first.len() > limit {
                        first.pop_last();
                        has_more = true;
                    }
                }
            }
        }
        let reader = Overrides {
            node,
            sender: &sender,
            now: shared.executor().now(),
        };
        let items = first
            .values()
            .map(|(service, source, rule, instance)| BorrowedInstance {
                service: names::name_of(service),
                dns_name: shared.dns().and_then(|dns| dns.borrowed_name_of(service)),
                source: names::name_of(source),
                site: remote_sources::site_of(node, source),
                rule: shown(rule),
                ip: instance.ip.to_string(),
                port: instance.port,
                cluster: instance.cluster.to_string(),
                weight: instance.weight,
                metadata: names::pairs_of(&instance.metadata),
                etag: Some(reader.row_etag(service, &instance.row_key())),
            });
        Page {
            items: items.collect(),
            next: first.keys().next_back().filter(|_| has_more).map(Cursor::of),
            total: Some(total),
            missing: Vec::new(),
        }
    });
    Ok(page.await)
}

/// One page of the services that borrow now.
///
/// # Errors
/// The namespace or the cursor is wrong.
pub async fn services(
    app: &Application,
    scope: Scope,
    query: FallbacksQuery,
) -> Result<Page<BorrowingService>, ApiError> {
    let within = ServiceFilter::of_namespace(query.namespace)?;
    let after = query.paging.after::<String>()?.unwrap_or_default();
    let limit = query.paging.limit.get();
    let page = app.scans().page(move |node, _| {
        let rules = node.fallbacks.rules();
        let namespaces = BTreeSet::from_iter(rules.iter().map(|rule| &rule.namespace));
        let mut found = BTreeMap::new();
        for namespace in namespaces.into_iter().filter(|id| within.has_namespace(id)) {
            let lent = node.fallbacks.sources().borrowed_names(&rules, namespace, None);
            let mut candidates = BTreeSet::from_iter(lent.into_keys());
            candidates.extend(node.registry().catalog().in_namespace(namespace));
            for service in candidates.iter().filter(|service| scope.shows(*service)) {
                found.extend(borrowing_service(node, service).map(|it| (service.as_str().to_owned(), it)));
            }
        }
        let total = found.len();
        found.retain(|place, _| *place > after);
        Page {
            next: found
                .keys()
                .nth(limit - 1)
                .filter(|_| found.len() > limit)
                .map(Cursor::of),
            items: found.into_values().take(limit).collect(),
            total: Some(total),
            missing: Vec::new(),
        }
    });
    Ok(page.await)
}

fn borrowing_service(node: &Node, service: &ServiceKey) -> Option<BorrowingService> {
    let found = node.fallbacks.borrowing(service)?;
    (!found.borrowed.is_empty()).then(|| BorrowingService {
        service: names::name_of(service),
        sources: found
            .borrowed
            .iter()
            .map(|(source, _)| names::name_of(source))
            .collect(),
        instances: found.borrowed.iter().map(|(_, instances)| instances.len()).sum(),
        drained: found.has_moved(),
    })
}

fn status_of(borrowed: &Instance) -> InstanceStatus {
    match borrowed.healthy {
        true => InstanceStatus::Healthy,
        false => InstanceStatus::Unhealthy,
    }
}

/// The fallbacks of those services for which so many usable instances are too few.
pub(super) fn fallbacks_with(node: &Node, usable: &[(ServiceKey, usize)]) -> Vec<ServiceFallback> {
    let found = usable.iter().filter_map(|(service, n_usable)| {
        fallback_of(node, service)
            .filter(|it| !it.rule.sources.is_empty() && *n_usable < it.rule.min_instances as usize)
    });
    found.collect()
}
