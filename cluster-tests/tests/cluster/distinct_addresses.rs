//! One address in several clusters, at which the C# SDK would throw.

use std::net::Ipv4Addr;

use anyhow::Result;
use cluster_tests::cluster::SOON;
use cluster_tests::udp::UdpReceiver;
use cluster_tests::wait::subscriptions_settled;
use cluster_tests::{ClientOptions, Cluster, Instance, Service};

const CSHARP: &str = "Nacos-CSharp-Client:v1.3.10";
const REPEATED: &str = "10.0.0.1:80";
const OTHER: &str = "10.0.0.1:81";

#[tokio::test]
async fn only_csharp_gets_each_address_once_over_every_protocol() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let http = node.http();
    let service = Service::new("orders");
    let in_cluster = |name: &str| Instance::at("10.0.0.1", 80).cluster(name).patient();
    let unhealthy = Instance {
        healthy: false,
        ..in_cluster("A")
    };
    for instance in [
        unhealthy,
        in_cluster("B").weight(0.0),
        in_cluster("C"),
        in_cluster("D"),
    ] {
        http.register(&service, &instance).await?.ok()?;
    }
    let mut options = ClientOptions::default();
    options.setup["clientVersion"] = CSHARP.into();
    let csharp = node.client_with(options).await?;
    for (asked, kept) in [("", "C"), ("A,B", "B"), ("A", "A"), ("D", "D")] {
        let list = csharp.query_with(&service, asked, false).await?;
        list.expect(&[REPEATED])?;
        list.in_cluster(REPEATED, kept)?;
    }

    let java = node.client().await?;
    let csharp_udp = UdpReceiver::open_as(Ipv4Addr::LOCALHOST.into(), CSHARP).await?;
    let java_udp = UdpReceiver::open().await?;
    csharp.subscribe(&service, "").await?.expect(&[REPEATED])?;
    java.subscribe(&service, "").await?.expect(&[REPEATED; 4])?;
    csharp_udp.poll(node, &service, "").await?.expect(&[REPEATED])?;
    java_udp.poll(node, &service, "").await?.expect(&[REPEATED; 4])?;
    http.with_agent(CSHARP)
        .list_with(&service, &[("udpPort", "0")])
        .await?
        .expect(&[REPEATED])?;

    // One fan-out then serves all, so they could share a datagram.
    subscriptions_settled().await;
    http.register(&service, &Instance::at("10.0.0.1", 81).patient())
        .await?
        .ok()?;
    let all = [REPEATED, REPEATED, REPEATED, REPEATED, OTHER];
    csharp.pushed_exactly(&service, &[REPEATED, OTHER], SOON).await?;
    java.pushed_exactly(&service, &all, SOON).await?;
    csharp_udp.pushed(&service, &[REPEATED, OTHER], SOON).await?;
    java_udp.pushed(&service, &all, SOON).await?;
    Ok(())
}
