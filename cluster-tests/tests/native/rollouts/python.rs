//! Twenty applications of the official Python SDK, over gRPC and with long polls.

use anyhow::{Context, Result, ensure};
use cluster_tests::{Cluster, eventually};
use serde_json::{Value, json};

use super::fleet::{Fleet, processes, servers};
use super::{NAME, PATIENCE, have_signals, is_moving, leader, nodes, start, stops_as, until};
use crate::api::Api;

const N_APPLICATIONS: usize = 20;

/// Checks that only the address which the rollout blames has ever had this content, and returns it.
fn only_victim(fleet: &Fleet, content: &str, rollout: &Value) -> Result<String> {
    let subject = rollout["finding"]["subject"].as_str().context("no subject")?;
    let blamed = subject.split(':').next().unwrap_or_default();
    let name = format!("orders-{}", blamed.rsplit('.').next().unwrap_or_default());
    let reached = fleet.reached(content)?;
    ensure!(
        reached.iter().eq([&name]) && rollout["step"] == 1,
        "{reached:?} {rollout}"
    );
    Ok(blamed.into())
}

/// Rolls a content out. In a cluster, kills the leader at each step, and starts it again once another member leads.
async fn roll_out(cluster: &Cluster, content: &str, wait: &str, end: &str) -> Result<Value> {
    let api = Api::of(cluster.node(0));
    have_signals(&api, N_APPLICATIONS).await;
    let mut rollout = start(&api, content, json!({"wait": wait, "healthPath": "/health"})).await?;
    while cluster.nodes().len() > 1 && is_moving(&rollout) {
        let position = leader(cluster).await;
        let (killed, other) = (cluster.node(position), Api::of(cluster.node((position + 1) % 3)));
        killed.kill();
        let step = until(&other, |seen| seen["hold"]["cause"] != "noQuorum").await["step"].take();
        killed.start();
        cluster.ready().await;
        rollout = until(&api, |seen| seen["step"] != step || !is_moving(seen)).await;
    }
    stops_as(&api, end).await
}

async fn only_a_good_content_reaches_all(protocol: &str, n_nodes: usize) -> Result<()> {
    let (cluster, api) = nodes(Cluster::builder(n_nodes)).await?;
    let all = processes(&cluster, "orders", 100, N_APPLICATIONS as u8)?;
    let fleet = Fleet::start(protocol, &servers(&cluster), &all).await?;

    let sick = roll_out(&cluster, "sick", "4s", "withdrawn").await?;
    assert_eq!(sick["finding"]["cause"], "healthPath");
    fleet.have("old", N_APPLICATIONS).await;

    let good = roll_out(&cluster, "good", "1s", "promoted").await?;
    assert_eq!(good["finding"], Value::Null);
    fleet.have("good", N_APPLICATIONS).await;

    let exit = roll_out(&cluster, "exit", "8s", "withdrawn").await?;
    fleet.have("good", N_APPLICATIONS - 1).await;
    only_victim(&fleet, "sick", &sick)?;
    let victim = only_victim(&fleet, "exit", &exit)?;
    if n_nodes == 1 {
        assert_eq!(
            [0, 1, 2, 3].map(|step| good["steps"][step]["added"].clone()),
            [1, 1, 8, 10]
        );
        if protocol == "grpc" {
            let cause = &exit["finding"]["cause"];
            assert!(cause == "connectionClosed" || cause == "listenerEnded", "{exit}");
        }
        eventually("the fetch in the explanation", PATIENCE, || async {
            let why = api.get(&format!("why?ip={victim}")).await?;
            let last = &why["items"][0]["fetched"][0];
            ensure!(last["name"] == NAME && last["gray"] == true, "{why}");
            Ok(())
        })
        .await;
    }
    Ok(())
}

#[tokio::test]
async fn only_a_good_content_reaches_all_over_grpc() -> Result<()> {
    only_a_good_content_reaches_all("grpc", 1).await
}

#[tokio::test]
async fn only_a_good_content_reaches_all_with_long_polls() -> Result<()> {
    only_a_good_content_reaches_all("http", 1).await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_same_holds_over_grpc_while_the_leader_is_killed_at_each_step() -> Result<()> {
    only_a_good_content_reaches_all("grpc", 3).await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_same_holds_with_long_polls_while_the_leader_is_killed_at_each_step() -> Result<()> {
    only_a_good_content_reaches_all("http", 3).await
}
