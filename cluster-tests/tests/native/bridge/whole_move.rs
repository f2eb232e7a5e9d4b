//! A move from the start to the end of a bridge, while a node on each side dies.

use anyhow::{Context, Result, ensure};
use cluster_tests::client::merged;
use cluster_tests::command_line::rollcall;
use cluster_tests::{Client, Cluster, Instance, Node, Service, eventually};
use serde_json::json;

use super::fake_nacos::FakeNacos;
use super::{GROUP, PATIENCE, becomes, both_sides, finds, publish, start};
use crate::api::Api;

const BOTH: [&str; 2] = ["127.0.0.1:1", "127.0.0.1:2"];

async fn verdict_is(node: &Node, code: i32, answer: &str) -> Result<()> {
    let printed = rollcall(node, &["bridge", "status", "--services"]).await?;
    let last = printed.output.lines().last().unwrap_or_default();
    ensure!(
        printed.code == code && last.starts_with(&format!("Can Nacos be switched off? {answer}")),
        "{printed:?}"
    );
    Ok(())
}

/// The leader of the store, and another node.
async fn leader_and_other(cluster: &Cluster) -> Result<(&Node, &Node)> {
    let store = Api::of(cluster.node(0)).get("store").await?;
    let at = cluster
        .nodes()
        .iter()
        .position(|node| store["leader"] == node.address())
        .context("no leader")?;
    Ok((cluster.node(at), cluster.node((at + 1) % 3)))
}

#[tokio::test]
async fn callers_on_both_sides_see_all_providers_until_nacos_can_go() -> Result<()> {
    let (mut nacos, cluster) = both_sides(3).await?;
    let ((leader, node), orders) = (leader_and_other(&cluster).await?, Service::new("orders"));
    let persistent = [(3, true), (4, false)].map(|(port, enabled)| {
        merged(
            Instance::at("127.0.0.1", port).to_json(),
            json!({"ephemeral": false, "enabled": enabled}),
        )
    });
    nacos
        .data()
        .stored
        .persistent
        .insert("database".into(), persistent.into());
    nacos.data().publish("a", "first");
    let (old, moved) = (
        Client::connect(nacos.grpc_address(1)).await?,
        node.client().await?,
    );
    old.batch(&orders, &[Instance::at("127.0.0.1", 1)]).await?;
    moved.register(&orders, &Instance::at("127.0.0.1", 2)).await?;
    start(node, &nacos).await?;
    cluster.eventually_listed(&orders, &BOTH).await;
    for caller in [&old, &moved] {
        caller.subscribe(&orders, "").await?.expect(&BOTH)?;
    }
    let busy = ["clients", "instances", "disabledInstances"];
    let progress =
        json!([{"name": "cluster-tests", "atNacos": 1, "atRollcall": 1, "addresses": ["127.0.0.1"]}]);
    assert_eq!(finds(node, &busy).await["applications"], progress);
    verdict_is(node, 1, "no").await?;
    rollcall(node, &["bridge", "finish"])
        .await?
        .refused("Clients still use Nacos")?;

    nacos.kill(0).await;
    publish(node, "a", "second").await?.with_status(200)?;
    verdict_is(node, 2, "unknown").await?;
    nacos.start_node(0).await?;
    finds(node, &busy).await;
    leader.kill();
    nacos.data().publish("a", "third");
    becomes(node, "a", "third").await;
    leader.start();
    finds(node, &busy).await;
    for caller in [&old, &moved] {
        for push in caller
            .take_pushes()
            .await
            .iter()
            .filter(|push| push.kind == "NotifySubscriberRequest")
        {
            push.list()?.expect(&BOTH)?;
        }
        caller.query(&orders).await?.expect(&BOTH)?;
    }

    drop(old);
    eventually("the end of the old provider", PATIENCE, || async {
        moved.query(&orders).await?.expect(&BOTH[1..])
    })
    .await;
    finish(node, &nacos).await?;
    cluster
        .eventually_listed(&Service::new("database"), &["127.0.0.1:3"])
        .await;
    Ok(())
}

async fn finish(node: &Node, nacos: &FakeNacos) -> Result<()> {
    nacos.data().gray.insert("a".into());
    nacos.data().poller = Some("127.0.0.9");
    finds(node, &["clients", "grayReleases", "disabledInstances"]).await;
    nacos.data().gray.clear();
    nacos.data().poller = None;
    finds(node, &["disabledInstances"]).await;
    nacos.data().stored.thresholds.insert("database".into(), 0.3);
    nacos
        .data()
        .stored
        .checks
        .insert("database".into(), json!({"type": "NONE"}));
    finds(node, &["disabledInstances", "settingsDiffer"]).await;
    eventually("the verdict", PATIENCE, || verdict_is(node, 0, "yes")).await;

    nacos
        .data()
        .stored
        .configurations
        .get_mut("a")
        .context("no configuration")?["desc"] = "without a push".into();
    // Only the next list brings it, so the sides differ at first.
    nacos.data().publish("b", "on its way");
    let printed = rollcall(node, &["bridge", "finish"]).await?.ok()?;
    becomes(node, "b", "on its way").await;
    ensure!(printed.contains("2 persistent instances"), "{printed}");
    ensure!(
        Api::of(node)
            .get("configuration?name=a")
            .await?
            .to_string()
            .contains("without a push")
    );
    let service = node
        .http()
        .get_json("/nacos/v1/ns/service?serviceName=database")
        .await?;
    ensure!(
        service["protectThreshold"] == 0.3 && service["clusters"][0]["healthChecker"]["type"] == "NONE",
        "{service}"
    );
    eventually("no trace of the bridge", PATIENCE, || async {
        let rows = Api::of(node).all("instances?name=database").await?;
        ensure!(
            rows.len() == 2 && rows.iter().all(|row| row["mirrored"] != true),
            "{rows:?}"
        );
        ensure!(nacos.data().sessions.is_empty());
        let why = rollcall(node, &["why", "127.0.0.1:3"]).await?;
        ensure!(!why.output.contains("registered at Nacos"), "{why:?}");
        Ok(())
    })
    .await;
    node.http().eventually_publish(GROUP, "a", "only here").await;
    assert_eq!(nacos.data().content("a").as_deref(), Some("third"));
    Ok(())
}
