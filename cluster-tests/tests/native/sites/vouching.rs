//! Lists are current only if their sender can vouch for them.

use std::fs;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use cluster_tests::{Cluster, LinkState, eventually};
use reqwest::Method;
use serde_json::json;
use tokio::net::TcpSocket;

use super::fake_sender::{self, one_service, polled_instance, valid};
use super::pair::Pair;
use super::site::{ALSO_AT_WEST, AT_EAST, AT_WEST, Database, Site, instance, quick, service, with_grace};
use crate::cli::shell::PATIENCE;
use crate::webhooks::receiver::Receiver;

#[cfg(feature = "full")]
#[tokio::test]
async fn dead_instances_of_a_disk_snapshot_never_top_up_live_ones_also_under_a_guard() -> Result<()> {
    let pair = Pair::of(quick(1), with_grace(Cluster::builder(1), "10s")).await?;
    let Pair { east, west, .. } = &pair;
    west.api()
        .put("guard?namespace=prod", json!({"keepFor": "60s"}))
        .await?;
    let provider = west.node().client().await?;
    provider.register(&service("cart"), &instance(AT_WEST)?).await?;
    east.register("cart", AT_EAST).await?;
    east.run("rollcall fallbacks set -n prod --to prod@west --min-instances 2")
        .await?;
    east.lists("cart", &[AT_EAST, AT_WEST]).await;
    west.stop().await;
    drop(provider);
    east.lists("cart", &[AT_EAST]).await;

    west.resume().await;
    west.lists_now("cart", &[AT_WEST]).await?;
    eventually("current lists", PATIENCE, || async {
        let lists = east.reports("any state", |_| true).await;
        east.lists_now("cart", &[AT_EAST])
            .await
            .expect("only the live instance");
        ensure!(lists["state"] == "current", "{lists}");
        Ok(())
    })
    .await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_member_that_restarts_keeps_the_grace_of_its_cluster() -> Result<()> {
    let west = Site::start(with_grace(Cluster::builder(3), "10m")).await?;
    west.stop().await;
    west.resume().await;
    // A node gives the same reason until it has asked the others, which takes at most 2 s.
    let began = Instant::now();
    eventually("three seconds without current lists", PATIENCE, || async {
        let poll = west
            .api()
            .post("lists?namespace=prod", json!({"digests": []}))
            .await?;
        assert!(!poll["unready"].is_null(), "{poll}");
        ensure!(
            poll["unready"] == "providers" && began.elapsed() > Duration::from_secs(3),
            "{poll}"
        );
        Ok(())
    })
    .await;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_site_that_awaits_an_import_lends_but_empties_nothing_until_a_grace_afterwards() -> Result<()> {
    let east = Site::start(quick(1)).await?;
    let west = Site::start(with_grace(Cluster::builder(1), "5s").flag("--awaits-import", "true")).await?;
    let database = Database::start()?;
    west.run("rollcall config complete").await?;
    west.register("orders", AT_WEST).await?;
    west.persist(0, Method::POST, "db", &database.address).await?;
    east.borrow_from("west", west.read_at(&[0])).await?;

    west.node().kill();
    fs::remove_dir_all(west.data_dir())?;
    west.resume().await;
    west.register("orders", ALSO_AT_WEST).await?;
    east.lists("orders", &[ALSO_AT_WEST]).await;
    east.lists_now("db", &[&database.address]).await?;
    assert_eq!(east.fails_to_poll("awaits an import").await["state"], "stale");
    east.has_problems("siteUnreachable", 1).await;

    west.run("rollcall config complete").await?;
    east.fails_to_poll("providers").await;
    east.lists_now("db", &[&database.address]).await?;
    east.reaches("current").await;
    east.lists_now("db", &[]).await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_node_with_a_full_disk_or_without_its_leader_is_skipped() -> Result<()> {
    for has_full_disk in [true, false] {
        let east = Site::start(quick(1)).await?;
        let west = Site::start(quick(3).proxied().disk(0).disk(1).disk(2)).await?;
        let store = west.api().get("store").await?;
        let leader = west
            .cluster
            .nodes()
            .iter()
            .position(|node| store["leader"] == node.address());
        let leader = leader.context("no leader")?;
        let bad = (leader + 1) % 3;
        let [old, new] = [Database::start()?, Database::start()?];
        west.persist(leader, Method::POST, "db", &old.address).await?;
        east.borrow_from("west", west.read_at(&[bad])).await?;
        east.set("west", west.read_at(&[bad, leader])).await?;
        east.lists("db", &[&old.address]).await;
        match has_full_disk {
            true => west.cluster.node(bad).disk().fill()?,
            false => west.cluster.links().set_pair(bad, leader, LinkState::Paused),
        }
        west.persist(leader, Method::POST, "db", &new.address).await?;
        west.persist(leader, Method::DELETE, "db", &old.address).await?;
        east.lists("db", &[&new.address]).await;
        east.reaches("current").await;
    }
    Ok(())
}

#[tokio::test]
async fn a_restarted_reader_skips_a_url_that_leads_to_another_cluster() -> Result<()> {
    let (east, first) = fake_sender::with_reader(quick(1)).await?;
    let second = Receiver::start(fake_sender::orders()).await?;
    let urls = [&first, &second].map(fake_sender::url_of);
    east.set("west", json!({"urls": urls, "namespaces": ["prod"]}))
        .await?;
    east.stop().await;
    let mut reinstalled = one_service("orders", &[]);
    reinstalled["clusterId"] = "other".into();
    first.respond(valid(&reinstalled));
    east.resume().await;
    east.reaches("current").await;
    east.lists_now("orders", &[AT_WEST]).await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn the_last_node_of_a_site_still_updates_the_lists_of_the_other() -> Result<()> {
    for are_silent in [true, false] {
        let pair = Pair::of(quick(1), quick(3)).await?;
        let Pair { east, west, .. } = &pair;
        east.set("west", west.read_at(&[1, 2, 0])).await?;
        for node in &west.cluster.nodes()[1..] {
            if are_silent { node.freeze() } else { node.kill() }
        }
        west.has_problems("noLeader", 1).await;
        west.register("orders", ALSO_AT_WEST).await?;
        west.deregister("orders", AT_WEST).await?;
        east.lists("orders", &[ALSO_AT_WEST]).await;
        east.reaches(if are_silent { "stale" } else { "current" }).await;
    }
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn an_address_that_fails_the_local_health_check_is_not_borrowed() -> Result<()> {
    let (east, west) = fake_sender::with_reader(quick(1)).await?;
    let closed = TcpSocket::new_v4()?;
    closed.bind("127.0.0.1:0".parse()?)?;
    let address = closed.local_addr()?;
    let mut shared = polled_instance(address.port().into());
    shared["ip"] = "127.0.0.1".into();
    west.respond(valid(&one_service("db", &[shared, polled_instance(80)])));
    east.persist(0, Method::POST, "db", &address.to_string()).await?;
    east.lists("db", &[AT_WEST]).await;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_node_whose_members_refuse_it_gives_way_to_the_majority() -> Result<()> {
    let east = Site::start(quick(1)).await?;
    let west = Site::start(quick(3).proxied()).await?;
    let provider = west.cluster.node(1).client().await?;
    provider.register(&service("cart"), &instance(AT_WEST)?).await?;
    east.borrow_from("west", west.read_at(&[0])).await?;
    east.set("west", west.read_at(&[0, 1, 2])).await?;
    east.lists("cart", &[AT_WEST]).await;
    west.cluster.links().set_around(0, LinkState::Refused);
    west.lists("cart", &[]).await;
    provider
        .register(&service("cart"), &instance(ALSO_AT_WEST)?)
        .await?;
    east.lists("cart", &[ALSO_AT_WEST]).await;
    east.reaches("current").await;
    Ok(())
}
