//! What the tests of services and instances share.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Client, ClientOptions, Cluster, Node, Service, eventually};
use reqwest::Method;
use serde_json::{Value, json};

use crate::api::{Api, query};

/// The query that names a service.
pub(super) fn named(service: &Service) -> String {
    let Service {
        namespace,
        group,
        name,
    } = service;
    query(&[("namespace", namespace), ("group", group), ("name", name)])
}

/// One line for each item of a list, with the values at these JSON pointers. A missing value is `-`.
pub(super) fn lines(items: &Value, pointers: &[&str]) -> Vec<String> {
    let text = |item: &Value, pointer: &str| match item.pointer(pointer) {
        Some(Value::String(text)) => text.clone(),
        None | Some(Value::Null) => "-".to_owned(),
        Some(value) => value.to_string(),
    };
    let line = |item| {
        pointers
            .iter()
            .map(|pointer| text(item, pointer))
            .collect::<Vec<_>>()
            .join(" ")
    };
    items.as_array().into_iter().flatten().map(line).collect()
}

/// Checks all pages of a list.
pub(super) async fn check_list(api: &Api, path: &str, pointers: &[&str], wanted: &[&str]) -> Result<()> {
    let found = lines(&api.all(path).await?.into(), pointers);
    ensure!(found == wanted, "{path}: {found:#?}");
    Ok(())
}

/// Waits until every running node has this list.
pub(super) async fn all_list(cluster: &Cluster, path: &str, pointers: &[&str], wanted: &[&str]) {
    for node in cluster.running() {
        let api = Api::of(node);
        eventually("the list", SOON, || check_list(&api, path, pointers, wanted)).await;
    }
}

pub(super) async fn patch(api: &Api, path: &str, body: Value) -> Result<Value> {
    api.call(Method::PATCH, path, Some(body)).await?.json()
}

/// The options of a client of this application. `unknown` is what SDKs send without one.
pub(super) fn of_application(name: &str) -> ClientOptions {
    let mut options = ClientOptions::default();
    options.setup["labels"]["AppName"] = json!(name);
    options
}

/// A client of this application that subscribes to a service.
pub(super) async fn subscriber(node: &Node, application: &str, service: &Service) -> Result<Client> {
    let client = node.client_with(of_application(application)).await?;
    client.subscribe(service, "").await?;
    Ok(client)
}
