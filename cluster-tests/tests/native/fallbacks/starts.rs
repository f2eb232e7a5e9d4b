//! Starting nodes refuse the lists that they cannot know yet.

use std::fs;

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::operate;
use cluster_tests::{Cluster, ClusterBuilder, Instance, Node, Service, eventually};
use hickory_proto::op::ResponseCode;

use crate::dns::queries::resolves;
use crate::dns::{dns_address, with_dns};

const OWN: &str = "10.0.0.1:80";
const BORROWED: &str = "10.0.0.2:80";

fn orders(namespace: &str) -> Service {
    Service::new("orders").group("g").namespace(namespace)
}

async fn register_in_west(node: &Node) -> Result<()> {
    node.http()
        .register(&orders("west"), &Instance::at("10.0.0.2", 80).patient())
        .await?
        .ok()
}

/// A new cluster, in which `east` borrows from `west` without a pause.
async fn borrowing(builder: ClusterBuilder) -> Result<Cluster> {
    let cluster = builder.start().await;
    cluster.all_vote().await;
    for command in [
        "namespaces add east",
        "namespaces add west",
        "fallbacks set -n east --to west",
    ] {
        operate(cluster.node(0), command).await?;
    }
    register_in_west(cluster.node(0)).await?;
    cluster
        .node(0)
        .http()
        .list(&orders("east"))
        .await?
        .expect(&[BORROWED])?;
    cluster.eventually_listed(&orders("east"), &[BORROWED]).await;
    Ok(cluster)
}

/// Waits until the node has the list of `west`, and refuses that of `east` in each protocol.
async fn refuses_east(node: &Node, cause: &str) -> Result<()> {
    let http = node.http();
    eventually(cause, SOON, || async {
        http.list(&orders("west")).await?.expect(&[BORROWED])?;
        http.list_reply(&orders("east"), &[]).await?.refused(503, cause)
    })
    .await;
    for version in ["v2", "v3/client"] {
        let call =
            format!("GET /nacos/{version}/ns/instance/list?namespaceId=east&groupName=g&serviceName=orders");
        http.call(&call).await?.refused(503, cause)?;
    }
    ensure!(node.client().await?.query(&orders("east")).await.is_err());
    resolves(
        dns_address(node),
        "orders.g.east.nacos.",
        ResponseCode::ServFail,
        &[],
    )
    .await;
    Ok(())
}

async fn waits_for_own_providers(n_nodes: usize) -> Result<()> {
    let cluster = borrowing(with_dns(n_nodes)).await?;
    cluster.nodes().iter().for_each(Node::kill);
    for node in cluster.nodes() {
        for file in fs::read_dir(node.dir().join("data"))?.flatten() {
            if file.file_name().to_string_lossy().starts_with("ephemeral-") {
                fs::remove_file(file.path())?;
            }
        }
        node.start();
    }
    cluster.ready().await;
    register_in_west(cluster.node(0)).await?;
    for node in cluster.nodes() {
        refuses_east(node, "until providers have registered again").await?;
    }
    let caller = cluster.node(n_nodes - 1).client().await?;
    ensure!(caller.subscribe(&orders("east"), "").await.is_err());
    let provider = cluster.node(0).client().await?;
    provider
        .register(&orders("east"), &Instance::at("10.0.0.1", 80))
        .await?;
    caller.next_push(SOON).await?.list()?.expect(&[OWN])
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_single_node_without_a_snapshot_waits_for_the_own_providers() -> Result<()> {
    waits_for_own_providers(1).await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_cluster_without_snapshots_waits_for_the_own_providers() -> Result<()> {
    waits_for_own_providers(3).await
}

/// All nodes fail, and the first one returns with an empty disk.
#[cfg(feature = "full")]
#[tokio::test]
async fn an_empty_node_refuses_empty_lists_when_a_member_with_the_store_appears() -> Result<()> {
    let builder = with_dns(3)
        .flag("--gate-limit", "4s")
        .flag("--orphan-slow-extra", "0s");
    let cluster = borrowing(builder).await?;
    let [survivor, wiped, last] = [0, 1, 2].map(|n| cluster.node(n));
    cluster.nodes().iter().for_each(Node::kill);
    fs::remove_dir_all(wiped.dir().join("data"))?;
    wiped.start();
    wiped.ready().await;
    survivor.start();
    register_in_west(wiped).await?;
    let cause = "has not joined the store";
    refuses_east(wiped, cause).await?;
    wiped
        .http()
        .call("GET /rollcall/v1/fallbacks")
        .await?
        .refused(503, cause)?;
    wiped
        .http()
        .call("GET /rollcall/v1/overview")
        .await?
        .with_status(200)?;
    let caller = wiped.client().await?;
    ensure!(caller.subscribe(&orders("east"), "").await.is_err());
    last.start();
    caller
        .pushed(&orders("east"), 6 * SOON, |_| Ok(()))
        .await?
        .expect(&[BORROWED])?;
    cluster.eventually_listed(&orders("north"), &[""; 0]).await;
    Ok(())
}
