//! Servers as the protocol describes them. They share their data, and each has its own clock and its own links.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use rollcall_client::machine::{
    Input, LONG_POLL, LinkId, Listing, Push, Request, RequestId, Response, Topic, Value,
};
use rollcall_client::{Config, ConfigName, Instance, InstanceList, ServiceName};

/// Time without a heartbeat or a poll after which an instance or a subscription over HTTP ends.
const EXPIRY: Duration = Duration::from_secs(30);

/// What a server knows of a link.
#[derive(Default)]
pub(crate) struct Session {
    pub(crate) server: usize,
    instances: BTreeMap<ServiceName, Vec<Instance>>,
    /// Each with the time of its last renewal.
    pub(crate) subscriptions: BTreeMap<Topic, Duration>,
}

struct LongPoll {
    link: LinkId,
    id: RequestId,
    known: Vec<(ConfigName, String)>,
    ends: Duration,
}

#[derive(Default)]
pub(crate) struct Cluster {
    pub(crate) is_grpc: bool,
    pub(crate) now: Duration,
    pub(crate) sessions: BTreeMap<LinkId, Session>,
    /// Instances that belong to no connection, by their port, each with its last heartbeat.
    rows: BTreeMap<(ServiceName, u16), (Instance, Duration)>,
    /// The instance of another provider in each service.
    foreign: BTreeMap<ServiceName, Instance>,
    configs: BTreeMap<ConfigName, Config>,
    long_polls: Vec<LongPoll>,
    n_stamps: u64,
    /// Messages for the client.
    pub(crate) outbox: Vec<Input>,
}

impl Cluster {
    pub(crate) fn new(is_grpc: bool) -> Self {
        Cluster {
            is_grpc,
            ..Cluster::default()
        }
    }

    pub(crate) fn open(&mut self, link: LinkId, server: usize) {
        self.sessions.insert(
            link,
            Session {
                server,
                ..Session::default()
            },
        );
    }

    pub(crate) fn close(&mut self, link: LinkId) {
        self.long_polls.retain(|poll| poll.link != link);
        for service in self
            .sessions
            .remove(&link)
            .unwrap_or_default()
            .instances
            .into_keys()
        {
            self.changed(&Topic::Service(service));
        }
    }

    /// Ends the links of one server, or those of all, which also loses the ephemeral instances. Returns the links.
    pub(crate) fn restart(&mut self, server: Option<usize>) -> Vec<LinkId> {
        let is_hit = |session: &Session| server.is_none_or(|server| session.server == server);
        let links: Vec<_> = self
            .sessions
            .iter()
            .filter(|(_, session)| is_hit(session))
            .map(|(link, _)| *link)
            .collect();
        if server.is_none() {
            self.sessions.clear();
            self.foreign.clear();
            self.rows.retain(|_, (instance, _)| !instance.is_ephemeral());
        }
        links.iter().for_each(|link| self.close(*link));
        links
    }

    pub(crate) fn set_foreign(&mut self, service: &ServiceName, instance: Option<Instance>) {
        match instance {
            Some(instance) => self.foreign.insert(service.clone(), instance),
            None => self.foreign.remove(service),
        };
        self.changed(&Topic::Service(service.clone()));
    }

    pub(crate) fn set_config(&mut self, name: &ConfigName, content: Option<String>) {
        match content {
            Some(content) => self.configs.insert(name.clone(), Config::new(&content, "text")),
            None => self.configs.remove(name),
        };
        self.changed(&Topic::Config(name.clone()));
        self.finish_long_polls();
    }

    /// Removes what has not been renewed.
    pub(crate) fn sweep(&mut self) {
        let now = self.now;
        let expired = self.rows.extract_if(.., |_, (instance, at)| {
            instance.is_ephemeral() && now > *at + EXPIRY
        });
        for service in expired.map(|((service, _), _)| service).collect::<BTreeSet<_>>() {
            self.changed(&Topic::Service(service));
        }
        for session in self.sessions.values_mut().filter(|_| !self.is_grpc) {
            session.subscriptions.retain(|_, at| now <= *at + EXPIRY);
        }
        self.finish_long_polls();
    }

    /// What the client under test has registered.
    pub(crate) fn held(&self, service: &ServiceName) -> Vec<Instance> {
        let rows = self
            .rows
            .iter()
            .filter(|((of, _), _)| of == service)
            .map(|(_, (instance, _))| instance);
        let connected = self
            .sessions
            .values()
            .filter_map(|session| session.instances.get(service))
            .flatten();
        let mut held: Vec<_> = rows.chain(connected).cloned().collect();
        held.sort_by_key(Instance::port);
        held
    }

    pub(crate) fn value(&self, topic: &Topic) -> Value {
        match topic {
            Topic::Service(service) => Value::List(Arc::new(self.list(service))),
            Topic::Config(name) => Value::Content(self.configs.get(name).cloned()),
        }
    }

    pub(crate) fn serve(&mut self, link: LinkId, server: usize, id: RequestId, request: Request) {
        if !self.sessions.contains_key(&link) {
            if self.is_grpc {
                let error = rollcall_client::Error::Unreachable {
                    reason: "unregistered".into(),
                };
                return self.outbox.push(Input::Response(id, Err(error)));
            }
            self.open(link, server);
        }
        let response = match request {
            Request::HealthCheck => Response::Alive(Ipv4Addr::LOCALHOST.into()),
            Request::Register(service, instance) if !self.is_grpc || !instance.is_ephemeral() => {
                self.put(service, instance)
            }
            Request::Deregister(service, instance) if !self.is_grpc || !instance.is_ephemeral() => {
                self.rows.remove(&(service.clone(), instance.port()));
                self.changed(&Topic::Service(service));
                Response::Done
            }
            Request::Register(service, instance) => self.replace(link, service, vec![instance]),
            Request::RegisterBatch(service, instances) => self.replace(link, service, instances),
            Request::Deregister(service, _) => self.replace(link, service, Vec::new()),
            Request::Heartbeat {
                service,
                instance,
                is_light,
            } => {
                let row = self.rows.get_mut(&(service.clone(), instance.port()));
                let is_known = row.map(|(_, at)| *at = self.now).is_some();
                if !is_known && !is_light {
                    self.put(service, instance);
                }
                Response::Heartbeat {
                    is_known: is_known || !is_light,
                    interval: Some(Duration::from_secs(5)),
                    accepts_light: true,
                }
            }
            Request::Query(topic) => Response::Value(self.value(&topic)),
            Request::Subscribe(service) => {
                let is_new = self.subscribe(link, Topic::Service(service.clone()));
                let response = Response::Listing(self.listing(server, &service));
                if is_new {
                    let listing = self.listing(server, &service);
                    self.outbox.push(Input::Push(link, Push::List(service, listing)));
                }
                response
            }
            Request::Unsubscribe(topic) => {
                self.sessions
                    .entry(link)
                    .or_default()
                    .subscriptions
                    .remove(&topic);
                Response::Done
            }
            Request::Listen(known) if self.is_grpc => {
                for (name, _) in &known {
                    self.subscribe(link, Topic::Config(name.clone()));
                }
                Response::Changed(self.differing(&known))
            }
            Request::Listen(known) => {
                self.long_polls.push(LongPoll {
                    link,
                    id,
                    known,
                    ends: self.now + LONG_POLL - Duration::from_secs(2),
                });
                return self.finish_long_polls();
            }
            other => unreachable!("the application of the simulation never asks for {other:?}"),
        };
        self.outbox.push(Input::Response(id, Ok(response)));
    }

    fn list(&self, service: &ServiceName) -> InstanceList {
        InstanceList::new(
            self.held(service)
                .into_iter()
                .chain(self.foreign.get(service).cloned()),
        )
    }

    /// The clocks of the servers are far apart.
    fn listing(&mut self, server: usize, service: &ServiceName) -> Listing {
        self.n_stamps += 1;
        let stamp = self.n_stamps + 1_000_000 * server as u64;
        Listing {
            list: self.list(service),
            duplicates: Vec::new(),
            is_protected: false,
            stamp,
            cache_time: Some(Duration::from_secs(10)),
        }
    }

    fn subscribe(&mut self, link: LinkId, topic: Topic) -> bool {
        self.sessions
            .entry(link)
            .or_default()
            .subscriptions
            .insert(topic, self.now)
            .is_none()
    }

    fn put(&mut self, service: ServiceName, instance: Instance) -> Response {
        self.rows
            .insert((service.clone(), instance.port()), (instance, self.now));
        self.changed(&Topic::Service(service));
        Response::Done
    }

    fn replace(&mut self, link: LinkId, service: ServiceName, instances: Vec<Instance>) -> Response {
        self.sessions
            .entry(link)
            .or_default()
            .instances
            .insert(service.clone(), instances);
        self.changed(&Topic::Service(service));
        Response::Done
    }

    fn changed(&mut self, topic: &Topic) {
        let subscribed = self
            .sessions
            .iter()
            .filter(|(_, session)| session.subscriptions.contains_key(topic));
        for (link, server) in subscribed
            .map(|(link, session)| (*link, session.server))
            .collect::<Vec<_>>()
        {
            let push = match topic {
                Topic::Service(service) => Push::List(service.clone(), self.listing(server, service)),
                Topic::Config(_) => Push::Changed(topic.clone()),
            };
            self.outbox.push(Input::Push(link, push));
        }
    }

    fn differing(&self, known: &[(ConfigName, String)]) -> Vec<ConfigName> {
        let differing = known
            .iter()
            .filter(|(name, md5)| self.configs.get(name).map_or("", Config::md5) != md5);
        differing.map(|(name, _)| name.clone()).collect()
    }

    fn finish_long_polls(&mut self) {
        for poll in std::mem::take(&mut self.long_polls) {
            let changed = self.differing(&poll.known);
            if changed.is_empty() && self.now < poll.ends {
                self.long_polls.push(poll);
            } else {
                self.outbox
                    .push(Input::Response(poll.id, Ok(Response::Changed(changed))));
            }
        }
    }
}
