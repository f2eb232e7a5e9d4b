//! One member is behind or cut off while a bridge runs. The tier `combined` also cuts one from Nacos.

use anyhow::{Result, ensure};
use cluster_tests::command_line::rollcall;
use cluster_tests::{Cluster, Instance, LinkState, Service, eventually};

use super::fake_nacos::{FakeNacos, persistent_row};
use super::{PATIENCE, all_callers_get, finds, publish, start, weights, weights_here};
use crate::api::Api;

#[tokio::test]
async fn a_member_that_is_behind_keeps_its_persistent_instances_through_the_end() -> Result<()> {
    let nacos = FakeNacos::start().await?;
    let cluster = Cluster::builder(3).disk(0).disk(1).disk(2).start().await;
    cluster.all_vote().await;
    let first = crate::rollouts::leader(&cluster).await;
    let [leader, behind] = [0, 1].map(|n| cluster.node((first + n) % 3));
    nacos
        .data()
        .write_persistent("database", 1, Some(persistent_row(1)));
    start(leader, &nacos).await?;
    behind.disk().fill()?;
    publish(leader, "a", "text").await?.with_status(200)?;
    let status = finds(leader, &["memberSilent"]).await;
    let item = format!("{} is behind", behind.address());
    ensure!(
        status["verdict"] == "unknown" && status["findings"][0]["items"][0] == item,
        "{status}"
    );

    assert_eq!(rollcall(leader, &["bridge", "finish", "--force"]).await?.code, 0);
    // Each round that waits is a failure. By the second one, the removal would have arrived.
    let n_failures = async || {
        leader
            .http()
            .metric("rollcall_bridge_mirror_failures_total")
            .await
    };
    let before = n_failures().await?;
    eventually("two rounds of removals", PATIENCE, || async {
        assert_eq!(weights_here(behind, "database").await?, [(1, 1.0)]);
        ensure!(n_failures().await? >= before + 2.0);
        Ok(())
    })
    .await;
    behind.disk().empty()?;
    eventually("no mirrored instance", PATIENCE, || async {
        let listed = Api::of(behind).all("instances?name=database").await?;
        ensure!(listed.len() == 1 && listed[0]["mirrored"] != true, "{listed:?}");
        Ok(())
    })
    .await;
    Ok(())
}

#[tokio::test]
async fn only_the_majority_exports_unless_it_is_dead() -> Result<()> {
    let nacos = FakeNacos::start().await?;
    let cluster = Cluster::builder(3).proxied().start().await;
    cluster.all_vote().await;
    let (lone, node, orders) = (cluster.node(0), cluster.node(1), Service::new("orders"));
    start(node, &nacos).await?;
    let [old, new] = [1, 2].map(|port| Instance::at("127.0.0.1", port));
    let provider = node.client().await?;
    provider.register(&orders, &old).await?;
    all_callers_get(lone, &nacos, "orders", &[(1, 1.0)]).await;

    cluster.links().set_around(0, LinkState::Paused);
    provider.register(&orders, &new).await?;
    eventually("the export of the majority alone", PATIENCE, || async {
        ensure!(lone.log().contains("leaves the export to Nacos"));
        Ok(())
    })
    .await;
    all_callers_get(node, &nacos, "orders", &[(2, 1.0)]).await;

    node.kill();
    cluster.node(2).kill();
    eventually("the export of the last member", PATIENCE, || async {
        ensure!(weights(&nacos.data().rows("orders")) == [(1, 1.0)]);
        Ok(())
    })
    .await;
    Ok(())
}
