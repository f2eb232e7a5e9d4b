//! Nodes start while they cannot reach the others: packets are lost, names lead astray, or the list has not arrived.

use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::rollcall;
use cluster_tests::{Cluster, Instance, LinkState, Node, Service, always, eventually};
use reqwest::Method;

use crate::power_loss::{all_list, copied, copy_of, lose_power, register};

const UNCONFIRMED: &str = "rollcall_lists_unconfirmed";
/// Longer than the grace of orphans in these tests.
const BEYOND_THE_GRACE: Duration = Duration::from_secs(9);

async fn three_with_short_times() -> Cluster {
    let builder = Cluster::builder(3).proxied().flag("--gate-limit", "2s");
    let builder = builder
        .flag("--orphan-unreachable", "6s")
        .flag("--orphan-gone", "6s");
    builder.flag("--orphan-slow-extra", "0s").start().await
}

fn drop_all_packets(cluster: &Cluster) {
    (0..3).for_each(|node| cluster.links().set_around(node, LinkState::Paused));
}

async fn logs(node: &Node, text: &str) {
    eventually(text, SOON * 2, || async {
        ensure!(node.log().contains(text), "it is not in the log");
        Ok(())
    })
    .await;
}

#[cfg(feature = "full")]
#[tokio::test(flavor = "multi_thread")]
async fn nodes_that_reach_nobody_serve_their_snapshots_until_they_do() -> Result<()> {
    let cluster = three_with_short_times().await;
    let fleet = register(&cluster).await?;
    copied(&cluster).await;
    drop_all_packets(&cluster);
    lose_power(&cluster);
    all_list(cluster.nodes(), &fleet.service, &fleet.all).await?;
    // The others cannot know that this client is back.
    let client = cluster.node(1).client().await?;
    client.register(&fleet.service, &fleet.returning).await?;
    always("no instance expires", BEYOND_THE_GRACE, || {
        all_list(cluster.nodes(), &fleet.service, &fleet.all)
    })
    .await;
    ensure!(cluster.node(0).http().metric(UNCONFIRMED).await? == 1.0);
    let doubt = format!("has not confirmed the lists of {}", cluster.node(0).address());
    let status = async || Ok::<_, anyhow::Error>(rollcall(cluster.node(0), &["status"]).await?.output);
    ensure!(status().await?.contains(&doubt));

    cluster.links().heal();
    let [returning, _, beating] = &fleet.all[..] else {
        unreachable!()
    };
    cluster
        .eventually_list(&fleet.service, SOON * 3, |list| {
            list.expect(&[returning, beating])
                .or_else(|_| list.expect(&[returning]))
        })
        .await;
    ensure!(cluster.node(0).http().metric(UNCONFIRMED).await? == 0.0);
    ensure!(!status().await?.contains(&doubt));
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread")]
async fn a_node_without_a_snapshot_refuses_empty_lists_and_loads_when_a_member_answers() -> Result<()> {
    let cluster = three_with_short_times().await;
    let fleet = register(&cluster).await?;
    copied(&cluster).await;
    drop_all_packets(&cluster);
    cluster.nodes().iter().for_each(Node::kill);
    let node = cluster.node(0);
    std::fs::remove_file(copy_of(node))?;
    cluster.nodes().iter().for_each(Node::start);
    node.ready().await;

    let (http, client) = (node.http(), node.client().await?);
    let refusal = "has not reached the other members";
    http.list_reply(&fleet.service, &[])
        .await?
        .refused(503, refusal)?;
    let services = http.request(Method::GET, "/rollcall/v1/services");
    http.send(services).await?.refused(503, refusal)?;
    for refused in [
        client.query(&fleet.service).await,
        client.subscribe(&fleet.service, "").await,
    ] {
        let error = refused.err().map(|error| format!("{error:#}"));
        ensure!(
            error.as_ref().is_some_and(|error| error.contains(refusal)),
            "{error:?}"
        );
    }
    // It serves those that come to it, as a lone survivor must.
    let (new, instance) = (Service::unique("new"), Instance::at("10.20.0.7", 80));
    client.register(&new, &instance).await?;
    http.list(&new).await?.expect(&[instance.address()])?;
    // A client may take a refusal for a reason to try another node, and register there much later.
    drop(client);
    eventually("the node waits for the client", SOON, || async {
        ensure!(http.metric("rollcall_clients_moving").await? == 1.0);
        http.list(&new).await?.expect(&[instance.address()])
    })
    .await;

    cluster.links().set_pair(0, 1, LinkState::Open);
    eventually("it has the snapshot of the other", SOON, || async {
        http.list(&fleet.service).await?.expect(&fleet.all)?;
        ensure!(http.list(&Service::unique("nobody")).await.is_ok());
        Ok(())
    })
    .await;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_that_comes_after_the_others_have_begun_is_used() -> Result<()> {
    let cluster = Cluster::builder(3).flag("--gate-limit", "2s").start().await;
    let fleet = register(&cluster).await?;
    copied(&cluster).await;
    cluster.nodes().iter().for_each(Node::kill);
    std::fs::remove_file(copy_of(cluster.node(0)))?;
    cluster.node(0).start();
    cluster.node(0).ready().await;
    cluster.node(1).start();
    all_list(&cluster.nodes()[1..2], &fleet.service, &fleet.all).await?;
    cluster.eventually_listed(&fleet.service, &fleet.all).await;
    Ok(())
}

/// Kubernetes starts new pods at once, and gives the longer list to the old one up to a minute later.
#[cfg(feature = "full")]
#[tokio::test(flavor = "multi_thread")]
async fn two_new_members_do_not_serve_before_the_only_old_one_lists_them() -> Result<()> {
    let builder = Cluster::builder(3).member_file().members_of(0, &[0]);
    let cluster = builder
        .hold_back(1)
        .hold_back(2)
        .flag("--gate-limit", "2s")
        .launch();
    let (service, instance) = (Service::unique("old"), Instance::at("10.20.0.8", 80));
    cluster.node(0).ready().await;
    let client = cluster.node(0).client().await?;
    client.register(&service, &instance).await?;
    cluster.nodes()[1..].iter().for_each(Node::start);
    for new in &cluster.nodes()[1..] {
        logs(new, "still not ready after gate_limit").await;
        new.http().unready_for("unlisted").await?;
    }
    std::fs::write(cluster.member_file(0), cluster.member_text(&[0, 1, 2]))?;
    all_list(cluster.nodes(), &service, &[instance.address()]).await
}

/// The second node finds no address for the first. Its own name leads to the first, which has got its former address.
#[tokio::test(flavor = "multi_thread")]
async fn members_find_each_other_although_their_names_lead_astray() -> Result<()> {
    let builder = Cluster::builder(2).on_host("127.0.0.1").hold_back(1);
    let cluster = builder.node_flag(1, "--config", "names.toml").launch();
    let (first, second) = (cluster.node(0), cluster.node(1));
    // No name server is asked for a label that is too long.
    let (no_such_name, port) = ("x".repeat(64), first.peer_address().port());
    let routes = format!(
        "{}={no_such_name}:{port},{}=localhost:{port}",
        first.address(),
        second.address()
    );
    std::fs::create_dir_all(second.dir())?;
    std::fs::write(
        second.dir().join("names.toml"),
        format!("peer_addresses = {routes:?}"),
    )?;
    second.start();

    cluster.ready().await;
    second.http().eventually_publish("names", "text", "a").await;
    ensure!(second.http().metric("rollcall_peer_names_bypassed_total").await? >= 1.0);
    ensure!(
        !second.log().contains("correct `advertise`"),
        "the name may only be old"
    );
    Ok(())
}

/// Connections to any loopback address come from 127.0.0.1, as if that were a gateway.
#[cfg(feature = "extended")]
#[tokio::test]
async fn members_behind_address_translation_say_that_they_need_a_secret() -> Result<()> {
    const REASON: &str = "no cluster secret is set, so a connection from 127.0.0.1 is refused";
    let translated = Cluster::builder(2).on_host("127.0.0.81").listening_on("0.0.0.0");
    let cluster = translated.flag("--trust-listed-members", "true").launch();
    for node in cluster.nodes() {
        logs(node, &format!("listed_members_only: {REASON}")).await;
        logs(node, &format!("refused: {REASON}")).await;
        logs(node, &format!("cannot be checked: {REASON}")).await;
        let log = node.log();
        ensure!(
            log.contains("ROLLCALL_CLUSTER_SECRET") && !log.contains("correct `advertise`"),
            "{log}"
        );
    }
    Ok(())
}
