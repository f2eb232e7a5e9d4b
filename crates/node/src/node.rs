//! The node: the list of its components, and the work that needs several components.
//!
//! Any thread may pass calls, frames, probe results and ticks to the node. [`Node::run`] begins a [`Turn`] for each,
//! lets the components do their work, and collects the actions for the server. The node has no I/O, no clock and no random
//! numbers of its own.

use std::fmt;
use std::sync::Arc;

use rollcall_core::events::{Author, Cause};
use rollcall_core::{ConfigurationKey, Limits, Metrics, Millis, Now, Registry, ServiceKey};
use rollcall_distro::{Effect, Report, ServingSource};

use crate::action::{Action, Actions};
use crate::admission::Admission;
use crate::cleaning_schedule::Cleaning;
use crate::clients::Clients;
use crate::clients::close_reason::CloseReason;
use crate::clients::close_reason::Ending;
use crate::clients::connection::Awaited;
use crate::clients::connections::Connections;
use crate::clients::departures::Departures;
use crate::clients::deregistrations::Deregistrations;
use crate::component::Component;
use crate::config::{Login, NodeConfig};
use crate::configurations::Configurations;
use crate::context::NodeContext;
use crate::disk_snapshots::DiskSnapshots;
use crate::error::NodeError;
use crate::fallbacks::Fallbacks;
use crate::health::Health;
use crate::lists::Lists;
use crate::member_events;
use crate::memory::Memory;
use crate::mirroring::Mirroring;
use crate::moving::ask_to_move::MoveRequests;
use crate::moving::even_out::EvenOut;
use crate::moving::minority::Minority;
use crate::moving::redials::Redials;
use crate::moving::store_lag::StoreLag;
use crate::operators::services_and_namespaces::Records;
use crate::operators::switches::Switches;
use crate::overload::Overload;
use crate::override_expiry::OverrideExpiry;
use crate::override_forms::OverrideForms;
use crate::pattern_watches::{Kind, Watches};
use crate::peer_messages::PeerMessages;
use crate::persistent::Persistent;
use crate::pushes::Pushes;
use crate::pushes::acknowledgements::Outcome;
use crate::refused_clients::RefusedClients;
use crate::reports::Reports;
use crate::request::{ConnectionId, ConnectionInfo};
use crate::rights::{Accounts, Denial, Identity, Rights};
use crate::timer::Timer;
use crate::turn::Turn;
use crate::writes::Writes;

/// Longest time between two ticks.
const MAX_TICK_INTERVAL: Millis = Millis(1_000);

/// One node of a cluster: the list of its components.
pub struct Node {
    /// Admission control: admits calls, or refuses them.
    pub admission: Admission,
    /// Measures whether the process has too much to do.
    pub overload: Arc<Overload>,
    /// Measures whether the process has enough memory.
    pub memory: Arc<Memory>,
    /// Lists of instances and names.
    pub lists: Arc<Lists>,
    /// Where services borrow instances.
    pub fallbacks: Arc<Fallbacks>,
    /// Clients with a connection, and the instances that they register.
    pub clients: Clients,
    /// Clients that are refused for their credentials or permissions.
    pub refused_clients: RefusedClients,
    /// Writes of HTTP clients.
    pub writes: Writes,
    /// Subscriptions and pushes.
    pub pushes: Arc<Pushes>,
    /// Watches of services by a pattern.
    pub watches: Watches<ServiceKey>,
    /// Watches of configurations by a pattern.
    pub configuration_watches: Watches<ConfigurationKey>,
    /// Who listens to configurations.
    pub configurations: Configurations,
    /// Settings of operators for services, clusters, namespaces and rows.
    pub records: Arc<Records>,
    /// Ends the overrides of instances that have gone.
    pub override_expiry: OverrideExpiry,
    /// Clients that dial a refusing node again and again.
    pub redials: Redials,
    /// The form in which overrides are written.
    pub override_forms: OverrideForms,
    /// Persistent instances and their probes.
    pub persistent: Arc<Persistent>,
    /// What the mirror of a bridge needs to know.
    pub mirroring: Mirroring,
    /// Switches that operators set.
    pub switches: Arc<Switches>,
    /// Requests to clients to move to another member.
    pub moves: Arc<MoveRequests>,
    /// Finds out whether this member is on the smaller side of a cut network.
    pub minority: Arc<Minority>,
    /// Sends clients away while this member's copy of the store is behind.
    pub store_lag: StoreLag,
    /// Exchange of messages with the other members.
    pub peers: PeerMessages,
    /// The disk snapshot of ephemeral instances.
    pub disk_snapshots: DiskSnapshots,
    /// Answers to questions of operators.
    pub reports: Reports,
    health: Health,
    departures: Arc<Departures>,
    deregistrations: Arc<Deregistrations>,
    even_out: EvenOut,
    cleaning: Cleaning,
    timer: Timer,
    connections: Arc<Connections>,
    pub(crate) context: Arc<NodeContext>,
}

impl fmt::Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Node")
            .field("address", &self.context.config.self_address)
            .finish_non_exhaustive()
    }
}

impl Node {
    /// Creates a node whose process starts now. `boot` is a random number that identifies this process.
    pub fn new(config: NodeConfig, boot: u64, now: Now) -> Self {
        let seed = config.seed ^ boot;
        let context = NodeContext::new(config, boot, now);
        let overload = context.overload.clone();
        let memory = Arc::new(Memory::new(&context));
        let connections = Arc::new(Connections::new(&context.config));
        let switches = Arc::new(Switches::new(&context));
        let records = Arc::new(Records::new(&context));
        let persistent = Arc::new(Persistent::new(&context, &records, &memory, &switches));
        let fallbacks = Arc::new(Fallbacks::new(&context));
        let lists = Arc::new(Lists::new(&context, &switches, &fallbacks));
        let pushes = Arc::new(Pushes::new(&context, &connections, &switches, &lists, &fallbacks));
        let moves = Arc::new(MoveRequests::new(&context, &connections));
        let minority = Arc::new(Minority::new(&context, &connections, &moves));
        let departures = Arc::new(Departures::new(&context, &connections, &minority));
        let deregistrations = Arc::new(Deregistrations::new(&context, &connections));
        let watches = Watches::new(&context, &connections);
        watches.set_names(lists.clone());
        Node {
            admission: Admission::new(&context, &switches, &overload, &memory),
            overload,
            clients: Clients::new(&context, &connections, &records, &deregistrations),
            refused_clients: RefusedClients::new(&context, &connections, &moves),
            writes: Writes::new(&context, &switches, &records, &memory, &deregistrations),
            watches,
            configuration_watches: Watches::new(&context, &connections),
            configurations: Configurations::new(&context, &connections),
            peers: PeerMessages::new(&context, &departures),
            mirroring: Mirroring::new(&context, &records, &memory),
            disk_snapshots: DiskSnapshots::new(&context),
            reports: Reports::new(&context, &connections, &pushes, &persistent),
            health: Health::new(&context, &switches, &connections, now),
            even_out: EvenOut::new(&context, &connections, &moves, seed, now),
            store_lag: StoreLag::new(&context, &connections, &moves),
            cleaning: Cleaning::new(&context, now),
            override_expiry: OverrideExpiry::new(&context),
            redials: Redials::new(&connections),
            override_forms: OverrideForms::new(&context),
            timer: Timer::new(),
            lists,
            fallbacks,
            memory,
            persistent,
            pushes,
            records,
            switches,
            moves,
            minority,
            departures,
            deregistrations,
            connections,
            context,
        }
    }

    /// The components, in the order in which a tick calls them: first those that change rows, then those that send messages
    /// to clients.
    fn components(&self) -> [&dyn Component; 23] {
        [
            &*self.overload,
            &*self.memory,
            &self.clients,
            &*self.switches,
            &self.health,
            &*self.persistent,
            &self.cleaning,
            &self.override_expiry,
            &self.override_forms,
            &self.redials,
            &*self.departures,
            &*self.deregistrations,
            &*self.moves,
            &self.even_out,
            &*self.minority,
            &self.store_lag,
            &self.refused_clients,
            &self.writes,
            &*self.fallbacks,
            &*self.pushes,
            &self.watches,
            &self.configuration_watches,
            &self.configurations,
        ]
    }

    /// Runs one call. Adds the actions that the server must carry out afterwards to `actions`.
    pub fn run<R>(&self, now: Now, actions: &mut Actions, call: impl FnOnce(&mut Turn<'_>) -> R) -> R {
        let mut turn = Turn::new(self.context.engine.turn(now), actions);
        let result = call(&mut turn);
        self.settle(&mut turn);
        if self.context.registry.has_durable() {
            turn.wake();
        }
        turn.end(&self.timer);
        result
    }

    /// Does all work that is due. Returns the latest time for the next tick. All ticks must come from one task.
    pub fn tick(&self, turn: &mut Turn<'_>) -> Millis {
        let now = turn.now.mono;
        self.timer.begin_tick();
        // Each new record causes a tick.
        self.follow_namespace_drains(turn);
        let mut next = self.context.engine.tick(turn).min(now + MAX_TICK_INTERVAL);
        self.context.registry.release_held(turn);
        for component in self.components() {
            let due = component.tick(turn);
            next = next.min(due.unwrap_or(next));
            self.settle(turn);
        }
        next = next.min(self.context.registry.held_lists().next_release().unwrap_or(next));
        let durable = self.context.registry.take_durable();
        if !durable.is_empty() {
            turn.ask(Action::Store(durable));
        }
        self.timer.end_tick(next);
        next.max(now)
    }

    /// Tells the components about all changes of a turn so far.
    fn settle(&self, turn: &mut Turn<'_>) {
        loop {
            self.deregistrations.check_connections(turn);
            self.context.engine.signal_writes(turn);
            self.context.registry.bound_tombstones(turn);
            self.watches.names_changed(turn);
            let changes = std::mem::take(&mut turn.changes);
            let effects = std::mem::take(&mut turn.effects);
            let progress = std::mem::take(&mut turn.progress);
            let closing = std::mem::take(&mut turn.closing);
            if changes.is_empty() && effects.is_empty() && progress.is_empty() && closing.is_empty() {
                return;
            }
            self.pushes.lists_changed(changes, turn);
            for progress in progress {
                self.writes.reached(progress, turn);
            }
            for effect in effects {
                self.heed(effect, turn);
            }
            for (connection, ending) in closing {
                self.end_connection(connection, ending, turn);
            }
        }
    }

    /// Tells the components about an effect of the replication, and hands the effect to the server.
    fn heed(&self, effect: Effect, turn: &mut Turn<'_>) {
        member_events::record(&self.context, &effect, turn);
        match effect {
            Effect::Left(member) => self.writes.forward_elsewhere(member, turn),
            Effect::Report(Report::Unlisted) => self.moves.send_all_away(turn),
            Effect::Report(Report::Listed) => self.departures.let_moved_go(turn),
            _ => {}
        }
        if matches!(effect, Effect::Report(_)) {
            turn.wake();
        }
        turn.ask(Action::Distro(effect));
    }

    /// Opens a connection for a client.
    ///
    /// # Errors
    /// The errors of [`Admission::admit`] except overload, and [`NodeError::TooManyConnections`].
    pub fn open_connection(
        &self,
        info: ConnectionInfo,
        turn: &mut Turn<'_>,
    ) -> Result<ConnectionId, NodeError> {
        self.admission.admit_setup(turn.now)?;
        let id = self.clients.open(info, turn)?;
        self.health.watch(id, turn.now);
        Ok(id)
    }

    /// Ends a connection that was closed, and all its subscriptions. The rows of the client go soon. They stay for a
    /// while if the client is moving to another member, or if many connections end together.
    pub fn close_connection(&self, id: ConnectionId, turn: &mut Turn<'_>) {
        self.end_connection(id, Cause::ConnectionClosed.into(), turn);
    }

    /// Ends a connection that the server has closed for its own reason. The client may live, so its rows stay for as
    /// long as if it had fallen silent.
    pub fn cut_off_connection(&self, id: ConnectionId, reason: CloseReason, turn: &mut Turn<'_>) {
        self.end_connection(id, reason.cause().into(), turn);
    }

    /// Ends a connection. `ending` is for the removal of its rows.
    ///
    /// While this node leaves, all rows stay. The clients are moving, and the other members keep the rows as orphans
    /// until the clients have registered there.
    fn end_connection(&self, id: ConnectionId, ending: Ending, turn: &mut Turn<'_>) {
        let Some((connection, subscriptions)) = self.connections.close(id) else {
            return;
        };
        for service in subscriptions {
            self.pushes.forget(&connection, &service, turn.now);
        }
        self.watches.forget(id);
        self.configuration_watches.forget(id);
        self.configurations
            .connection_ended(&connection, ending.cause, turn.now);
        self.deregistrations.ended(&connection, turn);
        if !self.context.engine.is_leaving() {
            self.departures.ended(&connection, ending, turn.now);
            turn.wake();
        }
    }

    /// Takes the answer of a client to a message from the node: a push, a question whether the client lives, a request
    /// to move, or a message about a pattern or a configuration.
    pub fn answered(&self, id: ConnectionId, request_id: u64, is_ok: bool, turn: &mut Turn<'_>) {
        let Some(connection) = self.connections.get(id) else {
            return;
        };
        connection.touch(turn.now.mono);
        match connection.answered(request_id) {
            Some(Awaited::Push(service, clusters)) => {
                let outcome = if is_ok { Outcome::Acked } else { Outcome::Refused };
                self.pushes
                    .ended(id, request_id, &service, &clusters, outcome, turn);
            }
            Some(Awaited::Watch(Kind::Services, pattern)) => {
                self.watches.answered(id, request_id, pattern, is_ok, turn);
            }
            Some(Awaited::Watch(Kind::Configurations, pattern)) => {
                self.configuration_watches
                    .answered(id, request_id, pattern, is_ok, turn);
            }
            Some(Awaited::Configuration(key)) => {
                self.configurations.answered(id, request_id, &key, is_ok, turn);
            }
            Some(Awaited::Confirmation) => self.deregistrations.confirmed(&connection, turn),
            Some(Awaited::Move) => self.moves.answered(request_id, turn),
            None => {} // Any answer shows that the client lives, also one to a detection.
        }
    }

    /// Begins to leave. From now on the node is not ready and owns no service. Tells every member at once.
    pub fn start_leaving(&self, turn: &mut Turn<'_>) {
        self.context.engine.start_leaving(turn);
        self.context.registry.events().wake_reader(); // Streams of events end.
    }

    /// The advertised address of this node.
    pub fn address(&self) -> &str {
        &self.context.config.self_address
    }

    /// Who may do what.
    pub fn rights(&self) -> &Rights {
        &self.context.rights
    }

    /// Takes the present accounts. Closes the connections of users who are locked or removed, so their instances go too.
    pub fn set_accounts(&self, accounts: Arc<Accounts>, turn: &mut Turn<'_>) {
        let rights = &self.context.rights;
        rights.set(accounts.clone());
        turn.wake();
        if rights.login() != Login::On {
            return;
        }
        let now = turn.now;
        let has_ended =
            |identity: &&Identity| rights.scope_with_login(identity, now).err() == Some(Denial::NoAccount);
        for connection in self.connections.all() {
            if let Some(identity) = connection.identities().iter().find(has_ended) {
                let cause = match identity {
                    Identity::User(name, _) if accounts.locked.contains(name) => Cause::AccountLocked,
                    Identity::Machine(name, created)
                        if accounts
                            .machines
                            .get(name)
                            .is_some_and(|it| it.created == *created) =>
                    {
                        Cause::TokenExpired
                    }
                    _ => Cause::AccountRemoved,
                };
                let by = Some(Arc::new(Author {
                    reason: Some(identity.to_string().into()),
                    ..Author::default()
                }));
                turn.close_with(connection.id, CloseReason::AccountEnded, Ending { cause, by });
            }
        }
    }

    /// Notes who has sent an admitted request over a connection. The rights of this caller decide about its pushes.
    pub fn identify(&self, id: ConnectionId, identity: &Identity) {
        let connection = self.connections.get(id);
        let is_other = connection.is_some_and(|connection| connection.identify(identity));
        let follows_rights = || {
            self.watches.has(id)
                || self.configuration_watches.has(id)
                || self.configurations.withholds_from(id)
        };
        if is_other && follows_rights() {
            self.context.rights.note_change();
        }
    }

    /// The registry, for reading.
    pub fn registry(&self) -> &Registry {
        &self.context.registry
    }

    /// What the lists of this node rest on.
    pub fn serving_source(&self) -> ServingSource {
        self.context.engine.serving_source()
    }

    /// True while the data of a majority confirm the lists of this node.
    pub fn is_confirmed(&self) -> bool {
        self.context.engine.is_confirmed()
    }

    /// True while lists may lack providers that have not registered again after a cold start.
    pub fn awaits_providers(&self, now: Now) -> bool {
        self.context.engine.awaits_providers(now)
    }

    /// Monotonic time of the last tick.
    pub fn last_tick(&self) -> Millis {
        self.context.engine.last_tick()
    }

    /// True once the node has begun to leave.
    pub fn is_leaving(&self) -> bool {
        self.context.engine.is_leaving()
    }

    /// True while no member that answers lists this node. Then the node serves only reads.
    pub fn is_unlisted(&self) -> bool {
        self.context.engine.is_unlisted()
    }

    /// The limits for everything that callers send or make the node keep.
    pub fn limits(&self) -> &Limits {
        &self.context.limits
    }

    /// All metrics of the node.
    pub fn metrics(&self, now: Now) -> Metrics {
        let mut out = Metrics::default();
        for component in self.components() {
            component.metrics(&mut out, now);
        }
        self.context.engine.metrics(&mut out, now);
        self.context.registry.metrics(&mut out);
        self.context.limits.metrics(&mut out);
        self.context.rights.metrics(&mut out);
        out
    }
}
