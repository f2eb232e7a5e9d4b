//! Weeks and years of operation. The nodes share a clock that skips days.

mod absence;
#[cfg(feature = "all")]
mod chart;
#[cfg(feature = "extended")]
mod old_tombstones;
#[cfg(feature = "all")]
mod workload;
#[cfg(feature = "all")]
mod years;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::wall_clock::WallClock;
use cluster_tests::{Cluster, ClusterBuilder, Node, eventually};

const DAY: Duration = Duration::from_hours(24);
/// Longest wait for a condition.
const PATIENCE: Duration = Duration::from_mins(1);

fn three_nodes(clock: &WallClock) -> ClusterBuilder {
    let builder = Cluster::builder(3).flag("--drain-time", "100ms");
    (0..3).fold(builder, |builder, node| builder.clock(node, clock))
}

/// Skips some time, and waits until the running nodes have noticed that and serve again.
async fn pass(cluster: &Cluster, clock: &WallClock, time: Duration) -> Result<()> {
    clock.skip(time)?;
    cluster.ready().await;
    for node in cluster.running() {
        metric_becomes(node, "rollcall_lists_unconfirmed", 0).await;
    }
    Ok(())
}

async fn metric_becomes(node: &Node, name: &str, wanted: u32) {
    let http = node.operator();
    eventually(name, PATIENCE, || async {
        let value = http.metric(name).await?;
        ensure!(value == f64::from(wanted), "{value}, not {wanted}");
        Ok(())
    })
    .await;
}

async fn stop(node: &Node) {
    node.terminate();
    assert!(node.wait_exit(PATIENCE).await.success());
}

/// The file of operator data whose name has this part.
fn operator_file(node: &Node, part: &str) -> Result<PathBuf> {
    let mut files = std::fs::read_dir(node.dir().join("data"))?.flatten();
    let found = files.find(|file| {
        file.file_name()
            .to_str()
            .is_some_and(|name| name.starts_with("operator-") && name.contains(part))
    });
    Ok(found.context("no such file")?.path())
}

/// The number of rows and records that the last start has loaded.
fn rows_loaded(node: &Node) -> Result<u64> {
    let log = node.log();
    let (_, rest) = log.rsplit_once("n_kept=").context("no start in the log")?;
    Ok(rest.split_whitespace().next().unwrap_or_default().parse()?)
}
