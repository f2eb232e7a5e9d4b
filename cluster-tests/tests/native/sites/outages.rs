//! What callers get while the other site cannot be read.

use std::fs;

use anyhow::{Result, ensure};
use cluster_tests::link_proxy::Proxy;
use cluster_tests::{Cluster, LinkState, Watch};
use serde_json::json;

use super::pair::{Pair, url_of};
use super::site::{ALSO_AT_WEST, AT_EAST, AT_WEST, Site, quick, service, with_grace};
use crate::cli::shell::PATIENCE;

/// Watches that callers always get [`AT_WEST`].
fn watch_orders(east: &Site) -> Watch {
    Watch::start(
        vec![east.node().http()],
        vec![(service("orders"), vec![AT_WEST.into()])],
    )
}

fn ensure_no_gap(watch: Watch) -> Result<()> {
    let seen = watch.seen();
    ensure!(
        seen.answers > 0 && seen.gaps.is_empty() && seen.failures.is_empty(),
        "{seen:?}"
    );
    Ok(())
}

#[tokio::test]
async fn after_a_cut_remote_instances_are_only_the_last_resort_until_the_link_heals() -> Result<()> {
    let Pair { east, west, link } = Pair::start().await?;
    let cart = service("cart");
    west.register("cart", AT_WEST).await?;
    east.register("cart", AT_EAST).await?;
    east.run("rollcall fallbacks set -n prod --to prod@west --min-instances 2")
        .await?;
    east.lists("cart", &[AT_EAST, AT_WEST]).await;
    let subscriber = east.node().client().await?;
    subscriber.subscribe(&cart, "").await?;

    link.set(LinkState::Cut);
    subscriber.pushed_exactly(&cart, &[AT_EAST], PATIENCE).await?;
    west.register("orders", ALSO_AT_WEST).await?;
    west.deregister("orders", AT_WEST).await?;
    east.lists_now("orders", &[AT_WEST]).await?;
    subscriber
        .subscribe(&service("unknown"), "")
        .await?
        .expect(&[""; 0])?;
    east.shell
        .shows("rollcall status", &["prod@west is stale"])
        .await?;
    ensure!(east.node().http().metric("rollcall_site_age_seconds").await? >= 15.0);

    link.set(LinkState::Open);
    subscriber
        .pushed_exactly(&cart, &[AT_EAST, AT_WEST], PATIENCE)
        .await?;
    east.lists("orders", &[ALSO_AT_WEST]).await;
    east.has_problems("siteUnreachable", 0).await;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn the_addresses_of_a_hanging_or_dead_site_stay_until_a_rule_says_none() -> Result<()> {
    let pair = Pair::start().await?;
    let Pair { east, west, .. } = &pair;
    let watch = watch_orders(east);
    west.node().freeze();
    let hanging = east.reaches("stale").await;
    west.node().kill();
    east.reports("another error", |lists| {
        lists["lastError"] != hanging["lastError"]
    })
    .await;
    ensure_no_gap(watch)?;
    east.run("rollcall fallbacks set orders -n prod --none").await?;
    east.lists_now("orders", &[]).await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn polls_move_on_from_a_silent_url_and_from_a_cut_one() -> Result<()> {
    let Pair { east, west, link } = Pair::start().await?;
    let second = Proxy::before(west.node().http_address())?;
    east.set(
        "west",
        json!({"urls": [url_of(&link), url_of(&second)], "namespaces": ["prod"]}),
    )
    .await?;
    // Either URL may be the first in use.
    for (name, broken, state, open) in [
        ("a", &second, LinkState::Cut, &link),
        ("b", &link, LinkState::Paused, &second),
        ("c", &second, LinkState::Cut, &link),
    ] {
        open.set(LinkState::Open);
        broken.set(state);
        west.register(name, AT_WEST).await?;
        east.lists(name, &[AT_WEST]).await;
    }
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_rebuilt_site_removes_nothing_until_its_providers_have_had_their_grace() -> Result<()> {
    let pair = Pair::of(quick(1), with_grace(Cluster::builder(1), "15s")).await?;
    let Pair { east, west, .. } = &pair;
    west.register("retired", AT_WEST).await?;
    east.lists("retired", &[AT_WEST]).await;
    let watch = watch_orders(east);
    west.node().kill();
    fs::remove_dir_all(west.data_dir())?;
    west.resume().await;
    west.cluster.all_vote().await;
    west.add_namespace("prod").await?;
    east.fails_to_poll("providers").await;
    west.register("orders", AT_WEST).await?;
    east.lists_now("retired", &[AT_WEST]).await?;
    east.lists("retired", &[]).await;
    ensure_no_gap(watch)
}

#[cfg(feature = "full")]
#[tokio::test]
async fn status_names_a_node_that_cannot_read_and_a_client_that_moves_there_gets_a_later_list() -> Result<()>
{
    use super::fake_sender::{self, one_service, polled_instance, valid};
    use crate::webhooks::receiver::Response;

    let (east, west) = fake_sender::with_reader(quick(2)).await?;
    let orders = service("orders");
    let lagging = east.cluster.node(1);
    east.cluster.eventually_listed(&orders, &[AT_WEST]).await;
    lagging.terminate();
    lagging.wait_exit(PATIENCE).await;

    // Both nodes poll from one address, so the sender tells them apart by the digest that only the first has got.
    const DIGEST: &str = "abcdef0123456789";
    let mut newer = one_service("orders", &[polled_instance(81)]);
    newer["buckets"][0]["digest"] = DIGEST.into();
    west.respond(valid(&newer));
    east.lists("orders", &["10.2.0.1:81"]).await;
    west.respond(Response::If(
        &[DIGEST],
        Box::new([valid(&newer), Response::status(502)]),
    ));
    lagging.start();
    east.cluster.ready().await;
    let problems = east.has_problems("siteUnreachable", 1).await;
    assert_eq!(problems[0]["node"], lagging.address());
    east.shell
        .shows(
            "rollcall status",
            &[&format!("{} cannot read", lagging.address())],
        )
        .await?;

    let before = east.node().client().await?.subscribe(&orders, "").await?;
    let after = lagging.client().await?.subscribe(&orders, "").await?;
    before.expect(&["10.2.0.1:81"])?;
    after.expect(&[AT_WEST])?;
    ensure!(
        after.last_ref_time() > before.last_ref_time(),
        "{before:?} {after:?}"
    );
    west.respond(valid(&newer));
    east.cluster.eventually_listed(&orders, &["10.2.0.1:81"]).await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn after_a_failed_poll_a_balancer_can_choose_another_node() -> Result<()> {
    use tokio::net::{TcpListener, TcpStream};

    let Pair { east, west, .. } = Pair::start().await?;
    let cold = Site::start(with_grace(Cluster::builder(1), "10m")).await?;
    let (choice, chosen) = tokio::sync::watch::channel(cold.node().http_address());
    let balancer = TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("http://{}", balancer.local_addr()?);
    tokio::spawn(async move {
        while let Ok((mut reader, _)) = balancer.accept().await {
            let target = *chosen.borrow();
            tokio::spawn(async move {
                tokio::io::copy_bidirectional(&mut reader, &mut TcpStream::connect(target).await?).await
            });
        }
    });
    east.set("west", super::site::reading(&url)).await?;
    east.fails_to_poll("providers").await;
    west.register("cart", AT_WEST).await?;
    choice.send(west.node().http_address())?;
    east.lists("cart", &[AT_WEST]).await;
    Ok(())
}
