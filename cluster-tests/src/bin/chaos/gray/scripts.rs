//! The scenarios of gray failures. `chaos/README.md` describes them.

use std::cell::Cell;
use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::{BeatingInstance, Http, Instance, Node, Service};
use futures_util::future::{join_all, try_join_all};
use tokio::time::{Instant, sleep};

use crate::expected_lists::FAILED_OVER;
use crate::findings::{Fault, Measure};
use crate::gray::flood_scripts::{self, Flooded};
use crate::gray::programs::{Balancer, Fleet, NAME};
use crate::gray::stage::{PAUSE, Role, STARTED, Stage};

const SECOND: Duration = Duration::from_secs(1);
const N_PROVIDERS: usize = 30;
const N_SUBSCRIBERS: usize = 6;
/// Each chooses a node at random. With so many, every node gets one.
const N_LISTENERS: usize = 21;
/// Largest packet that passes a link with a wrong MTU, in bytes.
const MTU: usize = 1_400;
const WRITES_RESUME: Duration = Duration::from_secs(30);
const LISTENERS_CURRENT: Duration = Duration::from_mins(1);
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(5);
const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(15);

/// A scenario.
#[derive(Clone, Copy)]
pub(crate) struct GrayFailure {
    /// Its name for `--scenario`.
    pub(crate) name: &'static str,
    script: Script,
}

#[derive(Clone, Copy)]
enum Script {
    Cut(Role),
    Mtu(Role),
    Flapping(Role),
    Balancer,
    Flood(Flooded),
}

/// The scenarios of `--gray`, in the order in which they run.
pub(crate) const GRAY_FAILURES: [GrayFailure; 7] = [
    GrayFailure::new("gray-cut-leader", Script::Cut(Role::Leader)),
    GrayFailure::new("gray-cut-follower", Script::Cut(Role::Follower)),
    GrayFailure::new("gray-mtu-leader", Script::Mtu(Role::Leader)),
    GrayFailure::new("gray-mtu-follower", Script::Mtu(Role::Follower)),
    GrayFailure::new("gray-flapping-leader", Script::Flapping(Role::Leader)),
    GrayFailure::new("gray-flapping-follower", Script::Flapping(Role::Follower)),
    GrayFailure::new("gray-balancer", Script::Balancer),
];

/// The scenarios of `--flood`.
pub(crate) const FLOODS: [GrayFailure; 3] = [
    GrayFailure::new("flood-all", Script::Flood(Flooded::All)),
    GrayFailure::new("flood-leader", Script::Flood(Flooded::Leader)),
    GrayFailure::new("flood-restart", Script::Flood(Flooded::AroundRestart)),
];

impl GrayFailure {
    const fn new(name: &'static str, script: Script) -> Self {
        GrayFailure { name, script }
    }

    pub(super) fn is_flood(self) -> bool {
        matches!(self.script, Script::Flood(_))
    }

    pub(super) async fn play(self, stage: &Stage<'_>) -> Result<()> {
        match self.script {
            Script::Cut(role) => cut_off(stage, role).await,
            Script::Mtu(role) => drop_large_packets(stage, role).await,
            Script::Flapping(role) => flap(stage, role).await,
            Script::Balancer => restart_balancer(stage).await,
            Script::Flood(flooded) => Box::pin(flood_scripts::play(stage, flooded)).await,
        }
    }
}

/// Starts providers that send heartbeats, and know all nodes.
async fn start_java_1(stage: &Stage<'_>) -> Result<Fleet> {
    let fleet = stage.java(1, &stage.servers(), &[("provider", N_PROVIDERS)])?;
    let all: Vec<Http> = stage.cluster.nodes().iter().map(Node::http).collect();
    stage
        .within(STARTED, "all providers are listed", async || {
            stage.list_healthy(&all, N_PROVIDERS).await
        })
        .await?;
    Ok(fleet)
}

/// Checks for so long that the nodes list all providers as healthy.
async fn stay_healthy(stage: &Stage<'_>, nodes: impl Iterator<Item = &Node>, time: Duration) {
    let nodes: Vec<Http> = nodes.map(Node::http).collect();
    let began = Instant::now();
    while began.elapsed() < time {
        stage.judge(Fault::ShortList, stage.list_healthy(&nodes, N_PROVIDERS).await);
        sleep(PAUSE).await;
    }
}

/// Checks that the last number of each of so many clients is at least `least`.
fn all_told(fleet: &Fleet, n_clients: usize, least: usize) -> Result<()> {
    let last: Vec<usize> = fleet
        .told()?
        .into_values()
        .filter_map(|mut told| told.pop())
        .collect();
    ensure!(
        last.len() == n_clients && last.iter().all(|number| *number >= least),
        "{last:?} in place of {least}"
    );
    Ok(())
}

async fn cut_off(stage: &Stage<'_>, role: Role) -> Result<()> {
    let _providers = start_java_1(stage).await?;
    let sick = stage.choose(role).await?;
    stage.network.drop_around(sick, 0)?;
    tokio::join!(stage.status_names(sick), async {
        sleep(FAILED_OVER).await;
        stay_healthy(stage, stage.beside(sick), 40 * SECOND).await;
    });
    // The node takes its services back in this time.
    tokio::join!(
        stage.repair(),
        stay_healthy(stage, stage.beside(sick), 40 * SECOND)
    )
    .0
}

async fn drop_large_packets(stage: &Stage<'_>, role: Role) -> Result<()> {
    let version = Cell::new(0);
    let publish = async |node: &Node| {
        version.set(version.get() + 1);
        let noise: String = std::iter::repeat_with(fastrand::alphanumeric)
            .take(3_000)
            .collect();
        let http = node.http();
        let request = http.publication("DEFAULT_GROUP", NAME, &format!("{} {noise}", version.get()));
        http.send(request).await?.with_status(200).map(drop)
    };
    stage.cluster.all_vote().await;
    publish(stage.cluster.node(0)).await?;
    let _providers = start_java_1(stage).await?;
    let fleet = stage.java(2, &stage.servers(), &[("listener", N_LISTENERS)])?;
    stage
        .within(STARTED, "all clients listen", async || {
            all_told(&fleet, N_LISTENERS, 1)
        })
        .await?;
    let sick = stage.choose(role).await?;
    ensure!(
        stage.cluster.node(sick).http().state().await?.connections > 0,
        "no listener has chosen the sick node"
    );

    stage.network.drop_around(sick, MTU)?;
    let writes = stage.beside(sick).map(async |node| {
        let resumed = stage
            .within(WRITES_RESUME, "writes resume", async || publish(node).await)
            .await;
        if let Some(took) = stage.judge(Fault::LateWrite, resumed) {
            stage.findings.time(Measure::WritesResume, took);
        }
    });
    let listeners = stage.within(LISTENERS_CURRENT, "all listeners are current", async || {
        all_told(&fleet, N_LISTENERS, 2)
    });
    let providers = async {
        sleep(FAILED_OVER).await;
        stay_healthy(stage, stage.beside(sick), 40 * SECOND).await;
    };
    let (listeners, ..) = tokio::join!(listeners, join_all(writes), providers, stage.status_names(sick));
    stage.judge(Fault::StaleListener, listeners);

    // All of this lasts.
    for node in stage.beside(sick) {
        stage.judge(Fault::LateWrite, publish(node).await);
    }
    let followed = stage
        .within(10 * SECOND, "all listeners follow", async || {
            all_told(&fleet, N_LISTENERS, version.get())
        })
        .await;
    stage.judge(Fault::StaleListener, followed);
    stage.status_names(sick).await;
    stage.repair().await
}

async fn flap(stage: &Stage<'_>, role: Role) -> Result<()> {
    let _providers = start_java_1(stage).await?;
    let sick = stage.choose(role).await?;
    let service = stage.cluster.service_owned_by(sick, "flapping").await?;
    let healthy: Vec<Http> = stage.beside(sick).map(Node::http).collect();
    // A service without a healthy instance would list all as healthy, and fail `status`.
    healthy[0]
        .register(&service, &Instance::at("192.0.2.2", 1).patient())
        .await?
        .ok()?;
    let flapping = async {
        for pause in [4, 4, 4, 8, 8, 8] {
            stage.network.drop_around(sick, 0)?;
            sleep(4 * SECOND).await;
            stage.network.stop_dropping()?;
            sleep(pause * SECOND).await;
        }
        anyhow::Ok(())
    };
    let deaths = [1, 7, 13, 19, 25].map(|seconds| die_after(stage, &healthy, &service, seconds));
    let (flapped, died, ()) = tokio::join!(flapping, try_join_all(deaths), stage.status_names(sick));
    flapped.and(died)?;
    stage.repair().await
}

/// Lets an instance live for so many seconds, and checks that it is unhealthy in time after its last heartbeat.
async fn die_after(stage: &Stage<'_>, nodes: &[Http], service: &Service, seconds: u16) -> Result<()> {
    let instance = Instance::at("192.0.2.3", seconds);
    let beating = BeatingInstance::start(
        nodes.to_vec(),
        service.clone(),
        instance.clone(),
        HEARTBEAT_INTERVAL,
    )
    .await?;
    sleep(u32::from(seconds) * SECOND).await;
    drop(beating);
    nodes[0].full_beat(service, &instance).await?;
    let noticed = stage.within(
        2 * HEARTBEAT_TIMEOUT,
        "a dead instance is unhealthy",
        async || {
            for node in nodes {
                let list = node.list(service).await?;
                stage.findings.list();
                ensure!(
                    !list.at(&instance.address()).is_ok_and(|listed| listed.healthy),
                    "{} lists it",
                    node.base()
                );
            }
            Ok(())
        },
    );
    if let Some(took) = stage.judge(Fault::LateList, noticed.await) {
        stage.findings.time(Measure::AfterHttpDeath, took);
    }
    Ok(())
}

async fn restart_balancer(stage: &Stage<'_>) -> Result<()> {
    let balancer = Balancer::before(&stage.cluster)?;
    let first = balancer.start()?;
    let fleet = stage.java(
        2,
        &balancer.server(),
        &[("provider", N_PROVIDERS), ("subscriber", N_SUBSCRIBERS)],
    )?;
    stage
        .within(STARTED, "all lists are complete", async || {
            all_told(&fleet, N_SUBSCRIBERS, N_PROVIDERS)
        })
        .await?;

    drop(first);
    stay_healthy(stage, stage.cluster.running(), 3 * SECOND).await;
    let _second = balancer.start()?;
    stay_healthy(stage, stage.cluster.running(), 25 * SECOND).await;

    // Only subscribers that are back can have seen a short list.
    let newcomer = stage.cluster.node(0).client().await?;
    newcomer
        .register(&Service::new(NAME), &Instance::at("192.0.2.2", 1))
        .await?;
    stage
        .within(10 * SECOND, "all subscribers are back", async || {
            all_told(&fleet, N_SUBSCRIBERS, N_PROVIDERS + 1)
        })
        .await?;
    for (client, told) in fleet.told()? {
        for n_healthy in told.into_iter().skip_while(|n_healthy| *n_healthy < N_PROVIDERS) {
            stage.findings.told();
            if n_healthy < N_PROVIDERS {
                stage.findings.fault(Fault::ShortListTold, || {
                    format!("client {client} got {n_healthy} of {N_PROVIDERS} instances")
                });
            }
        }
    }
    Ok(())
}
