//! The store on disks whose fsyncs take long, or never end.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::{Cluster, Node, eventually};
use futures_util::future::try_join_all;

use crate::store::{AGREED, settled, store};

async fn start() -> (Cluster, usize) {
    let cluster = Cluster::builder(3).disk(0).disk(1).disk(2).start().await;
    let leader = settled(&cluster, &[0, 1, 2]).await;
    (cluster, leader)
}

async fn term(node: &Node) -> Result<u64> {
    store(node).await?["term"].as_u64().context("no term")
}

/// OA6-3
#[tokio::test]
async fn three_writers_get_all_their_writes_without_an_election_when_each_fsync_takes_400_ms() -> Result<()> {
    let (cluster, leader) = start().await;
    cluster.node(0).http().eventually_publish("g", "a", "fast").await;
    let before = term(cluster.node(leader)).await?;
    for node in cluster.nodes() {
        node.disk().delay_syncs(Duration::from_millis(400))?;
    }
    let writers = cluster
        .nodes()
        .iter()
        .zip(["a", "b", "c"])
        .map(|(node, name)| async move {
            let http = node.http();
            for number in 0..8 {
                let publication = http.publication("g", name, &number.to_string());
                http.send(publication).await?.with_status(200)?;
            }
            anyhow::Ok(())
        });
    try_join_all(writers).await?;
    for node in cluster.nodes() {
        let state = store(node).await?;
        ensure!(term(node).await? == before, "{state}");
        ensure!(
            state["problems"].to_string().contains("has a slow disk"),
            "{state}"
        );
    }
    Ok(())
}

/// OA6-3
#[tokio::test]
async fn a_leader_whose_disk_hangs_sends_its_entries_and_gives_up_the_lead() -> Result<()> {
    let (cluster, leader) = start().await;
    let (sick, other) = (cluster.node(leader), cluster.node((leader + 1) % 3));
    sick.http().eventually_publish("g", "a", "before").await;
    sick.disk().hang_for("/log/")?;
    let (there, here) = (sick.http(), other.http());
    let reply = there.send(there.publication("g", "a", "sent")).await?;
    ensure!(reply.status == 503, "{reply:?}");
    eventually("another member leads, and has the entry", AGREED, || async {
        let state = store(other).await?;
        ensure!(
            state["leader"].as_str().is_some_and(|it| it != sick.address()),
            "{state}"
        );
        let reply = here.call("GET /nacos/v1/cs/configs?group=g&dataId=a").await?;
        ensure!(reply.text == "sent", "{reply:?}");
        Ok(())
    })
    .await;
    here.eventually_publish("g", "a", "after").await;
    sick.disk().go_on()?;
    there.eventually_publish("g", "a", "again").await;
    Ok(())
}

#[tokio::test]
async fn no_write_is_acknowledged_that_only_one_disk_has_synced() -> Result<()> {
    let (cluster, leader) = start().await;
    let healthy = cluster.node((leader + 1) % 3).http();
    healthy.eventually_publish("g", "a", "before").await;
    for node in [leader, (leader + 2) % 3] {
        cluster.node(node).disk().hang_for("/log/")?;
    }
    let reply = healthy.send(healthy.publication("g", "a", "unsafe")).await?;
    ensure!(reply.status == 503, "{reply:?}");
    let reply = healthy.call("GET /nacos/v1/cs/configs?group=g&dataId=a").await?;
    ensure!(reply.text == "before", "{reply:?}");
    Ok(())
}
