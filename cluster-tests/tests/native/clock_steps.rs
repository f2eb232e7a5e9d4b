//! Wall clocks that step: hours back and weeks ahead, on one node or on all.

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::users::ADMIN_PASSWORD;
use cluster_tests::wall_clock::WallClock;
use cluster_tests::{Cluster, ClusterBuilder, Instance, Node, Service, eventually};
use jiff::Timestamp;
use reqwest::Method;
use serde_json::{Value, json};

use crate::api::Api;

const HOURS: i64 = 8 * 3_600;
const WEEKS: i64 = 40 * 86_400;

/// Starts nodes that share a clock, which is so many seconds ahead.
async fn start(n_nodes: usize, ahead: i64) -> Result<(Cluster, WallClock)> {
    let clock = WallClock::prepare()?;
    clock.set_ahead(ahead)?;
    let with_clock = |builder: ClusterBuilder, node| builder.clock(node, &clock);
    let cluster = (0..n_nodes)
        .fold(Cluster::builder(n_nodes), with_clock)
        .start()
        .await;
    cluster.all_vote().await;
    Ok((cluster, clock))
}

fn assert_is_now(time: &Value) -> Result<()> {
    let time: Timestamp = time.as_str().context("no time")?.parse()?;
    ensure!(
        time.duration_until(Timestamp::now()).as_secs().abs() < 100,
        "{time}"
    );
    Ok(())
}

/// Overrides the instance of the service `orders` with this port.
async fn set(api: &Api, port: u16, action: &str, duration: &str) -> Result<Value> {
    let path = format!("instances?name=orders&ip=10.0.0.1&port={port}");
    let change = json!({"action": action, "duration": duration});
    api.call(Method::PATCH, &path, Some(change)).await?.json()
}

/// Registers instances of the service `orders` with these ports.
async fn register(node: &Node, ports: &[u16]) -> Result<Service> {
    let service = Service::new("orders");
    for port in ports {
        let instance = Instance::at("10.0.0.1", *port).patient();
        node.http().register(&service, &instance).await?.ok()?;
    }
    Ok(service)
}

/// Hides two instances for an hour, and a third one whose return shows that the node has looked at all ends.
async fn hide_two_of_three(cluster: &Cluster) -> Result<Service> {
    let (service, api) = (
        register(cluster.node(0), &[1, 2, 3]).await?,
        Api::of(cluster.node(0)),
    );
    set(&api, 1, "quarantine", "1h").await?;
    set(&api, 2, "disable", "1h").await?;
    cluster.eventually_listed(&service, &["10.0.0.1:3"]).await;
    Ok(service)
}

/// Waits for the end of a short quarantine of the third instance. Then the two others must still be hidden.
async fn only_a_short_quarantine_ends(cluster: &Cluster, service: &Service) -> Result<()> {
    set(&Api::of(cluster.node(0)), 3, "quarantine", "2s").await?;
    cluster.eventually_listed(service, &["10.0.0.1:3"]).await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_short_jump_ahead_of_all_clocks_ends_nothing_and_leaves_no_wrong_date() -> Result<()> {
    let (cluster, clock) = start(3, 0).await?;
    let service = hide_two_of_three(&cluster).await?;
    clock.set_ahead(WEEKS)?;
    only_a_short_quarantine_ends(&cluster, &service).await?;
    clock.set_ahead(0)?;
    only_a_short_quarantine_ends(&cluster, &service).await?;

    register(cluster.node(1), &[4]).await?;
    cluster
        .eventually_listed(&service, &["10.0.0.1:3", "10.0.0.1:4"])
        .await;
    for node in cluster.nodes() {
        let api = Api::of(node);
        let events = api.all("events?name=orders&kind=up").await?;
        ensure!(events.len() == 4, "{events:?}");
        events
            .iter()
            .try_for_each(|event| assert_is_now(&event["time"]))?;
        let instance = api.get("instance?name=orders&ip=10.0.0.1&port=4").await?;
        assert_is_now(&instance["publishers"][0]["registeredAt"])?;
        ensure!(node.http().metric("rollcall_clock_steps_total").await? == 2.0);
        ensure!(node.http().metric("rollcall_clock_unsettled").await? == 0.0);
        ensure!(node.log().contains("the wall clock has stepped;"));
    }
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_member_whose_clock_has_jumped_brings_back_no_early_end_and_no_wrong_time() -> Result<()> {
    let clock = WallClock::prepare()?;
    let cluster = Cluster::builder(3).clock(2, &clock).start().await;
    let (service, jumping) = (hide_two_of_three(&cluster).await?, cluster.node(2));
    clock.set_ahead(WEEKS)?;
    eventually("the member is cut off", 3 * SOON, || async {
        let members = jumping.http().state().await?.members;
        ensure!(members.iter().filter(|member| member.state == "DOWN").count() == 2);
        Ok(())
    })
    .await;
    jumping
        .http()
        .create_service(&Service::new("meanwhile"), true)
        .await?;
    clock.set_ahead(0)?;
    cluster.equal(3 * SOON).await;
    only_a_short_quarantine_ends(&cluster, &service).await?;
    let list = cluster.node(0).http().list_reply(&service, &[]).await?.json()?;
    let time = Timestamp::from_millisecond(list["lastRefTime"].as_i64().context("no time")?)?;
    assert_is_now(&json!(time.to_string()))
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_jump_or_a_start_with_a_fast_clock_deletes_no_history() -> Result<()> {
    let (cluster, clock) = start(1, 0).await?;
    let (node, service) = (cluster.node(0), hide_two_of_three(&cluster).await?);
    node.http().eventually_publish("G", "a", "0").await;
    for (n_versions, restarts) in [(2, false), (3, true)] {
        if restarts {
            node.terminate();
            node.wait_exit(SOON).await;
        }
        clock.set_ahead(WEEKS)?;
        if restarts {
            node.start();
            node.ready().await;
            register(node, &[1, 2, 3]).await?;
        }
        let api = Api::of(node);
        node.http()
            .eventually_publish("G", "a", &n_versions.to_string())
            .await;
        only_a_short_quarantine_ends(&cluster, &service).await?;
        clock.set_ahead(0)?;
        let versions = api.all("configuration/versions?group=G&name=a").await?;
        ensure!(versions.len() == n_versions, "{versions:?}");
        let events = api.all("events?name=orders&kind=up").await?;
        assert_is_now(&events.last().context("no event")?["time"])?;
    }
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn after_a_step_back_waits_last_as_long_as_asked_and_dates_are_right() -> Result<()> {
    let (cluster, clock) = start(1, HOURS).await?;
    let (node, api) = (cluster.node(0), Api::of(cluster.node(0)));
    let service = register(node, &[1, 2, 3]).await?;
    set(&api, 1, "quarantine", "2s").await?;
    set(&api, 2, "disable", "2s").await?;
    clock.set_ahead(0)?;
    let third = Instance::at("10.0.0.1", 3);
    node.http().deregister(&service, &third).await?.ok()?;
    let why = api.get("why?name=orders&port=3").await?;
    ensure!(why["items"][0]["cause"] == "deregistered", "{why}");
    assert_is_now(&why["items"][0]["since"])?;
    cluster
        .eventually_listed(&service, &["10.0.0.1:1", "10.0.0.1:2"])
        .await;

    register(node, &[4]).await?;
    let instance = api.get("instance?name=orders&ip=10.0.0.1&port=4").await?;
    assert_is_now(&instance["publishers"][0]["registeredAt"])?;
    assert_is_now(&set(&api, 4, "quarantine", "1s").await?["until"])
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_short_jump_ahead_ends_no_token_and_prolongs_none() -> Result<()> {
    let clock = WallClock::prepare()?;
    let builder = Cluster::builder(1).with_login().flag("--token-life", "4s");
    let cluster = builder.clock(0, &clock).start().await;
    let node = cluster.node(0);
    let log_in = async || {
        let reply = node.http().log_in("nacos", ADMIN_PASSWORD).await?.json()?;
        Ok(Api::anonymous(node).with_token(reply["accessToken"].as_str().context("no token")?))
    };
    let before = eventually("a login", SOON, log_in).await;
    clock.set_ahead(WEEKS)?;
    before.get("services").await?;
    let meanwhile = log_in().await?;
    clock.set_ahead(0)?;
    eventually("the token ends", SOON, || async {
        meanwhile
            .call(Method::GET, "services", None)
            .await?
            .with_status(401)
    })
    .await;
    Ok(())
}
