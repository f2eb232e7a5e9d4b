//! A reader that starts: its saved lists, its wait for the first polls, and its backups.

use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use cluster_tests::wall_clock::WallClock;
use cluster_tests::{Cluster, LinkState, eventually, speed};
use serde_json::json;

use super::fake_sender::{self, one_service, polled_instance, url_of, valid};
use super::pair::Pair;
use super::site::{ALSO_AT_WEST, AT_EAST, AT_WEST, Site, quick, reading, service, with_grace};
use crate::cli::shell::PATIENCE;
use crate::webhooks::receiver::{Receiver, Response};

/// The file of the only source.
fn saved_file(site: &Site) -> Result<PathBuf> {
    only_entry(only_entry(site.data_dir().join("sites"))?)
}

/// Leaves out the id of the cluster.
fn only_entry(directory: PathBuf) -> Result<PathBuf> {
    let mut files = Vec::from_iter(fs::read_dir(directory)?.flatten());
    files.retain(|file| file.path().extension().is_none_or(|it| it != "cluster"));
    ensure!(files.len() == 1, "{files:?}");
    Ok(files.remove(0).path())
}

/// The first list of `orders` that a starting node does not refuse.
async fn first_list(site: &Site) -> Vec<String> {
    let http = site.node().http();
    let orders = service("orders");
    eventually("a list", PATIENCE, || http.list(&orders))
        .await
        .addresses()
}

#[tokio::test]
async fn a_node_that_restarts_during_a_cut_serves_its_saved_lists_and_takes_writes() -> Result<()> {
    let pair = Pair::start().await?;
    let Pair { east, west, link } = &pair;
    pair.stop_east_and_cut().await;
    west.deregister("orders", AT_WEST).await?;
    east.node().start();
    assert_eq!(first_list(east).await, [AT_WEST]);
    assert_eq!(east.reaches("stale").await["instances"], 1);
    east.node().http().eventually_publish("G", "a", "text").await;
    link.set(LinkState::Open);
    east.lists("orders", &[]).await;
    Ok(())
}

#[tokio::test]
async fn the_first_list_of_a_starting_node_is_that_of_its_first_poll() -> Result<()> {
    let Pair { east, west, link } = Pair::start().await?;
    east.stop().await;
    west.register("orders", ALSO_AT_WEST).await?;
    link.set_round_trip(Duration::from_secs(1));
    east.node().start();
    assert_eq!(first_list(&east).await, [AT_WEST, ALSO_AT_WEST]);
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn silent_urls_delay_a_start_by_at_most_ten_seconds() -> Result<()> {
    let (east, _west) = fake_sender::with_reader(quick(1).flag("--gate-limit", "10m")).await?;
    // Trying all of them takes 80 s, which is beyond the deadline of any machine.
    let mut senders = Vec::new();
    for _ in 0..16 {
        senders.push(Receiver::start(fake_sender::orders()).await?);
    }
    let urls = Vec::from_iter(senders.iter().map(url_of));
    east.set("west", json!({"urls": urls, "namespaces": ["prod"]}))
        .await?;
    east.stop().await;
    for sender in &senders {
        sender.respond(Response::Silence);
    }
    let started = Instant::now();
    east.resume().await;
    speed::ensure_within("the start", started.elapsed(), Duration::from_secs(12))?;
    assert_eq!(first_list(&east).await, [AT_WEST]);
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn lists_are_saved_within_a_minute_and_so_survive_a_crash() -> Result<()> {
    let (east, west) = fake_sender::with_reader(quick(1)).await?;
    // The first lists are saved at once, so only the second ones need the timer.
    for port in [80, 81] {
        west.respond(valid(&one_service("orders", &[polled_instance(port)])));
        eventually("the saved lists", 2 * PATIENCE, || async {
            let bytes = fs::read(saved_file(&east)?)?;
            ensure!(String::from_utf8_lossy(&bytes).contains(&format!(r#""port":{port}"#)));
            Ok(())
        })
        .await;
    }
    west.respond(Response::status(502));
    east.node().restart();
    assert_eq!(first_list(&east).await, ["10.2.0.1:81"]);
    Ok(())
}

#[tokio::test]
async fn a_damaged_file_is_ignored() -> Result<()> {
    let (east, west) = fake_sender::with_reader(quick(1)).await?;
    east.stop().await;
    west.respond(Response::status(502));
    let file = saved_file(&east)?;
    let whole = fs::read(&file)?;
    let middle = whole.len() / 2;
    let mut flipped = whole.clone();
    flipped[middle] ^= 1;
    for damaged in [&whole[..0], &whole[..middle], &flipped[..]] {
        fs::write(&file, damaged)?;
        east.node().start();
        assert_eq!(first_list(&east).await, [""; 0]);
        assert_eq!(east.fails_to_poll("502").await["state"], "missing");
        east.node().kill();
    }
    fs::write(&file, whole)?;
    east.node().start();
    assert_eq!(first_list(&east).await, [AT_WEST]);
    Ok(())
}

#[tokio::test]
async fn the_file_of_a_removed_site_is_ignored_when_its_name_is_reused() -> Result<()> {
    let (east, west) = fake_sender::with_reader(quick(1)).await?;
    east.stop().await;
    let file = saved_file(&east)?;
    let former = fs::read(&file)?;
    east.resume().await;
    east.run("rollcall fallbacks remove -n prod && rollcall sites remove west")
        .await?;
    west.respond(valid(
        &json!({"clusterId": "fake", "production": false, "buckets": []}),
    ));
    east.borrow_from("west", reading(&url_of(&west))).await?;
    assert_eq!(first_list(&east).await, [""; 0]);

    east.stop().await;
    west.respond(Response::status(502));
    fs::write(saved_file(&east)?, former)?;
    east.node().start();
    assert_eq!(first_list(&east).await, [""; 0]);
    assert_eq!(east.fails_to_poll("502").await["state"], "missing");
    Ok(())
}

#[tokio::test]
async fn saved_lists_end_a_day_after_the_last_success_however_often_the_node_restarts() -> Result<()> {
    let clock = WallClock::prepare()?;
    let (east, west) = fake_sender::with_reader(quick(1).clock(0, &clock)).await?;
    west.respond(Response::status(502));
    for (hours, state, addresses) in [(23, "stale", vec![AT_WEST]), (25, "missing", vec![])] {
        east.stop().await;
        clock.set_ahead(hours * 3600)?;
        east.node().start();
        assert_eq!(first_list(&east).await, addresses);
        east.reaches(state).await;
    }
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_member_with_a_new_disk_serves_without_remote_lists_until_it_can_poll() -> Result<()> {
    let (east, west) = fake_sender::with_reader(quick(3)).await?;
    let orders = service("orders");
    east.cluster.eventually_listed(&orders, &[AT_WEST]).await;
    west.respond(Response::status(502));
    east.stop().await;
    fs::remove_dir_all(east.data_dir())?;
    east.resume().await;
    east.reaches("missing").await;
    assert_eq!(first_list(&east).await, [""; 0]);
    east.cluster
        .node(1)
        .http()
        .list(&orders)
        .await?
        .expect(&[AT_WEST])?;
    west.respond(fake_sender::orders());
    east.lists("orders", &[AT_WEST]).await;
    Ok(())
}

#[tokio::test]
async fn a_cold_reader_does_not_fail_over_before_its_own_providers_are_back() -> Result<()> {
    let cold = with_grace(Cluster::builder(1), "10m").flag("--ephemeral-copy", "0s");
    let (east, _west) = fake_sender::with_reader(cold).await?;
    east.stop().await;
    east.resume().await;
    east.reaches("current").await;
    east.node()
        .http()
        .list_reply(&service("orders"), &[])
        .await?
        .refused(503, "until providers have registered again")?;
    east.register("orders", AT_EAST).await?;
    east.lists_now("orders", &[AT_EAST]).await
}

/// DE-4
#[tokio::test]
async fn a_restored_cluster_reads_its_sites() -> Result<()> {
    let (east, _west) = fake_sender::with_reader(quick(1)).await?;
    east.run("rollcall backup saved").await?;
    let copy = Site::of(quick(1).launch()).await?;
    let restore = format!("rollcall restore {}/saved", east.shell.home().display());
    let report = copy.run(&restore).await?;
    ensure!(!report.contains("warning"), "{report}");
    copy.lists("orders", &[AT_WEST]).await;
    copy.has_problems("siteUnknown", 0).await;
    Ok(())
}

#[tokio::test]
async fn a_restored_rule_adds_nothing_and_is_a_problem_until_its_site_is_set() -> Result<()> {
    let (east, west) = fake_sender::with_reader(quick(1)).await?;
    east.run("rollcall backup saved --without-credentials").await?;
    let copy = Site::of(quick(1).launch()).await?;
    copy.run(&format!("rollcall restore {}/saved", east.shell.home().display()))
        .await?;
    assert_eq!(
        copy.api().all("fallbacks").await?,
        east.api().all("fallbacks").await?
    );
    ensure!(copy.stored().await?.is_empty());
    ensure!(!copy.run("rollcall namespaces").await?.contains("west"));
    copy.lists_now("orders", &[]).await?;
    copy.has_problems("siteUnknown", 1).await;
    copy.shell
        .shows("rollcall status", &["prod@west", "rollcall sites set"])
        .await?;

    copy.set("west", reading(&url_of(&west))).await?;
    copy.lists("orders", &[AT_WEST]).await;
    copy.has_problems("siteUnknown", 0).await;
    Ok(())
}
