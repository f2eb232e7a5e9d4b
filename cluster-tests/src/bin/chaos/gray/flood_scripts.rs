//! The scenarios in which clients flood nodes. `chaos/README.md` describes them.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::command_line::rollcall;
use cluster_tests::flood::Flood;
use cluster_tests::{List, Node, Service};
use futures_util::future::join_all;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use crate::findings::{Fault, Measure};
use crate::gray::programs::{Fleet, NAME};
use crate::gray::stage::{REPORTED, Role, STARTED, Stage};

/// Providers of each Java client.
const N_PROVIDERS: usize = 24;
const N_SUBSCRIBERS: usize = 3;
/// Providers that start during a flood.
const N_NEWCOMERS: usize = 3;
const HTTP_SERVICE: &str = "over-http";
const GRPC_SERVICE: &str = "over-grpc";
const NEW_SERVICE: &str = "newcomers";

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const PUBLICATION_TIMEOUT: Duration = Duration::from_secs(10);
/// Time from the start of a flood to the stop of a node.
const STOP_DELAY: Duration = Duration::from_secs(20);
/// Longer than `orphan_gone`, so the clients of the stopped node must register at flooded ones.
const RESTART_DELAY: Duration = Duration::from_secs(20);
/// Time for a node to stop or to serve again, and for new providers to be listed.
const START_TIMEOUT: Duration = Duration::from_secs(40);

/// Counters that rise when a node takes itself for cut off.
const SPLIT_COUNTERS: [&str; 4] = [
    "rollcall_minority_moved_total",
    "rollcall_behind_moved_total",
    "rollcall_heartbeats_refused_total",
    "rollcall_stalls_total",
];

/// Which nodes are flooded.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Flooded {
    All,
    Leader,
    /// All but a follower, which restarts.
    AroundRestart,
}

impl Flooded {
    fn duration(self) -> Duration {
        Duration::from_secs(match self {
            Flooded::All => 120,
            Flooded::Leader => 45,
            Flooded::AroundRestart => 80,
        })
    }
}

pub(super) async fn play(stage: &Stage<'_>, flooded: Flooded) -> Result<()> {
    let _over_http = start_providers(stage, 1, HTTP_SERVICE, N_PROVIDERS, STARTED).await?;
    let roles = [("provider", N_PROVIDERS), ("subscriber", N_SUBSCRIBERS)];
    let over_grpc = stage.java_for(GRPC_SERVICE, 2, &stage.servers(), &roles)?;
    stage
        .within(STARTED, "all subscribers have all providers", async || {
            lists_stayed_whole(&over_grpc)
        })
        .await?;
    let nodes = stage.cluster.nodes();
    let leader = stage.choose(Role::Leader).await?;
    let follower = (leader + 1) % nodes.len();
    let targets: Vec<&Node> = match flooded {
        Flooded::All => nodes.iter().collect(),
        Flooded::Leader => vec![&nodes[leader]],
        Flooded::AroundRestart => stage.beside(follower).collect(),
    };
    let mut floods = Vec::new();
    for node in &targets {
        floods.push(Flood::prepare(node, &Service::new(GRPC_SERVICE), None).await?);
    }
    let term = term_at(&nodes[leader]).await?;

    let quotas = floods.iter().zip(&targets).map(|(flood, node)| flood.limit(node));
    let quotas = quotas.collect::<Result<Vec<_>>>()?;
    let end = Instant::now() + flooded.duration();
    let running = join_all(floods.into_iter().map(|flood| flood.run(flooded.duration())));
    let lists = join_all(nodes.iter().map(|node| watch_lists(stage, node, end)));
    let script = async {
        match flooded {
            Flooded::All => status_names_overload(stage, &nodes[follower], &targets).await,
            Flooded::Leader => {
                let writes = join_all(stage.beside(leader).map(|node| keep_publishing(stage, node, end)));
                tokio::join!(writes, status_names_overload(stage, &nodes[follower], &targets));
            }
            Flooded::AroundRestart => return restart(stage, &nodes[follower]).await,
        }
        None
    };
    let (results, _, _newcomers) = tokio::join!(running, lists, Box::pin(script));
    drop(quotas);

    for result in results {
        stage.judge(Fault::BrokenNode, result);
    }
    stage.judge(Fault::ShortListTold, lists_stayed_whole(&over_grpc));
    for node in nodes {
        stage.judge(Fault::FalseAlarm, stayed_in_cluster(node, term).await);
    }
    stage.repair().await
}

/// Starts providers of a Java client, and waits until all running nodes list them.
async fn start_providers(
    stage: &Stage<'_>,
    version: u8,
    service: &str,
    n_providers: usize,
    limit: Duration,
) -> Result<Fleet> {
    let fleet = stage.java_for(service, version, &stage.servers(), &[("provider", n_providers)])?;
    let are_listed = async || {
        for node in stage.cluster.running() {
            has_healthy(&node.http().list(&Service::new(service)).await?, n_providers)?;
        }
        anyhow::Ok(())
    };
    stage
        .within(limit, &format!("{service} is listed"), are_listed)
        .await?;
    Ok(fleet)
}

fn has_healthy(list: &List, n_wanted: usize) -> Result<()> {
    let n_healthy = list.hosts.iter().filter(|host| host.healthy).count();
    ensure!(n_healthy == n_wanted, "{n_healthy} of {n_wanted} are healthy");
    Ok(())
}

/// Checks that each subscriber has got the whole list, and no shorter one since.
fn lists_stayed_whole(fleet: &Fleet) -> Result<()> {
    let told = fleet.told()?;
    ensure!(told.len() == N_SUBSCRIBERS, "only {told:?}");
    for sizes in told.values() {
        let shortest = sizes.iter().skip_while(|size| **size < N_PROVIDERS).min();
        ensure!(
            shortest == Some(&N_PROVIDERS),
            "a subscriber got lists of {sizes:?}"
        );
    }
    Ok(())
}

/// Checks each list that the node returns. It may refuse some, as when it restarts.
async fn watch_lists(stage: &Stage<'_>, node: &Node, end: Instant) {
    let http = node.http();
    let mut last_list = Instant::now();
    while Instant::now() < end {
        for service in [HTTP_SERVICE, GRPC_SERVICE] {
            if let Ok(list) = http.list(&Service::new(service)).await {
                last_list = Instant::now();
                stage.findings.list();
                let checked = has_healthy(&list, N_PROVIDERS);
                stage.judge(
                    Fault::ShortList,
                    checked.with_context(|| format!("{service} at {}", node.address())),
                );
            }
        }
        if last_list.elapsed() > START_TIMEOUT {
            stage.findings.fault(Fault::BrokenNode, || {
                format!("{} returns no lists", node.address())
            });
            return;
        }
        sleep(CHECK_INTERVAL).await;
    }
}

async fn keep_publishing(stage: &Stage<'_>, node: &Node, end: Instant) {
    let http = node.http();
    let mut last_success = Instant::now();
    let mut longest_gap = Duration::ZERO;
    while Instant::now() < end {
        let request = http.publication("DEFAULT_GROUP", NAME, &cluster_tests::unique("content"));
        let published = http.send(request).await.and_then(|reply| reply.with_status(200));
        longest_gap = longest_gap.max(last_success.elapsed());
        sleep(CHECK_INTERVAL).await;
        if published.is_ok() {
            last_success = Instant::now();
        }
    }
    stage.findings.time(Measure::WritesResume, longest_gap);
    if longest_gap > PUBLICATION_TIMEOUT {
        stage.findings.fault(Fault::LateWrite, || {
            format!("{} took no publication for {longest_gap:?}", node.address())
        });
    }
}

/// Checks that `status` begins with the overload of the flooded nodes, and blames no node for anything else.
async fn status_names_overload(stage: &Stage<'_>, asked: &Node, flooded: &[&Node]) {
    let is_named = async || {
        let printed = rollcall(asked, &["status", "--json"]).await?;
        let status: Value = serde_json::from_str(&printed.output).context(printed.error)?;
        let problems = status["problems"].as_array().context("no problems")?;
        let first = || {
            problems
                .iter()
                .take_while(|problem| problem["kind"] == "overloaded")
        };
        let are_first = flooded
            .iter()
            .all(|node| first().any(|problem| problem["node"] == node.address()));
        let n_of_nodes = problems
            .iter()
            .filter(|problem| problem["node"].is_string())
            .count();
        ensure!(are_first && n_of_nodes == flooded.len(), "{}", status["problems"]);
        anyhow::Ok(())
    };
    let named = stage
        .within(REPORTED, "status names the overload", is_named)
        .await;
    stage.judge(Fault::WrongStatus, named);
}

/// Restarts a node. Returns the providers that have started while it was down.
async fn restart(stage: &Stage<'_>, node: &Node) -> Option<Fleet> {
    sleep(STOP_DELAY).await;
    node.terminate();
    node.wait_exit(START_TIMEOUT).await;
    let returning = async {
        sleep(RESTART_DELAY).await;
        node.start();
        let serves = async || has_healthy(&node.http().list(&Service::new(GRPC_SERVICE)).await?, N_PROVIDERS);
        stage.within(START_TIMEOUT, "the node serves again", serves).await
    };
    let starting = start_providers(stage, 2, NEW_SERVICE, N_NEWCOMERS, START_TIMEOUT);
    let (returned, newcomers) = tokio::join!(returning, starting);
    stage.judge(Fault::BrokenNode, returned);
    stage.judge(Fault::FailedRegistration, newcomers)
}

async fn term_at(node: &Node) -> Result<u64> {
    let store = node.http().get_json("/rollcall/store").await?;
    store["term"].as_u64().context("the store has no term")
}

/// Checks that the node has seen no election since `term`, and has never taken itself for cut off.
async fn stayed_in_cluster(node: &Node, term: u64) -> Result<()> {
    let mut signs = Vec::new();
    let present = term_at(node).await?;
    if present != term {
        signs.push(format!("the term rose from {term} to {present}"));
    }
    for name in SPLIT_COUNTERS {
        let count = node.http().metric(name).await?;
        if count > 0.0 {
            signs.push(format!("{name} is {count}"));
        }
    }
    ensure!(signs.is_empty(), "at {}, {}", node.address(), signs.join(", "));
    Ok(())
}
