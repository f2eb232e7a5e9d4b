//! A batch with several entries at one address, as Dubbo sends it for two protocols at one port.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{ClientOptions, Instance, List, Service, unique};
use hickory_proto::op::ResponseCode;
use serde_json::json;

use super::tools::{all_list, check_list, named, patch};
use crate::api::{Api, OPEN};
use crate::dns::queries::resolves;
use crate::dns::{dns_address, with_dns};

const IP: &str = "10.120.0.1";

/// The entry of one protocol.
pub(crate) fn entry(protocol: &str) -> Instance {
    Instance::at(IP, 20880).meta("protocol", protocol)
}

/// Checks that a list has exactly the entries of these protocols, which are sorted.
pub(crate) fn has_protocols(list: &List, wanted: &[&str]) -> Result<()> {
    let mut found: Vec<_> = list
        .hosts
        .iter()
        .filter_map(|host| host.metadata.get("protocol"))
        .collect();
    found.sort();
    ensure!(found == wanted, "{found:?}");
    Ok(())
}

#[tokio::test]
async fn each_entry_is_listed_at_all_nodes_and_an_override_holds_for_the_address() -> Result<()> {
    let cluster = OPEN.get().await;
    let service = Service::new("greeter").namespace(&unique("entries"));
    let (provider, subscriber) = (cluster.node(0).client().await?, cluster.node(1).client().await?);
    subscriber.subscribe(&service, "DEFAULT").await?;
    let all_get = async |wanted: &[&str], weight: f64| {
        let check = |list: &List| {
            ensure!(list.hosts.iter().all(|host| host.weight == weight), "{list:?}");
            has_protocols(list, wanted)
        };
        cluster.eventually_list(&service, SOON, check).await;
        subscriber.pushed(&service, SOON, check).await.map(drop)
    };
    provider
        .batch(&service, &["dubbo", "tri", "dubbo", "tri"].map(entry))
        .await?;
    all_get(&["dubbo", "tri"], 1.0).await?;
    // Only a further entry changes.
    provider.batch(&service, &["rest", "tri"].map(entry)).await?;
    all_get(&["rest", "tri"], 1.0).await?;

    let (api, path) = (
        Api::of(cluster.node(2)),
        format!("instances?{}&ip={IP}", named(&service)),
    );
    let events = format!("events?{}", named(&service));
    check_list(&Api::of(cluster.node(0)), &events, &["/kind"], &["up"]).await?;
    ensure!(patch(&api, &path, json!({"action": "weight", "weight": 3})).await?["touched"] == 1);
    all_get(&["rest", "tri"], 3.0).await?;
    all_list(&cluster, &path, &["/registered/metadata/protocol"], &["tri"]).await;
    provider.register(&service, &entry("tri")).await?;
    all_get(&["tri"], 3.0).await?;
    provider.batch(&service, &["dubbo", "tri"].map(entry)).await?;
    all_get(&["dubbo", "tri"], 3.0).await?;
    patch(&api, &path, json!({"action": "disable"})).await?;
    all_get(&[], 3.0).await
}

#[tokio::test]
async fn all_but_lists_count_the_address_once() -> Result<()> {
    let cluster = with_dns(1).start().await;
    let (node, service) = (cluster.node(0), Service::new("greeter"));
    let (http, provider) = (node.http(), node.client().await?);
    let sick = Instance {
        healthy: false,
        ..Instance::at("10.120.0.2", 20880)
    };
    provider
        .batch(&service, &[entry("dubbo"), entry("tri"), entry("rest"), sick])
        .await?;
    resolves(dns_address(node), "greeter.nacos.", ResponseCode::NoError, &[IP]).await;
    ensure!(http.metric("rollcall_instances").await? == 2.0);
    let targets = http.get_json("/nacos/prometheus").await?.to_string();
    ensure!(targets.matches(&format!("{IP}:20880")).count() == 1, "{targets}");
    let mut options = ClientOptions::default();
    options.setup["clientVersion"] = "Nacos-CSharp-Client:v1.3.10".into();
    has_protocols(
        &node.client_with(options).await?.query(&service).await?,
        &["rest"],
    )?;

    // One of two addresses is healthy, although three of four entries are.
    let threshold = "PUT /nacos/v1/ns/service?serviceName=greeter&protectThreshold=0.5";
    http.call(threshold).await?.ok()?;
    let list = provider.query(&service).await?;
    ensure!(list.json["reachProtectionThreshold"] == true, "{list:?}");
    has_protocols(&list, &["dubbo", "rest", "tri"])
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn entries_come_with_a_snapshot_as_orphans_and_from_the_disk() -> Result<()> {
    let builder = cluster_tests::Cluster::builder(2).flag("--drain-time", "0s");
    let graces = ["--orphan-gone", "--orphan-unreachable"];
    let cluster = graces
        .iter()
        .fold(builder, |builder, grace| builder.flag(grace, "10m"))
        .start()
        .await;
    let service = Service::new("greeter");
    let provider = cluster.node(0).client().await?;
    provider.batch(&service, &["dubbo", "tri"].map(entry)).await?;
    let restart = async |numbers: &[usize]| {
        let nodes = || numbers.iter().map(|n| cluster.node(*n));
        for node in nodes() {
            node.terminate();
            node.wait_exit(6 * SOON).await;
        }
        nodes().for_each(cluster_tests::Node::start);
        cluster.ready().await;
        for node in cluster.nodes() {
            has_protocols(&node.http().list(&service).await?, &["dubbo", "tri"])?;
        }
        anyhow::Ok(())
    };
    restart(&[1]).await?;
    cluster.node(0).restart();
    cluster.ready().await;
    has_protocols(&cluster.node(0).http().list(&service).await?, &["dubbo", "tri"])?;
    restart(&[0, 1]).await
}
