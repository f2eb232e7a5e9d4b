//! Clients that acknowledge pushes without `requestId`, as the Node SDK does over gRPC.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::connection::payload;
use cluster_tests::speed::deadline;
use cluster_tests::{Acks, Client, ClientOptions, Cluster, Instance, Node, Service, eventually};
use serde_json::{Value, json};
use tokio::time::Instant;

async fn connect(node: &Node) -> Result<Client> {
    node.client_with(ClientOptions::default().acks(Acks::DetectionOnly))
        .await
}

/// The body of the next push of this type.
async fn next(client: &Client, kind: &str) -> Result<Value> {
    let end = Instant::now() + deadline(SOON);
    loop {
        ensure!(Instant::now() < end, "no {kind} in time");
        let push = client.next_push(deadline(SOON)).await?;
        if push.kind == kind {
            return push.json();
        }
    }
}

#[tokio::test]
async fn it_counts_for_the_oldest_list() -> Result<()> {
    let cluster = Cluster::builder(1).flag("--push-timeout", "10m").start().await;
    let http = cluster.node(0).http();
    let client = connect(cluster.node(0)).await?;
    for name in ["older", "newer"] {
        client.subscribe(&Service::new(name), "").await?;
        next(&client, "NotifySubscriberRequest").await?;
    }
    for other in ["SetupAckResponse", "ConfigChangeNotifyResponse"] {
        client.send_up(payload(other, &json!({"resultCode": 200})))?;
    }
    for body in [
        json!({"resultCode": 200}),
        json!({"resultCode": 500, "requestId": ""}),
    ] {
        client.send_up(payload("NotifySubscriberResponse", &body))?;
    }
    let repeated = next(&client, "NotifySubscriberRequest").await?;
    assert_eq!(repeated["serviceInfo"]["name"], "newer");
    assert_eq!(http.metric("rollcall_pushes_acked_total").await?, 1.0);
    assert_eq!(http.metric("rollcall_pushes_failed_total").await?, 1.0);

    let service = Service::new("newer");
    for port in 1..=7 {
        client.send_up(payload("NotifySubscriberResponse", &json!({"resultCode": 200})))?;
        let instance = Instance::at("10.0.0.1", port);
        client.register(&service, &instance).await?;
        client
            .pushed_exactly(&service, &[instance.address().as_str()], SOON)
            .await?;
    }
    Ok(())
}

#[tokio::test]
async fn it_counts_for_a_configuration_also_after_a_message_that_got_none() -> Result<()> {
    const NOTIFICATION: &str = "ConfigChangeNotifyRequest";
    let cluster = Cluster::start(1).await;
    cluster.all_vote().await;
    let http = cluster.node(0).http();
    let client = connect(cluster.node(0)).await?;
    let key = json!({"dataId": "app", "group": "G", "tenant": "", "md5": ""});
    client.listen(&[key]).await?;
    http.eventually_publish("G", "app", "first").await;
    for _ in 0..2 {
        next(&client, NOTIFICATION).await?;
    }

    // A new change is told only when the former one is acknowledged. Until then, all messages are repetitions.
    http.eventually_publish("G", "app", "second").await;
    client.send_up(payload("ConfigChangeNotifyResponse", &json!({"resultCode": 200})))?;
    eventually("the second change is told", SOON, || async {
        let n_sent = http.metric("rollcall_configuration_messages_sent_total").await?;
        let n_repeated = http
            .metric("rollcall_configuration_messages_repeated_total")
            .await?;
        ensure!(
            n_sent - n_repeated == 2.0,
            "{n_repeated} of {n_sent} are repeated"
        );
        Ok(())
    })
    .await;
    Ok(())
}
