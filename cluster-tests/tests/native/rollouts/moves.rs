//! Listeners that move to another node, and crashes that look like moves.

use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::command_line::rollcall;
use cluster_tests::configuration_listener::ConfigurationListener;
use cluster_tests::{Cluster, Node, eventually};
use futures_util::future::try_join_all;
use serde_json::json;
use tokio::time::sleep;

use super::application::Application;
use super::{NAME, PATIENCE, is_moving, nodes, start, stops_as, until};
use crate::api::Api;

/// Why a node takes the end of a listener for a move.
#[derive(Clone, Copy, PartialEq)]
enum Doubt {
    Pause,
    /// It asks its clients to move, and they ignore that, as Python does.
    Drain,
}

/// Gives a node that doubt, and then rolls out a content that crashes each of six listeners a second after its fetch.
async fn crashes_after(doubt: Doubt, n_at_address: usize, has_supervisor: bool) -> Result<()> {
    let (cluster, api) = nodes(Cluster::builder(if doubt == Doubt::Drain { 2 } else { 1 })).await?;
    let node = cluster.node(0);
    let mut ips = Vec::from_iter((0..6).map(|n| format!("127.0.100.{}", 1 + n / n_at_address)));
    let mut running = try_join_all(ips.iter().map(|ip| Application::at(node, ip, 1))).await?;
    if doubt == Doubt::Pause {
        node.freeze();
        sleep(Duration::from_millis(3_500)).await;
        node.thaw();
        cluster.ready().await;
    } else {
        rollcall(node, &["drain", "--wait", "0s"]).await?;
    }
    start(&api, "bad", json!({})).await?;
    let crashing = async {
        for _ in 0..=usize::from(has_supervisor) {
            let victim = Application::first_to_get(&running, "bad").await?;
            sleep(Duration::from_secs(1)).await;
            drop(running.remove(victim));
            let ip = ips.remove(victim);
            if has_supervisor {
                // A drained node takes no new client.
                let node = cluster.node(usize::from(doubt == Doubt::Drain));
                running.push(Application::at(node, &ip, 1).await?);
                ips.push(ip);
            }
        }
        Application::first_to_get(&running, "bad").await
    };
    let stopped = tokio::select! {
        victim = crashing => anyhow::bail!("the content has reached a process too many: {victim:?}"),
        stopped = until(&api, |rollout| !is_moving(rollout)) => stopped,
    };
    // The replacement may be the restarted process, whose node has no doubt.
    let cause = &stopped["finding"]["cause"];
    ensure!(
        stopped["step"] == 1 && (cause == "absent" || (doubt == Doubt::Drain && cause == "listenerEnded")),
        "{stopped}"
    );
    try_join_all(running.iter().map(|one| one.gets("old"))).await?;
    Ok(())
}

#[tokio::test]
async fn after_a_pause_of_the_node_one_process_crashes() -> Result<()> {
    crashes_after(Doubt::Pause, 2, false).await
}

#[tokio::test]
async fn with_a_supervisor_one_more_connection_crashes() -> Result<()> {
    crashes_after(Doubt::Pause, 2, true).await
}

#[tokio::test]
async fn with_a_supervisor_an_address_crashes_at_most_once_more() -> Result<()> {
    crashes_after(Doubt::Pause, 1, true).await
}

#[tokio::test]
async fn after_an_ignored_request_to_move_at_most_two_connections_crash() -> Result<()> {
    crashes_after(Doubt::Drain, 6, true).await
}

/// The node of the one listener that has the content.
async fn node_of_canary<'a>(cluster: &'a Cluster, api: &Api) -> &'a Node {
    eventually("a listener with the content", PATIENCE, || async {
        let listeners = api.all("configuration/listeners?name=orders.txt").await?;
        let has_canary = |node: &&Node| {
            listeners
                .iter()
                .any(|one| one["state"] == "gray" && one["node"] == node.address())
        };
        cluster
            .nodes()
            .iter()
            .find(has_canary)
            .ok_or_else(|| anyhow::anyhow!("{listeners:?}"))
    })
    .await
}

#[tokio::test]
async fn a_good_content_arrives_unattended_through_a_rolling_restart_and_a_killed_node() -> Result<()> {
    let (cluster, api) = nodes(Cluster::builder(3)).await?;
    let servers = Vec::from_iter(cluster.nodes().iter().map(Node::grpc_address));
    let listeners = [(); 4].map(|()| ConfigurationListener::start(servers.clone(), &[NAME.into()]));
    let all_have = async |content: &str| {
        ensure!(
            listeners
                .iter()
                .all(|one| one.text(NAME).as_deref() == Some(content))
        );
        Ok(())
    };
    eventually("the former content", PATIENCE, || all_have("old")).await;
    start(
        &api,
        "good",
        json!({"steps": ["1"], "wait": "10s", "timed": true}),
    )
    .await?;
    // The listeners go from each node to the next, so each stop hits the canary.
    for is_killed in [false, false, false, true] {
        let node = node_of_canary(&cluster, &api).await;
        if is_killed {
            node.kill();
        } else {
            node.terminate();
            node.wait_exit(PATIENCE).await;
        }
        node.start();
        cluster.ready().await;
    }
    let rollout = stops_as(&api, "promoted").await?;
    ensure!(
        rollout["steps"][0]["added"].as_u64() > Some(2),
        "too few replacements: {rollout}"
    );
    eventually("the new content", PATIENCE, || all_have("good")).await;
    Ok(())
}
