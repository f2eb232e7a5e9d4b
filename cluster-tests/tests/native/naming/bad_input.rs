//! Wrong cursors, huge limits, and changes that make no sense.

use anyhow::{Result, ensure};
use cluster_tests::{Instance, Service};
use reqwest::Method;
use serde_json::{Value, json};

use super::tools::{check_list, named};
use crate::api::{Api, OPEN};

async fn check_names(api: &Api, field: &str, method: Method, path: &str, body: Option<Value>) -> Result<()> {
    let error = api.refused(method, path, body, 400, "invalid").await?;
    ensure!(error["field"] == field, "{path}: {error}");
    Ok(())
}

#[tokio::test]
async fn a_wrong_parameter_of_a_list_is_named() -> Result<()> {
    let cluster = OPEN.get().await;
    let api = Api::of(cluster.node(0));
    let long = "x".repeat(2_000);
    for list in ["services", "instances", "overrides", "subscribers", "clients"] {
        // `WzFd` is a well-formed cursor of no list.
        for wrong in [
            "cursor=%25",
            "cursor=WzFd",
            "limit=0",
            "limit=1001",
            "limit=99999999999",
            "namespace=a%20b",
        ] {
            let field = wrong.split('=').next().unwrap_or_default();
            check_names(&api, field, Method::GET, &format!("{list}?{wrong}"), None).await?;
        }
    }
    for (field, path) in [
        ("ip", "instances?ip=10.0.0.0/33"),
        ("ip", "subscribers?ip=10.0.0.0/x"),
        ("metadata", "instances?metadata=%3D1"),
        ("text", &format!("clients?text={long}")),
        ("name", &format!("services?name={long}")),
        ("q", "search?q=%20"),
        ("limit", "search?q=a&limit=1001"),
        ("hops", "graph?name=a&hops=9"),
        ("minutes", "overview?minutes=1441"),
    ] {
        check_names(&api, field, Method::GET, path, None).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_wrong_change_is_refused_and_changes_nothing() -> Result<()> {
    let (cluster, service) = (OPEN.get().await, Service::unique("unchanged"));
    let (client, api, name) = (
        cluster.node(0).client().await?,
        Api::of(cluster.node(0)),
        named(&service),
    );
    let full = Instance::at("10.28.15.1", 81).meta("text", &"x".repeat(1_000));
    client
        .batch(&service, &[Instance::at("10.28.15.1", 80), full])
        .await?;
    let at = format!("instances?{name}&ip=10.28.15.1");
    for (field, change) in [
        ("weight", json!({"action": "weight"})),
        ("weight", json!({"action": "weight", "weight": 1e308})),
        ("weight", json!({"action": "disable", "weight": 1})),
        ("duration", json!({"action": "disable", "duration": "0s"})),
        ("duration", json!({"action": "enable", "duration": "1m"})),
        ("reason", json!({"action": "disable", "reason": "x".repeat(257)})),
        ("reason", json!({"action": "disable", "reason": "a\u{1b}[31m"})),
        // Only the second instance has no room for this.
        (
            "metadata",
            json!({"action": "metadata", "metadata": {"more": "x".repeat(100)}}),
        ),
    ] {
        check_names(&api, field, Method::PATCH, &at, Some(change)).await?;
    }
    for all in [
        format!("instances?{name}"),
        format!("instances?{name}&ip=10.28.15.0/24"),
    ] {
        check_names(
            &api,
            "ip",
            Method::PATCH,
            &all,
            Some(json!({"action": "disable"})),
        )
        .await?;
    }
    let guard = |time| Some(json!({"keepFor": time}));
    check_names(
        &api,
        "keepFor",
        Method::PUT,
        &format!("guard?{name}"),
        guard("61s"),
    )
    .await?;
    check_names(&api, "name", Method::PUT, "guard?group=G", guard("1s")).await?;
    let threshold = Some(json!({"protectThreshold": 2}));
    check_names(
        &api,
        "protectThreshold",
        Method::PATCH,
        &format!("service?{name}"),
        threshold,
    )
    .await?;
    check_names(
        &api,
        "ip",
        Method::DELETE,
        &format!("overrides?{name}&kind=weight"),
        None,
    )
    .await?;
    check_list(&api, &format!("overrides?{name}"), &[], &[]).await
}
