//! Configurations through the native API, with three nodes.

mod compare;
mod history;
mod invalid_contents;
mod keys;
mod listeners;
mod lists;
mod merges;
mod rights;
#[cfg(feature = "all")]
mod scale;
#[cfg(feature = "extended")]
mod spring;
mod transfer;
mod without_key;
mod writes;

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, eventually};
use reqwest::Method;
use serde_json::{Value, json};

use crate::api::Api;

/// Callers at the three nodes, when the store takes writes.
async fn callers(cluster: &Cluster) -> [Api; 3] {
    cluster.all_vote().await;
    [0, 1, 2].map(|node| Api::of(cluster.node(node)))
}

/// Publishes a content on a base version, and returns the new version. `name` is a query.
async fn publish(api: &Api, name: &str, content: &str, base: &str) -> Result<String> {
    let body = json!({"content": content, "baseVersion": base});
    version(&api.put(&format!("configuration?{name}"), body).await?)
}

fn version(of: &Value) -> Result<String> {
    Ok(of["version"]
        .as_str()
        .with_context(|| format!("no version: {of}"))?
        .to_owned())
}

/// Waits until a node has applied the write of this version.
async fn applied(api: &Api, name: &str, version: &str) -> Result<Value> {
    api.get(&format!("configuration?{name}&version={version}")).await
}

/// One field of each item.
fn each(items: &[Value], field: &str) -> Value {
    items.iter().map(|item| item[field].clone()).collect()
}

/// Checks that a request is refused with 400 because of this field.
async fn invalid(api: &Api, method: Method, path: &str, body: Option<Value>, field: &str) -> Result<()> {
    let error = api.refused(method, path, body, 400, "invalid").await?;
    ensure!(error["field"] == field, "{path}: {error}");
    Ok(())
}

/// Waits until a field of a response has this value, and returns the response.
async fn becomes(api: &Api, path: &str, field: &str, value: Value) -> Value {
    eventually(path, 3 * SOON, || async {
        let response = api.get(path).await?;
        ensure!(response[field] == value, "{field} is not {value}: {response}");
        Ok(response)
    })
    .await
}
