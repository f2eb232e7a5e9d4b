//! Measures clusters that are large for one machine: traffic between idle members, the time until a new node has loaded
//! all data, and the cost when many clients connect at once.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::wait::try_eventually;
use cluster_tests::{Client, Cluster, Instance, Node, Service};
use futures_util::future::try_join_all;
use tokio::time::{Instant, sleep, timeout};

use crate::expected_lists::{ExpectedLists, Protocol, RowId};
use crate::findings::Findings;
use crate::providers::{Provider, Role, World, all_registered};

/// Clients with a connection.
const N_CONNECTED: usize = 10_000;
/// Number of these clients that connect at the same time at the start.
const WAVE: usize = 500;
/// Clients that beat and need no connection.
const N_BEATING: usize = 100_000;
/// Number of these clients that register at the same time.
const N_WRITERS: usize = 48;
/// Instances that a starting node loads.
const N_LOADED: usize = 300_000;
/// Connections that register them.
const N_BATCHES: usize = 300;
/// Services with many instances.
const N_SERVICES: usize = 1_000;
/// Time in which bytes are counted.
const COUNTED: Duration = Duration::from_secs(20);
/// Longest wait in this module.
const PATIENCE: Duration = Duration::from_mins(3);
/// Links between three nodes, one for each direction.
const LINKS: f64 = 6.0;
const MIB: f64 = 1_048_576.0;

/// Measures everything. Returns a table in Markdown.
///
/// # Errors
/// An expected state is not reached in time.
pub(crate) async fn table() -> Result<String> {
    let mut rows = Vec::new();
    storm(&mut rows).await.context("10,000 clients")?;
    many_clients(&mut rows).await.context("100,000 clients")?;
    snapshot(&mut rows).await.context("300,000 instances")?;
    let rows: String = rows
        .iter()
        .map(|(what, value)| format!("| {what} | {value} |\n"))
        .collect();
    Ok(format!("| figure | value |\n| --- | --- |\n{rows}"))
}

type Rows = Vec<(String, String)>;

fn note(rows: &mut Rows, what: &str, value: String) {
    eprintln!("  {what}: {value}");
    rows.push((what.to_owned(), value));
}

/// 10,000 connections at one node, which is then killed.
async fn storm(rows: &mut Rows) -> Result<()> {
    let cluster = Cluster::start(3).await;
    let mut expected = ExpectedLists::new(3);
    let services: Vec<_> = (0..N_SERVICES)
        .map(|i| expected.add_service(format!("storm-{i}")))
        .collect();
    let planned: Vec<RowId> = (0..N_CONNECTED)
        .map(|i| expected.add_row(services[i % N_SERVICES], Protocol::Grpc))
        .collect();
    let world = Arc::new(World::of(&cluster, expected, Findings::new("storm")));
    let mut providers = Vec::new();
    for wave in planned.chunks(WAVE) {
        providers.extend(
            wave.iter()
                .map(|row| Provider::start(&world, *row, Protocol::Grpc, 2, Role::Stays)),
        );
        all_registered(&world, PATIENCE).await?;
    }
    hold(&cluster, N_CONNECTED).await?;
    let state = cluster.node(2).http().state().await?;
    let connected = usize::try_from(state.connections)?;
    ensure!(
        connected == N_CONNECTED,
        "only {connected} are connected to one node"
    );
    let before = memory(&cluster, 2)?;
    note(
        rows,
        "comparison of data, 10,000 clients with a connection each, bytes/s on each link",
        format!("{:.0}", bytes_per_second(&cluster).await? / LINKS),
    );

    let peaks = [AtomicU64::new(0), AtomicU64::new(0)];
    let survivors = [cluster.node(0), cluster.node(1)];
    let used = || -> Result<Duration> { survivors.iter().map(|node| node.cpu_time()).sum() };
    let used_before = used()?;
    let began = Instant::now();
    cluster.node(2).kill();
    let watch = async {
        loop {
            for (node, peak) in survivors.iter().zip(&peaks) {
                peak.fetch_max(node.resident_memory().unwrap_or_default(), Ordering::Relaxed);
            }
            sleep(Duration::from_millis(20)).await;
        }
    };
    // All clients count as registered until they have noticed the death.
    let over = async {
        sleep(Duration::from_secs(1)).await;
        all_registered(&world, PATIENCE).await
    };
    tokio::select! {
        () = watch => {}
        result = over => result?,
    }
    let took = began.elapsed();
    let used = used()?.saturating_sub(used_before);
    let peak = peaks
        .iter()
        .map(|peak| peak.load(Ordering::Relaxed))
        .max()
        .unwrap_or_default();
    note(
        rows,
        "storm: 10,000 clients of a killed node registered at other nodes after, s",
        format!("{:.1}", took.as_secs_f64()),
    );
    note(
        rows,
        "storm: memory of the node with 10,000 clients before, MiB",
        mib(before),
    );
    note(rows, "storm: highest memory of a remaining node, MiB", mib(peak));
    note(
        rows,
        "storm: processor time of both remaining nodes, s",
        format!("{:.1}", used.as_secs_f64()),
    );
    let outcome = world.findings.next("");
    note(
        rows,
        "storm: providers that found no node within 13 s",
        outcome.n_faults().to_string(),
    );
    Ok(())
}

/// 100,000 clients without a connection.
async fn many_clients(rows: &mut Rows) -> Result<()> {
    let cluster = Cluster::start(3).await;
    let https: Vec<_> = cluster.nodes().iter().map(Node::http).collect();
    let write = async |writer: usize| -> Result<()> {
        for i in (writer..N_BEATING).step_by(N_WRITERS) {
            let service = Service::new(format!("many-{}", i % N_SERVICES));
            https[i % https.len()]
                .register(&service, &RowId(i).instance().patient())
                .await?
                .ok()?;
        }
        Ok(())
    };
    try_join_all((0..N_WRITERS).map(write)).await?;
    hold(&cluster, N_BEATING).await?;
    note(
        rows,
        "comparison of data, 100,000 HTTP clients, bytes/s on each link",
        format!("{:.0}", bytes_per_second(&cluster).await? / LINKS),
    );
    Ok(())
}

/// A starting node loads 300,000 instances.
async fn snapshot(rows: &mut Rows) -> Result<()> {
    let cluster = Cluster::start(3).await;
    let mut clients: Vec<Client> = Vec::new();
    let each = N_LOADED / N_BATCHES;
    for i in 0..N_BATCHES {
        let client = cluster.node(0).client().await?;
        let instances: Vec<Instance> = (0..each).map(|n| RowId(i * each + n).instance()).collect();
        client
            .batch(&Service::new(format!("batch-{i}")), &instances)
            .await?;
        clients.push(client);
    }
    hold(&cluster, N_LOADED).await?;
    let held = memory(&cluster, 0)?;
    let node = cluster.node(2);
    node.kill();
    let began = Instant::now();
    node.start();
    let http = node.http();
    try_eventually(PATIENCE, || async {
        ensure!(http.is_ready().await?, "readiness fails");
        Ok(())
    })
    .await?;
    let took = began.elapsed();
    let instances = http.state().await?.instances;
    ensure!(
        instances == u64::try_from(N_LOADED)?,
        "ready with {instances} instances"
    );
    note(
        rows,
        "snapshot: start to ready with 300,000 instances, s",
        format!("{:.2}", took.as_secs_f64()),
    );
    note(
        rows,
        "snapshot: memory of a node with 300,000 instances, MiB",
        mib(held),
    );
    Ok(())
}

/// Waits until every node has `n_instances` instances and all have the same data.
async fn hold(cluster: &Cluster, n_instances: usize) -> Result<()> {
    let wanted = u64::try_from(n_instances)?;
    try_eventually(PATIENCE, || async {
        for node in cluster.nodes() {
            let instances = node.http().state().await?.instances;
            ensure!(
                instances == wanted,
                "{} holds {instances} of {wanted}",
                node.address()
            );
        }
        Ok(())
    })
    .await?;
    timeout(PATIENCE, cluster.equal(PATIENCE)).await?;
    Ok(())
}

/// Bytes that all nodes send to each other in messages and replies while nothing changes.
async fn bytes_per_second(cluster: &Cluster) -> Result<f64> {
    let sent = async || -> Result<f64> {
        let mut sum = 0.0;
        for node in cluster.nodes() {
            let http = node.http();
            sum += http.metric("rollcall_peer_frame_bytes_sent_total").await?;
            sum += http.metric("rollcall_peer_reply_bytes_sent_total").await?;
        }
        Ok(sum)
    };
    // Waits for messages about the last registrations.
    sleep(Duration::from_secs(3)).await;
    let (began, before) = (Instant::now(), sent().await?);
    sleep(COUNTED).await;
    Ok((sent().await? - before) / began.elapsed().as_secs_f64())
}

fn memory(cluster: &Cluster, node: usize) -> Result<u64> {
    cluster.node(node).resident_memory()
}

fn mib(bytes: u64) -> String {
    #[expect(clippy::cast_precision_loss)]
    let bytes = bytes as f64;
    format!("{:.0}", bytes / MIB)
}
