//! Clients with a connection, and the instances that they register.

pub(crate) mod application_name;
pub(crate) mod close_reason;
pub(crate) mod connection;
mod connection_limits;
pub(crate) mod connections;
pub(crate) mod departures;
pub(crate) mod deregistrations;
mod mass_disconnect;

use std::sync::Arc;

use rollcall_core::events::Cause;
use rollcall_core::model::audience::Channel;
use rollcall_core::registry::{ClientId, Kind};
use rollcall_core::sdk::Sdk;
use rollcall_core::{Instance, Limit, Metrics, Millis, Now, RowKey, ServiceKey};
use smol_str::SmolStr;

pub use application_name::ApplicationName;
pub use close_reason::CloseReason;
pub use connection::PushKind;
pub use deregistrations::PendingRemoval;

use crate::action::CorrelationId;
use crate::clients::connection::Connection;
use crate::clients::connections::Connections;
use crate::clients::deregistrations::Deregistrations;
use crate::component::Component;
use crate::context::NodeContext;
use crate::error::NodeError;
use crate::operators::services_and_namespaces::Records;
use crate::request::{ConnectionId, ConnectionInfo};
use crate::turn::Turn;

/// The clients of this node and the instances that they register.
pub struct Clients {
    context: Arc<NodeContext>,
    connections: Arc<Connections>,
    records: Arc<Records>,
    deregistrations: Arc<Deregistrations>,
}

impl Clients {
    pub(crate) fn new(
        context: &Arc<NodeContext>,
        connections: &Arc<Connections>,
        records: &Arc<Records>,
        deregistrations: &Arc<Deregistrations>,
    ) -> Self {
        Clients {
            context: context.clone(),
            connections: connections.clone(),
            records: records.clone(),
            deregistrations: deregistrations.clone(),
        }
    }

    /// Opens a connection for a client.
    ///
    /// # Errors
    /// [`NodeError::TooManyConnections`].
    pub(crate) fn open(&self, info: ConnectionInfo, turn: &mut Turn<'_>) -> Result<ConnectionId, NodeError> {
        self.connections.take_place(&info)?;
        let number = self.context.registry.clock().tick(turn.now);
        let client = ClientId {
            origin: self.context.engine.me(),
            number,
            returns_slowly: Sdk::of(&info.client_version).registers_late,
        };
        self.context.registry.open_client(client);
        turn.wake();
        Ok(self.connections.open(client, info, turn.now))
    }

    /// Notes that a client lives.
    ///
    /// # Errors
    /// [`NodeError::UnknownConnection`] when the connection is not open.
    pub fn touch(&self, id: ConnectionId, now: Now) -> Result<(), NodeError> {
        let connection = self.connections.get(id).ok_or(NodeError::UnknownConnection)?;
        connection.touch(now.mono);
        Ok(())
    }

    /// The id of the push for which an acknowledgement without an id counts: the oldest unanswered one of its kind.
    pub fn oldest_unanswered(&self, id: ConnectionId, kind: PushKind) -> Option<u64> {
        self.connections.get(id)?.oldest_unanswered(kind)
    }

    /// The version text of the client of a connection, such as `Nacos-Java-Client:v2.5.1`.
    pub fn version(&self, id: ConnectionId) -> Option<SmolStr> {
        let connection = self.connections.get(id)?;
        Some(connection.info.client_version.clone())
    }

    /// IP address and tag of the client of a connection, as the client has sent them, and its channel.
    pub fn reader(&self, id: ConnectionId) -> Option<(SmolStr, Option<SmolStr>, Channel)> {
        let connection = self.connections.get(id)?;
        let info = &connection.info;
        Some((info.client_ip.clone(), info.tag.clone(), connection.channel()))
    }

    /// The application of a connection, or `-`.
    pub fn application(&self, id: ConnectionId) -> Option<SmolStr> {
        Some(self.connections.get(id)?.info.app.clone())
    }

    /// IP address of the socket of a connection.
    pub fn remote_ip(&self, id: ConnectionId) -> Option<SmolStr> {
        Some(self.connections.get(id)?.info.remote_ip.clone())
    }

    /// The number of subscriptions of a connection.
    pub fn n_subscriptions(&self, id: ConnectionId) -> usize {
        let connection = self.connections.get(id);
        connection.map_or(0, |connection| connection.n_subscriptions())
    }

    /// The number of connections that are set up.
    pub fn n_connections(&self) -> usize {
        self.connections.len()
    }

    /// Replaces all instances that a connection publishes for a service. `instances` may be one, several or none.
    ///
    /// # Errors
    /// [`NodeError::UnknownConnection`], [`NodeError::NotNaming`], [`NodeError::WrongKind`], and the errors of
    /// [`WriteRules`](rollcall_core::registry::WriteChecks).
    pub fn register(
        &self,
        id: ConnectionId,
        service: &ServiceKey,
        instances: Vec<Instance>,
        turn: &mut Turn<'_>,
    ) -> Result<(), NodeError> {
        let connection = self.connections.naming(id, turn.now)?;
        let removed = self.replace(&connection, service, instances, false, turn)?;
        self.deregistrations.begin_for_connection(service, removed, turn);
        Ok(())
    }

    /// Does the same as [`Clients::register`] for a batch. The first batch of a connection may be the rest of a batch of
    /// the client's former connection: then the other instances of that batch are deregistered. Returns `None` when
    /// nothing is left to wait for.
    ///
    /// # Errors
    /// As [`Clients::register`].
    pub fn register_batch(
        &self,
        id: ConnectionId,
        service: &ServiceKey,
        instances: Vec<Instance>,
        turn: &mut Turn<'_>,
    ) -> Result<Option<PendingRemoval>, NodeError> {
        let connection = self.connections.naming(id, turn.now)?;
        let rows: Vec<_> = instances.iter().map(Instance::row_key).collect();
        let mut removed = self
            .context
            .registry
            .dropped_from_batch(connection.client, service, &rows);
        removed.extend(self.replace(&connection, service, instances, true, turn)?);
        Ok(self.deregistrations.begin_for_connection(service, removed, turn))
    }

    /// Checks and publishes instances. Returns the removed rows that other connections may still publish.
    fn replace(
        &self,
        connection: &Connection,
        service: &ServiceKey,
        instances: Vec<Instance>,
        is_batch: bool,
        turn: &mut Turn<'_>,
    ) -> Result<Vec<RowKey>, NodeError> {
        let (client, checks) = (connection.client, self.context.write_checks());
        checks.limits.check(Limit::Batch, instances.len())?;
        instances
            .iter()
            .try_for_each(|instance| checks.check_instance(instance))?;
        if !instances.is_empty() {
            self.records.check_kind(service, Kind::Ephemeral)?;
            self.records.check_service(service)?;
            let n_others = self
                .context
                .registry
                .clients()
                .n_published_beside(client, service);
            let n_rows = n_others + instances.len();
            self.context.limits.check(Limit::InstancesPerConnection, n_rows)?;
        }
        let done = self
            .context
            .registry
            .replace_rows(client, service, instances, is_batch, turn);
        if client.returns_slowly && self.context.registry.clients().has_taken_over(client) {
            connection.note_return(turn.now.mono);
        }
        done.map_err(|_| NodeError::UnknownConnection)
    }

    /// Removes all instances that a connection publishes for a service. Of a batch, removes only the named row. The
    /// named row goes too if a former connection of the client published it, at any member.
    ///
    /// # Errors
    /// [`NodeError::UnknownConnection`], [`NodeError::NotNaming`].
    pub fn deregister(
        &self,
        id: ConnectionId,
        service: &ServiceKey,
        row: &RowKey,
        turn: &mut Turn<'_>,
    ) -> Result<(), NodeError> {
        self.begin_deregistration(id, service, row, turn).map(drop)
    }

    /// Does the same as [`Clients::deregister`]. Returns `None` when nothing is left to wait for.
    ///
    /// # Errors
    /// As [`Clients::deregister`].
    pub fn begin_deregistration(
        &self,
        id: ConnectionId,
        service: &ServiceKey,
        row: &RowKey,
        turn: &mut Turn<'_>,
    ) -> Result<Option<PendingRemoval>, NodeError> {
        let client = self.connections.naming(id, turn.now)?.client;
        let removed = self.context.registry.deregister_row(client, service, row, turn);
        let removed = removed.map_err(|_| NodeError::UnknownConnection)?;

        Ok(self.deregistrations.begin_for_connection(service, removed, turn))
    }

    /// Removes an ephemeral instance for an operator, and asks for an [`Action::Answer`](crate::Action::Answer) with
    /// `correlation_id` when that is complete. A client that lives registers the instance again.
    pub fn remove_as_operator(
        &self,
        service: &ServiceKey,
        row: RowKey,
        correlation_id: CorrelationId,
        turn: &mut Turn<'_>,
    ) {
        let pending = self
            .deregistrations
            .begin(service, vec![row], Cause::Operator, turn);
        self.deregistrations
            .answer_when_done(pending, correlation_id, turn);
    }

    /// Asks for an [`Action::Answer`](crate::Action::Answer) with `correlation_id` when a deregistration is complete,
    /// after half a second at the latest.
    pub fn answer_when_done(
        &self,
        pending: PendingRemoval,
        correlation_id: CorrelationId,
        turn: &mut Turn<'_>,
    ) {
        self.deregistrations
            .answer_when_done(Some(pending), correlation_id, turn);
    }
}

impl Component for Clients {
    fn tick(&self, _: &mut Turn<'_>) -> Option<Millis> {
        let (n_connections, n_sdk) = self.connections.count();
        self.context.engine.note_connections(n_connections, n_sdk);
        None
    }

    fn metrics(&self, out: &mut Metrics, _: Now) {
        self.connections.metrics(out);
    }
}
