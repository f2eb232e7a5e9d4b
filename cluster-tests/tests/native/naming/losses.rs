//! What operators see of a service before it is too late: its losses, its readers, and since when an instance is as it is.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, Instance, Service, eventually};
use hickory_proto::op::ResponseCode;
use serde_json::json;

use super::tools::{all_list, check_list, lines};
use crate::api::Api;
use crate::cli::shell::Shell;
use crate::dns::queries::resolves;
use crate::dns::{dns_address, with_dns};

/// DI-5
#[tokio::test]
async fn status_and_a_metric_show_crashes_but_no_scale_down() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let (node, at) = (cluster.node(0), |port| Instance::at("10.47.6.1", port));
    let [crashed, looping, shrunk] = ["crashed", "looping", "shrunk"].map(Service::new);
    let (survivor, dying) = (node.client().await?, node.client().await?);
    for service in [&crashed, &looping, &shrunk] {
        survivor.register(service, &at(1)).await?;
    }
    for service in [&crashed, &shrunk] {
        dying.batch(service, &[2, 3, 4].map(at)).await?;
    }
    dying.batch(&shrunk, &[at(2)]).await?;
    dying.deregister(&shrunk, &at(2)).await?;
    let after_its_hook = |port| Instance {
        enabled: false,
        ..at(port)
    };
    dying.batch(&shrunk, &[5, 6].map(after_its_hook)).await?;
    drop(dying);
    for _ in 0..3 {
        node.client().await?.register(&looping, &at(2)).await?;
        cluster.eventually_listed(&looping, &[at(1).address()]).await;
    }
    eventually("the notes", SOON, || async {
        let overview = Api::of(node).get("overview").await?;
        let mut notes = lines(&overview["notes"], &["/subject/name", "/code", "/count"]);
        notes.retain(|note| !note.starts_with('-'));
        ensure!(
            notes == ["crashed mostInstancesLost 3", "looping instancesKeepEnding 3"],
            "{notes:?}"
        );
        Ok(())
    })
    .await;
    let shell = Shell::new()?.with("ROLLCALL_NODE", &node.address());
    shell
        .shows(
            "rollcall status --exit-code",
            &["crashed has lost most of its instances"],
        )
        .await?;
    let series =
        r#"rollcall_service_usable_instances{namespace_id="public",group="DEFAULT_GROUP",name="crashed"}"#;
    assert_eq!(node.http().metric(series).await?, 1.0);
    Ok(())
}

/// DI-4
#[tokio::test]
async fn readers_without_a_subscription_show_at_all_nodes() -> Result<()> {
    let cluster = with_dns(2).start().await;
    let (legacy, provider) = (Service::new("legacy"), cluster.node(0).client().await?);
    provider.register(&legacy, &Instance::at("10.47.7.1", 80)).await?;
    all_list(&cluster, "instances?name=legacy", &["/ip"], &["10.47.7.1"]).await;
    let shell = Shell::new()?.with("ROLLCALL_NODE", &cluster.node(0).address());
    shell
        .shows("rollcall subscribers legacy 2>&1", &["known since", ": none"])
        .await?;

    cluster.node(1).http().list(&legacy).await?;
    provider.query(&legacy).await?;
    resolves(
        dns_address(cluster.node(1)),
        "legacy.nacos.",
        ResponseCode::NoError,
        &["10.47.7.1"],
    )
    .await;
    let protocols = [
        "/reads/0/protocol",
        "/reads/1/protocol",
        "/reads/2/protocol",
        "/reads/2/ip",
    ];
    all_list(
        &cluster,
        "subscribers/reads?name=legacy",
        &protocols,
        &["http grpc dns 127.0.0.1"],
    )
    .await;
    shell
        .shows("rollcall subscribers legacy 2>&1", &["over dns from 127.0.0.1"])
        .await?;

    // The SDKs subscribe for a single read.
    let nightly = Service::new("nightly");
    provider
        .register(&nightly, &Instance::at("10.47.7.1", 80))
        .await?;
    cluster.node(0).client().await?.subscribe(&nightly, "").await?;
    all_list(
        &cluster,
        "subscribers/reads?name=nightly",
        &protocols[..1],
        &["grpc"],
    )
    .await;

    cluster.node(0).http().list(&Service::new("unknown")).await?;
    check_list(
        &Api::of(cluster.node(0)),
        "subscribers/reads?name=unknown",
        &[],
        &[],
    )
    .await
}

/// CO-32, DI-10
#[tokio::test]
async fn a_restarted_node_dates_a_failure_as_before_and_shows_no_time_that_it_does_not_know() -> Result<()> {
    let cluster = Cluster::start(1).await;
    cluster.all_vote().await;
    let (node, api) = (cluster.node(0), Api::of(cluster.node(0)));
    api.post("instance?name=db", json!({"ip": "127.0.0.1", "port": 1}))
        .await?;
    node.http()
        .register(&Service::new("web"), &Instance::at("10.47.8.1", 80).patient())
        .await?
        .ok()?;
    let of_db = async || {
        eventually("the failure", SOON * 3, || {
            check_list(&api, "instances?name=db", &["/state"], &["unhealthy"])
        })
        .await;
        let since = lines(&api.all("instances?name=db").await?.into(), &["/since"]).concat();
        anyhow::Ok(since.parse::<jiff::Timestamp>()?)
    };
    let before = of_db().await?;
    check_list(&api, "instances", &["/sinceIsUnknown"], &["-", "-"]).await?;
    node.terminate();
    node.wait_exit(SOON * 6).await;
    node.start();
    node.ready().await;
    let after = of_db().await?;
    ensure!(
        after.duration_since(before).abs().as_millis() < 10,
        "{before} has become {after}"
    );
    check_list(&api, "instances", &["/sinceIsUnknown"], &["-", "true"]).await
}
