//! Finds out who subscribes to whom, from the subscriptions at all members.

use rollcall_node::ApplicationName;
use std::collections::{BTreeMap, BTreeSet};

use rollcall_api_types::naming::{Graph, GraphBasis, GraphCaller, GraphEdge, GraphQuery};
use rollcall_api_types::{ApiError, DEFAULT_NAMESPACE, Name};
use rollcall_core::ServiceKey;
use rollcall_node::Node;
use rollcall_node::reports::local_clients::LocalClient;
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::application::Application;
use crate::naming::filters::ServiceFilter;
use crate::naming::rows;
use crate::request::member_questions::{Question, ask_all};
use crate::request::sender::Sender;
use crate::request::{names, value_errors};

/// Largest number of edges in a response. A member sends as many that touch the service in focus, and as many others.
const EDGES_MAX: usize = 5_000;

/// Largest number of edges while the services at the addresses of callers take their places.
const RESOLVED_MAX: usize = 100_000;

/// Largest number of services that stand for one client with an application. A Dubbo provider registers each of its
/// interfaces, and each would seem to call all that the application calls.
const CALLERS_MAX: usize = 5;

/// Edges with their numbers of clients, up to a limit.
struct Edges {
    counts: BTreeMap<(GraphCaller, Name, GraphBasis), usize>,
    limit: usize,
    is_truncated: bool,
}

impl Edges {
    fn up_to(limit: usize) -> Self {
        Edges {
            counts: BTreeMap::new(),
            limit,
            is_truncated: false,
        }
    }

    /// Leaves out a service that subscribes to itself: Spring Cloud does that for every application.
    fn add(&mut self, edge: GraphEdge) {
        if service_of(&edge.from) == Some(&edge.to) {
            return;
        }
        let key = (edge.from, edge.to, edge.basis);
        if self.counts.len() < self.limit || self.counts.contains_key(&key) {
            *self.counts.entry(key).or_default() += edge.count;
        } else {
            self.is_truncated = true;
        }
    }

    fn into_list(self) -> impl Iterator<Item = GraphEdge> {
        let counts = self.counts.into_iter();
        counts.map(|((from, to, basis), count)| GraphEdge {
            from,
            to,
            count,
            basis,
        })
    }
}

fn service_of(caller: &GraphCaller) -> Option<&Name> {
    match caller {
        GraphCaller::Service { service } => Some(service),
        GraphCaller::Application { .. } | GraphCaller::Ip { .. } => None,
    }
}

/// The subscriptions between services that the sender may see.
///
/// # Errors
/// A parameter is wrong.
pub async fn get(app: &Application, sender: &Sender, query: &GraphQuery) -> Result<Graph, ApiError> {
    let hops = query.hops.unwrap_or(2);
    if !(1..=5).contains(&hops) {
        return Err(value_errors::out_of_range("hops", 1, 5));
    }
    let namespace = query.namespace.as_deref().unwrap_or(DEFAULT_NAMESPACE);
    let focus = query
        .name
        .as_deref()
        .map(|name| names::key_of(namespace, query.group.as_deref(), name));
    let focus = focus.transpose()?.as_ref().map(names::name_of);
    if focus.is_none() && query.group.is_some() {
        return Err(ApiError::invalid("name", "it is required beside group"));
    }
    let question = GraphHere {
        within: ServiceFilter::of_namespace(query.namespace.clone().filter(|_| focus.is_none()))?,
        focus: focus.clone(),
        is_one_hop: hops == 1,
    };
    let parts = ask_all(app, sender, question).await;
    let is_truncated = parts.answers.iter().any(|(_, part)| part.is_truncated);
    let found: Vec<_> = parts
        .answers
        .into_iter()
        .flat_map(|(_, part)| part.edges)
        .collect();
    let scope = sender.scope.clone();
    let graph = app.scans().run(move |node| {
        let resolved = resolve(node, &scope, found);
        let is_truncated = is_truncated || resolved.is_truncated;
        let mut edges: Vec<_> = resolved.into_list().collect();
        if let Some(focus) = &focus {
            edges = around(&edges, focus, hops);
        }
        let truncated = is_truncated || edges.len() > EDGES_MAX;
        edges.truncate(EDGES_MAX);
        Graph {
            edges,
            truncated,
            missing: parts.missing,
        }
    });
    Ok(graph.await)
}

/// Adds up the edges of all members. The services at the address of an unknown caller take its place.
fn resolve(node: &Node, scope: &Scope, found: Vec<GraphEdge>) -> Edges {
    let mut at_ip: BTreeMap<String, BTreeSet<Name>> = BTreeMap::new();
    for edge in &found {
        if let GraphCaller::Ip { ip } = &edge.from {
            at_ip.entry(ip.clone()).or_default();
        }
    }
    if !at_ip.is_empty() {
        node.registry().services().each(|service| {
            rows::each(service, |instance, _| {
                if let Some(services) = at_ip
                    .get_mut(instance.ip.as_str())
                    .filter(|_| scope.shows(&service.key))
                {
                    services.insert(names::name_of(&service.key));
                }
            });
        });
    }
    let shows = |service: &Name| scope.shows(&names::known_key(service));
    let mut edges = Edges::up_to(RESOLVED_MAX);
    for edge in found
        .into_iter()
        .filter(|edge| shows(&edge.to) && service_of(&edge.from).is_none_or(shows))
    {
        let services = match &edge.from {
            GraphCaller::Ip { ip } => at_ip.get(ip).filter(|services| !services.is_empty()),
            _ => None,
        };
        let Some(services) = services else {
            edges.add(edge);
            continue;
        };
        for service in services.iter().cloned() {
            edges.add(GraphEdge {
                from: GraphCaller::Service { service },
                basis: GraphBasis::SameIp,
                ..edge.clone()
            });
            if edges.is_truncated {
                break;
            }
        }
    }
    edges
}

/// The callers of a service and their callers, and what it calls and what that calls; the nearest first.
fn around(edges: &[GraphEdge], focus: &Name, hops: u8) -> Vec<GraphEdge> {
    let (mut callers, mut called) = (BTreeSet::from([focus]), BTreeSet::from([focus]));
    let (mut found, mut taken) = (Vec::new(), BTreeSet::new());
    for _ in 0..hops {
        let (mut more_callers, mut more_called) = (Vec::new(), Vec::new());
        for (at, edge) in edges.iter().enumerate() {
            let from = service_of(&edge.from);
            let (leads_here, leads_on) = (
                callers.contains(&edge.to),
                from.is_some_and(|from| called.contains(from)),
            );
            more_callers.extend(from.filter(|_| leads_here));
            more_called.extend(leads_on.then_some(&edge.to));
            if (leads_here || leads_on) && taken.insert(at) {
                found.push(edge.clone());
            }
        }
        callers.extend(more_callers);
        called.extend(more_called);
    }
    found
}

/// Asks a member for the edges of its clients.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct GraphHere {
    within: ServiceFilter,
    focus: Option<Name>,
    /// True when only the edges that begin or end at the focus are needed.
    #[serde(default)]
    is_one_hop: bool,
}

/// The clients that can have an edge that begins or ends at one service.
struct Neighbours {
    /// The ids of its subscribers and publishers.
    clients: BTreeSet<SmolStr>,
    /// The addresses of its instances. The service takes the place of an unknown caller there.
    ips: BTreeSet<SmolStr>,
}

impl Neighbours {
    fn of(node: &Node, service: &ServiceKey) -> Self {
        let subscribers = node.reports.subscribers(&[service.clone()].into()).into_iter();
        let mut clients: BTreeSet<_> = subscribers.map(|one| one.client).collect();
        clients.extend(node.reports.publishers(service).into_iter().map(|one| one.client));
        let mut ips = BTreeSet::new();
        if let Some(service) = node.registry().service(service) {
            rows::each(&service, |instance, _| {
                ips.insert(instance.ip.clone());
            });
        }
        Neighbours { clients, ips }
    }

    fn has(&self, client: &LocalClient) -> bool {
        self.clients.contains(client.id()) || (own_name(client).is_none() && self.ips.contains(client.ip()))
    }

    fn may_stand_for(&self, caller: &GraphCaller) -> bool {
        matches!(caller, GraphCaller::Ip { ip } if self.ips.contains(ip.as_str()))
    }
}

/// The edges of one member. Callers that it knows only by their address are not resolved yet.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct GraphPart {
    edges: Vec<GraphEdge>,
    is_truncated: bool,
}

impl Question for GraphHere {
    const NAME: &'static str = "graph";
    type Answer = GraphPart;

    async fn answer(self, app: &Application, scope: Scope) -> GraphPart {
        app.scans().run(move |node| self.part(node, &scope)).await
    }
}

impl GraphHere {
    fn part(&self, node: &Node, scope: &Scope) -> GraphPart {
        let (mut near, mut far) = (Edges::up_to(EDGES_MAX), Edges::up_to(EDGES_MAX));
        let focus = self.focus.as_ref().map(names::known_key);
        let only_around = focus.as_ref().filter(|_| self.is_one_hop);
        let neighbours = only_around.map(|focus| Neighbours::of(node, focus));
        for client in node.reports.local_clients() {
            if neighbours
                .as_ref()
                .is_some_and(|neighbours| !neighbours.has(&client))
            {
                continue;
            }
            let mut subscribed = client.subscribed();
            subscribed.retain(|service| self.within.has(service) && scope.shows(service));
            if subscribed.is_empty() {
                continue;
            }
            let focus_subscribed: Vec<_> = focus
                .iter()
                .filter(|focus| subscribed.contains(focus))
                .cloned()
                .collect();
            for (from, basis) in callers(node, scope, &client, focus.as_ref()) {
                let is_from_focus = self.focus.is_some() && service_of(&from) == self.focus.as_ref();
                let needs_far = neighbours
                    .as_ref()
                    .is_none_or(|neighbours| neighbours.may_stand_for(&from));
                // Once there is no room for far edges, they cost no time either.
                let meant = if (far.is_truncated || !needs_far) && !is_from_focus {
                    &focus_subscribed
                } else {
                    &subscribed
                };
                for service in meant {
                    let edges = if is_from_focus || focus.as_ref() == Some(service) {
                        &mut near
                    } else {
                        &mut far
                    };
                    edges.add(GraphEdge {
                        from: from.clone(),
                        to: names::name_of(service),
                        count: 1,
                        basis,
                    });
                }
            }
        }
        GraphPart {
            is_truncated: near.is_truncated || far.is_truncated,
            edges: near.into_list().chain(far.into_list()).collect(),
        }
    }
}

/// Who a client is. Services that the caller may not see do not count.
fn callers(
    node: &Node,
    scope: &Scope,
    client: &LocalClient,
    focus: Option<&ServiceKey>,
) -> Vec<(GraphCaller, GraphBasis)> {
    let published = client
        .connection()
        .and_then(|(_, id)| node.registry().publications_of(id));
    let mut services: Vec<ServiceKey> = published
        .into_iter()
        .flatten()
        .map(|(service, _)| service)
        .collect();
    services.dedup();
    services.retain(|service| scope.shows(service));
    if services.len() > CALLERS_MAX && own_name(client).is_some() {
        services.retain(|service| Some(service) == focus);
    }
    let registered = services
        .iter()
        .map(names::name_of)
        .map(|service| GraphCaller::Service { service });
    match (services.is_empty(), own_name(client)) {
        (false, _) => registered
            .map(|caller| (caller, GraphBasis::Connection))
            .collect(),
        (true, Some(application)) => {
            vec![(GraphCaller::Application { application }, GraphBasis::Application)]
        }
        (true, None) => vec![(
            GraphCaller::Ip {
                ip: client.ip().to_owned(),
            },
            GraphBasis::Ip,
        )],
    }
}

/// The name of a token would join all applications that share it.
fn own_name(client: &LocalClient) -> Option<String> {
    client
        .application()
        .and_then(ApplicationName::own)
        .map(String::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hops_follow_callers_upwards_and_called_services_downwards() {
        let name = |name: char| Name::new("public", "G", name);
        let edge = |pair: &str| {
            let mut ends = pair.chars().map(name);
            GraphEdge {
                from: GraphCaller::Service {
                    service: ends.next().unwrap(),
                },
                to: ends.next().unwrap(),
                count: 1,
                basis: GraphBasis::Connection,
            }
        };
        // `bx` is what a caller calls besides, and `yd` another caller of a called service.
        let all = ["za", "ab", "bc", "bx", "cd", "de", "ef", "yd", "dc"].map(edge);
        assert_eq!(around(&all, &name('c'), 1), ["bc", "cd", "dc"].map(edge));
        let all = &all[..8];
        assert_eq!(around(all, &name('c'), 2), ["bc", "cd", "ab", "de"].map(edge));
    }
}
