//! Nodes that come back on snapshots of their volumes, and the recovery from replicas that differ.

mod old_fork;

use std::fs;
use std::process::Command;

use anyhow::{Result, bail, ensure};
use cluster_tests::command_line::rollcall;
use cluster_tests::replicas::found_equal;
use cluster_tests::{Cluster, Node, eventually};

use crate::backup::manual::{recipe, shell};
use crate::store::{AGREED, settled, status_fails_with, store_folder};

fn take_snapshot(node: &Node) -> Result<()> {
    node.freeze();
    let copied = Command::new("cp")
        .args(["-Rp", "data", "snapshot"])
        .current_dir(node.dir())
        .status();
    node.thaw();
    ensure!(copied?.success());
    Ok(())
}

fn restore(node: &Node) -> Result<()> {
    fs::remove_dir_all(node.dir().join("data"))?;
    Ok(fs::rename(node.dir().join("snapshot"), node.dir().join("data"))?)
}

async fn serve(nodes: &[&Node], data_id: &str, text: &str) {
    let call = format!("GET /nacos/v1/cs/configs?group=g&dataId={data_id}");
    eventually(&format!("{data_id} is {text}"), AGREED, || async {
        for node in nodes {
            let reply = node.http().call(&call).await?;
            ensure!(reply.text == text, "{}: {reply:?}", node.address());
        }
        Ok(())
    })
    .await;
}

/// Takes snapshots of all volumes while `a` is `night`, writes more, and kills all nodes. Returns them, the leader first.
async fn a_day_after_the_snapshots(cluster: &Cluster, n_writes: usize) -> Result<[&Node; 3]> {
    let leader = settled(cluster, &[0, 1, 2]).await;
    let nodes = [0, 1, 2].map(|n| cluster.node((leader + n) % 3));
    let http = nodes[0].http();
    http.eventually_publish("g", "a", "night").await;
    serve(&nodes, "a", "night").await;
    nodes.into_iter().try_for_each(take_snapshot)?;
    for n in 0..n_writes {
        http.eventually_publish("g", &format!("day-{n}"), "day").await;
    }
    http.eventually_publish("g", "a", "day").await;
    serve(&nodes, "a", "day").await;
    nodes.into_iter().for_each(Node::kill);
    Ok(nodes)
}

/// Follows the manual: saves all sides, lets `odd` load the data of the others, and merges its backup.
async fn recover(cluster: &Cluster, odd: &Node) -> Result<()> {
    let commands = recipe("operate/recovery.md", "The replicas differ")?;
    let [backup, merge] = commands.as_slice() else {
        bail!("{commands:?}")
    };
    for node in cluster.nodes() {
        let saved = shell(node, backup).await?;
        ensure!(saved.code == 0, "{saved:?}");
    }
    odd.kill();
    fs::rename(store_folder(odd)?, odd.dir().join("abandoned"))?;
    odd.start();
    cluster.ready().await;
    found_equal(cluster).await;
    let merged = shell(odd, merge).await?;
    ensure!(merged.code == 0, "{merged:?}");
    for node in cluster.nodes() {
        eventually("no problems", AGREED, || async {
            rollcall(node, &["status", "--exit-code"]).await?.ok()
        })
        .await;
        ensure!(node.http().metric("rollcall_replicated_diverged").await? == 0.0);
    }
    Ok(())
}

#[tokio::test]
async fn a_leader_on_a_restored_volume_catches_up() -> Result<()> {
    for n_writes in [10, 0] {
        let cluster = Cluster::start(3).await;
        let nodes = a_day_after_the_snapshots(&cluster, n_writes).await?;
        restore(nodes[0])?;
        nodes.into_iter().for_each(Node::start);
        nodes[0].http().eventually_publish("g", "b", "new").await;
        serve(&nodes, "a", "day").await;
        serve(&nodes, "b", "new").await;
        found_equal(&cluster).await;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_only_current_node_keeps_its_writes_says_so_and_is_recovered() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let nodes @ [current, first, second] = a_day_after_the_snapshots(&cluster, 10).await?;
    for node in [first, second] {
        restore(node)?;
        node.start();
    }
    first.ready().await;
    first.http().eventually_publish("g", "b", "new").await;
    current.expect_divergence();
    current.start();
    let http = current.http();
    let refuses = || eventually("the node refuses", AGREED, || http.unready_for("storeOutdated"));
    refuses().await;
    let text = format!("{} has writes that the leader lacks", current.address());
    status_fails_with(&cluster, &text).await;
    http.call("GET /nacos/v1/cs/configs?group=g&dataId=a")
        .await?
        .with_status(503)?;
    ensure!(current.client().await.is_err());

    current.kill();
    for n in 0..16 {
        first.http().eventually_publish("g", "c", &n.to_string()).await;
    }
    current.start();
    refuses().await;
    ensure!(current.http().metric("rollcall_replicated_diverged").await? == 1.0);
    recover(&cluster, current).await?;
    serve(&nodes, "a", "day").await;
    serve(&nodes, "day-9", "day").await;
    serve(&nodes, "b", "new").await;
    Ok(())
}
