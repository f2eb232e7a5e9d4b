//! Lists the subscriptions at all members, with their last push.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

use rollcall_api_types::naming::{LastPush, PushState, ServiceSelector, SubscriberInfo, SubscribersQuery};
use rollcall_api_types::{ApiError, ColdSort, Limit, Name, Page, Time};
use rollcall_core::{Now, Selection, ServiceKey};
use rollcall_node::reports::local_clients::LocalClient;
use rollcall_node::rights::Scope;
use rollcall_node::{Node, pushes};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::application::Application;
use crate::naming::clients::{ClientFilter, Clients, identity};
use crate::naming::filters::{ServiceFilter, is_among};
use crate::naming::member_pages::{Part, merge};
use crate::request::member_questions::{Question, ask_all};
use crate::request::names;
use crate::request::sender::Sender;

/// Service, IP address, client, member and clusters.
type Key = (Name, String, String, String, String);

fn key_of(found: &SubscriberInfo) -> Key {
    let who = &found.identity;
    (
        found.service.clone(),
        who.ip.clone(),
        who.client.clone(),
        who.node.clone(),
        found.clusters.clone(),
    )
}

/// The key after all subscriptions to a service.
fn end_of(service: &ServiceKey) -> Key {
    (
        names::name_of(service),
        char::MAX.to_string(),
        String::new(),
        String::new(),
        String::new(),
    )
}

/// One page of the subscriptions to services that the sender may see.
///
/// # Errors
/// A filter or the cursor is wrong.
pub async fn list(
    app: &Application,
    sender: &Sender,
    query: &SubscribersQuery,
) -> Result<Page<SubscriberInfo>, ApiError> {
    let question = SubscribersHere {
        services: ServiceFilter::read_pattern(&query.services, app.executor().node())?,
        clients: ClientFilter::read(query.ip.as_deref(), query.application.as_deref(), None)?,
        states: query.state.clone(),
        after: query.paging.after()?,
        limit: query.paging.limit.get(),
        is_unserved: false,
    };
    Ok(page(app, sender, question, query.paging.limit).await)
}

/// The first subscriptions to these services whose lists have no instance to call.
pub(crate) async fn waiting(
    app: &Application,
    sender: &Sender,
    services: &ServiceSelector,
) -> Result<Page<SubscriberInfo>, ApiError> {
    let question = SubscribersHere {
        services: ServiceFilter::read(services)?,
        clients: ClientFilter::default(),
        states: Vec::new(),
        after: None,
        limit: Limit::MAX.get(),
        is_unserved: true,
    };
    Ok(page(app, sender, question, Limit::MAX).await)
}

/// Keeps the subscriptions whose lists have no instance to call. Makes each list once.
fn keep_unserved(node: &Node, subscriptions: &mut Vec<SubscriberInfo>, now: Now) {
    let is_served = |(service, clusters): &(Name, String)| {
        let selection = Selection {
            clusters: Some(&clusters.as_str().into()),
            healthy_only: false,
        };
        let view = node.lists.query(&names::known_key(service), now).view;
        view.called(selection).next().is_some()
    };
    let mut known = BTreeMap::new();
    subscriptions.retain(|one| {
        !*known
            .entry((one.service.clone(), one.clusters.clone()))
            .or_insert_with_key(is_served)
    });
}

async fn page(
    app: &Application,
    sender: &Sender,
    question: SubscribersHere,
    limit: Limit,
) -> Page<SubscriberInfo> {
    let is_first = question.after.is_none();
    let mut parts = ask_all(app, sender, question).await;
    for (_, part) in &mut parts.answers {
        part.items
            .retain(|found| sender.scope.shows(&names::known_key(&found.service)));
    }
    merge(parts, limit, is_first, key_of)
}

/// Asks a member for its part of a page.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct SubscribersHere {
    services: ServiceFilter,
    clients: ClientFilter,
    states: Vec<PushState>,
    after: Option<Key>,
    limit: usize,
    /// Only subscriptions whose lists have no instance to call count.
    is_unserved: bool,
}

impl Question for SubscribersHere {
    const NAME: &'static str = "subscribers";
    type Answer = Part<SubscriberInfo, Key>;

    async fn answer(self, app: &Application, scope: Scope) -> Self::Answer {
        let exec = app.executor().clone();
        app.scans()
            .page(move |node, deadline| self.part(node, &scope, exec.now(), deadline))
            .await
    }
}

impl SubscribersHere {
    fn part(&self, node: &Node, scope: &Scope, now: Now, deadline: Instant) -> Part<SubscriberInfo, Key> {
        let clients = self.matching_clients(node, scope);
        let ids: BTreeSet<_> = clients.iter().flatten().map(LocalClient::id).collect();
        let (mut services, total) = self.subscribed(node, scope, clients.as_deref());
        if let Some((from, ..)) = &self.after {
            services.retain(|service| order(service) >= (&from.namespace, &from.group, &from.name));
        }
        // A heap sorts only as far as the page goes.
        let mut rest: BinaryHeap<_> = services.iter().map(|key| Reverse((order(key), key))).collect();
        let (mut items, mut cut) = (Vec::new(), None);
        while let Some(Reverse((_, service))) = rest.pop() {
            items.extend(self.of_service(node, service, &ids, now));
            if items.len() > self.limit {
                items.truncate(self.limit);
                cut = items.last().map(key_of);
            } else if !rest.is_empty() && Instant::now() >= deadline {
                // The page before may have ended at this very key.
                cut = Some(end_of(service)).filter(|end| self.after.as_ref() != Some(end));
            }
            if cut.is_some() {
                break;
            }
        }
        Part { items, cut, total }
    }

    /// `None` if all match.
    fn matching_clients(&self, node: &Node, scope: &Scope) -> Option<Vec<LocalClient>> {
        let within = &self.services;
        let reader = Clients { node, scope, within };
        (!self.clients.is_any()).then(|| reader.matching(&self.clients))
    }

    /// The services that may have matching subscriptions, and the number of those if that is cheap to know.
    fn subscribed(
        &self,
        node: &Node,
        scope: &Scope,
        clients: Option<&[LocalClient]>,
    ) -> (Vec<ServiceKey>, Option<usize>) {
        let is_meant = |service: &ServiceKey| self.services.has(service) && scope.shows(service);
        if let Some(clients) = clients {
            let subscribed = clients.iter().flat_map(LocalClient::subscribed);
            let services: BTreeSet<_> = subscribed.filter(is_meant).collect();
            return (services.into_iter().collect(), None);
        }
        let (mut services, mut total) = (Vec::new(), 0);
        let mut add = |service: &ServiceKey, n_subscriptions| {
            if is_meant(service) {
                services.push(service.clone());
                total += n_subscriptions;
            }
        };
        match self.services.one() {
            Some(service) => add(&service, node.pushes.n_subscriptions_to(&service)),
            None => node
                .pushes
                .each_subscribed(|service, all| add(service, all.total())),
        }
        (services, self.states.is_empty().then_some(total))
    }

    /// `ids` are those of the matching clients, so that their instances are not read again for each service.
    fn of_service(
        &self,
        node: &Node,
        service: &ServiceKey,
        ids: &BTreeSet<&str>,
        now: Now,
    ) -> Vec<SubscriberInfo> {
        let all = node.reports.subscriptions(service, now).into_iter();
        let mut found: Vec<_> = all
            .filter(|one| {
                self.clients.has(&one.client, || ids.contains(one.client.id()))
                    && is_among(&self.states, &last_push(one.last_push).state)
            })
            .map(|one| SubscriberInfo {
                identity: identity(node, &one.client),
                service: names::name_of(service),
                clusters: one.clusters.into(),
                push: last_push(one.last_push),
            })
            .collect();
        found.retain(|one| self.after.as_ref().is_none_or(|after| key_of(one) > *after));
        if self.is_unserved {
            keep_unserved(node, &mut found, now);
        }
        found.cold_sort_by_key(key_of);
        found
    }
}

/// Sorts like [`Name`].
fn order(service: &ServiceKey) -> (&str, &str, &str) {
    (service.namespace(), service.group(), service.name())
}

fn last_push(push: pushes::LastPush) -> LastPush {
    LastPush {
        state: match push.state {
            pushes::PushState::Current => PushState::Current,
            pushes::PushState::Waiting => PushState::Waiting,
            pushes::PushState::Sent => PushState::Sent,
            pushes::PushState::Failing => PushState::Failing,
        },
        sent_at: push.sent_at.map(|time| Time(time.0)),
        ack_ms: push.acked_after.map(|time| time.0 as f64 / 1e3),
        failures: push.failures,
    }
}
