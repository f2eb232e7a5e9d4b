//! Restarts during which no member serves.

use std::fs;

use anyhow::{Result, ensure};
use cluster_tests::Cluster;

use super::fleet::Fleet;
use super::load_balancer::LoadBalancer;
use super::site::Site;

/// A client that is asked to move, and then loses its connection, reconnects twice. That only sometimes loses an instance or a
/// listener, so the drills also check the cause.
fn none_was_asked_to_move(fleet: &Fleet) -> Result<()> {
    let logs = fleet.java_logs()?;
    ensure!(
        logs.contains("request = NotifySubscriberRequest"),
        "the SDK does not log the requests of nodes"
    );
    let n_resets = logs
        .matches("Receive server push request, request = ConnectResetRequest")
        .count();
    ensure!(
        n_resets == 0,
        "Java was asked to move {n_resets} times, although no member served"
    );
    Ok(())
}

/// PR-1
#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn thirty_java_providers_survive_ten_restarts_of_a_single_node() -> Result<()> {
    let site = Site::start(1, "").await?;
    let user = site.add_user("orders").await?;
    let balancer = LoadBalancer::before(site.cluster.node(0)).await;
    let mut fleet = Fleet::of(&["java-2"], &[balancer.address()], &[])?;
    for number in 0..30 {
        fleet.add(&number.to_string(), &user).await?;
    }
    fleet.works(&site, "at the start").await;
    for round in 1..=10 {
        site.restart_in_turn().await;
        fleet.works(&site, &format!("after restart {round}")).await;
    }
    none_was_asked_to_move(&fleet)
}

/// PR-1, PR-9
#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn applications_survive_growing_a_single_node_and_stopping_all_nodes() -> Result<()> {
    let site = Site::prepare(Cluster::builder(3).member_file().members_of(0, &[0]), 3, "")?;
    let first = site.cluster.node(0);
    first.start();
    first.ready().await;
    site.add_namespace().await?;
    let user = site.add_user("orders").await?;
    let balancer = LoadBalancer::before(first).await;
    let mut fleet = Fleet::at(&[balancer.address()])?.deploy(&site, &[&user]).await?;

    site.stop_nodes().await;
    fs::write(site.cluster.member_file(0), site.cluster.member_text(&[0, 1, 2]))?;
    first.start();
    first.ready().await;
    site.start_nodes().await;
    fleet.works(&site, "in the grown cluster").await;
    for round in 1..=2 {
        site.stop_nodes().await;
        site.start_nodes().await;
        fleet.works(&site, &format!("after outage {round}")).await;
    }
    none_was_asked_to_move(&fleet)
}
