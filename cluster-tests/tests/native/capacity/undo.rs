//! An undo restores what was before the last change, or fails.

use std::ops::Range;

use anyhow::{Result, ensure};
use cluster_tests::{Cluster, Node, eventually};
use serde_json::json;

use super::shell_at;
use crate::api::Api;
use crate::cli::shell::PATIENCE;

async fn with_small_history() -> Cluster {
    Cluster::builder(1).flag("--history-size", "64KiB").start().await
}

/// Creates and removes a configuration for each number, as CI jobs do.
async fn run_jobs(node: &Node, numbers: Range<usize>) -> Result<()> {
    let http = node.http();
    for number in numbers {
        let name = format!("job-{number}");
        http.eventually_publish("G", &name, &"x".repeat(2_000)).await;
        let removal = format!("DELETE /nacos/v1/cs/configs?group=G&dataId={name}");
        http.call(&removal).await?.with_status(200)?;
    }
    Ok(())
}

async fn promote_bad(node: &Node, former: &str) -> Result<()> {
    node.http().eventually_publish("G", "pay", former).await;
    let line = "echo bad | rollcall config gray put -g G pay - --tag t && rollcall config gray promote -g G pay --tag t";
    shell_at(node)?.ok(line).await.map(drop)
}

async fn has_entries(node: &Node, name: &str, n_entries: u64) {
    let path = format!("/nacos/v1/cs/history?search=accurate&group=G&dataId={name}");
    eventually("entries are evicted", PATIENCE, || async {
        let page = node.http().get_json(&path).await?;
        ensure!(page["totalCount"] == n_entries, "{page}");
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn the_content_before_the_last_change_outlasts_older_removals() -> Result<()> {
    let cluster = with_small_history().await;
    let node = cluster.node(0);
    run_jobs(node, 0..20).await?;
    promote_bad(node, "good").await?;
    for text in ["good", "bad", "bad"] {
        node.http().eventually_publish("G", "repeated", text).await;
    }
    run_jobs(node, 20..35).await?;
    has_entries(node, "job-0", 0).await;
    for name in ["pay", "repeated"] {
        let line = format!("rollcall config undo -g G {name} >/dev/null && rollcall config get -g G {name}");
        assert_eq!(shell_at(node)?.ok(&line).await?.trim(), "good");
    }
    Ok(())
}

#[tokio::test]
async fn a_promotion_whose_former_content_is_evicted_is_not_undone() -> Result<()> {
    let cluster = with_small_history().await;
    let node = cluster.node(0);
    promote_bad(node, &"x".repeat(50_000)).await?;
    run_jobs(node, 0..10).await?;
    has_entries(node, "pay", 1).await;
    let printed = shell_at(node)?.ok("! rollcall config undo -g G pay 2>&1").await?;
    ensure!(printed.contains("no history of its last change"), "{printed}");
    Ok(())
}

#[tokio::test]
async fn tags_that_the_last_change_has_added_are_taken_back() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    node.http().eventually_publish("G", "pay", "good").await;
    let tagging = "POST /nacos/v1/cs/configs?group=G&dataId=pay&content=good&config_tags=wrong";
    node.http().call(tagging).await?.with_status(200)?;
    for tags in [json!([]), json!(["wrong"])] {
        shell_at(node)?.ok("rollcall config undo -g G pay").await?;
        let all = Api::of(node).all("configurations").await?;
        ensure!(all[0]["tags"] == tags, "{all:?}");
    }
    Ok(())
}

#[tokio::test]
async fn an_undo_does_not_remove_what_a_restore_has_brought_back() -> Result<()> {
    let lost = Cluster::start(1).await;
    for text in ["good", "bad"] {
        lost.node(0).http().eventually_publish("G", "pay", text).await;
    }
    let rebuilt = Cluster::start(1).await;
    let shell = shell_at(rebuilt.node(0))?;
    let address = lost.node(0).address();
    let restore = format!("rollcall backup saved --node {address} && rollcall restore saved");
    shell.shows(&restore, &[]).await?;
    let undo = "rollcall config undo -g G pay";
    shell.fails(undo, 1, "no history of its last change").await?;
    assert_eq!(shell.ok("rollcall config get -g G pay").await?.trim(), "bad");
    Ok(())
}
