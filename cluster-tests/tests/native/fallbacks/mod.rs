//! Services that borrow instances from other groups and namespaces.

#[cfg(feature = "all")]
mod cost;
mod explanations;
mod lists;
mod rules;
mod starts;

use anyhow::Result;
use cluster_tests::model::unique;
use serde_json::{Value, json};

use crate::api::Api;

/// Creates a namespace, and returns its id, which begins with `prefix`.
pub(crate) async fn new_namespace(api: &Api, prefix: &str) -> Result<String> {
    let id = unique(prefix);
    api.post(&format!("namespace?namespace={id}"), json!({})).await?;
    Ok(id)
}

/// Lets all services of a namespace borrow from another one.
pub(crate) async fn fall_back(api: &Api, namespace: &str, source: &str) -> Result<Value> {
    let body = json!({"sources": [{"namespace": source}]});
    api.put(&format!("fallback?namespace={namespace}"), body).await
}
