//! The load: providers with one instance each, over gRPC and HTTP. They behave as official clients when a node is lost.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use cluster_tests::{Acks, Client, ClientOptions, Cluster, Http, Instance, Node, Push, Service};
use serde_json::json;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

use crate::departures::Departures;
use crate::expected_lists::{ExpectedLists, Protocol, RowId};
use crate::findings::{Fault, Findings, Measure, N_NODES};

/// Longest wait of a client for an answer.
const ANSWER: Duration = Duration::from_secs(3);
/// After this silence a gRPC client asks whether its node lives.
const KEEP_ALIVE: Duration = Duration::from_secs(5);
/// Number of such questions before the client connects to another node.
const HEALTH_CHECKS: usize = 3;
/// Period of the timer at which clients register again. The timer may fire at any time after the connection.
const REDO: Duration = Duration::from_secs(3);
/// Longest wait of a client for a connection: for the first answer, and for the answer to the setup.
const CONNECTION: Duration = Duration::from_secs(6);
/// Pause after a client has tried all nodes without success. Each further pause is longer by this time.
const ROUND_PAUSE: Duration = Duration::from_millis(100);
/// A provider may find no node for this time and the period of the timer.
const TRIES: Duration = Duration::from_secs(10);
/// Time between two beats.
const BEAT: Duration = Duration::from_secs(5);

/// Data that all providers share.
#[derive(Debug)]
pub(crate) struct World {
    /// The gRPC ports of the nodes.
    pub(crate) grpc: Vec<SocketAddr>,
    /// The main ports of the nodes as `host:port`, the names that nodes use for each other.
    pub(crate) names: Vec<String>,
    /// HTTP clients of the nodes.
    pub(crate) http: Vec<Http>,
    /// The instances that must be listed.
    pub(crate) expected: ExpectedLists,
    /// The providers that have left.
    pub(crate) departures: Departures,
    /// The results so far.
    pub(crate) findings: Findings,
    /// Number of providers that want to be registered and are not.
    pub(crate) unregistered: AtomicUsize,
    /// How often all connections of providers to each node were cut.
    cuts: watch::Sender<Vec<u32>>,
}

impl World {
    /// Creates the data for a cluster without providers.
    pub(crate) fn of(cluster: &Cluster, expected: ExpectedLists, findings: Findings) -> Self {
        World {
            grpc: cluster.nodes().iter().map(Node::grpc_address).collect(),
            names: cluster.nodes().iter().map(Node::address).collect(),
            http: cluster
                .nodes()
                .iter()
                .map(|node| node.http().with_agent("Nacos-Java-Client:v1.4.7"))
                .collect(),
            expected,
            departures: Departures::default(),
            findings,
            unregistered: AtomicUsize::new(0),
            cuts: watch::Sender::new(vec![0; cluster.nodes().len()]),
        }
    }

    /// Cuts the connections of all providers to a node at one moment, as a load balancer that restarts.
    pub(crate) fn cut_connections(&self, node: usize) {
        self.cuts.send_modify(|cuts| cuts[node] += 1);
    }
}

/// What a provider should do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Wish {
    /// Be registered.
    Live,
    /// Deregister and leave. If the node does not answer, deregister at the next one.
    Deregister,
    /// Be registered until the connection ends. Then deregister over the next connection, without registering again.
    DeregisterOnReconnect,
    /// Leave without deregistering: the connection is closed and beats stop.
    Vanish,
    /// Fall silent, as a machine that has lost power: the connection stays open, and nothing comes from it.
    FallSilent,
}

/// Whether a provider will leave during a scenario.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Role {
    /// It stays.
    Stays,
    /// It leaves. It answers no questions of its node, so that it can fall silent. Its own messages show that it lives.
    Leaves,
    /// The same, for quick runs: an instance that beats is removed after 12 s without a beat.
    LeavesQuickly,
}

/// A provider of one instance. Dropping the value ends it without deregistering.
#[derive(Debug)]
pub(crate) struct Provider {
    wish: watch::Sender<Wish>,
    task: JoinHandle<()>,
}

impl Provider {
    /// Starts a provider that tries the nodes in turn, beginning at `first`.
    pub(crate) fn start(
        world: &Arc<World>,
        row: RowId,
        protocol: Protocol,
        first: usize,
        role: Role,
    ) -> Self {
        let (wish, wishes) = watch::channel(Wish::Live);
        let mut instance = row.instance();
        let mut beat = BEAT;
        if role == Role::LeavesQuickly && protocol == Protocol::Http {
            // One beat may reach a hung node and be late because of this.
            instance = instance.beat_times(2_000, 9_000, 12_000);
            beat = Duration::from_secs(2);
        }
        let actor = Actor {
            service: world.expected.service_of(row).clone(),
            world: Arc::clone(world),
            row,
            instance,
            beat,
            role,
            outage: None,
            at: first,
        };
        let task = match protocol {
            Protocol::Grpc => tokio::spawn(actor.run_grpc(wishes)),
            Protocol::Http => tokio::spawn(actor.run_http(wishes)),
        };
        Provider { wish, task }
    }

    /// Tells the provider what to do.
    pub(crate) fn tell(&self, wish: Wish) {
        self.wish.send_replace(wish);
    }
}

impl Drop for Provider {
    fn drop(&mut self) {
        self.task.abort();
    }
}

struct Actor {
    world: Arc<World>,
    service: Service,
    row: RowId,
    instance: Instance,
    beat: Duration,
    role: Role,
    /// Since when the provider wants to be registered and is not, and whether this was already reported as a fault.
    outage: Option<(Instant, bool)>,
    /// The node that the provider tries or uses.
    at: usize,
}

/// The reason why a gRPC session ended.
enum End {
    /// The node asked the client to move, and perhaps named the new node.
    Moved(Option<usize>),
    /// The connection is lost.
    Lost,
}

impl Actor {
    fn n_nodes(&self) -> usize {
        self.world.grpc.len()
    }

    fn next_node(&mut self) {
        self.at = (self.at + 1) % self.n_nodes();
    }

    /// After a failure at this node, chooses the next one. Pauses when all nodes were tried.
    async fn pass_on(&mut self, n_tried: &mut u32, error: &anyhow::Error) {
        self.refused(error);
        self.next_node();
        *n_tried += 1;
        let n_nodes = u32::from(N_NODES);
        if n_tried.is_multiple_of(n_nodes) {
            sleep(ROUND_PAUSE * (*n_tried / n_nodes)).await;
        }
    }

    // === What is told ===

    fn unregistered(&mut self) {
        if self.outage.is_none() {
            self.outage = Some((Instant::now(), false));
            self.world.unregistered.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn registered(&mut self) {
        self.world.expected.seen(self.row, self.at);
        if self.outage.take().is_some() {
            self.world.findings.registration();
            self.world.unregistered.fetch_sub(1, Ordering::Relaxed);
        }
    }

    fn refused(&mut self, error: &anyhow::Error) {
        let Some((since, is_told)) = &mut self.outage else {
            return;
        };
        if since.elapsed() > TRIES + REDO && !*is_told {
            *is_told = true;
            self.world.findings.fault(Fault::FailedRegistration, || {
                format!(
                    "{} of {} for {:?}, last at node {}: {error:#}",
                    self.instance.address(),
                    self.service.name,
                    since.elapsed(),
                    self.at
                )
            });
        }
    }

    /// Notes an acknowledgement of the deregistration that was sent at `sent`.
    fn deregistered(&self, protocol: Protocol, sent: Instant) {
        self.world
            .departures
            .deregistered(self.row, protocol, self.at, sent);
        self.world
            .findings
            .time(Measure::AfterDeregistration, Duration::ZERO);
    }

    fn gone(&mut self) {
        if self.outage.take().is_some() {
            self.world.unregistered.fetch_sub(1, Ordering::Relaxed);
        }
    }

    // === gRPC ===

    async fn run_grpc(mut self, mut wishes: watch::Receiver<Wish>) {
        loop {
            if wishes.wait_for(|wish| *wish == Wish::Live).await.is_err() {
                return;
            }
            self.world.departures.returns(self.row);
            self.unregistered();
            let (mut client, on_reconnect) = (None, wishes.clone());
            let wish = {
                let leaves =
                    wishes.wait_for(|wish| !matches!(wish, Wish::Live | Wish::DeregisterOnReconnect));
                tokio::select! {
                    wish = leaves => wish.map(|wish| *wish),
                    () = self.stay_connected(&mut client, &on_reconnect) => Ok(Wish::Deregister),
                }
            };
            let Ok(wish) = wish else { return };
            self.world.expected.left(self.row);
            match wish {
                Wish::Deregister => self.deregister_over_grpc(client.take()).await,
                _ => self.world.departures.died(self.row, Protocol::Grpc),
            }
            self.gone();
            if wish == Wish::FallSilent {
                // The connection stays open until the provider comes back.
                let _ = wishes.wait_for(|wish| *wish != Wish::FallSilent).await;
            }
        }
    }

    /// Deregisters over this connection, or over new ones until a node acknowledges it.
    async fn deregister_over_grpc(&mut self, mut held: Option<Client>) {
        let mut n_tried = 0;
        loop {
            let client = match held.take() {
                Some(client) => client,
                None => self.connect().await,
            };
            let sent = Instant::now();
            let asked = timeout(ANSWER, client.deregister(&self.service, &self.instance)).await;
            match asked.context("no answer in time").flatten() {
                Ok(()) => return self.deregistered(Protocol::Grpc, sent),
                Err(error) => self.pass_on(&mut n_tried, &error).await,
            }
        }
    }

    /// Keeps the provider registered. `held` has its connection. Ends only for [`Wish::DeregisterOnReconnect`], with a new
    /// connection.
    async fn stay_connected(&mut self, held: &mut Option<Client>, wishes: &watch::Receiver<Wish>) {
        let mut redo = Duration::ZERO;
        loop {
            // This closes the old connection only when the new one exists.
            *held = Some(self.connect().await);
            if *wishes.borrow() == Wish::DeregisterOnReconnect {
                return;
            }
            sleep(redo).await;
            redo = REDO.mul_f64(fastrand::f64());
            let Some(client) = held.as_ref() else { return };
            let end = match self.register_and_hold(client).await {
                Ok(end) => end,
                Err(error) => {
                    self.refused(&error);
                    End::Lost
                }
            };
            self.unregistered();
            self.world.expected.disconnected(self.row);
            match end {
                End::Moved(Some(node)) => self.at = node,
                End::Moved(None) => self.next_node(),
                End::Lost => {
                    *held = None;
                    self.next_node();
                }
            }
        }
    }

    async fn connect(&mut self) -> Client {
        let mut n_tried = 0;
        let acks = match self.role {
            Role::Stays => Acks::All,
            Role::Leaves | Role::LeavesQuickly => Acks::None,
        };
        loop {
            let options = ClientOptions::default().acks(acks);
            let connecting = Client::connect_with(self.world.grpc[self.at], options);
            let found = timeout(CONNECTION, connecting).await;
            match found.context("no connection in time").flatten() {
                Ok(client) => return client,
                Err(error) => self.pass_on(&mut n_tried, &error).await,
            }
        }
    }

    async fn register_and_hold(&mut self, client: &Client) -> Result<End> {
        let registering = timeout(ANSWER, client.register(&self.service, &self.instance));
        registering.await.context("no answer in time").flatten()?;
        self.registered();
        let (node, mut cuts) = (self.at, self.world.cuts.subscribe());
        let n_cuts = cuts.borrow()[node];
        loop {
            let push = tokio::select! {
                push = client.next_push(KEEP_ALIVE) => push,
                _ = cuts.wait_for(|cuts| cuts[node] != n_cuts) => return Ok(End::Lost),
            };
            match push {
                Ok(push) if push.kind == "ConnectResetRequest" => return Ok(End::Moved(self.named(&push))),
                Ok(_) => {}
                Err(_) if client.is_closed() => return Ok(End::Lost),
                Err(_) if is_alive(client).await => {}
                Err(_) => return Ok(End::Lost),
            }
        }
    }

    /// The node that a request to move names.
    fn named(&self, push: &Push) -> Option<usize> {
        let body = push.json().ok()?;
        let (ip, port) = (&body["serverIp"], &body["serverPort"]);
        let port = port
            .as_str()
            .map(String::from)
            .or_else(|| Some(port.as_u64()?.to_string()))?;
        let name = format!("{}:{port}", ip.as_str()?);
        self.world.names.iter().position(|known| *known == name)
    }

    // === HTTP ===

    async fn run_http(mut self, mut wishes: watch::Receiver<Wish>) {
        loop {
            if wishes.wait_for(|wish| *wish == Wish::Live).await.is_err() {
                return;
            }
            self.world.departures.returns(self.row);
            self.unregistered();
            let wish = {
                let leaves = wishes.wait_for(|wish| *wish != Wish::Live);
                tokio::select! {
                    wish = leaves => wish.map(|wish| *wish),
                    () = self.keep_beating() => return,
                }
            };
            let Ok(wish) = wish else { return };
            self.world.expected.left(self.row);
            match wish {
                Wish::Deregister => self.deregister_over_http().await,
                _ => self.world.departures.died(self.row, Protocol::Http),
            }
            self.gone();
        }
    }

    async fn deregister_over_http(&mut self) {
        let mut n_tried = 0;
        loop {
            let (http, sent) = (&self.world.http[self.at], Instant::now());
            let asked = timeout(ANSWER, http.deregister(&self.service, &self.instance)).await;
            let answer = asked.context("no answer in time").flatten();
            match answer.and_then(|reply| reply.ok()) {
                Ok(()) => return self.deregistered(Protocol::Http, sent),
                Err(error) => self.pass_on(&mut n_tried, &error).await,
            }
        }
    }

    async fn keep_beating(&mut self) {
        loop {
            self.register_over_http().await;
            // Waits, so that not all providers beat at the same moment.
            sleep(self.beat.mul_f64(fastrand::f64())).await;
            while self.beat_once().await {
                sleep(self.beat).await;
            }
            self.unregistered();
        }
    }

    async fn register_over_http(&mut self) {
        let mut n_tried = 0;
        loop {
            let http = &self.world.http[self.at];
            let asked = timeout(ANSWER, http.register(&self.service, &self.instance)).await;
            match asked
                .context("no answer in time")
                .flatten()
                .and_then(|reply| reply.ok())
            {
                Ok(()) => return self.registered(),
                Err(error) => self.pass_on(&mut n_tried, &error).await,
            }
        }
    }

    /// Sends a beat to a random node, or to the next one that answers. Returns false when the node does not know the
    /// instance.
    async fn beat_once(&mut self) -> bool {
        self.at = fastrand::usize(..self.n_nodes());
        for _ in 0..self.n_nodes() {
            let http = &self.world.http[self.at];
            match timeout(ANSWER, http.light_beat(&self.service, &self.instance)).await {
                Ok(Ok(reply)) if reply.code == 20404 => return false,
                Ok(Ok(_)) => {
                    self.world.expected.seen(self.row, self.at);
                    return true;
                }
                Ok(Err(_)) | Err(_) => self.next_node(),
            }
        }
        true
    }
}

/// Asks whether the node lives. Repeats the question when there is no answer, but not after a refusal.
async fn is_alive(client: &Client) -> bool {
    for _ in 0..HEALTH_CHECKS {
        let asked = timeout(ANSWER, client.send("HealthCheckRequest", &json!({}))).await;
        match asked {
            Ok(Ok(answer)) => return answer.accepted().is_ok(),
            Ok(Err(_)) if client.is_closed() => return false,
            Ok(Err(_)) | Err(_) => {}
        }
    }
    false
}

/// Waits until every provider that wants to be registered is registered.
///
/// # Errors
/// Some providers are not registered in time.
pub(crate) async fn all_registered(world: &World, within: Duration) -> Result<()> {
    let deadline = Instant::now() + within;
    loop {
        let left = world.unregistered.load(Ordering::Relaxed);
        if left == 0 {
            return Ok(());
        }
        if Instant::now() > deadline {
            bail!("{left} providers are not registered after {within:?}");
        }
        sleep(Duration::from_millis(50)).await;
    }
}
