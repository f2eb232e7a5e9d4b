//! Nodes on file systems of a fixed size. Needs root, and a mount namespace of its own.

use std::cell::Cell;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::{Cluster, Node, binary, eventually};

use super::{make_quiet_changes, publish, shell_at, undo_quiet_changes};
use crate::cli::shell::PATIENCE;

/// Size of a content. Pages have powers of two, so this one wastes nearly the most.
const SIZE: usize = 17_000;
const NOTE: &str = "may not fit on the disk";

/// The file system under the data directory of a node.
struct Volume(PathBuf);

impl Volume {
    fn mount(node: &Node, mebibytes: u64) -> Result<Self> {
        let dir = node.dir().join("data");
        std::fs::create_dir_all(&dir)?;
        let options = ["-t", "tmpfs", "-o", &format!("size={mebibytes}m"), "none"];
        ensure!(Command::new("mount").args(options).arg(&dir).status()?.success());
        Ok(Volume(dir))
    }

    fn used_mebibytes(&self) -> Result<u64> {
        let output = Command::new("df")
            .args(["-m", "--output=used"])
            .arg(&self.0)
            .output()?;
        let text = String::from_utf8(output.stdout)?;
        Ok(text.split_whitespace().last().context("df is silent")?.parse()?)
    }
}

impl Drop for Volume {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg("--lazy").arg(&self.0).status();
    }
}

/// Waits until a measurement shows a history that is full, and no larger than its budget.
async fn history_fits(node: &Node) {
    eventually("the history fits", PATIENCE, || async {
        let share = node.http().metric("rollcall_history_used_ratio").await?;
        ensure!((0.5..=1.07).contains(&share), "{share}");
        Ok(())
    })
    .await;
}

async fn has_no_warning(node: &Node) -> Result<()> {
    history_fits(node).await;
    let status = shell_at(node)?.ok("rollcall status").await?;
    ensure!(!status.contains(NOTE), "{status}");
    Ok(())
}

#[tokio::test]
#[ignore = "run by scripts/test.sh soak"]
async fn the_history_of_the_chart_fits_also_while_a_member_gets_a_snapshot() -> Result<()> {
    // The formula of docs/operate/install.md, for a history of 204 MiB, and 1 MiB each of audit log and events.
    let size = 204 * 7 / 2 + 2 + 80;
    let builder = Cluster::builder(3).flag("--history-size", "204MiB");
    let builder = builder.flag("--audit-size", "1MiB").flag("--events-size", "1MiB");
    let cluster = builder.hold_back(0).hold_back(1).hold_back(2).launch();
    let volumes = cluster
        .nodes()
        .iter()
        .map(|node| Volume::mount(node, size))
        .collect::<Result<Vec<_>>>()?;
    cluster.nodes().iter().for_each(Node::start);
    cluster.ready().await;
    cluster.all_vote().await;
    let (node, behind, peak) = (cluster.node(0), cluster.node(2), Cell::new(0));
    let working = async {
        make_quiet_changes(node).await?;
        publish(node, 0..14_000, SIZE).await?;
        behind.terminate();
        behind.wait_exit(PATIENCE).await;
        // Nothing is left of the history that the member has.
        publish(node, 14_000..28_000, SIZE).await?;
        behind.start();
        publish(node, 28_000..30_000, SIZE).await?;
        eventually("the snapshot is installed", 4 * PATIENCE, || async {
            ensure!(behind.log().contains("have come from another member"));
            Ok(())
        })
        .await;
        behind.ready().await;
        shell_at(behind)?
            .shows("rollcall store", &["all is well"])
            .await?;
        undo_quiet_changes(behind).await?;
        has_no_warning(node).await
    };
    let sampling = async {
        loop {
            for volume in &volumes {
                peak.set(volume.used_mebibytes()?.max(peak.get()));
            }
            tokio::time::sleep(Duration::from_millis(250)).await;
        }
    };
    let result: Result<()> = tokio::select! { result = working => result, result = sampling => result };
    println!("peak: {} of {size} MiB", peak.get());
    ensure!(
        cluster
            .nodes()
            .iter()
            .all(|node| !node.log().contains("No space left"))
    );
    result
}

#[tokio::test]
#[ignore = "run by scripts/test.sh soak"]
async fn a_lower_history_size_is_a_way_out_of_a_full_volume() -> Result<()> {
    let settings = tempfile::NamedTempFile::new()?;
    let builder = Cluster::builder(1).flag("--config", &settings.path().to_string_lossy());
    let cluster = builder.hold_back(0).launch();
    let node = cluster.node(0);
    let volume = Volume::mount(node, 300)?;
    node.start();
    node.ready().await;
    make_quiet_changes(node).await?;
    publish(node, 0..5_000, SIZE).await?;
    shell_at(node)?.shows("rollcall status", &[NOTE]).await?;
    let refusal = publish(node, 0..20_000, SIZE)
        .await
        .err()
        .context("the volume takes all")?;
    ensure!(node.log().contains("No space left"), "{refusal}");

    std::fs::write(&settings, "history_size = \"20MiB\"")?;
    node.replace_program(binary::rollcall(), PATIENCE).await;
    node.ready().await;
    node.http().eventually_publish("G", "any", "change").await;
    history_fits(node).await;
    node.replace_program(binary::rollcall(), PATIENCE).await;
    node.ready().await;
    undo_quiet_changes(node).await?;
    println!("after the way out: {} MiB", volume.used_mebibytes()?);
    publish(node, 0..5_000, SIZE).await?;
    has_no_warning(node).await
}
