//! All nodes are down for longer than a disk snapshot lasts.

use std::fs;

use anyhow::{Result, ensure};
use cluster_tests::command_line::rollcall;
use cluster_tests::{Cluster, Node, eventually};

use super::fake_nacos::{FakeNacos, persistent_row};
use super::{PATIENCE, start, weights_here, write_persistent};

const BOTH: [(u64, f64); 2] = [(1, 1.0), (2, 1.0)];

/// Nodes without disk snapshots. One instance is registered at Nacos, one at Rollcall, and a third has been deregistered.
async fn bridged(n_nodes: usize) -> Result<(FakeNacos, Cluster)> {
    let nacos = FakeNacos::start().await?;
    let cluster = Cluster::builder(n_nodes)
        .flag("--ephemeral-copy", "0s")
        .start()
        .await;
    cluster.all_vote().await;
    let node = cluster.node(0);
    nacos
        .data()
        .write_persistent("database", 1, Some(persistent_row(1)));
    start(node, &nacos).await?;
    has_copies(&cluster, 1.0).await;
    for (method, port) in [("POST", 3), ("POST", 2), ("DELETE", 3)] {
        write_persistent(node, method, port, "").await?;
    }
    Ok((nacos, cluster))
}

/// Waits until the leader counts so many copies.
pub(super) async fn has_copies(cluster: &Cluster, n_copies: f64) {
    eventually("the copies", PATIENCE, || async {
        let mut sum = 0.0;
        for node in cluster.nodes() {
            sum += node.http().metric("rollcall_bridge_stored_instances").await?;
        }
        ensure!(sum == n_copies, "{sum}");
        Ok(())
    })
    .await;
}

pub(super) async fn restart_all(cluster: &Cluster) {
    cluster.nodes().iter().for_each(Node::kill);
    cluster.nodes().iter().for_each(Node::start);
    cluster.ready().await;
}

#[tokio::test]
async fn persistent_instances_are_listed_backed_up_and_taken_over_without_nacos() -> Result<()> {
    let (mut nacos, cluster) = bridged(3).await?;
    nacos.kill(0).await;
    nacos.kill(1).await;
    restart_all(&cluster).await;
    for node in cluster.nodes() {
        assert_eq!(weights_here(node, "database").await?, BOTH);
    }
    cluster.equal(PATIENCE).await;

    let node = cluster.node(0);
    assert_eq!(rollcall(node, &["backup", "saved"]).await?.code, 0);
    let (saved, empty) = (node.dir().join("saved"), Cluster::start(1).await);
    ensure!(fs::read_to_string(&saved)?.contains("bridgeTo"));
    let printed = rollcall(empty.node(0), &["restore", &saved.to_string_lossy()]).await?;
    let advice = format!("rollcall bridge start {}", nacos.url(0));
    ensure!(
        printed.code == 0 && format!("{printed:?}").contains(&advice),
        "{printed:?}"
    );
    assert_eq!(weights_here(empty.node(0), "database").await?.len(), 2);

    let printed = rollcall(node, &["bridge", "finish", "--force"]).await?;
    ensure!(printed.output.contains("2 persistent instances"), "{printed:?}");
    write_persistent(node, "DELETE", 2, "").await?;
    restart_all(&cluster).await;
    assert_eq!(weights_here(node, "database").await?.len(), 1);
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn only_an_accepted_removal_reaches_the_stored_copy() -> Result<()> {
    use super::fake_nacos::Database;
    use super::{all_callers_get, metric_becomes};

    let (mut nacos, cluster) = bridged(1).await?;
    let node = cluster.node(0);
    has_copies(&cluster, 2.0).await;
    nacos.data().write_persistent("database", 2, None);
    all_callers_get(node, &nacos, "database", &BOTH[..1]).await;
    has_copies(&cluster, 1.0).await;

    nacos.restart_with(Database::default()).await?;
    restart_all(&cluster).await;
    metric_becomes(node, "rollcall_bridge_held_instances", 1.0).await;
    restart_all(&cluster).await;
    assert_eq!(weights_here(node, "database").await?, BOTH[..1]);

    metric_becomes(node, "rollcall_bridge_held_instances", 1.0).await;
    rollcall(node, &["bridge", "prune"]).await?.ok()?;
    has_copies(&cluster, 0.0).await;
    restart_all(&cluster).await;
    assert_eq!(weights_here(node, "database").await?, []);
    Ok(())
}
