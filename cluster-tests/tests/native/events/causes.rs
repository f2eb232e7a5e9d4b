//! Real clients provoke each cause at one node, and another node explains it, also after all nodes have restarted.

use anyhow::{Result, ensure};
use cluster_tests::client::{Acks, ClientOptions};
use cluster_tests::{Client, Cluster, Instance, LinkState, Service, eventually};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::{IN_TIME, eventually_told, stop, told};
use crate::api::Api;

/// The node at which clients act, and the one that is asked.
const HERE: usize = 0;
const ASKED: usize = 2;

/// The service of a case has its name, and one instance.
fn case(name: &str) -> (Service, Instance) {
    (Service::new(name), Instance::at("10.0.0.7", 80))
}

/// Waits until `why` gives the instance of a case this state and cause, and returns its explanation.
async fn explained(cluster: &Cluster, name: &str, state: &str, cause: &str) -> Value {
    eventually(
        &format!("{name} is {state} because of {cause}"),
        IN_TIME,
        || async {
            let why = Api::of(cluster.node(ASKED))
                .get(&format!("why?name={name}"))
                .await?;
            let item = &why["items"][0];
            ensure!(
                why["total"] == 1
                    && item["state"] == state
                    && item["cause"] == cause
                    && item["since"].is_string(),
                "{why}"
            );
            Ok(item.clone())
        },
    )
    .await
}

async fn registered(cluster: &Cluster, name: &str, options: ClientOptions) -> Result<Client> {
    let (client, (service, instance)) = (cluster.node(HERE).client_with(options).await?, case(name));
    client.register(&service, &instance).await?;
    Ok(client)
}

async fn connections(cluster: &Cluster) -> Result<()> {
    let _silent = registered(cluster, "silent", ClientOptions::default().acks(Acks::None)).await?;
    let client = registered(cluster, "deregistered", ClientOptions::default()).await?;
    let up = explained(cluster, "deregistered", "up", "registered").await;
    ensure!(
        up["node"] == cluster.node(HERE).address() && up["by"]["ip"].is_string(),
        "{up}"
    );
    let (service, instance) = case("deregistered");
    client.deregister(&service, &instance).await?;
    ensure!(explained(cluster, "deregistered", "gone", "deregistered").await["by"] == up["by"]);
    drop(registered(cluster, "closed", ClientOptions::default()).await?);
    explained(cluster, "closed", "gone", "connectionClosed").await;
    explained(cluster, "silent", "gone", "connectionSilent").await;
    Ok(())
}

async fn heartbeats(cluster: &Cluster) -> Result<()> {
    let http = cluster.node(HERE).http();
    let (stopped, instance) = case("stopped");
    http.register(&stopped, &instance.beat_times(100, 300, 1000))
        .await?
        .ok()?;
    let (resumed, instance) = case("resumed");
    let instance = instance.beat_times(100, 300, 3_600_000);
    http.register(&resumed, &instance).await?.ok()?;
    explained(cluster, "resumed", "unhealthy", "beatsStopped").await;
    http.light_beat(&resumed, &instance).await?;
    let expected = [
        "serviceEmpty/beatsStopped",
        "serviceRecovered/beatsResumed",
        "serviceEmpty/beatsStopped",
    ];
    let query = "name=resumed&kind=serviceEmpty&kind=serviceRecovered";
    eventually_told(&Api::of(cluster.node(ASKED)), query, &expected).await;
    explained(cluster, "stopped", "gone", "beatsStopped").await;
    Ok(())
}

async fn probes(cluster: &Cluster) -> Result<()> {
    let (http, listener) = (cluster.node(HERE).http(), TcpListener::bind("127.0.0.1:0").await?);
    let port = listener.local_addr()?.port();
    let path = format!("/nacos/v1/ns/instance?serviceName=probed&ip=127.0.0.1&port={port}&ephemeral=false");
    http.call(&format!("POST {path}&healthy=false")).await?.ok()?;
    explained(cluster, "probed", "up", "probe").await;
    http.call(&format!("DELETE {path}")).await?.ok()?;
    explained(cluster, "probed", "gone", "deregistered").await;
    let why = Api::of(cluster.node(HERE)).get("why?name=probed").await?;
    ensure!(why["items"][0]["by"]["ip"].is_string(), "{why}");
    Ok(())
}

async fn operators(cluster: &Cluster) -> Result<()> {
    let http = cluster.node(HERE).http();
    // The author travels with the write to the owner, and from there to the node that is asked.
    let (forwarded, instance) = (
        cluster.service_owned_by(1, "weightless").await?,
        case("").1.patient(),
    );
    http.register(&forwarded, &instance).await?.ok()?;
    http.update(&forwarded, &instance.clone().weight(0.0))
        .await?
        .ok()?;
    let item = explained(cluster, &forwarded.name, "weightless", "operator").await;
    ensure!(
        item["by"]["ip"].is_string() && item["node"] == cluster.node(1).address(),
        "{item}"
    );

    for name in ["disabled", "quarantined", "expired"] {
        http.register(&Service::new(name), &instance).await?.ok()?;
    }
    let row = "ip=10.0.0.7&port=80&serviceName";
    http.call(&format!("PUT /nacos/v1/ns/instance?{row}=disabled&enabled=false"))
        .await?
        .ok()?;
    for rest in ["quarantined&seconds=3600&reason=disk", "expired&seconds=1"] {
        let set = cluster
            .node(HERE)
            .operator()
            .request(Method::POST, &format!("/rollcall/quarantine?{row}={rest}"));
        http.send(set).await?.ok()?;
    }
    explained(cluster, "disabled", "disabled", "operator").await;
    let item = explained(cluster, "quarantined", "quarantined", "operator").await;
    ensure!(
        item["reason"] == "disk" && item["until"].is_string() && item["by"]["ip"].is_string(),
        "{item}"
    );
    explained(cluster, "expired", "up", "expired").await;
    Ok(())
}

/// A client outlasts the time in which its node is cut off.
async fn partition(cluster: &Cluster) -> Result<()> {
    let repaired = registered(cluster, "repaired", ClientOptions::default()).await?;
    explained(cluster, "repaired", "up", "registered").await;
    cluster.links().set_around(HERE, LinkState::Cut);
    explained(cluster, "repaired", "gone", "nodeLost").await;
    cluster.links().heal();
    explained(cluster, "repaired", "up", "repair").await;
    let page = Api::of(cluster.node(ASKED))
        .get("events?kind=memberDown&kind=memberUp")
        .await?;
    let subject = json!({"type": "member", "address": cluster.node(HERE).address()});
    let mut events = page["items"].as_array().into_iter().flatten();
    ensure!(
        events.any(|event| event["subject"] == subject && event["cause"] == "nodeLost"),
        "{page}"
    );
    let (service, instance) = case("repaired");
    repaired.deregister(&service, &instance).await?;
    explained(cluster, "repaired", "gone", "deregistered").await;
    Ok(())
}

/// A node dies, and its client knows no other one.
async fn loss(cluster: &Cluster) -> Result<()> {
    let _client = registered(cluster, "lost", ClientOptions::default()).await?;
    cluster
        .eventually_listed(&Service::new("lost"), &["10.0.0.7:80"])
        .await;
    cluster.node(HERE).kill();
    let item = explained(cluster, "lost", "gone", "nodeLost").await;
    ensure!(item["node"] == cluster.node(HERE).address(), "{item}");
    let down = ["down/nodeLost"];
    eventually_told(&Api::of(cluster.node(1)), "name=lost&kind=down", &down).await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_node_explains_each_cause_also_after_all_nodes_have_restarted() -> Result<()> {
    let cluster = Cluster::builder(3)
        .proxied()
        .flag("--detect-after", "1s")
        .flag("--drop-after", "5s")
        .flag("--orphan-gone", "2s")
        .flag("--orphan-unreachable", "2s")
        .flag("--drain-time", "200ms")
        .start()
        .await;
    cluster.all_vote().await;
    tokio::try_join!(
        connections(&cluster),
        heartbeats(&cluster),
        probes(&cluster),
        operators(&cluster)
    )?;
    partition(&cluster).await?;
    loss(&cluster).await?;

    futures_util::future::try_join_all(cluster.running().map(stop)).await?;
    cluster.nodes().iter().for_each(|node| node.start());
    cluster.ready().await;
    for (name, state, cause, between) in [
        ("deregistered", "gone", "deregistered", &["down/deregistered"][..]),
        ("closed", "gone", "connectionClosed", &["down/connectionClosed"]),
        ("silent", "gone", "connectionSilent", &["down/connectionSilent"]),
        ("lost", "gone", "nodeLost", &["down/nodeLost"]),
        (
            "probed",
            "gone",
            "deregistered",
            &["healthy/probe", "down/deregistered"],
        ),
        (
            "resumed",
            "unhealthy",
            "beatsStopped",
            &[
                "unhealthy/beatsStopped",
                "healthy/beatsResumed",
                "unhealthy/beatsStopped",
            ],
        ),
        (
            "disabled",
            "disabled",
            "operator",
            &["override/operator", "changed/operator"],
        ),
        (
            "quarantined",
            "quarantined",
            "operator",
            &["override/operator", "changed/operator"],
        ),
        (
            "expired",
            "up",
            "expired",
            &[
                "override/operator",
                "changed/operator",
                "override/expired",
                "changed/expired",
            ],
        ),
        (
            "repaired",
            "gone",
            "deregistered",
            &["down/nodeLost", "up/repair", "down/deregistered"],
        ),
    ] {
        let item = explained(&cluster, name, state, cause).await;
        ensure!(
            told(&item["events"]) == [&["up/registered"], between].concat(),
            "{item}"
        );
    }
    explained(&cluster, "stopped", "gone", "beatsStopped").await;
    let why = Api::of(cluster.node(1)).get("why?ip=10.0.0.7&port=80").await?;
    ensure!(why["total"] == 11 && why["items"][10]["state"] == "up", "{why}");
    let mut services = why["services"].as_array().into_iter().flatten();
    ensure!(
        services.any(|s| s["service"]["name"] == "closed" && s["usable"] == 0),
        "{why}"
    );
    Ok(())
}
