//! A full history and a compacted log beside members of the previous release.

use std::cell::Cell;
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, bail};
use cluster_tests::{Cluster, binary, earlier_release, replicas};

use super::{histories_agree, make_quiet_changes, publish, shell_at, undo_quiet_changes};
use crate::cli::shell::PATIENCE;

/// Replaces each node in turn, while another one takes publications.
async fn roll(cluster: &Cluster, program: &Path) -> Result<()> {
    for (index, node) in cluster.nodes().iter().enumerate() {
        let is_done = Cell::new(false);
        let publishing = async {
            for round in (0..).take_while(|_| !is_done.get()) {
                publish(cluster.node((index + 1) % 3), round * 5..round * 5 + 5, 1_000).await?;
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
            anyhow::Ok(())
        };
        let replacing = async {
            node.replace_program(program, PATIENCE).await;
            node.ready().await;
            shell_at(node)?.shows("rollcall store", &["all is well"]).await?;
            is_done.set(true);
            Ok(())
        };
        tokio::try_join!(publishing, replacing)?;
        publish(node, 0..100, 1_000).await?;
        histories_agree(cluster, 65).await;
    }
    Ok(())
}

/// Publishes until each node has compacted its log. The entries that stay in it are small, so that a slow machine can send them
/// again in time.
async fn compact_logs(cluster: &Cluster) -> Result<()> {
    const SHORTLY_BEFORE_COMPACTION: f64 = 62.0 * 1024.0 * 1024.0;
    let mut was_full = false;
    for _ in 0..1_000 {
        let mut largest = 0.0_f64;
        for node in cluster.nodes() {
            largest = largest.max(node.http().metric("rollcall_replicated_log_bytes").await?);
        }
        let is_full = largest >= SHORTLY_BEFORE_COMPACTION;
        if was_full && !is_full {
            return Ok(());
        }
        was_full = is_full;
        let (count, size) = if is_full { (100, 1_000) } else { (20, 50_000) };
        publish(cluster.node(0), 0..count, size).await?;
    }
    bail!("the logs were not compacted")
}

/// Members of both versions plan evictions here, and apply those of the other.
#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn an_upgrade_and_its_rollback_refuse_no_publication_and_leave_equal_replicas() -> Result<()> {
    let previous = earlier_release::program()?;
    let builder = Cluster::builder(3).flag("--history-size", "64KiB");
    let cluster = builder.program(&previous).start().await;
    cluster.all_vote().await;
    let fill_history = async || {
        make_quiet_changes(cluster.node(0)).await?;
        publish(cluster.node(0), 0..150, 1_000).await?;
        histories_agree(&cluster, 65).await;
        anyhow::Ok(())
    };
    fill_history().await?;
    roll(&cluster, binary::rollcall()).await?;
    undo_quiet_changes(cluster.node(1)).await?;
    // Each of its contents nearly fills the history, so none of the earlier ones stays.
    compact_logs(&cluster).await?;
    publish(cluster.node(0), 0..100, 1_000).await?;
    histories_agree(&cluster, 65).await;
    fill_history().await?;
    roll(&cluster, &previous).await?;
    // Only a comparison after a restart is sure to cover the last write.
    cluster.node(0).replace_program(&previous, PATIENCE).await;
    replicas::found_equal(&cluster).await;
    undo_quiet_changes(cluster.node(1)).await
}
