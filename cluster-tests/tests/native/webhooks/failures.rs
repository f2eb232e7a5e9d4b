//! Receivers that fail, and a sender that dies.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::{Cluster, Instance, Service, always, eventually};
use serde_json::{Value, json};

use super::receiver::{Received, Receiver, Response};
use super::{PATIENCE, add, listed, quick, start};
use crate::api::Api;

async fn leader(cluster: &Cluster) -> Result<usize> {
    let store = Api::of(cluster.running().next().context("no node")?)
        .get("store")
        .await?;
    let position = cluster
        .nodes()
        .iter()
        .position(|node| store["leader"] == node.address());
    position.context("no leader")
}

/// What a receiver has taken, without the repetition that one change of the leader may cause.
fn taken_once(receiver: &Receiver) -> Result<Vec<Received>> {
    let (mut requests, mut bodies) = (receiver.requests(), BTreeMap::new());
    for request in &requests {
        let first = bodies
            .entry(request.id().to_owned())
            .or_insert(request.body.clone());
        ensure!(*first == request.body, "one id for {first} and {}", request.body);
    }
    requests.retain(|request| request.is_taken);
    let n_taken = requests.len();
    requests.dedup_by(|next, first| next.id() == first.id());
    ensure!(
        n_taken <= requests.len() + 1,
        "{} repetitions",
        n_taken - requests.len()
    );
    Ok(requests)
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn all_events_and_the_last_state_arrive_although_receivers_fail_and_the_leader_dies() -> Result<()> {
    let (cluster, _) = start(quick(3).flag("--webhook-timeout", "20s")).await;
    let killed = cluster.node(leader(&cluster).await?);
    let survivor = cluster
        .nodes()
        .iter()
        .find(|node| node.address() != killed.address())
        .context("no node")?;
    let (api, http, client) = (Api::of(survivor), survivor.http(), survivor.client().await?);
    let elsewhere = Receiver::start(Response::status(200)).await?;
    let mut receivers = BTreeMap::new();
    for (name, response) in [
        ("good", Response::status(200)),
        ("failing", Response::status(500)),
        ("hanging", Response::Silence),
        ("flooding", Response::Flood),
        (
            "redirecting",
            Response::With(307, format!("Location: {}\r\n", elsewhere.url()), String::new()),
        ),
        (
            "limiting",
            Response::With(429, "Retry-After: 2\r\n".into(), String::new()),
        ),
    ] {
        let receiver = Receiver::start(response).await?;
        add(&api, name, json!({"url": receiver.url()})).await?;
        receivers.insert(name, receiver);
    }
    let (good, orders, memory) = (
        &receivers["good"],
        Service::new("orders"),
        survivor.resident_memory()?,
    );
    for step in 0..20 {
        if step == 10 {
            // The others have held up nothing, and one request hangs.
            good.takes("config.changed c9").await;
            receivers["limiting"].at_least(2).await;
            assert_eq!(receivers["hanging"].requests().len(), 1);
            receivers["hanging"].respond(Response::status(200));
        }
        http.eventually_publish("G", &format!("c{step}"), "text").await;
        if step == 10 {
            killed.kill();
        }
        let instance = Instance::at("10.0.0.1", 8000 + step);
        client.register(&orders, &instance).await?;
        client.query(&orders).await?.expect(&[instance.address()])?;
    }
    let down = format!("member.down {}", killed.address());
    assert_eq!(good.takes(&down).await["data"]["cause"], "nodeLost");
    let limited = receivers["limiting"].requests();
    assert!(limited[1].time - limited[0].time > Duration::from_millis(1990));

    for (name, receiver) in &receivers {
        receiver.respond(Response::status(200));
        api.put(&format!("webhook?name={name}"), json!({"enabled": true}))
            .await?;
    }
    killed.start();
    for (name, receiver) in &receivers {
        receiver.takes(&format!("member.up {}", killed.address())).await;
        let taken = taken_once(receiver).context(*name)?;
        let of_type = |kind: &'static str| {
            taken
                .iter()
                .filter(move |request| request.summary().starts_with(kind))
        };
        // A publication that is repeated during the election may take effect twice, with two versions.
        let mut changes = Vec::from_iter(of_type("config").map(|request| request.json()["data"].take()));
        assert!(
            changes
                .windows(2)
                .all(|pair| pair[0]["after"] != pair[1]["after"]),
            "{name}"
        );
        changes.dedup_by_key(|change| change["name"].clone());
        let names = Value::from_iter(changes.iter().map(|change| change["name"].clone()));
        assert_eq!(
            names,
            Value::from_iter((0..20).map(|step| format!("c{step}"))),
            "{name}"
        );
        let last = of_type("service").next_back().context("no service")?.json();
        assert_eq!(last["data"]["addresses"], json!(["10.0.0.1:8019"]), "{name}");
        assert_eq!(of_type("member").count(), 2, "{name}");
    }
    assert!(elsewhere.requests().is_empty());
    assert!(survivor.peak_memory()? < memory + (32 << 20));
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn without_a_quorum_nothing_is_sent() -> Result<()> {
    let (cluster, api) = start(quick(3)).await;
    let receiver = Receiver::start(Response::With(503, "Retry-After: 2\r\n".into(), String::new())).await?;
    add(
        &api,
        "a",
        json!({"url": receiver.url(), "filter": {"types": ["config.changed"]}}),
    )
    .await?;
    let leader = cluster.node(leader(&cluster).await?);
    leader.http().eventually_publish("G", "app", "text").await;
    listed(&Api::of(leader), "a", |webhook| webhook["failures"] != 0).await;
    let others = || {
        cluster
            .nodes()
            .iter()
            .filter(|node| node.address() != leader.address())
    };
    others().for_each(|node| node.freeze());
    receiver.respond(Response::status(200));
    always("no delivery", Duration::from_secs(3), || async {
        ensure!(receiver.requests().iter().all(|request| !request.is_taken));
        Ok(())
    })
    .await;
    others().for_each(|node| node.thaw());
    receiver.takes("config.changed app").await;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn events_that_are_too_old_are_dropped_and_counted_once() -> Result<()> {
    let (cluster, api) = start(
        quick(1)
            .flag("--webhook-life", "2s")
            .flag("--webhook-timeout", "1s"),
    )
    .await;
    let (receiver, http) = (Receiver::start(Response::Silence).await?, cluster.node(0).http());
    add(&api, "a", json!({"url": receiver.url()})).await?;
    for name in ["a", "b", "c"] {
        http.eventually_publish("G", name, "text").await;
    }
    let webhook = listed(&api, "a", |webhook| webhook["dropped"] == 3).await;
    assert_eq!(webhook["lastAttempt"]["error"], "no response within 1s");
    assert_eq!(http.metric("rollcall_webhooks_failing").await?, 1.0);
    receiver.respond(Response::status(200));
    api.put("webhook?name=a", json!({})).await?;
    assert_eq!(
        receiver.takes("events.dropped").await["data"],
        json!({"count": 3})
    );
    http.eventually_publish("G", "d", "text").await;
    receiver.takes("config.changed d").await;
    assert_eq!(
        receiver
            .requests()
            .iter()
            .filter(|request| request.is_taken)
            .count(),
        2
    );
    assert_eq!(http.metric("rollcall_webhook_events_dropped_total").await?, 3.0);
    Ok(())
}

#[tokio::test]
async fn status_410_disables_a_webhook_and_its_queue_outlasts_a_restart() -> Result<()> {
    let (cluster, api) = start(quick(1)).await;
    let (receiver, http) = (
        Receiver::start(Response::status(410)).await?,
        cluster.node(0).http(),
    );
    add(&api, "a", json!({"url": receiver.url()})).await?;
    http.eventually_publish("G", "before", "text").await;
    listed(&api, "a", |webhook| webhook["enabled"] == false).await;
    cluster.node(0).restart();
    cluster.ready().await;
    receiver.respond(Response::status(200));
    eventually("it is enabled", PATIENCE, || {
        api.put("webhook?name=a", json!({"enabled": true}))
    })
    .await;
    receiver.takes("config.changed before").await;
    let ids = Vec::from_iter(receiver.requests().iter().map(|request| request.id().to_owned()));
    assert_eq!(ids, [ids[0].as_str(); 2]);
    Ok(())
}
