//! Reports about clients: their ids, and the services that each publishes and subscribes to.
//!
//! There are four kinds of ids. A persistent instance is `ip:port#false`. A connection of this node has the id that its client got. An address that beats, or
//! subscribes over UDP, is `ip:port#true`. A connection of another member is `number@member`, and is known only by the
//! rows that it publishes.

use std::collections::BTreeSet;
use std::sync::Arc;

use rollcall_core::registry::{ClientId, Publication, Publisher};
use rollcall_core::{Instance, MemberId, Millis, Now, ServiceKey};
use smol_str::{SmolStr, format_smolstr};

use crate::clients::connection::Connection;
use crate::reports::Reports;
use crate::request::{ConnectionInfo, UdpTarget};

/// A client as operators see it.
#[derive(Clone, Debug)]
pub struct ClientStatus {
    /// Id of the client.
    pub id: SmolStr,
    /// Time when the client connected, last registered or last polled, in milliseconds since the Unix epoch.
    pub updated: Millis,
    /// Kind of client.
    pub kind: ClientKind,
}

/// Kind of client.
#[derive(Clone, Debug)]
pub enum ClientKind {
    /// A connection to this node.
    Connection(ConnectionInfo),
    /// A connection to another member.
    Remote,
    /// An address that beats, or that subscribes over UDP.
    Address {
        /// Address.
        ip: SmolStr,
        /// Port.
        port: u16,
    },
    /// Persistent instances at an address.
    Stored {
        /// Address.
        ip: SmolStr,
        /// Port.
        port: u16,
    },
}

/// A client that publishes a row of a service.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ServicePublisher {
    /// Id of the client.
    pub client: SmolStr,
    /// IP address of the row.
    pub ip: SmolStr,
    /// Port of the row.
    pub port: u16,
    /// Cluster of the row.
    pub cluster: SmolStr,
    /// False for a persistent instance.
    pub is_ephemeral: bool,
}

/// A client that subscribes to a service at this node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ServiceSubscriber {
    /// The service.
    pub service: ServiceKey,
    /// Id of the client.
    pub client: SmolStr,
    /// IP address of the client.
    pub ip: SmolStr,
    /// UDP port for pushes; 0 for a client with a connection.
    pub port: u16,
    /// Name and version of the client.
    pub agent: SmolStr,
    /// Name of the application; may be empty.
    pub app: SmolStr,
}

impl ServiceSubscriber {
    fn connected(service: ServiceKey, info: ConnectionInfo) -> Self {
        ServiceSubscriber {
            service,
            client: info.text_id,
            ip: info.client_ip,
            port: 0,
            agent: info.client_version,
            app: info.app,
        }
    }

    fn polling(service: ServiceKey, target: &UdpTarget, agent: &SmolStr) -> Self {
        ServiceSubscriber {
            service,
            client: address_id(&target.ip, target.port),
            ip: target.ip.clone(),
            port: target.port,
            agent: agent.clone(),
            app: SmolStr::default(),
        }
    }

    /// Address for operators: with the port, if there is one.
    pub fn address(&self) -> SmolStr {
        match self.port {
            0 => self.ip.clone(),
            port => format_smolstr!("{}:{port}", self.ip),
        }
    }
}

/// A connection of this node as operators see it.
#[derive(Clone, Debug)]
pub struct ConnectionStatus {
    /// Data that the client sent when it connected.
    pub info: ConnectionInfo,
    /// Time when the connection was opened, in milliseconds since the Unix epoch.
    pub opened: Millis,
    /// Time since the last message of the client.
    pub idle: Millis,
}

/// Result of the search for a client by id.
enum Found {
    Connection(Arc<Connection>),
    Remote(ClientId),
    Address(SmolStr, u16),
    Stored(SmolStr, u16),
}

impl Reports {
    /// The ids of all connections to this node, then of all addresses that beat or subscribe over UDP, then of all
    /// persistent instances. Visits every service.
    pub fn client_ids(&self) -> Vec<SmolStr> {
        let connections = self.connections.all();
        let mut ids: Vec<_> = connections.iter().map(|c| c.info.text_id.clone()).collect();
        let mut addresses = self.context.registry.services().beating_addresses();
        let targets = self.pushes.udp_targets().into_iter();
        addresses.extend(targets.map(|target| (target.ip, target.port)));
        addresses.sort_unstable();
        addresses.dedup();
        ids.extend(addresses.iter().map(|(ip, port)| address_id(ip, *port)));
        let mut stored: Vec<_> = self
            .persistent
            .rows()
            .into_iter()
            .map(|(_, row)| (row.ip, row.port))
            .collect();
        stored.sort_unstable();
        stored.dedup();
        ids.extend(stored.iter().map(|(ip, port)| stored_id(ip, *port)));
        ids
    }

    /// True when a question about the client with this id searches every service.
    pub fn is_searched(&self, id: &str) -> bool {
        id.ends_with("#true") || id.ends_with("#false")
    }

    /// Finds a client by id. Searches every service for an address.
    pub fn client(&self, id: &str, now: Now) -> Option<ClientStatus> {
        let date = |time| self.context.registry.clock().date_of(time, now);
        let (updated, kind) = match self.find_client(id)? {
            Found::Connection(c) => (date(c.client.number), ClientKind::Connection(c.shown_info())),
            Found::Remote(client) => {
                self.context.registry.publications_of(client)?;
                (date(client.number), ClientKind::Remote)
            }
            Found::Address(ip, port) => {
                let rows = self.context.registry.services().beat_rows_at(&ip, port);
                let newest = rows.iter().map(|(.., stamp)| date(stamp.time)).max();
                let target = UdpTarget { ip, port };
                let polled = self.pushes.udp_subscriptions(&target);
                let polled = polled.map(|(_, at, _)| Millis(now.wall.0.saturating_sub(now.mono.since(at).0)));
                let UdpTarget { ip, port } = target;
                (newest.max(polled)?, ClientKind::Address { ip, port })
            }
            Found::Stored(ip, port) => {
                let rows = self.stored_at(&ip, port);
                let newest = rows.iter().map(|(.., time)| date(*time)).max()?;
                (newest, ClientKind::Stored { ip, port })
            }
        };
        let id = SmolStr::new(id);
        Some(ClientStatus { id, updated, kind })
    }

    /// The instances that a client publishes, sorted by service; `None` when there is no such client.
    pub fn client_publications(&self, id: &str) -> Option<Vec<(ServiceKey, Arc<Instance>)>> {
        match self.find_client(id)? {
            Found::Connection(connection) => self.context.registry.publications_of(connection.client),
            Found::Remote(client) => self.context.registry.publications_of(client),
            Found::Address(ip, port) => {
                let rows = self.context.registry.services().beat_rows_at(&ip, port);
                let rows: Vec<_> = rows.into_iter().map(|(service, row, _)| (service, row)).collect();
                let target = UdpTarget { ip, port };
                let is_client = !rows.is_empty() || self.pushes.udp_subscriptions(&target).is_some();
                is_client.then_some(rows)
            }
            Found::Stored(ip, port) => {
                let rows = self.stored_at(&ip, port).into_iter();
                let rows: Vec<_> = rows.map(|(service, row, _)| (service, row)).collect();
                (!rows.is_empty()).then_some(rows)
            }
        }
    }

    /// The subscriptions of a client; `None` when there is no such client. This node knows only subscriptions at this
    /// node.
    pub fn client_subscriptions(&self, id: &str, now: Now) -> Option<Vec<ServiceSubscriber>> {
        match self.find_client(id)? {
            Found::Connection(connection) => {
                let mut services = connection.subscriptions();
                services.retain(|service| self.pushes.has(connection.id, service));
                let services = services.into_iter();
                Some(
                    services
                        .map(|service| ServiceSubscriber::connected(service, connection.shown_info()))
                        .collect(),
                )
            }
            Found::Address(ip, port) => {
                let target = UdpTarget { ip, port };
                let Some((agent, _, services)) = self.pushes.udp_subscriptions(&target) else {
                    return self.client(id, now).map(|_| Vec::new());
                };
                let services = services.into_iter();
                Some(
                    services
                        .map(|service| ServiceSubscriber::polling(service, &target, &agent))
                        .collect(),
                )
            }
            Found::Remote(_) | Found::Stored(..) => self.client(id, now).map(|_| Vec::new()),
        }
    }

    /// The publishers of a service, sorted by row.
    pub fn publishers(&self, service: &ServiceKey) -> Vec<ServicePublisher> {
        let publications = self.context.registry.services().publications_in(service);
        let view = self.context.engine.view();
        let name = |client: ClientId| match self.connections.of_client(client) {
            Some(connection) => connection.info.text_id.clone(),
            None => {
                let member = view.address(client.origin).cloned().unwrap_or_default();
                format_smolstr!("{}@{member}", client.number)
            }
        };
        let publisher = |publication: Publication| {
            let Instance {
                ip, port, cluster, ..
            } = &*publication.instance;
            ServicePublisher {
                client: match publication.publisher {
                    Publisher::Connection(client) => name(client),
                    _ if publication.instance.is_persistent => stored_id(ip, *port),
                    _ => address_id(ip, *port),
                },
                ip: ip.clone(),
                port: *port,
                cluster: cluster.clone(),
                is_ephemeral: !publication.instance.is_persistent,
            }
        };
        publications.into_iter().map(publisher).collect()
    }

    /// The clients that subscribe at this node to these services: connections first, sorted by service, then addresses
    /// that poll, sorted by address.
    pub fn subscribers(&self, services: &BTreeSet<ServiceKey>) -> Vec<ServiceSubscriber> {
        let (mut found, mut targets) = (Vec::new(), BTreeSet::new());
        for service in services {
            let (connected, polling) = self.pushes.subscribers(service);
            let connections = connected.into_iter().filter_map(|id| self.connections.get(id));
            found.extend(connections.map(|c| ServiceSubscriber::connected(service.clone(), c.shown_info())));
            targets.extend(polling);
        }
        for target in targets {
            if let Some((agent, _, polled)) = self.pushes.udp_subscriptions(&target) {
                let meant = polled.into_iter().filter(|service| services.contains(service));
                found.extend(meant.map(|service| ServiceSubscriber::polling(service, &target, &agent)));
            }
        }
        found
    }

    /// Address of the member that decides whether a client that beats is silent: the owner of its first service.
    /// Without any service, the address of this node.
    pub fn judge_of(&self, ip: &str, port: u16) -> SmolStr {
        let rows = self.context.registry.services().beat_rows_at(ip, port);
        let first = rows.first().and_then(|(service, ..)| self.owner(service));
        first.unwrap_or_else(|| self.context.config.self_address.clone())
    }

    /// The connections to this node, oldest first.
    pub fn connections(&self, now: Now) -> Vec<ConnectionStatus> {
        let connections = self.connections.all().into_iter();
        connections
            .map(|c| ConnectionStatus {
                info: c.shown_info(),
                // The number of a client is a hybrid time.
                opened: self.context.registry.clock().date_of(c.client.number, now),
                idle: c.idle(now.mono),
            })
            .collect()
    }

    /// The persistent instances at an address, sorted by service, with the hybrid time of each registration.
    fn stored_at(&self, ip: &str, port: u16) -> Vec<(ServiceKey, Arc<Instance>, u64)> {
        let rows = self.persistent.rows().into_iter();
        let at_address = rows.filter(|(_, row)| row.ip == ip && row.port == port);
        let registry = &self.context.registry;
        let found = at_address.filter_map(|(service, row)| {
            let (instance, time) = registry.services().persistent_row(&service, &row)?;
            Some((service, instance, time))
        });
        found.collect()
    }

    fn find_client(&self, id: &str) -> Option<Found> {
        if let Some(address) = id.strip_suffix("#false") {
            let (ip, port) = address.rsplit_once(':')?;
            return Some(Found::Stored(SmolStr::new(ip), port.parse().ok()?));
        }
        if let Some(address) = id.strip_suffix("#true") {
            let (ip, port) = address.rsplit_once(':')?;
            return Some(Found::Address(SmolStr::new(ip), port.parse().ok()?));
        }
        if let Some((number, member)) = id.split_once('@') {
            let number = number.parse().ok()?;
            let origin = MemberId::of(member);
            return Some(Found::Remote(ClientId::new(origin, number)));
        }
        let oldest = self.connections.with_text_id(id).into_iter().next();
        oldest.map(Found::Connection)
    }
}

pub(super) fn address_id(ip: &str, port: u16) -> SmolStr {
    format_smolstr!("{ip}:{port}#true")
}

fn stored_id(ip: &str, port: u16) -> SmolStr {
    format_smolstr!("{ip}:{port}#false")
}
