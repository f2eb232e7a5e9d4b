//! Overrides with unset parts, beside the previous release.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Client, Cluster, Instance, Node, Service, binary, earlier_release, eventually};
use serde_json::json;

use super::tools::{all_list, lines, patch};
use crate::api::Api;

const PATH: &str = "instances?name=s";
const FIELDS: [&str; 2] = ["/state", "/effective/weight"];

async fn register(client: &Client, weight: f64, enabled: bool) -> Result<()> {
    let instance = Instance {
        enabled,
        ..Instance::at("10.47.9.1", 80).weight(weight)
    };
    client.register(&Service::new("s"), &instance).await
}

async fn act(node: &Node, body: serde_json::Value) -> Result<()> {
    patch(&Api::of(node), &format!("{PATH}&ip=10.47.9.1"), body)
        .await
        .map(drop)
}

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_member_that_goes_back_gets_filled_overrides_and_all_lists_agree() -> Result<()> {
    let cluster = Cluster::start(3).await;
    cluster.all_vote().await;
    let (node, old) = (cluster.node(0), cluster.node(2));
    let client = node.client().await?;
    register(&client, 5.0, true).await?;
    act(node, json!({"action": "disable"})).await?;
    register(&client, 6.0, true).await?;
    all_list(&cluster, PATH, &FIELDS, &["disabled 6.0"]).await;

    old.replace_program(&earlier_release::program()?, SOON * 6).await;
    all_list(&cluster, PATH, &FIELDS, &["disabled 6.0"]).await;
    register(&client, 7.0, true).await?;
    all_list(&cluster, PATH, &["/registered/weight"], &["7.0"]).await;
    cluster.equal(SOON * 3).await;
    eventually("one list at both releases", SOON, || async {
        let mut weights = Vec::new();
        for node in cluster.nodes() {
            weights.extend(lines(&Api::of(node).all(PATH).await?.into(), &FIELDS));
        }
        ensure!(
            weights.len() == 3 && weights.iter().all(|it| *it == weights[0]),
            "{weights:?}"
        );
        Ok(())
    })
    .await;

    // No action is refused, at either release, and each has the result of the previous one.
    for at in [node, old] {
        act(at, json!({"action": "enable"})).await?;
        all_list(&cluster, PATH, &["/state"], &["healthy"]).await;
        act(at, json!({"action": "weight", "weight": 2})).await?;
        all_list(&cluster, PATH, &FIELDS, &["healthy 2.0"]).await;
        register(&client, 7.0, false).await?;
        all_list(
            &cluster,
            PATH,
            &["/state", "/registered/enabled"],
            &["healthy false"],
        )
        .await;
        register(&client, 7.0, true).await?;
        all_list(&cluster, PATH, &["/registered/enabled"], &["true"]).await;
    }
    cluster.equal(SOON * 3).await;
    Ok(())
}

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_single_node_goes_back_with_its_overrides_and_forward_with_their_unset_parts() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let client = node.client().await?;
    register(&client, 5.0, true).await?;
    act(node, json!({"action": "disable"})).await?;
    act(node, json!({"action": "quarantine"})).await?;
    let earlier = earlier_release::program()?;
    for (program, weight) in [(earlier.as_path(), "5.0"), (binary::rollcall(), "6.0")] {
        node.replace_program(program, SOON * 6).await;
        node.ready().await;
        let client = node.client().await?;
        register(&client, 6.0, true).await?;
        all_list(&cluster, PATH, &FIELDS, &[&format!("quarantined {weight}")]).await;
        all_list(&cluster, PATH, &["/effective/enabled"], &["false"]).await;
    }
    Ok(())
}
