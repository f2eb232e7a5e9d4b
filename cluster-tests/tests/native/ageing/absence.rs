//! The third member returns after a month. It has missed the removal of a namespace and of a quarantine.

use anyhow::{Result, ensure};
use cluster_tests::wall_clock::WallClock;
use cluster_tests::{Cluster, Instance, Service, eventually};
use reqwest::Method;
use serde_json::json;

use super::{DAY, PATIENCE, metric_becomes, operator_file, pass, rows_loaded, stop, three_nodes};
use crate::api::Api;

const INSTANCE: &str = "instances?name=orders&ip=10.0.0.1&port=1";

async fn register(cluster: &Cluster) -> Result<()> {
    let instance = Instance::at("10.0.0.1", 1).patient();
    cluster
        .node(0)
        .http()
        .register(&Service::new("orders"), &instance)
        .await?
        .ok()
}

async fn without_the_third() -> Result<(Cluster, WallClock)> {
    let clock = WallClock::prepare()?;
    let cluster = three_nodes(&clock).start().await;
    cluster.all_vote().await;
    let api = Api::of(cluster.node(0));
    let change = async |action: &str| {
        api.call(Method::PATCH, INSTANCE, Some(json!({"action": action})))
            .await?
            .json()
    };
    register(&cluster).await?;
    change("quarantine").await?;
    for namespace in ["lasting", "removed"] {
        api.post(&format!("namespace?namespace={namespace}"), json!({}))
            .await?;
    }
    cluster.equal(PATIENCE).await;
    stop(cluster.node(2)).await;
    change("enable").await?;
    eventually("the removal", PATIENCE, || {
        api.delete("namespace?namespace=removed")
    })
    .await;
    cluster.equal(PATIENCE).await;
    Ok((cluster, clock))
}

/// Starts the third member, and checks the created namespaces at all members, and what it has done with its file.
async fn returns(cluster: &Cluster, namespaces: &[&str], sets_aside: bool) -> Result<()> {
    let third = cluster.node(2);
    third.start();
    cluster.ready().await;
    cluster.equal(PATIENCE).await;
    for node in cluster.nodes() {
        let all = Api::of(node).all("namespaces").await?;
        ensure!(all[1..].iter().map(|it| &it["name"]).eq(namespaces), "{all:?}");
    }
    eventually("the file and the note", PATIENCE, || async {
        ensure!(operator_file(third, ".aside-").is_ok() == sets_aside);
        let overview = Api::of(third).get("overview").await?;
        let mut notes = overview["notes"].as_array().into_iter().flatten();
        let is_reported =
            notes.any(|note| note["kind"] == "oldSettingsKept" && note["node"] == third.address());
        ensure!(is_reported != sets_aside, "{overview}");
        Ok(())
    })
    .await;
    if !namespaces.contains(&"removed") {
        register(cluster).await?;
        cluster
            .eventually_listed(&Service::new("orders"), &["10.0.0.1:1"])
            .await;
    }
    Ok(())
}

async fn restart_the_others(cluster: &Cluster, meanwhile: impl FnOnce() -> Result<()>) -> Result<()> {
    tokio::join!(stop(cluster.node(0)), stop(cluster.node(1)));
    meanwhile()?;
    cluster.node(0).start();
    cluster.node(1).start();
    cluster.ready().await;
    Ok(())
}

#[tokio::test]
async fn beside_members_that_have_kept_running_it_sets_its_settings_aside() -> Result<()> {
    let (cluster, clock) = without_the_third().await?;
    pass(&cluster, &clock, 30 * DAY).await?;
    returns(&cluster, &["lasting"], true).await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn it_does_so_too_after_their_rolling_restarts() -> Result<()> {
    let (cluster, clock) = without_the_third().await?;
    for _ in 0..3 {
        pass(&cluster, &clock, 5 * DAY).await?;
        for node in &cluster.nodes()[..2] {
            stop(node).await;
            node.start();
            cluster.ready().await;
        }
    }
    returns(&cluster, &["lasting"], true).await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn beside_members_that_have_lost_their_settings_it_keeps_its_own() -> Result<()> {
    let (cluster, clock) = without_the_third().await?;
    pass(&cluster, &clock, DAY).await?;
    let lose = |node| Ok(std::fs::remove_file(operator_file(node, ".redb")?)?);
    restart_the_others(&cluster, || cluster.nodes()[..2].iter().try_for_each(lose)).await?;
    pass(&cluster, &clock, 30 * DAY).await?;
    returns(&cluster, &["lasting", "removed"], false).await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn after_a_stop_of_all_the_expired_tombstones_wait_for_it() -> Result<()> {
    let (cluster, clock) = without_the_third().await?;
    restart_the_others(&cluster, || clock.skip(30 * DAY)).await?;
    pass(&cluster, &clock, DAY).await?;
    returns(&cluster, &["lasting"], false).await?;
    assert_eq!(rows_loaded(cluster.node(0))?, 1);
    pass(&cluster, &clock, 7 * DAY).await?;
    metric_becomes(cluster.node(0), "rollcall_operator_tombstones_indexed", 0).await;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_member_that_has_run_alone_since_its_own_absence_is_no_witness() -> Result<()> {
    let clock = WallClock::prepare()?;
    let cluster = three_nodes(&clock).flag("--gate-limit", "4s").start().await;
    cluster.all_vote().await;
    metric_becomes(cluster.node(2), "rollcall_lists_unconfirmed", 0).await;
    Api::of(cluster.node(2))
        .post("namespace?namespace=known", json!({}))
        .await?;
    stop(cluster.node(2)).await;
    pass(&cluster, &clock, DAY).await?;
    Api::of(cluster.node(0))
        .post("namespace?namespace=missed", json!({}))
        .await?;
    cluster.equal(PATIENCE).await;
    tokio::join!(stop(cluster.node(0)), stop(cluster.node(1)));
    cluster.node(2).start();
    cluster.ready().await;
    pass(&cluster, &clock, 8 * DAY).await?;
    cluster.node(0).start();
    cluster.node(1).start();
    cluster.ready().await;
    cluster.equal(PATIENCE).await;
    for node in cluster.nodes() {
        let all = Api::of(node).all("namespaces").await?;
        ensure!(all.iter().any(|it| it["name"] == "missed"), "{all:?}");
        ensure!(operator_file(node, ".aside-").is_err());
    }
    Ok(())
}
