//! Lists the clients of all members, with what they register, subscribe and listen to.
//!
//! A caller who may not read the state of the cluster sees a client only if it uses something that the caller may read.

use rollcall_node::ApplicationName;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

use rollcall_api_types::naming::{ClientIdentity, ClientInfo, ClientTransport, ClientsQuery, InstanceKey};
use rollcall_api_types::{ApiError, Name, Page, Time};
use rollcall_core::model::glob;
use rollcall_core::registry::ClientId;
use rollcall_core::{ConfigurationKey, Now};
use rollcall_node::reports::local_clients::LocalClient;
use rollcall_node::rights::Scope;
use rollcall_node::{Node, Subject};
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::application::Application;
use crate::naming::filters::{IpFilter, ServiceFilter};
use crate::naming::member_pages::{Part, merge};
use crate::naming::rights::shows_all;
use crate::request::member_questions::{Answers, Question, ask_all, ask_one};
use crate::request::names;
use crate::request::sender::Sender;
use crate::request::text_filter::{TextFilter, bounded};

/// Largest number of items in each list of one client.
const USES_MAX: usize = 1_000;

/// Number of names after which the part of a member ends, so that it fits into a message and into the CPU time of a page.
const NAMES_MAX: usize = 4_000;

/// IP address, client and member.
type Key = (String, String, String);

fn key_of(found: &ClientInfo) -> Key {
    let who = &found.identity;
    (who.ip.clone(), who.client.clone(), who.node.clone())
}

/// Selects clients by what they say of themselves, and by the addresses of their instances.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct ClientFilter {
    ip: IpFilter,
    application: Option<String>,
    text: TextFilter,
}

impl ClientFilter {
    pub(super) fn read(
        ip: Option<&str>,
        application: Option<&str>,
        text: Option<&str>,
    ) -> Result<Self, ApiError> {
        Ok(ClientFilter {
            ip: IpFilter::read(ip)?,
            application: bounded("application", application)?.map(str::to_owned),
            text: TextFilter::read("text", text)?,
        })
    }

    pub(super) fn is_any(&self) -> bool {
        self.ip.is_any() && self.application.is_none() && self.text.is_any()
    }

    /// `registers_there` tells whether the client has an instance at the address. Behind NAT, or with several network
    /// interfaces, that is not the address of its connection.
    pub(super) fn has(&self, client: &LocalClient, registers_there: impl FnOnce() -> bool) -> bool {
        let application = client.application().map(ApplicationName::shown);
        let texts = [
            client.id(),
            client.ip(),
            client.agent(),
            application.as_deref().unwrap_or_default(),
        ];
        self.has_application(application.as_deref())
            && texts.into_iter().any(|text| self.text.is_in(text))
            && (self.ip.has(client.ip())
                || client.remote_ip().is_some_and(|ip| self.ip.has(ip))
                || registers_there())
    }

    fn has_application(&self, own: Option<&str>) -> bool {
        let wanted = self.application.as_deref();
        wanted.is_none_or(|name| own.is_some_and(|own| glob::matches(name, own)))
    }

    /// Whether the polls from an address that [`ip`](Self::ip) has match the rest of the filter.
    fn has_polls(&self, polls: &Polls) -> bool {
        let application = polls.application.as_deref();
        self.has_application(application)
            && (self.text.is_in(&polls.ip) || self.text.is_in(application.unwrap_or_default()))
    }
}

/// All long polls from one address.
pub(crate) struct Polls {
    ip: SmolStr,
    /// The name that all of them have.
    application: Option<SmolStr>,
    keys: BTreeSet<ConfigurationKey>,
}

/// A client of this node.
pub(crate) enum Client {
    Pushed(LocalClient),
    Polling(Polls),
}

impl Client {
    /// IP address and id.
    pub(super) fn order(&self) -> (&str, &str) {
        match self {
            Client::Pushed(client) => (client.ip(), client.id()),
            Client::Polling(Polls { ip, .. }) => (ip, ip),
        }
    }

    pub(super) fn application(&self) -> Option<SmolStr> {
        match self {
            Client::Pushed(client) => client.application().map(ApplicationName::shown),
            Client::Polling(polls) => polls.application.clone(),
        }
    }

    pub(super) fn identity(&self, node: &Node) -> ClientIdentity {
        match self {
            Client::Pushed(client) => identity(node, client),
            Client::Polling(Polls { ip, application, .. }) => ClientIdentity {
                client: ip.to_string(),
                transport: ClientTransport::LongPoll,
                ip: ip.to_string(),
                application: application.as_deref().map(Into::into),
                sdk: None,
                node: node.address().to_owned(),
            },
        }
    }
}

pub(super) fn identity(node: &Node, client: &LocalClient) -> ClientIdentity {
    ClientIdentity {
        client: client.id().to_owned(),
        transport: client
            .connection()
            .map_or(ClientTransport::Udp, |_| ClientTransport::Grpc),
        ip: client.ip().to_owned(),
        application: client.application().map(|name| name.shown().into()),
        sdk: Some(client.agent())
            .filter(|sdk| !sdk.is_empty())
            .map(str::to_owned),
        node: node.address().to_owned(),
    }
}

/// Reads the clients of this node for one caller.
pub(crate) struct Clients<'a> {
    pub(crate) node: &'a Node,
    pub(crate) scope: &'a Scope,
    /// Only its namespace counts.
    pub(crate) within: &'a ServiceFilter,
}

impl Clients<'_> {
    /// The clients that match a filter and that the caller may see, in no order.
    pub(crate) fn all(&self, filter: &ClientFilter) -> Vec<Client> {
        let mut all = self.candidates(filter);
        all.retain(|client| self.is_shown(client));
        all
    }

    /// The clients that match a filter, in no order. Reads no subscription, so the caller may not see all of them.
    fn candidates(&self, filter: &ClientFilter) -> Vec<Client> {
        let mut by_ip = BTreeMap::new();
        for (client, mut keys) in self.node.configurations.polls(|ip| filter.ip.has(ip)) {
            keys.retain(|key| self.shows(key.namespace(), key));
            if keys.is_empty() {
                continue;
            }
            let application = client.application().map(ApplicationName::shown);
            let polls = by_ip.entry(client.ip.clone()).or_insert_with(|| Polls {
                ip: client.ip,
                application: application.clone(),
                keys: BTreeSet::new(),
            });
            polls
                .application
                .take_if(|name| Some(&*name) != application.as_ref());
            polls.keys.extend(keys);
        }
        let pushed = self.matching(filter).into_iter().map(Client::Pushed);
        let polling = by_ip.into_values().filter(|polls| filter.has_polls(polls));
        pushed.chain(polling.map(Client::Polling)).collect()
    }

    /// The clients that get pushes and match a filter. Only instances that the caller may see count for the address of a
    /// client.
    pub(super) fn matching(&self, filter: &ClientFilter) -> Vec<LocalClient> {
        let publishers = filter
            .ip
            .one()
            .map(|address| self.publishers_at(address, &filter.ip));
        let registers_there = |id| match &publishers {
            Some(publishers) => publishers.contains(&id),
            None => self.registers_in(id, &filter.ip),
        };
        let mut all = self.node.reports.local_clients();
        all.retain(|client| {
            filter.has(client, || {
                client.connection().is_some_and(|(_, id)| registers_there(id))
            })
        });
        all
    }

    /// The connections with an instance at `address`, which is the only one of `filter`.
    fn publishers_at(&self, address: &str, filter: &IpFilter) -> BTreeSet<ClientId> {
        let services = self.node.registry().services().maybe_at(address).into_iter();
        let shown = services.filter(|service| self.shows(service.key.namespace(), &service.key));
        shown
            .flat_map(|service| service.connections_at(&|ip| filter.has(ip)))
            .collect()
    }

    fn registers_in(&self, client: ClientId, network: &IpFilter) -> bool {
        let all = self.node.registry().iter_publications_of(client);
        all.into_iter()
            .flatten()
            .any(|(service, instance)| network.has(&instance.ip) && self.shows(service.namespace(), &service))
    }

    fn shows_every_client(&self) -> bool {
        self.within.namespace.is_none() && shows_all(self.scope)
    }

    fn is_shown(&self, candidate: &Client) -> bool {
        match candidate {
            Client::Pushed(client) => self.shows_every_client() || self.uses_any(client),
            Client::Polling(..) => true,
        }
    }

    fn shows<'s>(&self, namespace: &str, subject: impl Into<Subject<'s>>) -> bool {
        self.within.has_namespace(namespace) && self.scope.shows(subject)
    }

    fn uses_any(&self, client: &LocalClient) -> bool {
        self.subscribed(client).next().is_some()
            || self.registered(client).next().is_some()
            || self.listened(client).next().is_some()
    }

    fn subscribed(&self, client: &LocalClient) -> impl Iterator<Item = Name> {
        let all = client.subscribed().into_iter();
        let shown = all.filter(|service| self.shows(service.namespace(), service));
        shown.map(|service| names::name_of(&service))
    }

    fn registered(&self, client: &LocalClient) -> impl Iterator<Item = InstanceKey> {
        let all = client
            .connection()
            .and_then(|(_, id)| self.node.registry().iter_publications_of(id));
        let shown = all
            .into_iter()
            .flatten()
            .filter(|(service, _)| self.shows(service.namespace(), service));
        shown.map(|(service, instance)| names::instance_key(&service, &instance))
    }

    fn listened(&self, client: &LocalClient) -> impl Iterator<Item = Name> {
        let all = client
            .connection()
            .map(|(id, _)| self.node.configurations.keys_of(id));
        let shown = all
            .into_iter()
            .flatten()
            .filter(|key| self.shows(key.namespace(), key));
        shown.map(|key| names::configuration_name(&key))
    }

    fn info(&self, client: &Client, now: Now) -> ClientInfo {
        let mut info = ClientInfo {
            identity: client.identity(self.node),
            remote_ip: None,
            connected_at: None,
            active_at: None,
            registers: Vec::new(),
            subscribes: Vec::new(),
            listens: Vec::new(),
            truncated: false,
        };
        match client {
            Client::Polling(polls) => {
                info.listens = polls.keys.iter().map(names::configuration_name).collect()
            }
            Client::Pushed(client) => {
                info.remote_ip = client.remote_ip().map(str::to_owned);
                info.connected_at = client.opened(now).map(|time| Time(time.0));
                info.active_at = Some(Time((now.wall - client.idle(now)).0));
                info.registers = self.registered(client).take(USES_MAX + 1).collect();
                info.subscribes = self.subscribed(client).take(USES_MAX + 1).collect();
                info.listens = self.listened(client).collect();
            }
        }
        info.listens.sort_unstable();
        info.truncated = info
            .registers
            .len()
            .max(info.subscribes.len())
            .max(info.listens.len())
            > USES_MAX;
        info.registers.truncate(USES_MAX);
        info.subscribes.truncate(USES_MAX);
        info.listens.truncate(USES_MAX);
        info
    }
}

/// One page of the clients that the sender may see.
///
/// # Errors
/// A filter or the cursor is wrong.
pub async fn list(
    app: &Application,
    sender: &Sender,
    query: &ClientsQuery,
) -> Result<Page<ClientInfo>, ApiError> {
    let question = ClientsHere {
        within: ServiceFilter::of_namespace(query.namespace.clone())?,
        filter: ClientFilter::read(
            query.ip.as_deref(),
            query.application.as_deref(),
            query.text.as_deref(),
        )?,
        after: query.paging.after()?,
        limit: query.paging.limit.get(),
    };
    let is_first = question.after.is_none();
    let parts = match query.node.as_deref() {
        None => ask_all(app, sender, question).await,
        Some(node) => {
            if !app
                .executor()
                .node()
                .peers
                .list()
                .iter()
                .any(|member| member == node)
            {
                return Err(ApiError::not_found("no member has this address").at("node"));
            }
            let (answers, missing) = match ask_one(app, sender, node, question).await {
                Ok(part) => (vec![(node.into(), part)], Vec::new()),
                Err(member) => (Vec::new(), vec![member]),
            };
            Answers { answers, missing }
        }
    };
    Ok(merge(parts, query.paging.limit, is_first, key_of))
}

/// Asks a member for its part of a page.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ClientsHere {
    within: ServiceFilter,
    filter: ClientFilter,
    after: Option<Key>,
    limit: usize,
}

impl Question for ClientsHere {
    const NAME: &'static str = "clients";
    type Answer = Part<ClientInfo, Key>;

    async fn answer(self, app: &Application, scope: Scope) -> Self::Answer {
        let exec = app.executor().clone();
        app.scans()
            .page(move |node, _| self.part(node, &scope, exec.now()))
            .await
    }
}

impl ClientsHere {
    fn part(&self, node: &Node, scope: &Scope, now: Now) -> Part<ClientInfo, Key> {
        let within = &self.within;
        let reader = Clients { node, scope, within };
        let candidates = reader.candidates(&self.filter);
        let total = reader.shows_every_client().then_some(candidates.len());
        let is_later = |client: &Client| {
            let after = self.after.as_ref();
            after.is_none_or(|(ip, id, member)| (client.order(), node.address()) > ((ip, id), member))
        };
        // A heap sorts only as far as the page goes, and only the uses of those clients are read.
        let later = candidates
            .iter()
            .enumerate()
            .filter(|(_, client)| is_later(client));
        let mut heap: BinaryHeap<_> = later.map(|(at, client)| Reverse((client.order(), at))).collect();
        let sorted = std::iter::from_fn(|| candidates.get(heap.pop()?.0.1));
        let mut rest = sorted.filter(|client| reader.is_shown(client));
        let (mut items, mut n_names) = (Vec::new(), 0);
        for client in rest.by_ref().take(self.limit) {
            let info = reader.info(client, now);
            n_names += info.registers.len() + info.subscribes.len() + info.listens.len();
            items.push(info);
            if n_names >= NAMES_MAX {
                break;
            }
        }
        let cut = items.last().filter(|_| rest.next().is_some()).map(key_of);
        let total = total.or((self.after.is_none() && cut.is_none()).then_some(items.len()));
        Part { items, cut, total }
    }
}
