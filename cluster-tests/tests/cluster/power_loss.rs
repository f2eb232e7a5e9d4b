//! All nodes lose power at once. Readers then find the instances of a copy on disk, or none without a copy.

use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::speed::ensure_within;
use cluster_tests::{Client, Cluster, Instance, Node, Service, eventually};
use tokio::time::Instant as Clock;

const SECOND: Duration = Duration::from_secs(1);
/// Time for which instances from a copy are kept.
const GRACE: Duration = Duration::from_secs(12);
/// A node stops waiting for copies after this time, whatever its `gate_limit`. No setting puts it out of reach.
const COPY_TIMEOUT: Duration = Duration::from_secs(30);

/// The instances registered before the loss of power.
pub(crate) struct Fleet {
    pub(crate) service: Service,
    pub(crate) returning: Instance,
    pub(crate) all: Vec<String>,
    _clients: Vec<Client>,
}

/// An empty list of addresses.
const NONE: [&str; 0] = [];

/// Waits until the nodes are ready, and checks that each lists these addresses at once.
pub(crate) async fn all_list(nodes: &[Node], service: &Service, addresses: &[impl AsRef<str>]) -> Result<()> {
    for node in nodes {
        node.ready().await;
        node.http().list(service).await?.expect(addresses)?;
    }
    Ok(())
}

/// Registers two instances over gRPC at two nodes, and one over HTTP at the third.
pub(crate) async fn register(cluster: &Cluster) -> Result<Fleet> {
    let service = Service::unique("power");
    let returning = Instance::at("10.20.0.1", 80);
    let gone = Instance::at("10.20.0.2", 80);
    let beating = Instance::at("10.20.0.3", 80);
    let clients = vec![cluster.node(0).client().await?, cluster.node(1).client().await?];
    clients[0].register(&service, &returning).await?;
    clients[1].register(&service, &gone).await?;
    cluster.node(2).http().register(&service, &beating).await?;
    let all = vec![returning.address(), gone.address(), beating.address()];
    cluster.eventually_listed(&service, &all).await;
    Ok(Fleet {
        service,
        returning,
        all,
        _clients: clients,
    })
}

pub(crate) fn lose_power(cluster: &Cluster) {
    cluster.nodes().iter().for_each(Node::kill);
    cluster.nodes().iter().for_each(Node::start);
}

pub(crate) fn copy_of(node: &Node) -> PathBuf {
    let name = format!("ephemeral-{}.copy", node.address().replace(':', "_"));
    node.log_path().with_file_name("data").join(name)
}

/// When a node has last written the copy or the changes since then.
fn copied_at(node: &Node) -> Result<SystemTime> {
    let copy = copy_of(node);
    let copied = std::fs::metadata(&copy)?.modified()?;
    let changes = std::fs::metadata(copy.with_extension("changes"));
    Ok(changes
        .map_or(Ok(copied), |changes| changes.modified())?
        .max(copied))
}

/// Waits until every node has written a copy that it began now or later. This is a copy finished one second from now.
/// Each attempt changes something, because a copy is written only after a change.
pub(crate) async fn copied(cluster: &Cluster) {
    let now = SystemTime::now();
    let other = Service::unique("other");
    for node in cluster.nodes() {
        eventually("the node has a new copy", SOON, || async {
            let millis = now.elapsed()?.as_millis();
            let instance = Instance::at("10.20.0.9", 80).meta("at", &millis.to_string());
            node.http().register(&other, &instance).await?;
            let written = copied_at(node)?;
            ensure!(written > now + SECOND, "the last copy is from {written:?}");
            Ok(())
        })
        .await;
    }
}

#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread")]
async fn with_a_copy_the_lists_are_there_and_each_row_waits_for_its_client_in_time() -> Result<()> {
    let cluster = Cluster::builder(3)
        .flag("--orphan-unreachable", &format!("{}s", GRACE.as_secs()))
        .flag("--orphan-gone", &format!("{}s", GRACE.as_secs()))
        .flag("--orphan-slow-extra", "0s")
        .start()
        .await;
    let fleet = register(&cluster).await?;
    copied(&cluster).await;

    lose_power(&cluster);
    let begin = Clock::now();
    all_list(cluster.nodes(), &fleet.service, &fleet.all).await?;
    // One client comes back, at another node than before.
    let client = cluster.node(1).client().await?;
    client.register(&fleet.service, &fleet.returning).await?;
    all_list(cluster.nodes(), &fleet.service, &fleet.all).await?;
    ensure_within("the start", begin.elapsed(), GRACE)?;
    // The instance of the lost connection is removed after its time, and the instance that no longer beats after its
    // timeout.
    cluster
        .eventually_list(&fleet.service, 60 * SECOND, |list| {
            list.expect(&[fleet.returning.address()])
        })
        .await;
    Ok(())
}

/// Each node writes the copy again when it ends. So the last registrations are there after a restart of all nodes.
#[tokio::test(flavor = "multi_thread")]
async fn all_nodes_may_be_restarted_at_one_moment() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let fleet = register(&cluster).await?;
    cluster.nodes().iter().for_each(Node::terminate);
    for node in cluster.nodes() {
        let status = node.wait_exit(15 * SECOND).await;
        ensure!(status.success(), "{} ended with {status}", node.address());
    }
    cluster.nodes().iter().for_each(Node::start);
    all_list(cluster.nodes(), &fleet.service, &fleet.all).await
}

/// Without a third member, two nodes that have never run know that there is no copy to wait for.
#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread")]
async fn the_first_start_of_a_cluster_does_not_wait_for_copies() -> Result<()> {
    let began = Clock::now();
    let cluster = Cluster::builder(3)
        .flag("--gate-limit", "10m")
        .hold_back(2)
        .launch();
    for node in &cluster.nodes()[..2] {
        node.ready().await;
    }
    let took = began.elapsed();
    ensure!(took < COPY_TIMEOUT, "the nodes waited for copies: {took:?}");
    ensure_within("the start", took, SOON)
}

/// Two nodes have new disks and start first. They must not serve without the data of the third.
#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread")]
async fn nodes_without_a_copy_wait_for_the_one_that_has_it() -> Result<()> {
    let cluster = Cluster::builder(3).start().await;
    let fleet = register(&cluster).await?;
    copied(&cluster).await;
    cluster.nodes().iter().for_each(Node::kill);
    for node in &cluster.nodes()[..2] {
        std::fs::remove_file(copy_of(node))?;
        node.start();
    }
    for node in &cluster.nodes()[..2] {
        eventually("both nodes look for a copy", SOON, || async {
            let log = node.log();
            ensure!(log.contains("cold start without a copy"), "{log}");
            Ok(())
        })
        .await;
    }
    cluster.node(2).start();
    all_list(cluster.nodes(), &fleet.service, &fleet.all).await?;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread")]
async fn without_a_copy_the_lists_are_empty_until_clients_return() -> Result<()> {
    let cluster = Cluster::builder(3).flag("--ephemeral-copy", "0s").start().await;
    let fleet = register(&cluster).await?;
    lose_power(&cluster);
    all_list(cluster.nodes(), &fleet.service, &NONE).await?;
    let client = cluster.node(2).client().await?;
    client.register(&fleet.service, &fleet.returning).await?;
    cluster
        .eventually_listed(&fleet.service, &[fleet.returning.address()])
        .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_copy_does_not_stop_the_start() -> Result<()> {
    let cluster = Cluster::builder(3).start().await;
    let fleet = register(&cluster).await?;
    copied(&cluster).await;
    cluster.nodes().iter().for_each(Node::kill);
    for node in cluster.nodes() {
        let path = copy_of(node);
        let mut bytes = std::fs::read(&path)?;
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
        std::fs::write(&path, bytes)?;
    }
    cluster.nodes().iter().for_each(Node::start);
    all_list(cluster.nodes(), &fleet.service, &NONE).await?;
    let reads_copy = |node: &Node| node.log().contains("is not used");
    ensure!(
        cluster.nodes().iter().any(reads_copy),
        "no log says that the copy is damaged"
    );
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread")]
async fn a_late_snapshot_brings_back_nothing_that_was_deregistered_meanwhile() -> Result<()> {
    let (cluster, service) = (Cluster::start(3).await, Service::unique("late"));
    let [staying, connected, beating] = [1, 2, 3].map(|port| Instance::at("10.9.0.4", port));
    let (early, late) = (&cluster.nodes()[..2], cluster.node(2));
    let provider = late.client().await?;
    for node in early {
        node.terminate();
        node.wait_exit(30 * SECOND).await;
    }
    provider
        .batch(&service, &[staying.clone(), connected.clone()])
        .await?;
    late.http().register(&service, &beating).await?;
    late.terminate();
    late.wait_exit(30 * SECOND).await;

    early.iter().for_each(Node::start);
    for node in early {
        node.ready().await;
    }
    early[0].client().await?.deregister(&service, &connected).await?;
    early[1].http().deregister(&service, &beating).await?;
    late.start();
    late.ready().await;
    late.http().list(&service).await?.expect(&[staying.address()])?;
    cluster.eventually_listed(&service, &[staying.address()]).await;
    Ok(())
}

/// DE-17
#[tokio::test]
async fn after_a_long_outage_no_reader_gets_an_empty_list_before_the_providers_can_be_back() -> Result<()> {
    let clock = cluster_tests::wall_clock::WallClock::prepare()?;
    let builder = Cluster::builder(1).clock(0, &clock);
    let cluster = builder.flag("--orphan-unreachable", "10m").start().await;
    let (node, instance) = (cluster.node(0), Instance::at("10.20.0.1", 80));
    let (service, provider) = (Service::new("orders"), node.client().await?);
    provider.register(&service, &instance).await?;
    node.terminate();
    node.wait_exit(SOON * 6).await;
    clock.set_ahead(11 * 60)?;
    node.start();
    node.ready().await;
    node.http().list_reply(&service, &[]).await?.with_status(503)?;
    node.http().list(&Service::new("other")).await?.expect(&NONE)?;

    let provider = node.client().await?;
    provider.register(&service, &instance).await?;
    node.http().list(&service).await?.expect(&[instance.address()])?;
    provider.deregister(&service, &instance).await?;
    node.http().list(&service).await?.expect(&NONE)
}
