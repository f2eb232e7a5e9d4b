//! Calls the node and carries out the actions that it asks for.
//!
//! Never blocks and never awaits: each [`Action`] goes to a bounded queue or to a separate task.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use dashmap::DashMap;
use rollcall_core::events::Author;
use rollcall_core::{ConfigurationKey, Now};
use rollcall_distro::{Effect, ProbeResult, Report};
use rollcall_net::client_connection::Transport;
use rollcall_net::listen::bytes_in_flight::InFlight;
use rollcall_net::priority::PriorityTasks;
use rollcall_net::proxy_faults::ProxyFaults;
use rollcall_node::action::{Accepted, Action, Actions, CorrelationId};
use rollcall_node::error::NodeError;
use rollcall_node::request::{ConnectionId, WriteDone};
use rollcall_node::{CloseReason, Node, Turn};
use rollcall_platform::clock::Clock;
use rollcall_platform::metrics::Sources;
use rollcall_platform::opaque_arc::OpaqueArc;
use rollcall_platform::supervision::SUPERVISOR;
use tokio::sync::{Notify, oneshot};
use tracing::debug;

use crate::client_questions::ClientQuestions;
use crate::client_streams::{ClientStreams, Delivery};
use crate::disk::operator_data::OperatorDataFile;
use crate::disk::snapshot::DiskSnapshot;
use crate::ended_connections::EndedConnections;
use crate::health_checks::Prober;
use crate::node_driver::NodeDriver;
use crate::node_reports;
use crate::operator_writes;
use crate::outgoing::{ChangedConfiguration, Outgoing};
use crate::peer_links::PeerLinks;
use crate::udp_push::Udp;
use crate::unusable_addresses::UnusableAddresses;

/// The answer to a write: its result, and for a forwarded write the position of its change in the log.
pub type Answer = (Result<WriteDone, NodeError>, Option<Accepted>);

/// The node, and everything that its actions need. Clones are cheap.
#[derive(Clone)]
pub struct Executor(OpaqueArc<Shell>);

struct Shell {
    node: Arc<Node>,
    clock: Clock,
    in_flight: InFlight,
    proxy_faults: Arc<ProxyFaults>,
    streams: Arc<ClientStreams>,
    ended: Arc<EndedConnections>,
    sources: Sources,
    pending_writes: DashMap<u64, oneshot::Sender<Answer>, foldhash::fast::RandomState>,
    next_correlation_id: AtomicU64,
    wake: Notify,
    peers: OnceLock<Box<dyn PeerLinks>>,
    store: Option<Arc<OperatorDataFile>>,
    udp: OnceLock<Udp>,
    disk_snapshot: OnceLock<Arc<DiskSnapshot>>,
    prober: OnceLock<Prober>,
    polls: DashMap<CorrelationId, oneshot::Sender<ConfigurationKey>, foldhash::fast::RandomState>,
    questions: Arc<ClientQuestions>,
    unusable_addresses: Arc<UnusableAddresses>,
}

impl NodeDriver for Executor {
    fn node(&self) -> &Node {
        &self.0.node
    }

    fn now(&self) -> Now {
        self.0.clock.now()
    }

    fn with_node(&self, call: impl FnOnce(&Node, &mut Turn<'_>)) {
        Executor::with_node(self, call);
    }
}

impl Executor {
    /// An executor for `node`. Without a `store`, operator data are not kept on disk.
    pub fn new(node: Arc<Node>, clock: Clock, store: Option<OperatorDataFile>) -> Self {
        let (sources, streams) = (Sources::default(), Arc::new(ClientStreams::default()));
        streams.add_metrics(&sources);
        let watched = clock.clone();
        sources.add(move |now, out| watched.metrics(now, out));
        let store = store.map(Arc::new);
        if let Some(store) = &store {
            store.add_metrics(&sources);
        }
        Executor(OpaqueArc::new(Shell {
            unusable_addresses: UnusableAddresses::start(&sources),
            ended: EndedConnections::start(&sources),
            proxy_faults: ProxyFaults::start(&sources),
            in_flight: InFlight::new(Some(node.memory.clone()), clock.clone()),
            node,
            clock,
            streams,
            sources,
            pending_writes: DashMap::default(),
            next_correlation_id: AtomicU64::new(1),
            wake: Notify::new(),
            peers: OnceLock::new(),
            store,
            udp: OnceLock::new(),
            disk_snapshot: OnceLock::new(),
            prober: OnceLock::new(),
            polls: DashMap::default(),
            questions: Arc::default(),
        }))
    }

    /// Sets the connections to other members, once at the start. Without them, forwarded writes and probes fail at
    /// once.
    pub fn set_peers(&self, peers: impl PeerLinks) {
        let _ = self.0.peers.set(Box::new(peers));
    }

    /// The tasks that must not wait behind clients. Without other members, they are ordinary ones.
    pub fn priority_tasks(&self) -> PriorityTasks {
        let peers = self.0.peers.get();
        peers.map(|peers| peers.priority_tasks()).unwrap_or_default()
    }

    /// Sets the UDP socket, once at the start. Without it, polls get no pushes.
    pub fn set_udp(&self, udp: Udp) {
        let _ = self.0.udp.set(udp);
    }

    /// The UDP socket, if there is one.
    pub fn udp(&self) -> Option<&Udp> {
        self.0.udp.get()
    }

    /// Sets the disk snapshot of ephemeral instances, once at the start, if settings ask for one.
    pub fn set_disk_snapshot(&self, snapshot: DiskSnapshot) {
        let snapshot = Arc::new(snapshot);
        snapshot.add_metrics(self.sources());
        let _ = self.0.disk_snapshot.set(snapshot);
    }

    /// The disk snapshot of ephemeral instances, if settings ask for one.
    pub fn disk_snapshot(&self) -> Option<&DiskSnapshot> {
        self.0.disk_snapshot.get().map(Arc::as_ref)
    }

    /// Sets what probes persistent instances, once at the start. Without it, nobody probes them.
    pub fn set_prober(&self, prober: Prober) {
        let _ = self.0.prober.set(prober);
    }

    /// What makes health checks, once it is set.
    pub fn prober(&self) -> Option<&Prober> {
        self.0.prober.get()
    }

    /// Warns of addresses that nobody can call.
    pub fn unusable_addresses(&self) -> &UnusableAddresses {
        &self.0.unusable_addresses
    }

    /// Questions to clients.
    pub fn questions(&self) -> &Arc<ClientQuestions> {
        &self.0.questions
    }

    /// Runs `work` on the disk snapshot in a thread for blocking work. The node asks for one such job at a time.
    fn with_disk_snapshot(&self, work: impl FnOnce(&DiskSnapshot, &Executor) + Send + 'static) {
        let exec = self.clone();
        tokio::task::spawn_blocking(move || {
            if let Some(snapshot) = exec.disk_snapshot() {
                SUPERVISOR.blocking_job("the copy of ephemeral instances", || work(snapshot, &exec));
            }
        });
    }

    /// The store of operator data on disk, if there is one.
    pub fn store(&self) -> Option<&OperatorDataFile> {
        self.0.store.as_deref()
    }

    /// The node.
    pub fn node(&self) -> &Arc<Node> {
        &self.0.node
    }

    /// Both clocks now.
    pub fn now(&self) -> Now {
        self.0.clock.now()
    }

    /// The clock of the process.
    pub fn clock(&self) -> &Clock {
        &self.0.clock
    }

    /// The recent signs of a misconfigured proxy.
    pub fn proxy_faults(&self) -> &Arc<ProxyFaults> {
        &self.0.proxy_faults
    }

    /// The budget for the bytes that clients have in flight.
    pub fn in_flight(&self) -> &InFlight {
        &self.0.in_flight
    }

    /// The gRPC streams of clients.
    pub fn streams(&self) -> &ClientStreams {
        &self.0.streams
    }

    /// The parts of the process that have metrics.
    pub fn sources(&self) -> &Sources {
        &self.0.sources
    }

    /// A correlation id for one write, and the receiver of its answer.
    pub fn expect_answer(&self) -> (CorrelationId, oneshot::Receiver<Answer>) {
        let number = self.0.next_correlation_id.fetch_add(1, Ordering::Relaxed);
        let (sender, receiver) = oneshot::channel();
        self.0.pending_writes.insert(number, sender);
        (CorrelationId(number), receiver)
    }

    /// A correlation id for a request that waits for a change of configurations, and the receiver of the changed one.
    /// The request ends without one when the node ends.
    pub fn poll(&self) -> (CorrelationId, oneshot::Receiver<ConfigurationKey>) {
        let correlation_id = CorrelationId(self.0.next_correlation_id.fetch_add(1, Ordering::Relaxed));
        let (sender, receiver) = oneshot::channel();
        self.0.polls.insert(correlation_id, sender);
        (correlation_id, receiver)
    }

    /// Ends the wait of a request for a change of configurations.
    pub fn end_poll(&self, correlation_id: CorrelationId) {
        self.0.polls.remove(&correlation_id);
        self.0.node.configurations.end_poll(correlation_id, self.now());
    }

    /// Answers all requests that wait for a change of configurations.
    pub fn end_all_polls(&self) {
        self.0.polls.clear();
    }

    /// Forgets a write for whose answer nobody waits any more.
    pub fn forget(&self, correlation_id: CorrelationId) {
        self.0.pending_writes.remove(&correlation_id.0);
    }

    /// Completes when the node asks for an early tick. If nobody waits at that moment, the next call completes at
    /// once.
    pub async fn woken(&self) {
        self.0.wake.notified().await;
    }

    /// Calls the node, and then carries out its actions. All calls that can cause actions use this function.
    pub fn with_node<T>(&self, call: impl FnOnce(&Node, &mut Turn<'_>) -> T) -> T {
        let mut actions = Actions::default();
        let node = &self.0.node;
        let result = node.run(self.now(), &mut actions, |turn| {
            let result = call(node, turn);
            if turn.sets_operator_data {
                operator_writes::note();
            }
            result
        });
        self.run(actions);
        result
    }

    /// Does the same as [`Executor::with_node`] for a request. The events of its changes name `by` as their author.
    pub fn with_node_as<T>(
        &self,
        by: Option<Arc<Author>>,
        call: impl FnOnce(&Node, &mut Turn<'_>) -> T,
    ) -> T {
        self.with_node(|node, turn| {
            turn.by = by;
            call(node, turn)
        })
    }

    /// Calls the node, and returns its actions.
    pub fn actions_of(&self, call: impl FnOnce(&Node, &mut Turn<'_>)) -> Actions {
        let mut actions = Actions::default();
        let node = &self.0.node;
        node.run(self.now(), &mut actions, |turn| call(node, turn));
        actions
    }

    /// Carries out `actions` in order.
    pub fn run(&self, actions: Actions) {
        for action in actions.0 {
            self.run_one(action);
        }
    }

    fn run_one(&self, action: Action) {
        match action {
            Action::Push(push) => self.send(push.connection, Outgoing::Push(Box::new(push))),
            Action::PushUdp(push) => {
                if let Some(Err(push)) = self.udp().map(|udp| udp.push(push)) {
                    self.tell_later(move |node, turn| {
                        node.pushes.udp_failed(&push.target, push.stamp, turn);
                    });
                }
            }
            Action::Detect {
                connection,
                request_id,
            } => self.send(connection, Outgoing::Detect { request_id }),
            Action::Reset {
                connection,
                request_id,
                to,
            } => {
                self.send(connection, Outgoing::Reset(Box::new((request_id, to))));
            }
            Action::Fuzzy {
                connection,
                request_id,
                message,
            } => self.send(connection, Outgoing::Fuzzy(Box::new((request_id, *message)))),
            Action::FuzzyConfiguration {
                connection,
                request_id,
                message,
            } => self.send(
                connection,
                Outgoing::FuzzyConfiguration(Box::new((request_id, *message))),
            ),
            Action::TellConfiguration {
                connection,
                request_id,
                key,
                namespace,
            } => {
                let changed = ChangedConfiguration {
                    request_id,
                    key,
                    namespace,
                };
                self.send(connection, Outgoing::Configuration(Box::new(changed)));
            }
            Action::ConfigurationChanged { correlation_id, key } => self.answer_poll(correlation_id, key),
            Action::Close { connection, reason } => self.close_stream(connection, reason),
            Action::Answer {
                correlation_id,
                result,
                accepted,
            } => {
                if let Some((_, sender)) = self.0.pending_writes.remove(&correlation_id.0) {
                    let _ = sender.send((result, accepted)); // The client may have gone.
                }
            }
            Action::Store(ops) => {
                if let Some(store) = self.store() {
                    store.keep(&ops);
                }
            }
            Action::Brake { what, silence, holds } => node_reports::log_silence(what, silence, holds),
            Action::ProbeInstance(probe) => {
                if let Some(prober) = self.0.prober.get() {
                    prober.start(probe, self.clone());
                }
            }
            Action::Wake => self.0.wake.notify_one(),
            Action::Moving(report) => node_reports::log_moving(report),
            Action::Distro(effect) => self.run_effect(effect),
            Action::Forward { id, to, forward, by } => match self.0.peers.get() {
                Some(peers) => peers.forward(id, to, forward, by),
                None => self.tell_later(move |node, turn| node.writes.forward_failed(id, turn)),
            },
        }
    }

    /// Answers a request that waits for a change of configurations.
    fn answer_poll(&self, correlation_id: CorrelationId, key: ConfigurationKey) {
        if let Some((_, sender)) = self.0.polls.remove(&correlation_id) {
            let _ = sender.send(key); // The client may have gone.
        }
    }

    fn close_stream(&self, connection: ConnectionId, reason: CloseReason) {
        if let Some(handle) = self.0.streams.remove(connection) {
            self.0
                .ended
                .note(&handle.transport, reason, true, self.now().mono);
            handle.close();
        }
    }

    /// Takes the end of a TCP connection of any port. `reason` is there if the port has ended it.
    pub fn transport_ended(&self, transport: &Transport, reason: Option<CloseReason>) {
        let client = transport.end();
        if let Some(reason) = reason {
            self.0
                .ended
                .note(transport, reason, client.is_some(), self.now().mono);
        }
        let Some(id) = client else { return };
        self.0.streams.remove(id);
        if self.node().is_leaving() {
            return; // The client moves to another member, and its instances stay until then.
        }
        self.with_node(|node, turn| match reason {
            Some(reason) => node.cut_off_connection(id, reason, turn),
            None => node.close_connection(id, turn),
        });
    }

    /// Carries out an effect of the replication.
    fn run_effect(&self, effect: Effect) {
        match effect {
            Effect::WriteSnapshot => self.with_disk_snapshot(DiskSnapshot::write),
            Effect::ReadCopy => self.with_disk_snapshot(DiskSnapshot::offer),
            Effect::Report(report) => self.report(report),
            Effect::Joined(member) => self.with_peers(|peers| peers.join(member)),
            Effect::Left(member) => self.with_peers(|peers| peers.leave(member)),
            Effect::LinkReady(member) => self.with_peers(|peers| peers.link_ready(member)),
            Effect::RepliesReady(member) => {
                self.0.in_flight.traffic().notify(); // What a member has sent takes memory too.
                self.with_peers(|peers| peers.replies_ready(member));
            }
            Effect::Redial(member) => self.with_peers(|peers| peers.redial(member)),
            Effect::Probe(to, probe) => match self.0.peers.get() {
                Some(peers) => peers.probe(to, *probe),
                None => self.tell_later(move |node, turn| {
                    node.peers.probe_done(to, ProbeResult::Missed, turn);
                }),
            },
        }
    }

    fn report(&self, report: Report) {
        node_reports::log(report, |id| {
            let mut peers = self.0.node.peers.all().into_iter();
            peers
                .find(|(member, _)| *member == id)
                .map(|(_, address)| address)
        });
    }

    fn with_peers(&self, tell: impl FnOnce(&dyn PeerLinks)) {
        if let Some(peers) = self.0.peers.get() {
            tell(peers.as_ref());
        }
    }

    /// Calls the node from a separate task, so that the call never runs inside the call that caused it.
    fn tell_later(&self, tell: impl FnOnce(&Node, &mut Turn<'_>) + Send + 'static) {
        let exec = self.clone();
        tokio::spawn(async move { exec.with_node(tell) });
    }

    /// Sends a message over the stream of a client. Closes the connection when its queue is full or the client has not
    /// read for long, because the messages would need more and more memory. The client registers again when it comes
    /// back.
    pub fn send(&self, connection: ConnectionId, message: Outgoing) {
        let n_subscriptions = || self.node().clients.n_subscriptions(connection);
        match self
            .0
            .streams
            .send(connection, message, n_subscriptions, self.now().mono)
        {
            Delivery::Queued => {}
            Delivery::NoStream => debug!(connection = connection.0, "no open stream to send to"),
            Delivery::Full | Delivery::Stuck => {
                let reason = CloseReason::Unread;
                self.0.streams.note_overflow();
                self.close_stream(connection, reason);
                self.tell_later(move |node, turn| node.cut_off_connection(connection, reason, turn));
            }
        }
    }
}
