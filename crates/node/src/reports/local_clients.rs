//! The clients that this node pushes to, and their subscriptions.

use crate::clients::application_name::ApplicationName;
use std::sync::Arc;

use rollcall_core::registry::ClientId;
use rollcall_core::{Millis, Now, ServiceKey};
use smol_str::SmolStr;

use crate::clients::connection::Connection;
use crate::pushes::LastPush;
use crate::pushes::last_pushes::Recipient;
use crate::reports::Reports;
use crate::reports::clients::address_id;
use crate::request::{ConnectionId, UdpTarget};

/// A connection to this node, or an address that subscribes here over UDP.
#[derive(Clone, Debug)]
pub struct LocalClient(Channel);

#[derive(Clone, Debug)]
enum Channel {
    Connection(Arc<Connection>),
    Udp(Arc<Poller>),
}

#[derive(Debug)]
struct Poller {
    id: SmolStr,
    target: UdpTarget,
    agent: SmolStr,
    app: Option<ApplicationName>,
    last_poll: Millis,
    services: Vec<ServiceKey>,
}

/// A subscription at this node.
#[derive(Clone, Debug)]
pub struct Subscription {
    /// Who subscribes.
    pub client: LocalClient,
    /// The clusters, separated by commas; empty for all.
    pub clusters: SmolStr,
    /// The last push.
    pub last_push: LastPush,
}

impl LocalClient {
    /// Id of the client.
    pub fn id(&self) -> &str {
        match &self.0 {
            Channel::Connection(connection) => &connection.info.text_id,
            Channel::Udp(poller) => &poller.id,
        }
    }

    /// IP address that the client has named, or else that of its socket.
    pub fn ip(&self) -> &str {
        match &self.0 {
            Channel::Connection(c) if c.info.client_ip.is_empty() => &c.info.remote_ip,
            Channel::Connection(connection) => &connection.info.client_ip,
            Channel::Udp(poller) => &poller.target.ip,
        }
    }

    /// IP address of the socket of a connection.
    pub fn remote_ip(&self) -> Option<&str> {
        Some(&self.as_connection()?.info.remote_ip)
    }

    /// Name and version of the SDK; may be empty.
    pub fn agent(&self) -> &str {
        match &self.0 {
            Channel::Connection(connection) => &connection.info.client_version,
            Channel::Udp(poller) => &poller.agent,
        }
    }

    /// Name of the application.
    pub fn application(&self) -> Option<ApplicationName> {
        match &self.0 {
            Channel::Connection(connection) => connection.application(),
            Channel::Udp(poller) => poller.app.clone(),
        }
    }

    /// The connection, and the id under which it publishes.
    pub fn connection(&self) -> Option<(ConnectionId, ClientId)> {
        self.as_connection().map(|c| (c.id, c.client))
    }

    /// Wall time at which the connection was opened.
    pub fn opened(&self, now: Now) -> Option<Millis> {
        self.as_connection().map(|c| now.wall - now.mono.since(c.opened))
    }

    /// Time since the last message or poll.
    pub fn idle(&self, now: Now) -> Millis {
        match &self.0 {
            Channel::Connection(connection) => connection.idle(now.mono),
            Channel::Udp(poller) => now.mono.since(poller.last_poll),
        }
    }

    /// The services to which the client subscribes, sorted.
    pub fn subscribed(&self) -> Vec<ServiceKey> {
        match &self.0 {
            Channel::Connection(connection) => connection.subscriptions(),
            Channel::Udp(poller) => poller.services.clone(),
        }
    }

    fn as_connection(&self) -> Option<&Connection> {
        match &self.0 {
            Channel::Connection(connection) => Some(connection),
            Channel::Udp(_) => None,
        }
    }
}

impl Reports {
    /// All connections, oldest first, and then all addresses that subscribe over UDP.
    pub fn local_clients(&self) -> Vec<LocalClient> {
        let connected = self.connections.all().into_iter().map(Channel::Connection);
        let polling = self.pushes.udp_targets().into_iter();
        let polling = polling.filter_map(|target| self.poller(target));
        connected.chain(polling).map(LocalClient).collect()
    }

    /// The subscriptions to a service at this node.
    pub fn subscriptions(&self, service: &ServiceKey, now: Now) -> Vec<Subscription> {
        let found = self.pushes.last_pushes(service, now).into_iter();
        let subscriptions = found.filter_map(|(recipient, clusters, last_push)| {
            let client = LocalClient(match recipient {
                Recipient::Connection(id) => Channel::Connection(self.connections.get(id)?),
                Recipient::Udp(target) => self.poller(target)?,
            });
            Some(Subscription {
                client,
                clusters,
                last_push,
            })
        });
        subscriptions.collect()
    }

    fn poller(&self, target: UdpTarget) -> Option<Channel> {
        let (agent, last_poll, services) = self.pushes.udp_subscriptions(&target)?;
        Some(Channel::Udp(Arc::new(Poller {
            id: address_id(&target.ip, target.port),
            app: self.pushes.udp_application(&target),
            target,
            agent,
            last_poll,
            services,
        })))
    }
}
