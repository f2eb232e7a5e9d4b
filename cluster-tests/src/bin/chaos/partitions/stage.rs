//! Five nodes with their providers and observers, and the steps of which scripts are made.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use cluster_tests::wait::try_eventually;
use cluster_tests::{BeatingInstance, Client, Cluster, Instance, LinkState, Node, SdkClient, Service};
use futures_util::future::join_all;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

use super::demands::{Demands, Presence, RowName};
use super::observers::Observers;
use crate::consumers::Consumer;
use crate::equality::become_equal;
use crate::expected_lists::HEALED_WITHIN;
use crate::findings::{Fault, Findings, Measure};

/// Number of nodes.
pub(super) const N_NODES: u8 = 5;
/// All nodes.
pub(super) const ALL: [usize; N_NODES as usize] = [0, 1, 2, 3, 4];
/// The services of the instances that scripts add and remove. A connection has one instance in each service.
pub(super) const CHANGING: [&str; 2] = ["changing-0", "changing-1"];
/// Time in which the store must take writes again.
const WRITES_RESUME: Duration = Duration::from_secs(10);
/// Time after which a step counts as hanging.
const PATIENCE: Duration = Duration::from_mins(1);
/// Time between two heartbeats, as in official clients.
const BEAT_INTERVAL: Duration = Duration::from_secs(5);
/// Number of HTTP instances that stay, in each service.
const BEATING: usize = 6;
/// Time for which lists are still checked after the nodes must be equal.
const AFTERMATH: Duration = Duration::from_secs(10);

/// An instance of a service.
#[derive(Clone, Debug)]
pub(super) struct Row {
    pub(super) service: Service,
    pub(super) instance: Instance,
}

impl Row {
    fn name(&self) -> RowName {
        (self.service.name.clone(), self.instance.address())
    }
}

/// One run of a scenario.
pub(super) struct Stage {
    // Observers and providers end before the nodes.
    tasks: JoinSet<()>,
    connected: Vec<SdkClient>,
    beating: Vec<BeatingInstance>,
    pub(super) cluster: Cluster,
    findings: Arc<Findings>,
    demands: Arc<Demands>,
    observers: Vec<Arc<Observers>>,
    /// Services whose instances stay: one for each node as its owner.
    stable: Vec<Service>,
    rows: Vec<Row>,
}

impl Stage {
    /// Starts the nodes, and waits until all of them vote.
    pub(super) async fn start(findings: &Arc<Findings>) -> Stage {
        let cluster = Cluster::builder(N_NODES.into()).proxied().start().await;
        cluster.all_vote().await;
        cluster.links().lose_abandoned_connections();
        Stage {
            tasks: JoinSet::new(),
            connected: Vec::new(),
            beating: Vec::new(),
            cluster,
            findings: Arc::clone(findings),
            demands: Arc::default(),
            observers: Vec::new(),
            stable: Vec::new(),
            rows: Vec::new(),
        }
    }

    // === Providers ===

    /// Starts the observers, and the providers that stay: gRPC clients that begin at the nodes `connected` and move as
    /// official ones do, and HTTP clients that beat at the nodes `beating`.
    pub(super) async fn populate(&mut self, connected: &[usize], beating: &[usize]) -> Result<()> {
        for owner in ALL {
            self.stable
                .push(self.cluster.service_owned_by(owner, "stable").await?);
        }
        let servers: Vec<_> = self.cluster.nodes().iter().map(Node::grpc_address).collect();
        for node in connected {
            let client = SdkClient::start(servers.clone(), *node).await;
            for service in self.stable.clone() {
                let row = self.new_row_of(service);
                client.register(&row.service, &row.instance).await?;
            }
            self.connected.push(client);
        }
        let services = self.stable.clone().into_iter();
        let services = services.flat_map(|service| std::iter::repeat_n(service, BEATING));
        for (service, node) in services.zip(beating.iter().cycle()) {
            let row = self.new_row_of(service);
            let beating = self.beat(&row, *node).await?;
            self.beating.push(beating);
        }
        ALL.into_iter().for_each(|node| self.observe(node));
        self.shown(&ALL).await
    }

    fn observe(&mut self, node: usize) {
        let observers = Arc::new(Observers {
            node,
            services: self
                .stable
                .iter()
                .cloned()
                .chain(CHANGING.map(Service::new))
                .collect(),
            demands: Arc::clone(&self.demands),
            findings: Arc::clone(&self.findings),
            must_serve: AtomicBool::new(true),
        });
        let node = self.cluster.node(node);
        self.tasks.spawn(Arc::clone(&observers).read(node.http()));
        self.tasks
            .spawn(Arc::clone(&observers).subscribe(node.grpc_address()));
        self.observers.push(observers);
    }

    /// An instance that the script registers next. Each node that has listed it must go on to.
    pub(super) fn new_row(&mut self) -> Row {
        self.new_row_of(Service::new(CHANGING[0]))
    }

    /// The same in this service.
    pub(super) fn new_row_of(&mut self, service: Service) -> Row {
        let port = u16::try_from(self.rows.len() + 1).unwrap_or(u16::MAX);
        let instance = Instance::at("192.0.2.1", port);
        let row = Row { service, instance };
        self.demand(&row, Presence::Listed);
        self.findings.registration();
        self.rows.push(row.clone());
        row
    }

    /// Registers over a new gRPC connection, which stays at this node.
    pub(super) async fn connect(&self, row: &Row, node: usize) -> Result<Client> {
        let client = self.cluster.node(node).client().await?;
        client.register(&row.service, &row.instance).await?;
        Ok(client)
    }

    /// Registers over HTTP, and beats at this node.
    pub(super) async fn beat(&self, row: &Row, node: usize) -> Result<BeatingInstance> {
        let (nodes, row) = (vec![self.cluster.node(node).http()], row.clone());
        BeatingInstance::start(nodes, row.service, row.instance, BEAT_INTERVAL).await
    }

    /// Deregisters over a gRPC connection.
    pub(super) async fn deregister(&self, row: &Row, client: &Client) -> Result<()> {
        self.demand(row, Presence::Gone);
        client.deregister(&row.service, &row.instance).await
    }

    /// Starts an official client that knows only this node, and subscribes to the services whose instances stay.
    pub(super) async fn consumer(&self, line: &str, node: usize) -> Result<Consumer> {
        let size = |service: &Service| self.rows.iter().filter(|row| row.service == *service).count();
        let sizes = self
            .stable
            .iter()
            .map(|service| (service.name.clone(), size(service)));
        let services: BTreeMap<String, usize> = sizes.collect();
        let findings = Arc::clone(&self.findings);
        let told = move |short: Option<String>| {
            findings.told();
            if let Some(short) = short {
                findings.fault(Fault::ShortListTold, || short);
            }
        };
        Consumer::start(line, &[self.cluster.node(node).address()], services, told).await
    }

    // === Demands ===

    /// Says what all nodes must show in the end. Call this before the change.
    pub(super) fn demand(&self, row: &Row, presence: Presence) {
        for node in ALL {
            self.demands.set(node, &row.name(), presence);
        }
    }

    /// These nodes must show the last change of an instance within this time.
    pub(super) fn due(&self, row: &Row, nodes: &[usize], within: Duration) {
        for node in nodes {
            self.demands
                .set_deadline(*node, Some(&row.name()), Instant::now() + within);
        }
    }

    /// Lets a node show anything.
    pub(super) fn excuse(&self, node: usize) {
        for row in &self.rows {
            self.demands.release(node, &row.name());
        }
    }

    /// Waits until the observers at these nodes have seen all changes.
    pub(super) async fn shown(&self, nodes: &[usize]) -> Result<()> {
        try_eventually(PATIENCE, || async {
            match self.demands.unmet(nodes) {
                Some(unmet) => bail!(unmet),
                None => Ok(()),
            }
        })
        .await
    }

    /// Registers one instance and deregisters another at a node. The nodes `reached` must show both in time. Returns the
    /// new connection.
    pub(super) async fn replace(
        &mut self,
        old: &(Row, Client),
        node: usize,
        reached: &[usize],
    ) -> Result<(Row, Client)> {
        let new = self.new_row();
        let client = self.connect(&new, node).await?;
        self.due(&new, reached, HEALED_WITHIN);
        self.deregister(&old.0, &old.1).await?;
        self.due(&old.0, reached, HEALED_WITHIN);
        Ok((new, client))
    }

    /// Registers a new instance over gRPC, and waits until all nodes list it.
    pub(super) async fn provide(&mut self, node: usize) -> Result<(Row, Client)> {
        let row = self.new_row();
        let client = self.connect(&row, node).await?;
        self.shown(&ALL).await?;
        Ok((row, client))
    }

    // === The store ===

    /// The node that leads the store, and its term.
    pub(super) async fn leader(&self) -> Result<(usize, u64)> {
        self.cluster.all_vote().await;
        let store = self.cluster.node(0).http().get_json("/rollcall/store").await?;
        let is_leader = |node: &usize| store["leader"] == self.cluster.node(*node).address();
        let found = ALL.into_iter().find(is_leader).zip(store["term"].as_u64());
        found.with_context(|| format!("no leader in {store}"))
    }

    /// Measures the time until each of these nodes has published a configuration.
    pub(super) async fn write_at(&self, nodes: &[usize]) {
        let began = Instant::now();
        let writes = nodes.iter().map(|node| async move {
            let http = self.cluster.node(*node).http();
            let written = try_eventually(2 * WRITES_RESUME, || async {
                let request = http.publication("chaos", &format!("at-{node}"), &format!("{began:?}"));
                http.send(request).await?.with_status(200)
            });
            let (result, took) = (written.await, began.elapsed());
            self.findings.time(Measure::WritesResume, took);
            if result.is_err() || took > WRITES_RESUME {
                let text = || format!("node {node} after {took:?}: {result:?}");
                self.findings.fault(Fault::LateWrite, text);
            }
        });
        join_all(writes).await;
    }

    // === Faults ===

    /// Drops all packets between these nodes and the others. Returns the others.
    pub(super) fn cut_off(&self, nodes: &[usize]) -> Vec<usize> {
        let others = all_but(nodes);
        for node in nodes {
            for other in &others {
                self.cluster.links().set_pair(*node, *other, LinkState::Paused);
            }
        }
        others
    }

    /// Waits until a node shows another one as `DOWN`.
    pub(super) async fn noticed(&self, node: usize, lost: usize) -> Result<()> {
        let (http, lost) = (self.cluster.node(node).http(), self.cluster.node(lost).address());
        try_eventually(PATIENCE, || async {
            let members = http.state().await?.members;
            let is_down = members.iter().any(|m| m.address == lost && m.state == "DOWN");
            ensure!(is_down, "node {node} sees {members:?}");
            Ok(())
        })
        .await
    }

    /// Ends a node, as `kill -9` does.
    pub(super) fn kill(&self, node: usize) {
        self.observers[node].must_serve.store(false, Ordering::Relaxed);
        self.cluster.node(node).kill();
    }

    /// Starts a node again, and waits until it serves.
    pub(super) async fn revive(&self, node: usize) {
        let began = Instant::now();
        self.cluster.node(node).start();
        self.cluster.node(node).ready().await;
        self.findings.time(Measure::Start, began.elapsed());
        self.observers[node].must_serve.store(true, Ordering::Relaxed);
    }

    /// Opens all links. Each running node must then be equal to the others in time, and show all changes.
    pub(super) async fn heal(&self) {
        let deadline = Instant::now() + HEALED_WITHIN;
        self.cluster.links().heal();
        for node in ALL {
            self.demands.set_deadline(node, None, deadline);
        }
        become_equal(&self.cluster, &self.findings).await;
        sleep_until(deadline).await;
    }

    /// Goes on to check lists for a while. In the end, each observer of a running node must have seen all changes.
    pub(super) async fn finish(&self) {
        sleep(AFTERMATH).await;
        let mut running = ALL.to_vec();
        running.retain(|node| self.cluster.node(*node).is_started());
        if let Some(unmet) = self.demands.unmet(&running) {
            self.findings.fault(Fault::Unequal, || unmet);
        }
    }
}

/// All nodes but these.
pub(super) fn all_but(nodes: &[usize]) -> Vec<usize> {
    ALL.into_iter().filter(|node| !nodes.contains(node)).collect()
}
