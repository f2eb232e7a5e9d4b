//! A full history, a full volume, and the warnings before them.

#[cfg(feature = "all")]
mod dropping;
#[cfg(feature = "all")]
mod previous_release;
#[cfg(feature = "extended")]
mod undo;
#[cfg(feature = "all")]
mod volumes;

use std::ops::Range;

use anyhow::{Result, ensure};
use cluster_tests::{Cluster, Node, eventually};
use futures_util::{StreamExt, TryStreamExt, stream};

use crate::api::Api;
use crate::cli::shell::{PATIENCE, Shell};

fn shell_at(node: &Node) -> Result<Shell> {
    Ok(Shell::new()?.with("ROLLCALL_NODE", &node.address()))
}

/// Publishes a content of `size` bytes for each number, into ten configurations. Fails at the first refusal.
async fn publish(node: &Node, numbers: Range<usize>, size: usize) -> Result<()> {
    let http = &node.http();
    let one = |number: usize| async move {
        let text = format!("{number:08}{}", "x".repeat(size - 8));
        http.send(http.publication("G", &format!("busy-{}", number % 10), &text))
            .await?
            .with_status(200)
            .map(drop)
    };
    stream::iter(numbers)
        .map(Ok)
        .try_for_each_concurrent(8, one)
        .await
}

async fn make_quiet_changes(node: &Node) -> Result<()> {
    for (name, text) in [("pay", "good"), ("pay", "bad"), ("gone", "needed")] {
        node.http().eventually_publish("G", name, text).await;
    }
    shell_at(node)?
        .ok("rollcall config remove -g G gone")
        .await
        .map(drop)
}

async fn undo_quiet_changes(node: &Node) -> Result<()> {
    for (name, text) in [("pay", "good"), ("gone", "needed")] {
        let line = format!("rollcall config undo -g G {name} >/dev/null && rollcall config get -g G {name}");
        let content = shell_at(node)?.ok(&line).await?;
        ensure!(content.trim() == text, "{name} has {content:?}");
    }
    Ok(())
}

/// Waits until all nodes list the same versions of the busy configurations, and at most `most` of them.
async fn histories_agree(cluster: &Cluster, most: usize) {
    eventually("the histories are equal, and fit", PATIENCE, || async {
        let mut histories = Vec::new();
        for node in cluster.nodes() {
            let (api, mut versions) = (Api::of(node), Vec::new());
            for number in 0..10 {
                versions.extend(
                    api.all(&format!("configuration/versions?group=G&name=busy-{number}"))
                        .await?,
                );
            }
            ensure!(
                (11..=most).contains(&versions.len()),
                "{} versions",
                versions.len()
            );
            histories.push(versions);
        }
        ensure!(histories.iter().all(|history| *history == histories[0]));
        Ok(())
    })
    .await;
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_busy_writer_leaves_the_history_of_others_and_status_warns_of_the_limits() -> Result<()> {
    let builder = Cluster::builder(3).flag("--history-size", "64KiB");
    let cluster = builder.flag("--configuration-limit", "15").start().await;
    cluster.all_vote().await;
    make_quiet_changes(cluster.node(0)).await?;
    publish(cluster.node(1), 0..150, 1_000).await?;
    histories_agree(&cluster, 65).await;
    undo_quiet_changes(cluster.node(2)).await?;
    let notes = [
        "near history_size",
        "80 % or more of the limit configuration_limit",
    ];
    shell_at(cluster.node(0))?
        .shows("rollcall status --exit-code", &notes)
        .await
}

#[tokio::test]
async fn the_history_may_live_longer_than_by_default() -> Result<()> {
    let cluster = Cluster::builder(1).flag("--history-life", "180d").start().await;
    let state = cluster
        .node(0)
        .http()
        .get_json("/nacos/v1/console/server/state")
        .await?;
    assert_eq!(state["config_retention_days"], "180");
    Ok(())
}
