//! No event holds up the others for good.

use anyhow::{Context, Result};
use cluster_tests::{Instance, Node, Service};
use reqwest::Method;
use serde_json::{Value, json};

use super::receiver::{Received, Receiver, Response};
use super::{add, listed, quick, start};

async fn refusing(texts: &'static [&'static str], status: u16) -> Result<Receiver> {
    Receiver::start(Response::If(texts, [status, 200].map(Response::status).into())).await
}

fn summaries(receiver: &Receiver) -> Vec<String> {
    receiver.requests().iter().map(Received::summary).collect()
}

async fn publish(node: &Node, names: &[&str]) {
    for name in names {
        node.http().eventually_publish("G", name, "text").await;
    }
}

#[tokio::test]
async fn a_refused_event_is_dropped_and_counted_and_so_is_a_refused_notice() -> Result<()> {
    let (cluster, api) = start(quick(1)).await;
    let (node, client) = (cluster.node(0), cluster.node(0).client().await?);
    let (orders, instance) = (Service::new("orders"), Instance::at("10.0.0.1", 80));
    client.register(&orders, &instance).await?;
    let picky = refusing(&["config.changed"], 400).await?;
    let strict = refusing(&["config.changed", "events.dropped"], 422).await?;
    for (name, receiver) in [("picky", &picky), ("strict", &strict)] {
        let filter = json!({"types": ["config.changed", "service.empty"]});
        add(&api, name, json!({"url": receiver.url(), "filter": filter})).await?;
    }
    publish(node, &["a", "b"]).await;
    client.deregister(&orders, &instance).await?;
    for (name, receiver) in [("picky", &picky), ("strict", &strict)] {
        receiver.takes("service.empty orders").await;
        let webhook = listed(&api, name, |webhook| webhook["queued"] == 0).await;
        assert_eq!([&webhook["dropped"], &webhook["failures"]], [2, 0]);
    }
    let (a, notice) = ("config.changed a", "events.dropped");
    assert_eq!(
        summaries(&picky),
        [
            a,
            a,
            a,
            notice,
            "config.changed b",
            notice,
            "service.empty orders"
        ]
    );
    assert_eq!(picky.takes(notice).await["data"]["count"], 1);
    assert_eq!(
        node.http()
            .metric("rollcall_webhook_events_dropped_total")
            .await?,
        4.0
    );
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_chat_gets_the_other_lines_without_the_one_that_it_refuses() -> Result<()> {
    let (cluster, api) = start(quick(1)).await;
    let chat = Receiver::start(Response::With(503, "Retry-After: 600\r\n".into(), String::new())).await?;
    add(&api, "a", json!({"url": chat.url(), "format": "dingtalk"})).await?;
    publish(cluster.node(0), &["forbiddenword", "harmless"]).await;
    listed(&api, "a", |webhook| {
        webhook["queued"] == 2 && webhook["failures"] == 1
    })
    .await;
    let bodies = [r#"{"errcode":430102}"#, r#"{"errcode":0}"#];
    chat.respond(Response::If(
        &["forbiddenword"],
        bodies.map(Response::body).into(),
    ));
    api.put("webhook?name=a", json!({"enabled": true})).await?;
    assert_eq!(
        listed(&api, "a", |webhook| webhook["queued"] == 0).await["dropped"],
        1
    );
    let last = chat.requests().pop().context("no request")?.body;
    assert!(
        last.contains("harmless was published") && last.contains("are lost: 1"),
        "{last}"
    );
    Ok(())
}

#[tokio::test]
async fn an_administrator_skips_the_event_at_which_a_receiver_fails() -> Result<()> {
    let (cluster, api) = start(quick(1)).await;
    let receiver = refusing(&["poison", "events.dropped"], 500).await?;
    add(&api, "a", json!({"url": receiver.url()})).await?;
    api.refused(Method::POST, "webhook/skip?name=a", None, 409, "conflict")
        .await?;
    publish(cluster.node(0), &["poison", "next"]).await;
    listed(&api, "a", |webhook| webhook["queued"] == 2).await;
    let first = receiver.at_least(1).await.remove(0);
    let skip = || api.post("webhook/skip?name=a", Value::Null);
    assert_eq!(
        skip().await?,
        json!({"eventId": first.id(), "eventType": "config.changed"})
    );
    assert_eq!(skip().await?["eventType"], "events.dropped");
    receiver.takes("config.changed next").await;
    listed(&api, "a", |webhook| {
        webhook["queued"] == 0 && webhook["dropped"] == 1
    })
    .await;
    Ok(())
}
