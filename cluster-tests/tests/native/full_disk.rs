//! A node whose disk has no room: for the store, the journal, the disk snapshot, operator data and the audit log.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::rollcall;
use cluster_tests::{Cluster, Instance, Node, Service, eventually};
use futures_util::future::try_join_all;

use crate::api::Api;

/// A word in the path of each file of the data directory.
const ALL_FILES: &str = "/data/";

/// What the log says once for each kind of file, and when that is written again.
const FAILURES: [(&str, Option<&str>); 4] = [
    ("cannot write the log of the store", None),
    (
        "the event journal cannot be written",
        Some("the event journal is written again"),
    ),
    (
        "the copy of ephemeral instances cannot be written",
        Some("instances is written again"),
    ),
    (
        "cannot keep operator data on disk",
        Some("operator data are on disk again"),
    ),
];

/// Starts a node with a configuration, a persistent instance and a service of an operator.
async fn start() -> Result<Cluster> {
    let builder = Cluster::builder(1).disk(0).flag("--ephemeral-copy", "1s");
    let cluster = builder.flag("--gate-limit", "4s").start().await;
    let http = cluster.node(0).http();
    http.create_service(&Service::new("before"), true).await?;
    http.eventually_publish("G", "a", "old").await;
    let register = "POST /nacos/v1/ns/instance?serviceName=kept&ip=127.0.0.1&port=1&ephemeral=false";
    http.call(register).await?.ok()?;
    http.eventually_publish("G", "a", "last").await;
    Ok(cluster)
}

async fn logged(node: &Node, text: &str) {
    eventually(text, SOON, || async {
        ensure!(node.log().contains(text));
        Ok(())
    })
    .await;
}

async fn naming_works_and_the_store_says_why_not(node: &Node) -> Result<()> {
    let (http, service) = (node.http(), Service::new("meanwhile"));
    let create = "POST /nacos/v1/ns/service?serviceName=meanwhile&ephemeral=true";
    http.call(create)
        .await?
        .refused(500, "in effect, but not stored")?;
    http.register(&service, &Instance::at("10.0.0.1", 80).patient())
        .await?
        .ok()?;
    ensure!(http.list(&service).await?.hosts.len() == 1);
    let reply = http.send(http.publication("G", "b", "text")).await?;
    reply.refused(503, "No space left on device")
}

async fn has_persistent_data(node: &Node) -> Result<()> {
    let reply = node
        .http()
        .call("GET /nacos/v1/cs/configs?group=G&dataId=a")
        .await?;
    ensure!(reply.text == "last", "{reply:?}");
    ensure!(node.http().list(&Service::new("kept")).await?.hosts.len() == 1);
    Ok(())
}

/// Makes room, and checks that what has waited for it outlasts a crash.
async fn all_recovers(node: &Node) -> Result<()> {
    node.disk().make_room()?;
    node.http().eventually_publish("G", "c", "after").await;
    for again in FAILURES.iter().filter_map(|(_, again)| *again) {
        logged(node, again).await;
    }
    node.restart();
    node.ready().await;
    has_persistent_data(node).await?;
    ensure!(node.http().list(&Service::new("meanwhile")).await?.hosts.len() == 1);
    let api = Api::of(node);
    ensure!(!api.all("events?name=meanwhile&kind=up").await?.is_empty());
    ensure!(!api.all("audit?text=config/c").await?.is_empty());
    for name in ["before", "meanwhile"] {
        let call = format!("POST /nacos/v1/ns/service?serviceName={name}");
        node.http().call(&call).await?.refused(400, "already exists")?;
    }
    Ok(())
}

#[tokio::test]
async fn de_24_an_operator_setting_is_acknowledged_only_if_a_disk_or_another_member_has_it() -> Result<()> {
    let cluster = Cluster::builder(2)
        .disk(0)
        .flag("--gate-limit", "2s")
        .start()
        .await;
    let node = cluster.node(0);
    let add = async |id| rollcall(node, &["namespaces", "add", id]).await;
    node.disk().leave_no_room_for("operator-")?;
    add("shared").await?.ok()?;
    cluster.node(1).terminate();
    cluster.node(1).wait_exit(6 * SOON).await;
    add("lonely").await?.refused("in effect, but not stored")?;
    let provider = node.client().await?;
    provider
        .register(&Service::new("s"), &Instance::at("10.0.0.1", 80))
        .await?;
    rollcall(node, &["quarantine", "10.0.0.1"])
        .await?
        .refused("in effect, but not stored")?;
    let listed = async || rollcall(node, &["namespaces"]).await?.ok();
    ensure!(listed().await?.contains("lonely"));

    node.disk().make_room()?;
    add("stored").await?.ok()?;
    node.kill();
    node.start();
    node.ready().await;
    let listed = listed().await?;
    ensure!(
        ["shared", "lonely", "stored"]
            .iter()
            .all(|id| listed.contains(id)),
        "{listed}"
    );
    Ok(())
}

#[tokio::test]
async fn a_full_disk_is_told_once_naming_goes_on_and_all_recovers() -> Result<()> {
    let cluster = start().await?;
    let node = cluster.node(0);
    node.disk().leave_no_room_for(ALL_FILES)?;
    naming_works_and_the_store_says_why_not(node).await?;
    has_persistent_data(node).await?;
    logged(node, "cannot write to the audit log").await;
    for (failure, _) in FAILURES {
        logged(node, failure).await;
        let log = node.log();
        let lines: Vec<_> = log.lines().filter(|line| line.contains(failure)).collect();
        ensure!(
            matches!(lines[..], [line] if line.contains("No space left")),
            "{lines:#?}"
        );
    }
    all_recovers(node).await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_node_that_starts_on_a_full_disk_after_a_crash_serves_all_its_data() -> Result<()> {
    let cluster = start().await?;
    let node = cluster.node(0);
    // The log takes these writes and the state does not, so the start must apply them again. They do not fit into the 8 MiB of
    // the write buffer.
    node.disk().leave_no_room_for("state.redb")?;
    let (http, large) = (node.http(), "x".repeat(1 << 20));
    eventually("the state lacks a write", 3 * SOON, || async {
        try_join_all((0..16).map(|_| http.send(http.publication("G", "large", &large)))).await?;
        ensure!(http.metric("rollcall_replicated_log_bytes").await? > 12e6);
        ensure!(node.log().contains("cannot write the state of the store"));
        Ok(())
    })
    .await;
    node.kill();
    node.disk().leave_no_room_for(ALL_FILES)?;
    node.start();
    node.ready().await;
    has_persistent_data(node).await?;
    ensure!(node.log().contains("its last changes are kept in memory"));
    naming_works_and_the_store_says_why_not(node).await?;
    all_recovers(node).await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_node_that_lacks_the_room_to_open_its_files_serves_ephemeral_instances() -> Result<()> {
    let cluster = start().await?;
    let node = cluster.node(0);
    node.kill();
    node.disk().copy_on_write()?;
    node.disk().leave_no_room_for(ALL_FILES)?;
    node.start();
    node.ready().await;
    naming_works_and_the_store_says_why_not(node).await?;
    ensure!(!node.log().contains("move it away"));
    all_recovers(node).await
}
