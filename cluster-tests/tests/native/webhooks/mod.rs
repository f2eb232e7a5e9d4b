//! Webhooks, with receivers on loopback.

mod administration;
mod chats;
mod clock_steps;
mod events;
mod failures;
mod network;
pub(crate) mod receiver;
mod refusals;

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::{Cluster, ClusterBuilder, eventually};
use serde_json::Value;

use crate::api::Api;

/// Longest wait for a condition.
const PATIENCE: Duration = Duration::from_mins(1);

/// Nodes that report and retry without long pauses.
fn quick(n_nodes: usize) -> ClusterBuilder {
    Cluster::builder(n_nodes)
        .flag("--webhook-quiet", "200ms")
        .flag("--webhook-retry", "100ms")
}

/// Starts nodes, and returns a caller of the first one when their store takes writes.
async fn start(builder: ClusterBuilder) -> (Cluster, Api) {
    let cluster = builder.start().await;
    cluster.all_vote().await;
    let api = Api::of(cluster.node(0));
    (cluster, api)
}

/// Creates a webhook, and returns the secret that the node has made, or an empty text.
async fn add(api: &Api, name: &str, webhook: Value) -> Result<String> {
    let made = api.post(&format!("webhook?name={name}"), webhook).await?;
    Ok(made["secret"].as_str().unwrap_or_default().to_owned())
}

/// Waits until a webhook in the list meets a condition, and returns it.
async fn listed(api: &Api, name: &str, holds: impl Fn(&Value) -> bool) -> Value {
    eventually(&format!("the state of webhook {name}"), PATIENCE, || async {
        let mut all = api.all("webhooks").await?.into_iter();
        let webhook = all
            .find(|webhook| webhook["name"] == name)
            .context("not listed")?;
        ensure!(holds(&webhook), "{webhook}");
        Ok(webhook)
    })
    .await
}

/// Sends a test event, and returns why it has failed, or null.
async fn test_error(api: &Api, name: &str) -> Result<Value> {
    Ok(api
        .post(&format!("webhook/test?name={name}"), Value::Null)
        .await?["error"]
        .take())
}
