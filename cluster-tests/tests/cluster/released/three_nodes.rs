//! A cluster that `record/three_nodes.py` has stopped opens whole at each node. This is how clusters before 0.9.0 are upgraded.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::rollcall_with;
use cluster_tests::recording::stopped_cluster;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Cluster, Node, eventually, replicas, skills};
use serde_json::json;

use crate::released::stored_data::{expect, has_ephemeral_instances, has_operator_data, has_replicated_data};
use crate::released::{WITH_LEVEL_11, recorded, since};

async fn opens_whole(release: &str) -> Result<()> {
    let settings = Cluster::builder(3).flag("--auth", "on");
    let cluster = stopped_cluster(&recorded(release, "three_nodes"), settings)?;
    cluster.nodes().iter().for_each(Node::start);
    cluster.ready().await;
    for node in cluster.nodes() {
        has_ephemeral_instances(node).await;
    }
    cluster.all_vote().await;
    for node in cluster.nodes() {
        has_operator_data(node).await?;
        has_replicated_data(node, release, "three_nodes/machine.token").await?;
        let path = "/nacos/v1/cs/configs?show=all&group=g&dataId=last";
        expect(&node.operator(), path, json!({"content": "missed by one"})).await;
    }
    replicas::found_equal(&cluster).await;
    // The stored levels of the members are those of the release, and must not hold back a later kind of write.
    let node = cluster.node(0);
    skills::release(&node.operator(), "new", b"data").await?;
    eventually("all is well", SOON, || async {
        let store = rollcall_with(node, TOKEN_FILE, &["store"]).await?.ok()?;
        ensure!(store.trim_end().ends_with("all is well"), "{store}");
        Ok(())
    })
    .await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_stopped_cluster_of_0_2_opens_whole() -> Result<()> {
    opens_whole(crate::released::WITH_BRIDGE).await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_stopped_cluster_of_0_7_opens_whole() -> Result<()> {
    opens_whole(crate::released::WITH_LEVEL_10).await
}

/// The file `levels` still has the old level of the third node.
#[cfg(feature = "full")]
#[tokio::test]
async fn two_of_three_stopped_nodes_open_whole_and_take_each_write_of_the_previous_release() -> Result<()> {
    for release in [crate::released::WITH_BRIDGE, crate::released::WITH_LEVEL_10] {
        let settings = Cluster::builder(3).flag("--auth", "on");
        let cluster = stopped_cluster(&recorded(release, "three_nodes"), settings)?;
        cluster.nodes()[..2].iter().for_each(Node::start);
        cluster.ready().await;
        cluster
            .node(0)
            .operator()
            .eventually_publish("other", "first", "content")
            .await;
        skills::release(&cluster.node(0).operator(), "new", b"data").await?;
        for node in cluster.running() {
            has_ephemeral_instances(node).await;
            has_operator_data(node).await?;
            has_replicated_data(node, release, "three_nodes/machine.token").await?;
            let path = "/nacos/v1/cs/configs?show=all&group=g&dataId=last";
            expect(&node.operator(), path, json!({"content": "missed by one"})).await;
        }
    }
    Ok(())
}

#[tokio::test]
async fn a_stopped_cluster_of_each_later_release_opens_whole() -> Result<()> {
    for release in since(WITH_LEVEL_11) {
        opens_whole(release).await?;
    }
    Ok(())
}
