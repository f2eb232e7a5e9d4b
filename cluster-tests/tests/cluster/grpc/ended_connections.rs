//! Honest clients keep their connections and instances. When a node ends a connection, it says why.

use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::http2_frames::frame;
use cluster_tests::{Acks, ClientOptions, Cluster, Instance, Node, Service, always, eventually};
use serde_json::json;

use super::raw_call::UNARY;
use super::raw_connection::{DATA, OF_SETUP, RawConnection, message};

const ENDED: &str = "rollcall_connections_ended_total";

fn instance() -> Instance {
    Instance::at("10.61.0.1", 80)
}

/// A raw connection answers no detection request, so a node would close it during a slow test.
async fn without_idle_timeout() -> Cluster {
    let builder = Cluster::builder(1).flag("--detect-after", "10m");
    builder.flag("--drop-after", "11m").start().await
}

async fn is_listed(node: &Node, service: &Service) -> Result<()> {
    node.http().list(service).await?.expect(&[instance().address()])
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn the_instance_of_a_closed_connection_waits_for_no_timeout() -> Result<()> {
    let cluster = Cluster::builder(1)
        .flag("--drop-after", "10m")
        .flag("--orphan-gone", "10m")
        .flag("--orphan-unreachable", "10m")
        .flag("--busy-after", "0s")
        .start()
        .await;
    let service = Service::unique("closed");
    let client = cluster.node(0).client().await?;
    client.register(&service, &instance()).await?;
    is_listed(cluster.node(0), &service).await?;
    drop(client);
    cluster.eventually_listed(&service, &[""; 0]).await;
    Ok(())
}

/// The frames wait in the kernel, and arrive at once.
async fn during_a_pause(node: &Node, connection: &mut RawConnection, frames: &[u8]) -> Result<()> {
    node.freeze();
    let written = connection.write(frames).await;
    node.thaw();
    written?;
    connection.goes_on().await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_client_may_cancel_all_its_calls_again_and_again() -> Result<()> {
    let (cluster, service) = (without_idle_timeout().await, Service::unique("cancelling"));
    let node = cluster.node(0);
    let mut client = RawConnection::provider(node, &service, &instance()).await?;
    for n_calls in [21, 255, 2_000, 2_000] {
        let calls = client.cancelled_calls(n_calls);
        during_a_pause(node, &mut client, &calls).await?;
    }
    // Together more than one burst may have.
    for _ in 0..100 {
        let calls = client.cancelled_calls(255);
        client.write(&calls).await?;
        client.goes_on().await?;
        is_listed(node, &service).await?;
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    assert_eq!(node.http().metric(ENDED).await?, 0.0);
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn the_peer_port_takes_cancelled_calls_and_ends_a_flood_of_them() -> Result<()> {
    let cluster = Cluster::start(2).await;
    let node = cluster.node(0);
    let mut member = RawConnection::open(node.peer_address()).await?;
    let calls = member.cancelled_calls(1_000);
    during_a_pause(node, &mut member, &calls).await?;
    let flood = member.cancelled_calls(100_000);
    ensure!(member.write(&flood).await.and(member.goes_on().await).is_err());
    has_ended_one(node, "flood").await;
    Ok(())
}

/// A client may begin more calls than it may have open, before it has read the node's settings.
#[tokio::test]
async fn refused_calls_do_not_add_up_over_the_life_of_a_connection() -> Result<()> {
    let (cluster, service) = (without_idle_timeout().await, Service::unique("refused"));
    let node = cluster.node(0);
    let mut client = RawConnection::provider(node, &service, &instance()).await?;
    for _ in 0..10 {
        let calls: Vec<_> = (0..255).flat_map(|_| client.head(UNARY).1).collect();
        client.write(&calls).await?;
        client.goes_on().await?;
    }
    is_listed(node, &service).await
}

#[tokio::test]
async fn thousands_of_acknowledgements_may_arrive_at_once() -> Result<()> {
    let (cluster, service) = (without_idle_timeout().await, Service::unique("acknowledging"));
    let node = cluster.node(0);
    let mut client = RawConnection::provider(node, &service, &instance()).await?;
    let ack = message(
        OF_SETUP,
        0,
        "NotifySubscriberResponse",
        &json!({"requestId": "0"}),
    );
    during_a_pause(node, &mut client, &ack.repeat(6_000)).await?;
    is_listed(node, &service).await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_push_may_wait_for_each_subscription_of_a_slow_reader() -> Result<()> {
    let cluster = Cluster::builder(1)
        .flag("--queue-length", "16")
        .flag("--push-timeout", "60s")
        .start()
        .await;
    let (node, service) = (cluster.node(0), Service::unique("reading"));
    let client = node.client_with(ClientOptions::default().unreading()).await?;
    client.register(&service, &instance()).await?;
    for _ in 0..400 {
        client
            .subscribe(&Service::unique(&"long".repeat(100)), "")
            .await?;
    }
    eventually("pushes wait", SOON, || async {
        ensure!(node.http().metric("rollcall_messages_waiting_most").await? > 50.0);
        Ok(())
    })
    .await;
    client.query(&service).await?.expect(&[instance().address()])
}

/// Waits until the log and the metric have the end of one connection for this reason.
async fn has_ended_one(node: &Node, reason: &str) {
    eventually(&format!("the node tells of {reason}"), SOON, || async {
        let metric = format!("{ENDED}{{reason=\"{reason}\"}}");
        ensure!(node.http().metric(&metric).await? == 1.0);
        let tells = |line: &str| line.contains("the node ends a connection") && line.contains(reason);
        ensure!(node.log().lines().any(tells));
        Ok(())
    })
    .await;
}

#[cfg(feature = "full")]
#[tokio::test]
async fn the_log_a_metric_and_why_tell_of_connections_that_the_node_has_ended() -> Result<()> {
    let cluster = Cluster::builder(1)
        .flag("--detect-after", "2s")
        .flag("--drop-after", "6s")
        .start()
        .await;
    let node = cluster.node(0);
    let silent = node
        .client_with(ClientOptions::default().acks(Acks::None))
        .await?;
    silent.register(&Service::new("silent"), &instance()).await?;
    let mut broken = RawConnection::provider(node, &Service::new("protocol"), &instance()).await?;
    broken.write(&frame(DATA, 0, 0, b"on no stream")).await?;
    let mut flooding = RawConnection::provider(node, &Service::new("flood"), &instance()).await?;
    // The node answers each of these with a reset, because the stream has ended.
    let flood = frame(DATA, 0, OF_SETUP + 2, b"late").repeat(100_000);
    ensure!(
        flooding
            .write(&flood)
            .await
            .and(flooding.goes_on().await)
            .is_err()
    );

    for (reason, cause) in [
        ("protocol", "cutOff"),
        ("flood", "cutOff"),
        ("silent", "connectionSilent"),
    ] {
        has_ended_one(node, reason).await;
        eventually("why has the cause", SOON, || async {
            let why = node
                .operator()
                .get_json(&format!("/rollcall/v1/why?name={reason}"))
                .await?;
            ensure!(
                why["items"][0]["state"] == "gone" && why["items"][0]["cause"] == cause,
                "{why}"
            );
            Ok(())
        })
        .await;
    }
    assert_eq!(node.http().metric(ENDED).await?, 3.0);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_python_client_that_reconnects_twice_in_a_row_stays_listed() -> Result<()> {
    let (cluster, service) = (Cluster::start(2).await, Service::unique("twice"));
    let mut python = ClientOptions::default();
    python.setup["clientVersion"] = json!("Nacos-Python-Client:v3.2.0");
    let first = cluster.node(0).client_with(python.clone()).await?;
    first.register(&service, &instance()).await?;
    cluster.eventually_listed(&service, &[instance().address()]).await;
    let second = cluster.node(1).client_with(python.clone()).await?;
    second.register(&service, &instance()).await?;
    cluster.equal(SOON).await;
    drop((first, second));
    let third = cluster.node(0).client_with(python).await?;
    always("the instance is listed", Duration::from_secs(1), || async {
        is_listed(cluster.node(0), &service).await?;
        is_listed(cluster.node(1), &service).await
    })
    .await;
    third.deregister(&service, &instance()).await?;
    cluster.eventually_listed(&service, &[] as &[&str]).await;
    Ok(())
}
