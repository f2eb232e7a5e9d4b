//! The upgrades from 0.5.0, 0.6.0 and 0.7.0, and the way back.

use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use cluster_tests::earlier_release::{EarlierRelease, program_of};
use cluster_tests::{binary, replicas};
use reqwest::Method;
use serde_json::json;

use super::drains::{DRAIN, LIST_BOTH, UNDO};
use super::pair::Pair;
use super::site::{ALSO_AT_WEST, AT_EAST, AT_WEST, Site, instance, quick, reading, service};
use crate::cli::shell::PATIENCE;

fn old_program() -> Result<PathBuf> {
    Ok(EarlierRelease::V0_5.program()?.canonicalize()?)
}

/// An empty cluster of 0.5.0.
async fn old_site(n_nodes: usize) -> Result<Site> {
    site_of(&old_program()?, n_nodes).await
}

async fn site_of(program: &Path, n_nodes: usize) -> Result<Site> {
    let cluster = (0..n_nodes)
        .fold(quick(n_nodes), |builder, n| builder.hold_back(n))
        .launch();
    for node in cluster.nodes() {
        node.use_program(program);
        node.start();
    }
    Site::of(cluster).await
}

async fn replace(site: &Site, nodes: &[usize], program: &Path) {
    for n in nodes {
        site.cluster.node(*n).replace_program(program, PATIENCE).await;
        site.cluster.ready().await;
        site.cluster.all_vote().await;
    }
}

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_site_needs_all_members_upgraded_and_after_its_removal_they_roll_back() -> Result<()> {
    let west = Site::start(quick(1)).await?;
    west.register("orders", AT_WEST).await?;
    let east = old_site(3).await?;
    east.add_namespace("prod").await?;
    let set = format!("rollcall sites set west {} --namespace prod", west.url());
    east.shell.fails(&set, 1, "older").await?;
    replace(&east, &[0, 1], binary::rollcall()).await;
    let reason = format!("{} runs an older version", east.cluster.node(2).address());
    east.api()
        .call(Method::PUT, "site?name=west", Some(reading(&west.url())))
        .await?
        .refused(503, &reason)?;
    ensure!(east.stored().await?.is_empty());

    replace(&east, &[2], binary::rollcall()).await;
    east.shell.shows(&set, &["current"]).await?;
    east.run("rollcall fallbacks set -n prod --to prod@west").await?;
    east.cluster
        .eventually_listed(&service("orders"), &[AT_WEST])
        .await;

    east.run("rollcall fallbacks remove -n prod && rollcall sites remove west")
        .await?;
    east.cluster.all_vote().await;
    replace(&east, &[0, 1, 2], &old_program()?).await;
    replicas::found_equal(&east.cluster).await;
    east.node().http().eventually_publish("G", "a", "text").await;
    east.run("rollcall backup saved && rollcall restore --merge saved")
        .await?;
    east.lists_now("orders", &[]).await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn an_old_sender_is_a_failed_url() -> Result<()> {
    let east = Site::start(quick(1)).await?;
    let west = old_site(2).await?;
    west.add_namespace("prod").await?;
    east.refuses("west", reading(&west.url()), "older").await?;

    replace(&west, &[1], binary::rollcall()).await;
    west.register("orders", AT_WEST).await?;
    let upgraded = format!("http://{}", west.cluster.node(1).address());
    let both = json!({"urls": [west.url(), upgraded], "namespaces": ["prod"]});
    assert_eq!(
        east.set("west", both.clone()).await?["failedUrls"][0]["url"],
        west.url()
    );
    east.borrow_from("west", both).await?;
    east.lists("orders", &[AT_WEST]).await;
    Ok(())
}

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn with_a_rule_left_in_place_the_old_release_serves_and_borrows_nothing() -> Result<()> {
    let pair = Pair::of(quick(3), quick(1)).await?;
    let east = &pair.east;
    east.run("rollcall fallbacks set -n public --to prod@west && rollcall backup new")
        .await?;
    east.cluster.all_vote().await;
    replace(east, &[0, 1, 2], &old_program()?).await;
    east.node().http().eventually_publish("G", "a", "text").await;
    east.cluster.eventually_listed(&service("orders"), &[""; 0]).await;

    // The local `prod` must not stand in for the remote one, also not after a restore.
    let provider = east.node().client().await?;
    provider.register(&service("cart"), &instance(AT_EAST)?).await?;
    east.cluster.eventually_listed(&service("cart"), &[AT_EAST]).await;
    east.run("rollcall backup old").await?;
    for file in ["old", "new"] {
        let printed = east
            .shell
            .run(&format!("rollcall restore --merge {file}"))
            .await?;
        ensure!(printed.code == 1, "{file}: {printed:?}");
    }
    provider
        .query(&service("cart").namespace("public"))
        .await?
        .expect(&[""; 0])?;

    replace(east, &[0, 1, 2], binary::rollcall()).await;
    replicas::found_equal(&east.cluster).await;
    east.cluster
        .eventually_listed(&service("orders"), &[AT_WEST])
        .await;
    Ok(())
}

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_drain_waits_for_members_of_0_6_and_names_its_readers() -> Result<()> {
    let old = program_of("0_6")?.canonicalize()?;
    let east = site_of(&old, 1).await?;
    let west = site_of(&old, 3).await?;
    for (site, address) in [(&east, AT_EAST), (&west, AT_WEST)] {
        site.add_namespace("prod").await?;
        site.register("orders", address).await?;
    }
    east.borrow_from("west", west.read_at(&[0])).await?;
    west.borrow_from("east", east.read_at(&[0])).await?;
    east.run(&format!("{LIST_BOTH} && rollcall sites list")).await?;

    replace(&west, &[0, 1], binary::rollcall()).await;
    let last = west.cluster.node(2);
    let reason = format!("{} runs an older version", last.address());
    west.shell.fails(DRAIN, 1, &reason).await?;
    last.kill();
    west.shell.fails(DRAIN, 1, &reason).await?;
    last.use_program(binary::rollcall());
    last.start();
    west.cluster.ready().await;
    west.cluster.all_vote().await;

    let output = west.run(DRAIN).await?;
    ensure!(output.contains("has 0.6.0"), "{output}");
    west.cluster
        .eventually_listed(&service("orders"), &[AT_EAST])
        .await;
    west.register("orders", ALSO_AT_WEST).await?;
    east.lists("orders", &[AT_EAST, AT_WEST, ALSO_AT_WEST]).await;

    // Only its saved lists give the old release those of the frozen site.
    west.run(UNDO).await?;
    east.node().freeze();
    replace(&west, &[0], &old).await;
    assert_eq!(west.reaches("stale").await["instances"], 1);
    west.lists_now("orders", &[AT_WEST, ALSO_AT_WEST]).await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_reader_of_0_7_gets_one_entry_of_a_batch_and_the_others_with_its_upgrade() -> Result<()> {
    use crate::naming::entries::{entry, has_protocols};

    let old = program_of("0_7")?.canonicalize()?;
    let (east, west) = (site_of(&old, 1).await?, Site::start(quick(1)).await?);
    east.add_namespace("prod").await?;
    let (greeter, provider) = (service("greeter"), west.node().client().await?);
    provider.batch(&greeter, &["dubbo", "tri"].map(entry)).await?;
    west.sends().await;
    east.borrow_from("west", reading(&west.url())).await?;
    let lists = async |wanted: &[&str]| {
        east.cluster
            .eventually_list(&greeter, PATIENCE, |list| has_protocols(list, wanted))
            .await
    };
    lists(&["tri"]).await;
    replace(&east, &[0], binary::rollcall()).await;
    lists(&["dubbo", "tri"]).await;
    // 0.7.0 reads the lists that this release has saved.
    west.cluster.node(0).kill();
    replace(&east, &[0], &old).await;
    lists(&["tri"]).await;
    Ok(())
}
