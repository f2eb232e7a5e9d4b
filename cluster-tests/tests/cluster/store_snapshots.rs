//! A member needs a snapshot, and a disk fails or is slow at that moment.

use std::fs;
use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::{Cluster, Node, always, eventually};

use crate::store::{AGREED, settled, store, store_folder};
use crate::store_accidents::prints;

const READ: &str = "GET /nacos/v1/cs/configs?group=g&dataId=app";
/// The member that is away.
const ABSENT: usize = 2;

/// One member is stopped with the content `old`. The others have `new`, and have compacted their logs since.
async fn with_a_member_behind_the_log(history_size: &str) -> Result<Cluster> {
    let builder = Cluster::builder(3).disk(0).disk(1).disk(2);
    let builder = builder
        .flag("--history-size", history_size)
        .flag("--gate-limit", "10m");
    let cluster = builder.start().await;
    cluster.all_vote().await;
    cluster
        .node(ABSENT)
        .http()
        .eventually_publish("g", "app", "old")
        .await;
    cluster.node(ABSENT).kill();
    let http = leader(&cluster).await.http();
    http.eventually_publish("g", "app", "new").await;
    for node in cluster.running() {
        let marker = store_folder(node)?.join("snapshot");
        for _ in (0..200).take_while(|_| !marker.exists()) {
            http.eventually_publish("g", "large", &"x".repeat(1_000_000))
                .await;
        }
        ensure!(marker.exists(), "the log is not compacted");
    }
    Ok(cluster)
}

async fn leader(cluster: &Cluster) -> &Node {
    let number = eventually("a running member leads", AGREED, || async {
        let number = usize::from(store(cluster.node(0)).await?["role"] != "leader");
        ensure!(store(cluster.node(number)).await?["role"] == "leader");
        Ok(number)
    })
    .await;
    cluster.node(number)
}

async fn first_serves_the_new_content(node: &Node) -> Result<()> {
    node.ready().await;
    let reply = node.http().call(READ).await?;
    ensure!(reply.text == "new", "{reply:?}");
    Ok(())
}

#[tokio::test]
async fn a_leader_without_room_for_the_snapshot_leaves_a_new_member_to_another_voter() -> Result<()> {
    let cluster = with_a_member_behind_the_log("0").await?;
    let full = leader(&cluster).await;
    full.disk().leave_no_room_for("snapshot.new")?;
    let new = cluster.node(ABSENT);
    fs::remove_dir_all(new.dir().join("data"))?;
    new.start();
    first_serves_the_new_content(new).await?;
    settled(&cluster, &[0, 1, 2]).await;
    ensure!(full.log().contains("gives up the lead, because it cannot write"));
    prints(full, "store", &["all is well"]).await;
    Ok(())
}

#[tokio::test]
async fn a_returning_member_waits_while_the_leader_writes_its_snapshot() -> Result<()> {
    let cluster = with_a_member_behind_the_log("0").await?;
    let others = &cluster.nodes()[..ABSENT];
    others
        .iter()
        .try_for_each(|node| node.disk().hang_for("snapshot.new"))?;
    let returning = cluster.node(ABSENT);
    returning.start();
    let http = returning.http();
    eventually("it starts", AGREED, || http.unready_for("loadingStore")).await;
    // Longer than a member waits without a leader.
    always("it waits", Duration::from_secs(15), || async {
        http.call(READ).await?.with_status(503).map(drop)
    })
    .await;
    others.iter().try_for_each(|node| node.disk().go_on())?;
    first_serves_the_new_content(returning).await
}

#[tokio::test]
async fn an_interrupted_installation_leaves_no_snapshot_on_the_disk() -> Result<()> {
    // The second step installs the former contents beyond 8 MiB.
    let cluster = with_a_member_behind_the_log("13MiB").await?;
    let returning = cluster.node(ABSENT);
    let texts = store_folder(returning)?.join("texts.redb");
    returning.disk().delay_syncs(Duration::from_millis(500))?;
    returning.start();
    eventually("the second step has begun", AGREED, || async {
        ensure!(texts.metadata()?.len() > 3_000_000);
        Ok(())
    })
    .await;
    returning.kill();
    returning.disk().delay_syncs(Duration::ZERO)?;
    returning.start();
    first_serves_the_new_content(returning).await?;
    ensure!(returning.log().contains("finished the installation"));
    // The leader sends entries only after it has sent the snapshot again.
    returning.http().eventually_publish("g", "app", "newer").await;
    ensure!(!store_folder(returning)?.join("snapshot.received").exists());
    Ok(())
}
