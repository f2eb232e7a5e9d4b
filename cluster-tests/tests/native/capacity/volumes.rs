//! Nodes on file systems of a fixed size. Needs root, and a mount namespace of its own.

use std::cell::Cell;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::ClusterBuilder;
use cluster_tests::{Cluster, Node, eventually, skills};

use super::{make_quiet_changes, publish, shell_at, undo_quiet_changes};
use crate::api::Api;
use crate::cli::shell::PATIENCE;

/// Size of a content. Pages have powers of two, so this one wastes nearly the most.
const SIZE: usize = 17_000;
pub(super) const REFUSAL: &str = "so that it can still replace a member";
const NOTE: &str = "may not fit on the disk";

/// The file system under the data directory of a node.
pub(super) struct Volume(PathBuf);

impl Volume {
    fn mount(node: &Node, mebibytes: u64) -> Result<Self> {
        let dir = node.dir().join("data");
        std::fs::create_dir_all(&dir)?;
        let options = ["-t", "tmpfs", "-o", &format!("size={mebibytes}m"), "none"];
        ensure!(Command::new("mount").args(options).arg(&dir).status()?.success());
        Ok(Volume(dir))
    }

    pub(super) fn used_mebibytes(&self) -> Result<u64> {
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

/// Starts the nodes, each on a volume of `size` MiB.
pub(super) async fn on_volumes(builder: ClusterBuilder, size: u64) -> Result<(Cluster, Vec<Volume>)> {
    let cluster = (0..3).fold(builder, ClusterBuilder::hold_back).launch();
    let volumes = cluster
        .nodes()
        .iter()
        .map(|node| Volume::mount(node, size))
        .collect::<Result<Vec<_>>>()?;
    cluster.nodes().iter().for_each(Node::start);
    cluster.ready().await;
    cluster.all_vote().await;
    Ok((cluster, volumes))
}

/// Waits until `status` says that these data were dropped.
pub(super) async fn reports_drop(node: &Node, data: &str) {
    eventually("status names what was dropped", PATIENCE, || async {
        let status = Api::of(node).get("overview").await?;
        let mut notes = status["notes"].as_array().into_iter().flatten();
        ensure!(
            notes.any(|note| note["code"] == "droppedForSpace" && note["message"] == data),
            "{status}"
        );
        Ok(())
    })
    .await;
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

/// Repeats `fill`, which writes until it is refused, and returns a status with the refusal and these `parts`. The first
/// refusals may come before the files have shrunk.
async fn status_when_full<F: Future<Output = anyhow::Error>>(
    node: &Node,
    parts: &[&str],
    fill: impl Fn() -> F,
) -> String {
    eventually("writes are refused for good", 5 * PATIENCE, || async {
        let refusal = fill().await.to_string();
        assert!(refusal.contains(REFUSAL), "{refusal}");
        let status = shell_at(node)?.ok("rollcall status").await?;
        ensure!(
            parts.iter().chain(&[REFUSAL]).all(|part| status.contains(part)),
            "{status}"
        );
        Ok(status)
    })
    .await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh soak"]
async fn the_history_of_the_chart_fits_also_while_a_member_gets_a_snapshot() -> Result<()> {
    // The formula of docs/operate/install.md, for a history of 172 MiB, and 1 MiB each of audit log and events.
    let size = 172 * 7 / 2 + 2 + 160;
    let builder = Cluster::builder(3).flag("--history-size", "172MiB");
    let builder = builder.flag("--audit-size", "1MiB").flag("--events-size", "1MiB");
    let (cluster, volumes) = on_volumes(builder, size).await?;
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

/// Lets a program publish three times the size of the volumes. Takes each of its writes, small ones and undos, and fills no disk.
async fn outlasts_a_busy_writer(has_slow_follower: bool) -> Result<()> {
    const LARGE: usize = 200_000;
    const N_ROUNDS: usize = 3 * (256 << 20) / LARGE / 100 + 1;
    let (cluster, _volumes) = on_volumes(Cluster::builder(3).proxied(), 256).await?;
    let leader = cluster.node(0).http().get_json("/rollcall/store").await?["leader"].clone();
    let leader = cluster.nodes().iter().position(|node| leader == node.address());
    let leader = leader.context("no leader")?;
    let (node, slow) = (cluster.node(leader), (leader + 1) % 3);
    if has_slow_follower {
        cluster.links().set_rate(leader, slow, 4_000_000);
    }
    make_quiet_changes(node).await?;
    let (http, shell, mut longest_log) = (node.http(), shell_at(node)?, 0.0_f64);
    for round in 0..N_ROUNDS {
        // Two at a time, so that a busy machine takes each within its timeout.
        for first in (round * 100..(round + 1) * 100).step_by(2) {
            publish(node, first..first + 2, LARGE).await?;
        }
        longest_log = longest_log.max(http.metric("rollcall_replicated_log_bytes").await?);
        let small = http.publication("G", "small", &round.to_string());
        http.send(small).await?.with_status(200)?;
        shell.ok("rollcall config undo -g G busy-0").await?;
    }
    println!("longest log: {} MiB", longest_log as u64 >> 20);
    ensure!(longest_log < f64::from(80 << 20));
    undo_quiet_changes(node).await?;
    reports_drop(node, "history").await;
    ensure!(!has_slow_follower || node.log().contains("too slow for the log"));
    cluster.links().set_rate(leader, slow, 0);
    eventually("all members are current", 4 * PATIENCE, || async {
        ensure!(shell.ok("rollcall store").await?.contains("all is well"));
        Ok(())
    })
    .await;
    ensure!(
        cluster
            .nodes()
            .iter()
            .all(|node| !node.log().contains("No space left"))
    );
    Ok(())
}

/// DE-14
#[tokio::test]
#[ignore = "run by scripts/test.sh soak"]
async fn a_busy_writer_never_fills_the_volumes() -> Result<()> {
    outlasts_a_busy_writer(false).await
}

/// OA6-1
#[tokio::test]
#[ignore = "run by scripts/test.sh soak"]
async fn a_busy_writer_never_fills_the_volumes_beside_a_slow_follower() -> Result<()> {
    outlasts_a_busy_writer(true).await
}

/// Three nodes on volumes of 512 MiB, with as many skills of 4.1 MB as they take.
async fn full_of_skills() -> Result<(Cluster, Vec<Volume>)> {
    let (cluster, volumes) = on_volumes(Cluster::builder(3), 512).await?;
    let (http, n_skills) = (cluster.node(0).http(), Cell::new(0));
    let fill = || async {
        loop {
            let number = n_skills.get();
            match skills::release(&http, &format!("s{number}"), &skills::noise(number, 4_100_000)).await {
                Ok(()) => n_skills.set(number + 1),
                Err(refusal) => break refusal,
            }
            // 25 of them and their snapshot would still fit at the leader, but not at a member that has fallen behind.
            assert!(number < 25, "the volumes take too many skills");
        }
    };
    let status = status_when_full(cluster.node(0), &["remove skills"], fill).await;
    ensure!(n_skills.get() >= 17, "after {}: {status}", n_skills.get());
    ensure!(!status.contains("no problems"), "{status}");
    Ok((cluster, volumes))
}

fn replace_disk(node: &Node, volume: &Volume) -> Result<()> {
    node.kill();
    ensure!(
        Command::new("find")
            .arg(&volume.0)
            .args(["-mindepth", "1", "-delete"])
            .status()?
            .success()
    );
    node.start();
    Ok(())
}

/// Waits until a node has installed a snapshot, and is ready.
async fn returns(node: &Node) {
    eventually("the snapshot is installed", 4 * PATIENCE, || async {
        ensure!(node.log().contains("have come from another member"));
        Ok(())
    })
    .await;
    node.ready().await;
}

/// SF-3
#[tokio::test]
#[ignore = "run by scripts/test.sh soak"]
async fn uploads_are_refused_while_a_member_can_still_be_replaced() -> Result<()> {
    let (cluster, volumes) = full_of_skills().await?;
    let http = cluster.node(1).http();
    http.eventually_publish("G", "urgent", "small writes go on").await;
    replace_disk(cluster.node(2), &volumes[2])?;
    returns(cluster.node(2)).await;
    cluster.all_vote().await;
    ensure!(
        cluster
            .nodes()
            .iter()
            .all(|node| !node.log().contains("No space left"))
    );
    Ok(())
}

/// SF-4. Other files stand in for the skills that a release without the refusal has taken.
#[tokio::test]
#[ignore = "run by scripts/test.sh soak"]
async fn a_removal_makes_room_for_a_snapshot_without_a_restart() -> Result<()> {
    const N_SKILLS: u64 = 16;
    let (cluster, volumes) = on_volumes(Cluster::builder(3), 600).await?;
    let (http, shell) = (cluster.node(0).http(), shell_at(cluster.node(0))?);
    let upload = async |number: u64| {
        let (name, data) = (format!("s{number}"), skills::noise(number, 4_100_000));
        eventually("the skill is taken", PATIENCE, || {
            skills::release(&http, &name, &data)
        })
        .await;
    };
    for number in 0..N_SKILLS {
        upload(number).await;
    }
    // In two steps, because the last texts may still move to their file during the first.
    for left in [64, 12] {
        for volume in &volumes[..2] {
            let size = usize::try_from((600 - volume.used_mebibytes()?).saturating_sub(left))? << 20;
            std::fs::write(volume.0.join(format!("other-{left}")), vec![1; size])?;
        }
    }
    replace_disk(cluster.node(2), &volumes[2])?;
    eventually("the snapshot does not fit", 2 * PATIENCE, || async {
        ensure!(
            cluster
                .nodes()
                .iter()
                .any(|node| node.log().contains("cannot write a snapshot"))
        );
        Ok(())
    })
    .await;
    // The oldest ones, because the end of a file is cut off anyway.
    for number in 0..N_SKILLS - 4 {
        let removal = format!("DELETE /nacos/v3/admin/ai/skills?skillName=s{number}");
        eventually("the skill is removed", PATIENCE, || async {
            http.call(&removal).await?.json()
        })
        .await;
    }
    // They took 96 MiB. The snapshot alone proves nothing, because a compaction of the log may make room for it.
    eventually("the files have shrunk", PATIENCE, || async {
        for volume in &volumes[..2] {
            let mut files = Command::new("find");
            let files = files
                .arg(&volume.0)
                .args(["-name", "texts.redb", "-printf", "%k"]);
            let kibibytes: u64 = String::from_utf8(files.output()?.stdout)?.parse()?;
            ensure!(kibibytes < 80 << 10, "texts.redb has {kibibytes} KiB");
        }
        Ok(())
    })
    .await;
    returns(cluster.node(2)).await;
    cluster.all_vote().await;
    upload(N_SKILLS).await;
    shell.shows("rollcall store", &["all is well"]).await
}
