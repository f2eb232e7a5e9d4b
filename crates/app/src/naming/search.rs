//! One search over services, instances, metadata, applications, clients, configurations and namespaces.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures_util::future::join3;
use rollcall_api_types::naming::{ClientIdentity, SearchHit, SearchKind, SearchQuery, SearchResult};
use rollcall_api_types::{ApiError, ColdSort, ErrorDetail, Limit, MissingMember};
use rollcall_core::registry::Service;
use rollcall_core::{Instance, Now};
use rollcall_node::Node;
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;
use tokio::time::Instant;

use crate::application::Application;
use crate::configs;
use crate::naming::clients::{Client, ClientFilter, Clients};
use crate::naming::filters::{IpFilter, ServiceFilter, is_among};
use crate::naming::{rows, services};
use crate::request::member_questions::{Answers, Question, ask_all};
use crate::request::names;
use crate::request::sender::Sender;
use crate::request::text_filter::TextFilter;

/// Time after which the search in the registry ends.
const SEARCH_TIME: Duration = Duration::from_secs(1);

/// Longest text to search for, in characters.
const QUERY_MAX: usize = 256;

/// What to search for.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Wanted {
    within: ServiceFilter,
    text: TextFilter,
    /// The address or network, if the text is one. Then it must match exactly.
    ip: IpFilter,
    port: Option<u16>,
    /// Key and value, if the text is such a pair.
    pair: Option<(String, String)>,
    kinds: Vec<SearchKind>,
    limit: usize,
}

impl Wanted {
    fn read(query: &SearchQuery) -> Result<Self, ApiError> {
        let text = query.q.trim();
        if text.is_empty() || text.chars().count() > QUERY_MAX {
            return Err(
                ApiError::invalid("q", format!("want 1 to {QUERY_MAX} characters")).because(
                    ErrorDetail::Length {
                        min: 1,
                        max: QUERY_MAX,
                    },
                ),
            );
        }
        let limit = Limit::try_from(i64::from(query.limit.unwrap_or(20)));
        let socket = text.parse::<SocketAddr>().ok();
        let is_address = text
            .split('/')
            .next()
            .is_some_and(|first| first.parse::<IpAddr>().is_ok());
        let ip = socket
            .map(|socket| socket.ip().to_string())
            .or(is_address.then(|| text.to_owned()));
        let pair = text
            .split_once('=')
            .filter(|(key, value)| !key.is_empty() && !value.is_empty());
        Ok(Wanted {
            within: ServiceFilter::of_namespace(query.namespace.clone())?,
            text: TextFilter::read("q", Some(text))?,
            // `10.0.0.1/path` is a text like any other.
            ip: IpFilter::read(ip.as_deref()).unwrap_or_default(),
            port: socket.map(|socket| socket.port()),
            pair: pair.map(|(key, value)| (key.to_owned(), value.to_owned())),
            kinds: query.kind.clone(),
            limit: limit.map_err(|error| ApiError::invalid("limit", error))?.get(),
        })
    }

    fn asks_for(&self, kind: SearchKind) -> bool {
        is_among(&self.kinds, &kind)
    }

    /// Members search only their clients, and those of an earlier release do not know each kind.
    fn for_members(&self) -> Self {
        Wanted {
            kinds: Vec::new(),
            ..self.clone()
        }
    }

    fn has_address(&self, instance: &Instance) -> bool {
        match self.ip.is_any() {
            true => self.text.is_in_address(&instance.ip, instance.port),
            false => self.ip.has(&instance.ip) && self.port.is_none_or(|port| port == instance.port),
        }
    }

    fn has_pair(&self, key: &str, value: &str) -> bool {
        match &self.pair {
            Some(pair) => pair.0 == key && pair.1 == value,
            None => self.text.is_in_pair(key, '=', value),
        }
    }

    fn has_client(&self, client: &Client) -> bool {
        let (ip, id) = client.order();
        match self.ip.is_any() {
            true => self.text.is_in(ip) || self.text.is_in(id),
            false => self.ip.has(ip),
        }
    }
}

/// The hits of each kind. One more than the limit shows that there are more.
#[derive(Default)]
struct Hits {
    by_kind: BTreeMap<SearchKind, Vec<SearchHit>>,
    unfinished: Vec<SearchKind>,
}

/// Searches all that the sender may see.
///
/// # Errors
/// A parameter is wrong.
pub async fn search(
    app: &Application,
    sender: &Sender,
    query: &SearchQuery,
) -> Result<SearchResult, ApiError> {
    let wanted = Wanted::read(query)?;
    let (for_scan, scanner, now) = (wanted.clone(), sender.clone(), app.executor().now());
    let in_registry = app
        .scans()
        .run(move |node| in_registry(node, &scanner, &for_scan, now));
    let in_clients = async {
        let is_asked = wanted.asks_for(SearchKind::Client) || wanted.asks_for(SearchKind::Application);
        match is_asked {
            true => Some(ask_all(app, sender, wanted.for_members()).await),
            false => None,
        }
    };
    let in_configurations = async {
        let namespace = wanted.within.namespace.as_deref();
        let (text, in_contents) = (query.q.trim(), query.contents.unwrap_or(true));
        match wanted.asks_for(SearchKind::Configuration) {
            true => configs::reading::list::hits(app, sender, namespace, text, in_contents, wanted.limit)
                .await
                .ok(),
            false => Some((Vec::new(), false)),
        }
    };
    let (mut hits, clients, configurations) = join3(in_registry, in_clients, in_configurations).await;
    // Without the store, the other kinds still have their hits.
    let (configurations, has_more) = configurations.unwrap_or((Vec::new(), true));
    let configurations = configurations.into_iter().map(|found| SearchHit::Configuration {
        configuration: found.name,
    });
    hits.by_kind
        .insert(SearchKind::Configuration, configurations.collect());
    hits.unfinished
        .extend(has_more.then_some(SearchKind::Configuration));
    hits.by_kind
        .insert(SearchKind::Namespace, in_namespaces(app, sender, &wanted));
    let missing = clients
        .map(|clients| add_clients(&mut hits, clients))
        .unwrap_or_default();
    let (mut items, mut more) = (Vec::new(), Vec::new());
    for (kind, found) in hits
        .by_kind
        .into_iter()
        .filter(|(kind, _)| wanted.asks_for(*kind))
    {
        more.extend((found.len() > wanted.limit || hits.unfinished.contains(&kind)).then_some(kind));
        items.extend(found.into_iter().take(wanted.limit));
    }
    Ok(SearchResult { items, more, missing })
}

fn in_namespaces(app: &Application, sender: &Sender, wanted: &Wanted) -> Vec<SearchHit> {
    let all = app.namespaces().shown(sender).into_iter();
    all.filter(|one| wanted.within.has_namespace(&one.id))
        .filter(|one| wanted.text.is_in(&one.id) || wanted.text.is_in(&one.name))
        .map(|one| SearchHit::Namespace {
            id: one.id,
            name: one.name,
        })
        .collect()
}

fn in_registry(node: &Node, sender: &Sender, wanted: &Wanted, now: Now) -> Hits {
    const KINDS: [SearchKind; 3] = [SearchKind::Service, SearchKind::Instance, SearchKind::Metadata];
    let deadline = Instant::now() + SEARCH_TIME;
    let (mut hits, mut named, mut rows) = (Hits::default(), Vec::new(), RowHits::default());
    let reads_rows = wanted.asks_for(SearchKind::Instance) || wanted.asks_for(SearchKind::Metadata);
    let mut candidates = wanted.ip.one().filter(|_| reads_rows).map(|ip| {
        let sorted = node.registry().services().maybe_mentioning(ip);
        sorted.into_iter().peekable()
    });
    for key in wanted.within.walk(node, &sender.scope, "") {
        if Instant::now() >= deadline {
            hits.unfinished.extend(KINDS);
            break;
        }
        let is_named = named.len() <= wanted.limit && wanted.text.finds(&key);
        let may_have_hits = candidates.as_mut().map_or(reads_rows, |rest| {
            while rest.next_if(|service| service.key < key).is_some() {}
            rest.peek().is_some_and(|service| service.key == key)
        });
        let Some(service) = (is_named || may_have_hits)
            .then(|| node.registry().service(&key))
            .flatten()
        else {
            continue;
        };
        if is_named {
            let service = services::summary(node, sender, &service, now);
            named.push(SearchHit::Service { service });
        }
        if may_have_hits {
            rows.add(&service, wanted);
        }
    }
    let pairs = rows
        .pairs
        .into_iter()
        .map(|((key, value), instances)| SearchHit::Metadata {
            key: key.into(),
            value: value.into(),
            instances,
        });
    hits.by_kind
        .extend(KINDS.into_iter().zip([named, rows.instances, pairs.collect()]));
    hits
}

#[derive(Default)]
struct RowHits {
    instances: Vec<SearchHit>,
    pairs: BTreeMap<(SmolStr, SmolStr), usize>,
}

impl RowHits {
    fn add(&mut self, service: &Service, wanted: &Wanted) {
        rows::each(service, |instance, state| {
            if self.instances.len() <= wanted.limit && wanted.has_address(instance) {
                let instance = names::instance_key(&service.key, instance);
                self.instances.push(SearchHit::Instance { instance, state });
            }
            for pair in instance
                .metadata
                .iter()
                .filter(|(key, value)| wanted.has_pair(key, value))
            {
                if let Some(count) = self.pairs.get_mut(pair) {
                    *count += 1;
                } else if self.pairs.len() <= wanted.limit {
                    self.pairs.insert(pair.clone(), 1);
                }
            }
        });
    }
}

/// The hits among the clients of one member.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ClientHits {
    /// The first applications by name, with their numbers of clients.
    applications: BTreeMap<String, usize>,
    clients: Vec<ClientIdentity>,
}

impl Question for Wanted {
    const NAME: &'static str = "search";
    type Answer = ClientHits;

    async fn answer(self, app: &Application, scope: Scope) -> ClientHits {
        let searching = app.scans().page(move |node, _| {
            let (scope, within) = (&scope, &self.within);
            let mut all = Clients { node, scope, within }.all(&ClientFilter::default());
            let mut applications: BTreeMap<String, usize> = BTreeMap::new();
            for name in all
                .iter()
                .filter_map(Client::application)
                .filter(|name| self.text.is_in(name))
            {
                *applications.entry(name.into()).or_default() += 1;
            }
            all.retain(|client| self.has_client(client));
            all.sort_unstable_by(|a, b| a.order().cmp(&b.order()));
            ClientHits {
                applications: applications.into_iter().take(self.limit + 1).collect(),
                clients: all
                    .iter()
                    .take(self.limit + 1)
                    .map(|client| client.identity(node))
                    .collect(),
            }
        });
        searching.await
    }
}

/// Adds the hits of all members, and returns the missing members.
fn add_clients(hits: &mut Hits, parts: Answers<ClientHits>) -> Vec<MissingMember> {
    let (mut applications, mut clients) = (BTreeMap::<String, usize>::new(), Vec::new());
    for (_, part) in parts.answers {
        clients.extend(part.clients);
        for (name, count) in part.applications {
            *applications.entry(name).or_default() += count;
        }
    }
    clients.cold_sort_by(|a, b| (&a.ip, &a.client).cmp(&(&b.ip, &b.client)));
    let applications = applications.into_iter();
    let applications =
        applications.map(|(application, clients)| SearchHit::Application { application, clients });
    hits.by_kind
        .insert(SearchKind::Application, applications.collect());
    let clients = clients.into_iter().map(|client| SearchHit::Client { client });
    hits.by_kind.insert(SearchKind::Client, clients.collect());
    parts.missing
}
