//! Explains the state of instances from the registry, and its cause from the history and the refusals.

pub(crate) mod checks;
pub(crate) mod fetched;
mod instance;
pub(crate) mod neighbours;
pub(crate) mod refusals;
mod service;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join3;
use rollcall_api_types::events::{
    Event, EventFilter, EventKind, EventSubject, ExplainedState, Explanation, RefusalInfo,
    ServiceExplanation, SubjectFilter, WhyQuery,
};
use rollcall_api_types::naming::{InstanceInfo, InstancesQuery, ServiceSelector, SubscriberInfo};
use rollcall_api_types::{ApiError, ColdSort, Name, Page, Time};
use rollcall_core::registry::RowDetails;
use rollcall_node::Node;
use rollcall_node::rights::Scope;

use self::instance::{EVENTS_EACH, Evidence, Histories};
use crate::application::Application;
use crate::cluster::nodes;
use crate::events::convert;
use crate::events::history::{self, ClusterHistory, EventSearch, MAX_EVENTS};
use crate::naming::{borrowed, instances, similar_names, subscribers};
use crate::request::names;
use crate::request::sender::Sender;

/// Largest number of refusals in a response.
const MAX_REFUSALS: usize = 20;

/// The kinds of events that say something about instances.
const KINDS: [EventKind; 8] = [
    EventKind::Up,
    EventKind::Down,
    EventKind::Healthy,
    EventKind::Unhealthy,
    EventKind::Changed,
    EventKind::Override,
    EventKind::ServiceEmpty,
    EventKind::ServiceRecovered,
];

/// Explains the instances that the query names and the sender may see.
///
/// # Errors
/// 400 when the query names neither a service nor an IP address.
pub async fn explain(app: &Application, sender: &Sender, query: WhyQuery) -> Result<Explanation, ApiError> {
    let WhyQuery { subject, limit } = query;
    if subject.name.is_none() && subject.ip.is_none() {
        return Err(ApiError::invalid("name", "the query must have `name` or `ip`"));
    }
    let filter = EventFilter {
        subject: subject.clone(),
        kind: KINDS.to_vec(),
    };
    convert::filter(&filter)?;
    // The registry comes first, so that the history has the events of all that it shows.
    let (registered, n_registered) = registered(app, sender, &subject, limit.get()).await?;
    let (mut found, waiting, refusals) = join3(
        search(app, sender, filter, limit.get()),
        waiting(app, sender, &subject),
        refusals::of_all_members(app, sender, &subject),
    )
    .await;
    let waiting = waiting?;
    found.missing.extend(waiting.missing);
    found.missing.cold_sort_by(|one, other| one.node.cmp(&other.node));
    found.missing.dedup_by(|one, other| one.node == other.node);
    let searched_since = history::time_of(found.reached.as_deref())
        .or(found.begins)
        .unwrap_or_default();
    put_future_last(&mut found.events, convert::time(app.events().horizon()));
    let (exec, events) = (app.executor().clone(), found.events);
    let (scope, asked) = (sender.scope.clone(), subject.clone());
    let explaining = app.scans().page(move |node, _| {
        let (histories, mut of_services) = sort_out(events);
        let (registry, now) = (node.registry(), exec.now());
        let evidence = Evidence {
            registry,
            histories: &histories,
            refusals: &refusals,
        };
        let mut items = evidence.gone(&registered);
        let total = n_registered + items.len();
        items.extend(
            registered
                .iter()
                .map(|(info, row)| evidence.of_registered(info, row)),
        );
        items.cold_sort_by_key(|item| (item.state == ExplainedState::Up, Reverse(item.since)));
        items.truncate(limit.get());
        service::mark_called(node, &mut items, now);
        let is_open = |refusal: &&RefusalInfo| evidence.is_open(refusal, Time(now.wall.0));
        let refusals = Vec::from_iter(refusals.iter().filter(is_open).take(MAX_REFUSALS).cloned());
        let named = (items.iter().map(|item| &item.service))
            .chain(waiting.items.iter().map(|subscriber| &subscriber.service))
            .chain(refusals.iter().map(|refusal| &refusal.service));
        for service in named.cloned().chain(borrowers(node, &scope, &asked)) {
            of_services.entry(service).or_default();
        }
        let in_history: BTreeSet<_> = histories.keys().map(|(service, ..)| service).collect();
        let mut services = Vec::new();
        for (name, last) in of_services.into_iter().take(limit.get()) {
            let mut found = service::explain(&exec, &scope, name, last.as_ref(), &waiting.items, now);
            found.unregistered &= !in_history.contains(&found.service);
            services.push(found);
        }
        (items, total, services, refusals)
    });
    let (mut items, total, services, refusals) = explaining.await;
    checks::add(app, sender, &mut items).await;
    fetched::add(app, sender, &mut items).await;
    Ok(Explanation {
        fetched_by_others: neighbours::foreign_fetches(app, sender, &mut items).await,
        items,
        total,
        similar: similar(app, sender, &subject, &services).await,
        services,
        refusals,
        unconfirmed: nodes::unconfirmed(app),
        missing: found.missing,
        gaps: found.gaps,
        searched_since,
        has_older: found.reached.is_some(),
    })
}

/// Events from before the clock was set back are older than their dates say. `events` has the latest date first.
fn put_future_last(events: &mut [Event], horizon: Time) {
    let n_future = events.partition_point(|event| event.time > horizon);
    events.rotate_left(n_future);
}

/// The services that may be meant, when a name finds none, or one without a usable instance.
async fn similar(
    app: &Application,
    sender: &Sender,
    subject: &SubjectFilter,
    services: &[ServiceExplanation],
) -> Vec<Name> {
    let is_unusable = |service: &ServiceExplanation| service.usable + service.n_borrowed() == 0;
    let is_unclear = services.is_empty() || services.iter().any(is_unusable);
    match whole_service(subject).filter(|_| is_unclear) {
        Some(name) => {
            let (scope, name) = (sender.scope.clone(), name.to_owned());
            let unusable = services.iter().filter(|found| is_unusable(found));
            let unusable: Vec<_> = unusable.map(|found| found.service.clone()).collect();
            app.scans()
                .page(move |node, _| similar_names::find(node, &scope, &name, &unusable))
                .await
        }
        None => Vec::new(),
    }
}

/// The latest events. The registrations of a large service fill one search, so a second one looks for earlier removals,
/// unless the first has found the `most` instances that are gone.
async fn search(app: &Application, sender: &Sender, filter: EventFilter, most: usize) -> ClusterHistory {
    let mut search = EventSearch {
        filter,
        times: vec![(Time(0), Time(u64::MAX))],
        before: None,
        limit: MAX_EVENTS,
        each: Some(EVENTS_EACH),
    };
    let mut found = history::search(app, sender, search.clone()).await;
    if found.reached.is_some() && !found.events.is_empty() && n_gone(&found.events) < most {
        (search.filter.kind, search.before) = (vec![EventKind::Down], found.reached.clone());
        found
            .events
            .extend(history::search(app, sender, search).await.events);
    }
    found
}

/// The number of instances whose last event is their removal. `events` has the newest first.
fn n_gone(events: &[Event]) -> usize {
    let mut seen = BTreeSet::new();
    let last_removals = events.iter().filter(|event| match &event.subject {
        EventSubject::Instance { name, ip, port, .. } => {
            seen.insert((ip, *port, name)) && event.kind == EventKind::Down
        }
        _ => false,
    });
    last_removals.count()
}

/// The name in a question about whole services, which names no address.
fn whole_service(subject: &SubjectFilter) -> Option<&str> {
    subject
        .name
        .as_deref()
        .filter(|_| subject.ip.is_none() && subject.port.is_none())
}

async fn waiting(
    app: &Application,
    sender: &Sender,
    subject: &SubjectFilter,
) -> Result<Page<SubscriberInfo>, ApiError> {
    match whole_service(subject) {
        Some(_) => subscribers::waiting(app, sender, &selector(subject)).await,
        None => Ok(Page::whole(Vec::new())),
    }
}

/// The services of a question about whole services that borrow instances, or fail to.
fn borrowers(node: &Node, scope: &Scope, subject: &SubjectFilter) -> Vec<Name> {
    let found = whole_service(subject).map(|_| borrowed::borrowers(node, scope, &selector(subject)));
    found.iter().flatten().map(names::name_of).collect()
}

fn selector(filter: &SubjectFilter) -> ServiceSelector {
    ServiceSelector {
        namespace: filter.namespace.clone(),
        group: filter.group.clone(),
        name: filter.name.clone(),
    }
}

/// The first `most` registered instances in the order of the response, and the number of all.
async fn registered(
    app: &Application,
    sender: &Sender,
    filter: &SubjectFilter,
    most: usize,
) -> Result<(Vec<(InstanceInfo, RowDetails)>, usize), ApiError> {
    let query = InstancesQuery {
        services: selector(filter),
        ip: filter.ip.clone(),
        port: filter.port,
        ..InstancesQuery::default()
    };
    let rank = |row: &RowDetails| {
        let since = row.since.map_or(row.shown.stamp.millis(), |(time, _)| time);
        (instance::state_of(row) == ExplainedState::Up, Reverse(since))
    };
    let (sender, now) = (sender.clone(), app.executor().now());
    let scan = move |node: &_| instances::least_by(node, &sender, &query, most, now, rank);
    app.scans().run(scan).await
}

/// The events of instances by their address, and for each service the last event about its emptiness.
fn sort_out(events: Vec<Event>) -> (Histories, BTreeMap<Name, Option<Event>>) {
    let (mut by_address, mut of_services) = (Histories::new(), BTreeMap::new());
    for event in events {
        match &event.subject {
            EventSubject::Instance {
                namespace,
                group,
                name,
                ip,
                port,
                ..
            } => {
                let address = (Name::new(namespace, group, name), ip.clone(), *port);
                // Events are large, and most addresses have one.
                let history = by_address.entry(address).or_insert_with(|| Vec::with_capacity(1));
                history.push(event);
            }
            EventSubject::Service {
                namespace,
                group,
                name,
            } if event.kind != EventKind::Override => {
                of_services
                    .entry(Name::new(namespace, group, name))
                    .or_insert(Some(event));
            }
            _ => {}
        }
    }
    (by_address, of_services)
}
