//! The scenarios: faults of nodes and of the network while the load runs.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::network::Namespaces;
use cluster_tests::wait::try_eventually;
use cluster_tests::{Cluster, Http, Node, binary};
use futures_util::future::join_all;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, sleep_until};

use crate::checker::exact_everywhere;
use crate::convergence::Convergence;
use crate::departures::DeathLimits;
use crate::equality::become_equal;
use crate::findings::{Fault, Measure};
use crate::providers::{Provider, Wish, World, all_registered};

/// Time in which a node must end after SIGTERM.
const END: Duration = Duration::from_secs(15);
/// Time in which a node must be ready after it was started or continued.
const READY: Duration = Duration::from_mins(1);
/// Time in which all providers must be registered after a fault.
const SETTLED: Duration = Duration::from_secs(40);
/// Time in which the others must mark a dead node as `DOWN`, so that the time can be measured.
const DETECTED: Duration = Duration::from_secs(20);
/// Time after which no instance of a provider that left may be listed. The longest case: a provider falls silent just
/// before its instance gets a new owner, so the timeout of 30 s runs twice.
const GONE: Duration = Duration::from_secs(65);
/// Time after which no instance of a provider that fell silent may be listed, if many others live. Connections are closed
/// after 14 s, and instances that beat are removed after 30 s.
const USUALLY_GONE: Duration = Duration::from_secs(36);
/// The same in quick runs, in which instances that beat are removed after 12 s.
const QUICKLY_GONE: Duration = Duration::from_secs(20);
/// A node has told the others of a change within this time, also on a busy machine.
const REPLICATED: Duration = Duration::from_secs(2);
/// The same for its copy on disk.
const COPIED: Duration = Duration::from_secs(10);
/// Time between two beats of the providers that stay.
const BEAT_INTERVAL: Duration = Duration::from_secs(5);
/// Pause without faults, in which times are measured.
const REST: Duration = Duration::from_secs(15);

/// The scenarios, with the names for `--scenario`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Scenario {
    /// Nothing happens.
    Quiet,
    /// One node after the other is stopped in good order and started again.
    Rolling,
    /// One node after the other is killed. It is started again when its instances are registered at other nodes.
    Kill,
    /// All nodes are stopped in good order at one moment and started again. Then all are killed and started again.
    Restart,
    /// All connections of providers to one node are cut at one moment.
    Drop,
    /// A third of all providers fall silent at one moment.
    Loss,
    /// A node is frozen and continues.
    Stop,
    /// A node is killed, and starts again while another one is frozen. So it has only a part of the data for a while.
    SlowStart,
    /// One node is cut off from the two others.
    Partition,
    /// All packets from one node to another are lost.
    OneWay,
    /// A node is cut off and connected again, several times.
    Flapping,
}

/// All scenarios, in the order in which they run.
pub(crate) const SCENARIOS: [Scenario; 11] = [
    Scenario::Quiet,
    Scenario::Rolling,
    Scenario::Kill,
    Scenario::Restart,
    Scenario::Drop,
    Scenario::Loss,
    Scenario::Stop,
    Scenario::SlowStart,
    Scenario::Partition,
    Scenario::OneWay,
    Scenario::Flapping,
];

impl Scenario {
    /// The name of the scenario.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Scenario::Quiet => "quiet",
            Scenario::Rolling => "rolling",
            Scenario::Kill => "kill",
            Scenario::Restart => "restart",
            Scenario::Drop => "drop",
            Scenario::Loss => "loss",
            Scenario::Stop => "stop",
            Scenario::SlowStart => "slow-start",
            Scenario::Partition => "partition",
            Scenario::OneWay => "one-way",
            Scenario::Flapping => "flapping",
        }
    }

    /// True when all nodes and their links work all the time.
    fn spares_nodes(self) -> bool {
        matches!(self, Scenario::Quiet | Scenario::Drop | Scenario::Loss)
    }

    /// Time for which the instance of a dead gRPC provider stays, with default settings.
    fn grpc_limit(self) -> Duration {
        Duration::from_secs(match self {
            Scenario::Quiet => 3,
            Scenario::Loss => 14,
            Scenario::Drop | Scenario::Rolling | Scenario::Kill | Scenario::Stop => 15,
            // A node that starts beside a frozen one gives its instances the grace of an unreachable member.
            Scenario::SlowStart => 30,
            Scenario::Restart | Scenario::Partition | Scenario::OneWay | Scenario::Flapping => 30,
        })
    }

    /// True when the scenario cuts the network, which needs namespaces.
    pub(crate) fn needs_namespaces(self) -> bool {
        matches!(self, Scenario::Partition | Scenario::OneWay | Scenario::Flapping)
    }
}

/// The data for scenarios.
pub(crate) struct Stage<'a> {
    /// The nodes.
    pub(crate) cluster: &'a Cluster,
    /// The load and its state.
    pub(crate) world: Arc<World>,
    /// The namespaces of the nodes, if they have any.
    pub(crate) namespaces: Option<Namespaces>,
    /// Providers that leave during each scenario and come back after it.
    pub(crate) leavers: Vec<Provider>,
    /// The same for gRPC providers that deregister as soon as the scenario has made them connect again.
    pub(crate) reconnecting: Vec<Provider>,
    /// Measures the time until other nodes show a change.
    pub(crate) convergence: Convergence,
    /// Shorter times and less load.
    pub(crate) is_quick: bool,
}

impl Stage<'_> {
    /// Runs a scenario and the checks after it: all providers are registered, the nodes have the same data, and no
    /// instance of a provider that left remains.
    ///
    /// # Errors
    /// A step is impossible, so the run must end.
    pub(crate) async fn run(&self, scenario: Scenario) -> Result<()> {
        self.convergence.set_in_fault(scenario != Scenario::Quiet);
        let limits = DeathLimits {
            grpc: scenario.grpc_limit(),
            http: Duration::from_secs(if self.is_quick { 12 } else { 30 }),
        };
        if scenario.spares_nodes() {
            self.world.departures.set_limits(limits);
        }
        for provider in &self.reconnecting {
            provider.tell(Wish::DeregisterOnReconnect);
        }
        let leaving = async {
            if scenario != Scenario::Loss {
                self.send_away(0);
                sleep(Duration::from_secs(2)).await;
                self.send_away(1);
            }
            anyhow::Ok(())
        };
        tokio::try_join!(leaving, self.act(scenario))?;
        self.convergence.set_in_fault(false);
        self.world.departures.set_limits(limits);
        for provider in &self.reconnecting {
            provider.tell(Wish::Deregister);
        }
        let ended = Instant::now();
        if let Err(error) = all_registered(&self.world, SETTLED).await {
            self.world
                .findings
                .fault(Fault::FailedRegistration, || format!("{error:#}"));
        }
        let rest = if self.is_quick { REST / 5 } else { REST };
        sleep_until(ended + rest).await;
        exact_everywhere(&self.world, GONE.saturating_sub(ended.elapsed())).await;
        if let Err(error) = self.verify().await {
            self.world.findings.fault(Fault::Unequal, || format!("{error:#}"));
        }
        if let Err(error) = self.cluster.check() {
            self.world
                .findings
                .fault(Fault::BrokenNode, || format!("{error:#}"));
        }
        for leaver in self.leavers.iter().chain(&self.reconnecting) {
            leaver.tell(Wish::Live);
        }
        all_registered(&self.world, SETTLED).await
    }

    async fn act(&self, scenario: Scenario) -> Result<()> {
        let second = Duration::from_secs(1);
        match scenario {
            Scenario::Quiet => sleep(if self.is_quick { 5 * second } else { 30 * second }).await,
            Scenario::Rolling => {
                for node in self.cluster.nodes() {
                    node.terminate();
                    let status = node.wait_exit(END).await;
                    ensure!(status.success(), "{} ended with {status}", node.address());
                    self.start(node).await;
                    if !self.is_quick {
                        sleep(10 * second).await;
                    }
                }
            }
            Scenario::Kill => {
                let n_nodes = if self.is_quick {
                    1
                } else {
                    self.cluster.nodes().len()
                };
                for (i, node) in self.cluster.nodes().iter().enumerate().take(n_nodes) {
                    node.kill();
                    self.world.departures.node_failed(i, REPLICATED);
                    self.detect(i, Instant::now()).await;
                    // Waits until all clients have moved and the time is over for which instances of the dead node are
                    // kept.
                    all_registered(&self.world, SETTLED).await?;
                    if !self.is_quick {
                        sleep(20 * second).await;
                    }
                    self.start(node).await;
                    if !self.is_quick {
                        sleep(10 * second).await;
                    }
                }
            }
            Scenario::Restart => {
                self.restart_all(false).await?;
                all_registered(&self.world, SETTLED).await?;
                sleep(if self.is_quick { 3 * second } else { 20 * second }).await;
                self.restart_all(true).await?;
            }
            Scenario::Drop => {
                self.world.cut_connections(0);
                // Official clients are back after five seconds at most.
                sleep(if self.is_quick { 6 * second } else { 15 * second }).await;
            }
            Scenario::Loss => {
                // Nodes compare those that fall silent with all that beat regularly. So let each provider beat once more.
                sleep(BEAT_INTERVAL + second).await;
                for leaver in &self.leavers {
                    leaver.tell(Wish::FallSilent);
                }
                let within = if self.is_quick { QUICKLY_GONE } else { USUALLY_GONE };
                exact_everywhere(&self.world, within).await;
            }
            Scenario::SlowStart => self.start_beside_a_frozen_node().await,
            Scenario::Stop => {
                let node = self.cluster.node(1);
                let stopped = Instant::now();
                node.freeze();
                self.world.departures.node_failed(1, REPLICATED);
                self.detect(1, stopped).await;
                sleep_until(stopped + if self.is_quick { 6 * second } else { 30 * second }).await;
                node.thaw();
                become_equal(self.cluster, &self.world.findings).await;
            }
            Scenario::Partition => {
                self.cut(&[(0, 2), (2, 0), (1, 2), (2, 1)], 40 * second).await?;
                become_equal(self.cluster, &self.world.findings).await;
            }
            Scenario::OneWay => {
                self.cut(&[(0, 1)], 40 * second).await?;
                become_equal(self.cluster, &self.world.findings).await;
            }
            Scenario::Flapping => {
                for _ in 0..6 {
                    self.cut(&[(0, 1), (1, 0), (1, 2), (2, 1)], 3 * second).await?;
                    sleep(3 * second).await;
                }
                become_equal(self.cluster, &self.world.findings).await;
            }
        }
        Ok(())
    }

    /// Ends all nodes at one moment, and starts them again when all have ended.
    async fn restart_all(&self, is_killed: bool) -> Result<()> {
        let nodes = self.cluster.nodes();
        if is_killed {
            for (i, node) in nodes.iter().enumerate() {
                node.kill();
                self.world.departures.node_failed(i, COPIED);
            }
        } else {
            nodes.iter().for_each(Node::terminate);
            for node in nodes {
                let status = node.wait_exit(END).await;
                ensure!(status.success(), "{} ended with {status}", node.address());
            }
        }
        join_all(nodes.iter().map(|node| self.start(node))).await;
        Ok(())
    }

    /// Lets every second leaving provider go, half of them without deregistering.
    fn send_away(&self, half: usize) {
        for (i, leaver) in self.leavers.iter().enumerate().filter(|(i, _)| i % 2 == half) {
            leaver.tell(if i / 2 % 2 == 0 {
                Wish::Deregister
            } else {
                Wish::Vanish
            });
        }
    }

    async fn start_beside_a_frozen_node(&self) {
        let (starting, frozen) = (self.cluster.node(0), self.cluster.node(1));
        starting.kill();
        frozen.freeze();
        for node in [0, 1] {
            self.world.departures.node_failed(node, REPLICATED);
        }
        let thaw = async {
            self.detect(1, Instant::now()).await;
            frozen.thaw();
        };
        tokio::join!(self.start(starting), thaw);
    }

    /// Starts a node and waits until it is ready and has the data of the others.
    async fn start(&self, node: &Node) {
        let began = Instant::now();
        node.start();
        let http = node.http();
        let ready = try_eventually(READY, || async {
            node.check()?;
            ensure!(http.is_ready().await?, "readiness fails");
            Ok(())
        });
        match ready.await {
            Ok(()) => self.world.findings.time(Measure::Start, began.elapsed()),
            Err(error) => self.world.findings.fault(Fault::BrokenNode, || {
                format!("{} is not ready: {error:#}", node.address())
            }),
        }
        become_equal(self.cluster, &self.world.findings).await;
    }

    /// Measures the time until all other nodes show a node as `DOWN`.
    async fn detect(&self, node: usize, since: Instant) {
        let address = self.cluster.node(node).address();
        let others = self
            .cluster
            .nodes()
            .iter()
            .filter(|other| other.address() != address);
        let https: Vec<Http> = others.map(Node::http).collect();
        let detected = try_eventually(DETECTED, || async {
            for http in &https {
                let nodes = http.cluster_nodes().await?;
                let state = nodes.iter().find(|(name, _)| *name == address);
                ensure!(state.is_some_and(|(_, state)| state == "DOWN"), "{state:?}");
            }
            Ok(())
        });
        match detected.await {
            Ok(()) => self.world.findings.time(Measure::Detection, since.elapsed()),
            Err(error) => self.world.findings.fault(Fault::BrokenNode, || {
                format!("{address} is dead and not marked as DOWN after {DETECTED:?}: {error:#}")
            }),
        }
    }

    /// Runs `rollcall verify`, as operators do, to check that all nodes agree.
    async fn verify(&self) -> Result<()> {
        let mut command = binary::command();
        command
            .args(["verify", "--patience", "5"])
            .args(&self.world.names);
        let output = spawn_blocking(move || command.output()).await??;
        let text = String::from_utf8_lossy(&output.stdout);
        ensure!(
            output.status.success(),
            "rollcall verify: {}: {text}",
            output.status
        );
        Ok(())
    }

    /// Drops packets from the first to the second node of each pair for this time.
    async fn cut(&self, pairs: &[(usize, usize)], time: Duration) -> Result<()> {
        let network = self
            .namespaces
            .as_ref()
            .context("nodes without namespaces cannot be cut off")?;
        self.world.expected.cut(pairs);
        for (from, to) in pairs {
            network.cut(*from, *to)?;
        }
        sleep(time).await;
        for (from, to) in pairs {
            network.heal(*from, *to)?;
        }
        self.world.expected.heal();
        Ok(())
    }
}
