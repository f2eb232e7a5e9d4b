//! What a node lacks is filled by another member, or is a marked gap.

use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use cluster_tests::{Cluster, Instance, Node, Service, eventually};
use serde_json::Value;

use super::{IN_TIME, eventually_told, stop};
use crate::api::Api;

/// The folder of the journal of a node.
fn folder(node: &Node) -> Result<PathBuf> {
    let entries = std::fs::read_dir(node.dir().join("data"))?.flatten();
    let mut folders = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with("events-"));
    Ok(folders.next().context("no journal")?.path())
}

async fn register(node: &Node, port: u16) -> Result<()> {
    let instance = Instance::at("10.0.0.7", port).patient();
    node.http()
        .register(&Service::new("orders"), &instance)
        .await?
        .ok()
}

/// The values of one field of all items of a list in a response.
fn each<'a>(list: &'a Value, field: &str) -> Vec<&'a Value> {
    list.as_array()
        .into_iter()
        .flatten()
        .map(|item| &item[field])
        .collect()
}

#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn other_members_fill_the_time_in_which_a_node_was_down_or_did_not_exist() -> Result<()> {
    let cluster = Cluster::builder(3).flag("--drain-time", "200ms").start().await;
    let (first, last, up) = (cluster.node(0), cluster.node(2), "up/registered");
    register(first, 1).await?;
    eventually_told(&Api::of(last), "name=orders", &[up]).await;
    stop(last).await?;
    register(first, 2).await?;
    last.start();
    cluster.ready().await;
    register(first, 3).await?;
    let filled = eventually_told(&Api::of(last), "name=orders", &[up; 3]).await;
    ensure!(each(&filled["gaps"], "reason").is_empty(), "{filled}");
    let paged = Api::of(last).all("events?name=orders&limit=1").await?;
    ensure!(Value::from(paged) == filled["items"]);

    // The node is lost with its journal, and another one takes its place.
    last.kill();
    std::fs::remove_dir_all(folder(last)?)?;
    last.start();
    cluster.ready().await;
    ensure!(eventually_told(&Api::of(last), "name=orders", &[up; 3]).await["items"] == filled["items"]);

    stop(last).await?;
    register(first, 4).await?;
    last.start();
    cluster.ready().await;
    first.kill();
    cluster.node(1).kill();
    let alone = eventually_told(&Api::of(last), "name=orders", &[]).await;
    ensure!(each(&alone["gaps"], "reason") == ["nodeDown"], "{alone}");
    ensure!(
        each(&alone["missing"], "reason") == ["silent"; 2] && alone["historyBegins"].is_string(),
        "{alone}"
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_disk_and_a_damaged_segment_stop_no_write_and_hide_nothing() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let (node, up) = (cluster.node(0), "up/registered");
    let segment = eventually("the journal", IN_TIME, || async { folder(node) })
        .await
        .join("000000000001.events");
    std::os::unix::fs::symlink("/dev/full", &segment)?;
    register(node, 1).await?;
    eventually("a failed write", IN_TIME, || async {
        ensure!(node.http().metric("rollcall_events_write_failures_total").await? > 0.0);
        ensure!(node.log().contains("the event journal cannot be written"));
        Ok(())
    })
    .await;
    register(node, 2).await?;
    eventually_told(&Api::of(node), "name=orders", &[up; 2]).await;

    std::fs::remove_file(&segment)?;
    stop(node).await?;
    node.start();
    node.ready().await;
    eventually_told(&Api::of(node), "name=orders", &[up; 2]).await;

    // The second event begins after about 120 bytes.
    let mut bytes = std::fs::read(&segment)?;
    bytes[190] ^= 1;
    std::fs::write(&segment, bytes)?;
    register(node, 3).await?;
    let page = eventually_told(&Api::of(node), "name=orders", &[up; 2]).await;
    ensure!(each(&page["gaps"], "reason") == ["nodeDown", "damaged"], "{page}");
    Ok(())
}

/// Such a start sets the hybrid clock ahead.
#[cfg(feature = "full")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn events_have_the_wall_time_after_a_quick_start_from_the_disk_snapshot() -> Result<()> {
    let cluster = Cluster::builder(1).flag("--ephemeral-copy", "1s").start().await;
    let (node, orders) = (cluster.node(0), Service::new("orders"));
    register(node, 1).await?;
    eventually("the disk snapshot", IN_TIME, || async {
        let files = std::fs::read_dir(node.dir().join("data"))?.flatten();
        let copies = files.filter(|file| file.file_name().to_string_lossy().starts_with("ephemeral-"));
        let mut contents = copies.filter_map(|file| std::fs::read(file.path()).ok());
        ensure!(contents.any(|bytes| bytes.windows(8).any(|part| part == b"10.0.0.7")));
        Ok(())
    })
    .await;
    node.kill();
    node.start();
    node.ready().await;
    let now = || jiff::Timestamp::now().as_millisecond();
    let began = now();
    register(node, 2).await?;
    let ended = now();
    node.http()
        .list(&orders)
        .await?
        .expect(&["10.0.0.7:1", "10.0.0.7:2"])?;
    let page = eventually_told(&Api::of(node), "name=orders&port=2", &["up/registered"]).await;
    let time: jiff::Timestamp = page["items"][0]["time"].as_str().context("no time")?.parse()?;
    ensure!(
        (began..=ended).contains(&time.as_millisecond()),
        "{page} at {ended}"
    );
    Ok(())
}
