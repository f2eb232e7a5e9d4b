//! The failures, each with the limits that `guarantees.md` gives for it.

use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::Node;
use cluster_tests::flood::Flood;
use futures_util::FutureExt;
use futures_util::future::LocalBoxFuture;
use tokio::time::sleep;

use super::nacos::Nacos;
use super::stage::{N_MEMBERS, Stage};
use super::timeline::{Limits, after, secs};

/// Ends when it is time for the repair.
pub(super) type Hold<'a> = LocalBoxFuture<'a, ()>;

pub(super) struct Failure {
    pub(super) name: &'static str,
    pub(super) limits: Limits,
    /// Breaks something, awaits the hold, and repairs it.
    pub(super) run: for<'a> fn(&'a Stage, Hold<'a>) -> LocalBoxFuture<'a, Result<()>>,
}

/// A node whose connections close.
const GONE: Limits = Limits {
    move_time: secs(3),
    grace: secs(15),
    has_old_lists: false,
    old_store_time: secs(0),
    keeps_serving: false,
    revives_dead: false,
    is_outage: false,
    loses_lists: false,
    pauses_rollouts: false,
    bridge_delay: secs(0),
};
/// A node whose clients and peers must run into their timeouts.
const SILENT: Limits = Limits {
    move_time: secs(15),
    grace: secs(30),
    has_old_lists: true,
    old_store_time: Duration::MAX,
    pauses_rollouts: true,
    ..GONE
};
const OUTAGE: Limits = Limits {
    grace: secs(30),
    is_outage: true,
    pauses_rollouts: true,
    ..GONE
};

pub(super) const FAILURES: &[Failure] = &[
    Failure {
        name: "rolling-restart",
        limits: GONE,
        run: |stage, hold| rolling_restart(stage, hold).boxed_local(),
    },
    Failure {
        name: "killed",
        limits: GONE,
        run: |stage, hold| kill(stage, hold).boxed_local(),
    },
    Failure {
        name: "replaced",
        limits: GONE,
        run: |stage, hold| replace(stage, hold).boxed_local(),
    },
    Failure {
        name: "paused",
        limits: SILENT,
        run: |stage, hold| pause(stage, hold).boxed_local(),
    },
    Failure {
        name: "flooded",
        limits: Limits {
            move_time: secs(10),
            pauses_rollouts: true,
            ..GONE
        },
        run: |stage, hold| flood(stage, hold).boxed_local(),
    },
    Failure {
        name: "cut-off",
        limits: Limits {
            revives_dead: true,
            keeps_serving: true,
            ..SILENT
        },
        run: |stage, hold| cut_off(stage, hold).boxed_local(),
    },
    Failure {
        name: "full-disk",
        limits: Limits {
            old_store_time: secs(35),
            keeps_serving: true,
            ..GONE
        },
        run: |stage, hold| fill_disk(stage, hold).boxed_local(),
    },
    Failure {
        name: "name-server",
        limits: GONE,
        run: |stage, hold| restart_without_name_server(stage, hold).boxed_local(),
    },
    Failure {
        name: "power",
        limits: OUTAGE,
        run: |stage, hold| cut_power(stage, hold.map(Ok)).boxed_local(),
    },
    Failure {
        name: "lost-disks",
        limits: Limits {
            loses_lists: true,
            ..OUTAGE
        },
        run: |stage, hold| lose_disks(stage, hold).boxed_local(),
    },
];

/// Those that only the run with a bridge has.
pub(super) const BRIDGE_FAILURES: &[Failure] = &[
    Failure {
        name: "nacos-lost",
        limits: Limits {
            bridge_delay: secs(25),
            ..GONE
        },
        run: |stage, hold| without_nacos(stage, vec![stage.victim], hold.map(Ok)).boxed_local(),
    },
    Failure {
        name: "long-outage",
        limits: Limits {
            loses_lists: true,
            ..OUTAGE
        },
        run: |stage, hold| cut_power_for_long(stage, hold).boxed_local(),
    },
];

/// Drops the packets of some nodes to Nacos while `work` runs.
async fn without_nacos(
    stage: &Stage,
    nodes: Vec<usize>,
    work: impl Future<Output = Result<()>>,
) -> Result<()> {
    let mut ways = nodes
        .iter()
        .flat_map(|node| Nacos::addresses().map(|ip| (*node, ip)));
    ways.clone()
        .try_for_each(|(node, ip)| stage.network.cut_from(node, ip))?;
    work.await?;
    ways.try_for_each(|(node, ip)| stage.network.heal_from(node, ip))
}

/// The nodes return before Nacos does, and without disk snapshots, as after ten minutes.
async fn cut_power_for_long(stage: &Stage, hold: Hold<'_>) -> Result<()> {
    let outage = async {
        hold.await;
        for node in stage.west.cluster.nodes() {
            let mut n_removed = 0;
            for file in std::fs::read_dir(node.dir().join("data"))? {
                let file = file?;
                if file.file_name().to_string_lossy().starts_with("ephemeral-") {
                    std::fs::remove_file(file.path())?;
                    n_removed += 1;
                }
            }
            ensure!(n_removed > 0, "{} has no disk snapshot", node.address());
        }
        Ok(())
    };
    let work = async {
        cut_power(stage, outage).await?;
        sleep(secs(10)).await;
        Ok(())
    };
    without_nacos(stage, Vec::from_iter(0..N_MEMBERS), work).await
}

async fn stop(stage: &Stage, node: &Node) -> Result<()> {
    stage.timeline.log(&format!("{} stops", node.address()));
    node.terminate();
    let status = node.wait_exit(secs(60)).await;
    ensure!(status.success(), "{} has ended with {status}", node.address());
    Ok(())
}

async fn restart(stage: &Stage, node: &Node) -> Result<()> {
    stop(stage, node).await?;
    node.start();
    node.ready().await;
    Ok(())
}

async fn rolling_restart(stage: &Stage, hold: Hold<'_>) -> Result<()> {
    let cluster = &stage.west.cluster;
    for (node, time) in cluster.nodes().iter().cycle().skip(stage.victim).zip([0, 20, 40]) {
        after(&stage.timeline.began, secs(time)).await;
        restart(stage, node).await?;
        cluster.ready().await;
    }
    hold.await;
    Ok(())
}

async fn kill(stage: &Stage, hold: Hold<'_>) -> Result<()> {
    stage.failing_node().kill();
    hold.await;
    stage.failing_node().start();
    stage.failing_node().ready().await;
    Ok(())
}

/// An empty machine takes the name of the leader, and its seat.
async fn replace(stage: &Stage, hold: Hold<'_>) -> Result<()> {
    let node = stage.failing_node();
    stop(stage, node).await?;
    std::fs::remove_dir_all(node.dir().join("data"))?;
    node.start();
    node.ready().await;
    stage.west.cluster.all_vote().await;
    hold.await;
    Ok(())
}

async fn pause(stage: &Stage, hold: Hold<'_>) -> Result<()> {
    stage.failing_node().freeze();
    hold.await;
    stage.failing_node().thaw();
    stage.west.cluster.ready().await;
    stage.failing_node().ready().await;
    Ok(())
}

/// Clients and the other site still reach the node.
async fn cut_off(stage: &Stage, hold: Hold<'_>) -> Result<()> {
    let others = (0..N_MEMBERS).filter(|node| *node != stage.victim);
    let mut links = others.flat_map(|other| [[stage.victim, other], [other, stage.victim]]);
    links
        .clone()
        .try_for_each(|[from, to]| stage.network.cut(from, to))?;
    hold.await;
    links.try_for_each(|[from, to]| stage.network.heal(from, to))
}

async fn flood(stage: &Stage, mut hold: Hold<'_>) -> Result<()> {
    /// An unoptimised leader needs half of this for the applications alone.
    const CORES: f64 = 0.3;
    let node = stage.failing_node();
    while (&mut hold).now_or_never().is_none() {
        let flood = Flood::prepare(node, &stage.services[0], Some(&stage.west.machine_token)).await?;
        let flood = flood.with_min_cores(CORES);
        let _quota = flood.limit(node)?;
        tokio::spawn(flood.run(secs(60))).await??;
    }
    Ok(())
}

async fn fill_disk(stage: &Stage, hold: Hold<'_>) -> Result<()> {
    stage.failing_node().disk().fill()?;
    hold.await;
    stage.failing_node().disk().empty()
}

async fn restart_without_name_server(stage: &Stage, hold: Hold<'_>) -> Result<()> {
    let work = async {
        restart(stage, stage.failing_node()).await?;
        hold.await;
        Ok(())
    };
    stage.name_servers.without_first(work).await
}

/// The providers return with new addresses, after the nodes.
async fn cut_power(stage: &Stage, outage: impl Future<Output = Result<()>>) -> Result<()> {
    let cluster = &stage.west.cluster;
    cluster.nodes().iter().for_each(Node::kill);
    stage.has_power.set(false);
    outage.await?;
    cluster.nodes().iter().for_each(Node::start);
    cluster.ready().await;
    stage.has_power.set(true);
    Ok(())
}

/// Follows "All disks are lost" of `recovery.md`. The hold is the time until somebody has found the backup.
async fn lose_disks(stage: &Stage, hold: Hold<'_>) -> Result<()> {
    let west = &stage.west;
    west.operate("backup backup").await?;
    west.cluster.nodes().iter().for_each(Node::kill);
    west.await_import()?;
    for node in west.cluster.nodes() {
        std::fs::remove_dir_all(node.dir().join("data"))?;
        node.start();
    }
    hold.await;
    // The nightly job runs before anybody has restored.
    ensure!(
        west.operate("backup backup").await.is_err(),
        "the last backup is replaced"
    );
    west.operate("restore --enable-webhooks backup").await?;
    west.operate("backup backup").await?;
    if let Some(nacos) = &stage.nacos {
        nacos.bridge_to(west, " --overwrite --no-wait").await?;
    }
    west.operate("config complete").await.map(drop)
}
