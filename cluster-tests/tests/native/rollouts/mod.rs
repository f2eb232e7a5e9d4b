//! Rollouts of the configuration `orders.txt`, whose first content is `old`.

mod application;
mod control;
#[cfg(feature = "all")]
mod cost;
mod faults;
#[cfg(feature = "all")]
pub(crate) mod fleet;
#[cfg(feature = "all")]
mod layouts;
#[cfg(feature = "extended")]
mod limits;
#[cfg(feature = "extended")]
mod moves;
#[cfg(feature = "all")]
mod python;
mod sharing;
mod warnings;

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::command_line::{Printed, rollcall};
use cluster_tests::{Cluster, ClusterBuilder, Node, eventually};
use serde_json::{Value, json};

use crate::api::Api;

/// Longest wait for a condition.
const PATIENCE: Duration = Duration::from_mins(2);
const NAME: &str = "orders.txt";
const ROLLOUT: &str = "rollout?name=orders.txt";
const CONFIGURATION: &str = "configuration?name=orders.txt";

/// Starts nodes with the configuration, and returns a caller of the first one.
async fn nodes(builder: ClusterBuilder) -> Result<(Cluster, Api)> {
    let cluster = builder.start().await;
    cluster.all_vote().await;
    let api = Api::of(cluster.node(0));
    api.put(CONFIGURATION, json!({"content": "old", "baseVersion": "0"}))
        .await?;
    Ok((cluster, api))
}

async fn command(node: &Node, words: &str) -> Result<Printed> {
    rollcall(node, &words.split(' ').collect::<Vec<_>>()).await
}

#[track_caller]
fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "no {part:?} in {text}");
}

/// A new version on top of the present one.
async fn change(api: &Api, content: &str) -> Result<Value> {
    Ok(json!({"content": content, "baseVersion": api.get(CONFIGURATION).await?["version"]}))
}

async fn planned(api: &Api, content: &str, plan: Value) -> Result<Value> {
    let mut body = change(api, content).await?;
    body["plan"] = plan;
    Ok(body)
}

async fn start(api: &Api, content: &str, plan: Value) -> Result<Value> {
    api.post(ROLLOUT, planned(api, content, plan).await?).await
}

async fn act(api: &Api, action: &str) -> Result<Value> {
    api.put(
        ROLLOUT,
        json!({"id": api.get(ROLLOUT).await?["id"], "action": action}),
    )
    .await
}

/// Waits until the rollout meets a condition, and returns it.
async fn until(api: &Api, holds: impl Fn(&Value) -> bool) -> Value {
    eventually("the state of the rollout", PATIENCE, || async {
        let rollout = api.get(ROLLOUT).await?;
        ensure!(holds(&rollout), "{rollout}");
        Ok(rollout)
    })
    .await
}

fn is_moving(rollout: &Value) -> bool {
    rollout["state"] == "running"
}

/// Waits until the rollout pauses or ends, which must be in this state.
async fn stops_as(api: &Api, state: &str) -> Result<Value> {
    let rollout = until(api, |rollout| !is_moving(rollout)).await;
    ensure!(rollout["state"] == state, "wanted {state}: {rollout}");
    Ok(rollout)
}

/// Waits until so many addresses listen and have a healthy instance.
async fn have_signals(api: &Api, n: usize) {
    eventually("the listeners", PATIENCE, || async {
        let preview = api.post("rollout/preview?name=orders.txt", json!({})).await?;
        ensure!(preview["withSignal"] == n, "{preview}");
        Ok(())
    })
    .await;
}

/// The position of the leader.
pub(crate) async fn leader(cluster: &Cluster) -> usize {
    eventually("a leader", PATIENCE, || async {
        let store = Api::of(cluster.node(0)).get("store").await?;
        cluster
            .nodes()
            .iter()
            .position(|node| store["leader"] == node.address())
            .with_context(|| store.to_string())
    })
    .await
}
