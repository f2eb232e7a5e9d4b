//! Rules for changes of configurations, and proposals.

mod commands;
mod every_write;
mod pipelines;
mod proposals;
mod repairs;
mod rules;
mod second_user;
#[cfg(feature = "extended")]
mod sizes;

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::{Cluster, ClusterBuilder, Node, eventually};
use serde_json::{Value, json};

use crate::api::Api;

/// Longest wait for a condition.
const PATIENCE: Duration = Duration::from_mins(1);
/// The configuration of all tests.
const CONFIGURATION: &str = "configuration?name=c.yaml";
/// A rule for it.
const RULE: &str = "rule?pattern=public:*";

/// Nodes with logins and a configuration whose content is `a: 1`, and an administrator at the first one.
async fn start(builder: ClusterBuilder) -> Result<(Cluster, Api)> {
    let cluster = builder.with_login().start().await;
    cluster.all_vote().await;
    let admin = Api::of(cluster.node(0));
    admin
        .put(CONFIGURATION, json!({"content": "a: 1\n", "baseVersion": "0"}))
        .await?;
    Ok((cluster, admin))
}

/// A new user with a role of the same name, and this action in the namespace `public`.
async fn user(node: &Node, name: &str, action: &str) -> Result<Api> {
    let token = node.operator().add_user(name, &[("public:*:*", action)]).await?;
    Ok(Api::anonymous(node).with_token(&token))
}

/// The body that publishes or proposes a content on the present version.
async fn change(api: &Api, content: &str) -> Result<Value> {
    Ok(json!({"content": content, "baseVersion": api.get(CONFIGURATION).await?["version"]}))
}

/// Checks the status of a call such as `PUT rule`, and a part of its response.
async fn responds(api: &Api, call: &str, body: Value, status: u16, text: &str) -> Result<()> {
    let (method, path) = call.split_once(' ').context("no method")?;
    let reply = api
        .call(method.parse()?, path, Some(body).filter(|body| !body.is_null()))
        .await?;
    ensure!(
        reply.status == status && reply.text.contains(text),
        "{call}: wanted {status} {text}, got {reply:?}"
    );
    Ok(())
}

/// Waits until one item of a list has all these texts.
async fn lists(api: &Api, path: &str, texts: &[&str]) {
    eventually(&format!("{texts:?} in {path}"), PATIENCE, || async {
        let items: Vec<_> = api.all(path).await?.iter().map(Value::to_string).collect();
        ensure!(
            items
                .iter()
                .any(|item| texts.iter().all(|text| item.contains(text))),
            "{items:?}"
        );
        Ok(())
    })
    .await;
}

/// Lets a client listen to the configuration, so that it can have a rollout.
async fn listener(node: &Node) -> Result<cluster_tests::Client> {
    let (client, md5) = (
        node.client().await?,
        &Api::of(node).get(CONFIGURATION).await?["md5"],
    );
    let key = json!({"group": "DEFAULT_GROUP", "dataId": "c.yaml", "md5": md5});
    let listening = crate::visibility::signed(node, json!({"listen": true, "configListenContexts": [key]}))?;
    client
        .send("ConfigBatchListenRequest", &listening)
        .await?
        .accepted()?;
    Ok(client)
}
