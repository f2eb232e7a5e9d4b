//! What applications, pipelines and people do to a cluster. No request is repeated, so each refusal fails the test.

use std::net::Ipv4Addr;
use std::ops::Range;

use anyhow::{Context, Result};
use cluster_tests::{Cluster, Http, Instance, Node, Service};
use futures_util::{StreamExt, TryStreamExt, stream};
use reqwest::Method;
use serde_json::{Value, json};

use crate::api::Api;

/// Number of requests that are under way together.
const PARALLEL: usize = 48;

/// A number from the environment, by which a run can be made smaller.
pub(super) fn size(variable: &str, default: u32) -> Result<u32> {
    std::env::var(variable).map_or(Ok(default), |text| text.parse().context(variable.to_owned()))
}

/// Does something for each number, at the running nodes in turn.
async fn spread(
    cluster: &Cluster,
    numbers: Range<u32>,
    work: impl AsyncFn(&Http, u32) -> Result<()>,
) -> Result<()> {
    let nodes: Vec<_> = cluster.running().map(Node::operator).collect();
    let all = stream::iter(numbers).map(|number| work(&nodes[number as usize % nodes.len()], number));
    all.buffer_unordered(PARALLEL).try_collect().await
}

fn pod(number: u32) -> Instance {
    Instance::at(&Ipv4Addr::from((10 << 24) + number).to_string(), 8080)
}

/// Each pod registers at a new address, is disabled by a script, and deregisters.
pub(super) async fn pods(cluster: &Cluster, numbers: Range<u32>) -> Result<()> {
    spread(cluster, numbers, async |http, number| {
        let service = Service::new(format!("application-{}", number % 200));
        let mut pod = pod(number);
        http.register(&service, &pod).await?.ok()?;
        pod.enabled = false;
        http.update(&service, &pod).await?.ok()?;
        http.deregister(&service, &pod).await?.ok()
    })
    .await
}

/// Each branch has a namespace for a while.
pub(super) async fn branches(cluster: &Cluster, numbers: Range<u32>) -> Result<()> {
    let api = Api::of(cluster.node(0));
    for number in numbers {
        let path = format!("namespace?namespace=branch-{number}");
        api.post(&path, json!({})).await?;
        api.delete(&path).await?;
    }
    Ok(())
}

/// Dubbo publishes about 5 KB for each of its interfaces at each start.
pub(super) async fn dubbo(cluster: &Cluster, numbers: Range<u32>, n_interfaces: u32) -> Result<()> {
    let methods: String = std::iter::repeat_with(fastrand::alphanumeric)
        .take(5_000)
        .collect();
    spread(cluster, numbers, async |http, number| {
        let (name, content) = (
            format!("Interface{}", number % n_interfaces),
            format!("{number} {methods}"),
        );
        http.send(http.publication("dubbo", &name, &content))
            .await?
            .with_status(200)
            .map(drop)
    })
    .await
}

/// The body that changes a configuration.
async fn change(api: &Api, name: &str, content: &str) -> Result<Value> {
    let present = api
        .call(Method::GET, &format!("configuration?name={name}"), None)
        .await?;
    let version = match present.status {
        404 => json!("0"),
        _ => present.json()?["version"].take(),
    };
    Ok(json!({"content": content, "baseVersion": version}))
}

/// One proposal is withdrawn, and another is left to expire.
pub(super) async fn proposals(api: &Api, round: u32) -> Result<()> {
    let propose = async |name: &str| {
        api.post(
            &format!("proposal?name={name}"),
            change(api, name, &round.to_string()).await?,
        )
        .await
    };
    propose("forgotten").await?;
    let proposal = propose("withdrawn").await?;
    let id = proposal["id"].as_str().context("no id")?;
    api.delete(&format!("proposal?name=withdrawn&id={id}"))
        .await
        .map(drop)
}

/// A change is rolled out to a listener, and promoted.
pub(super) async fn rollout(node: &Node, round: u32) -> Result<()> {
    let (api, client) = (Api::of(node), node.client().await?);
    api.put("configuration?name=orders", change(&api, "orders", "old").await?)
        .await?;
    let md5 = &api.get("configuration?name=orders").await?["md5"];
    let key = json!({"group": "DEFAULT_GROUP", "dataId": "orders", "md5": md5});
    let listening = crate::visibility::signed(node, json!({"listen": true, "configListenContexts": [key]}))?;
    client
        .send("ConfigBatchListenRequest", &listening)
        .await?
        .accepted()?;
    let started = api
        .post(
            "rollout?name=orders",
            change(&api, "orders", &round.to_string()).await?,
        )
        .await?;
    api.put(
        "rollout?name=orders",
        json!({"id": started["id"], "action": "promote"}),
    )
    .await
    .map(drop)
}

/// A password gets a new version, and the former one is destroyed.
pub(super) async fn rotation(api: &Api, round: u32) -> Result<()> {
    const SECRET: &str = "secret?name=db.yaml&secret=password";
    let added = api
        .post(SECRET, json!({"value": format!("password-{round}")}))
        .await?;
    let content = format!(
        "password: {}",
        added["reference"].as_str().context("no reference")?
    );
    api.put(
        "configuration?name=db.yaml",
        change(api, "db.yaml", &content).await?,
    )
    .await?;
    if let Some(version @ 2..) = added["version"].as_u64() {
        api.delete(&format!("{SECRET}&version={}", version - 1)).await?;
    }
    Ok(())
}
