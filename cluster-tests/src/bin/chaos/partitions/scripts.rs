//! The scenarios with five nodes.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::{Client, LinkState, Service};
use tokio::time::{Instant, sleep, sleep_until};

use super::demands::Presence;
use super::stage::{ALL, CHANGING, Stage, all_but};
use crate::expected_lists::HEALED_WITHIN;

/// The smaller side of a cut.
const FEW: [usize; 2] = [3, 4];
/// The larger side.
const MOST: [usize; 3] = [0, 1, 2];
/// Length of a cut that outlasts the grace of orphans, the timeouts of heartbeats, and the grace of clients that have moved.
const LONG: Duration = Duration::from_mins(1);
/// Time in which a node has written a change into its disk snapshot.
const COPIED: Duration = Duration::from_secs(6);
/// Time after which the nodes have got used to a cut that they have noticed.
const SETTLED: Duration = Duration::from_secs(7);
/// The nodes of three sites.
const SITES: [&[usize]; 3] = [&[0, 1], &[2, 3], &[4]];
/// Pairs of sites, and their round-trip times in milliseconds.
const ROUND_TRIPS: [(usize, usize, u64); 3] = [(0, 1, 30), (0, 2, 100), (1, 2, 100)];
/// Time in which the gRPC instances of a lost site must go: 5 s to find its nodes dead, and 30 s of grace.
const LOST_CONNECTED: Duration = Duration::from_secs(37);
/// The same for its HTTP instances. A new owner that has not heard their heartbeats gives them the whole timeout.
const LOST_BEATING: Duration = Duration::from_secs(40);

/// The scenarios, with the names for `--scenario`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Partition {
    /// Two nodes are cut off from three. Clients reach all of them.
    CutOff,
    /// A node without clients is cut off, and returns. No list of the others may change.
    Returning,
    /// Three sites are 30 and 100 ms apart, and the one that leads the store loses power.
    Zones,
    /// Nobody can dial the leader of the store, while it reaches all.
    UndialledLeader,
    /// One node cannot dial another one.
    Undialled,
    /// A node restarts while it is cut off, and an instance of its disk snapshot deregisters elsewhere.
    RestartInCut,
    /// An instance deregisters on the smaller side, and its node dies before the cut ends.
    LostOrigin,
    /// An HTTP instance registers on the smaller side, and deregisters on the larger one.
    Crossed,
    /// A gRPC client moves to the larger side, and deregisters there.
    Moved,
}

/// All scenarios, in the order in which they run.
pub(crate) const PARTITIONS: [Partition; 9] = [
    Partition::CutOff,
    Partition::Returning,
    Partition::Zones,
    Partition::UndialledLeader,
    Partition::Undialled,
    Partition::RestartInCut,
    Partition::LostOrigin,
    Partition::Crossed,
    Partition::Moved,
];

impl Partition {
    /// The name of the scenario.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Partition::CutOff => "cut-off",
            Partition::Returning => "returning",
            Partition::Zones => "zones",
            Partition::UndialledLeader => "undialled-leader",
            Partition::Undialled => "undialled",
            Partition::RestartInCut => "restart-in-cut",
            Partition::LostOrigin => "lost-origin",
            Partition::Crossed => "crossed",
            Partition::Moved => "moved",
        }
    }

    /// Runs the script.
    ///
    /// # Errors
    /// A step is impossible.
    pub(super) async fn play(self, stage: &mut Stage, consumers: &[String]) -> Result<()> {
        match self {
            Partition::CutOff => cut_off(stage, consumers).await,
            Partition::Returning => returning(stage).await,
            Partition::Zones => zones(stage).await,
            Partition::UndialledLeader => undialled_leader(stage).await,
            Partition::Undialled => undialled(stage).await,
            Partition::RestartInCut => restart_in_cut(stage).await,
            Partition::LostOrigin => lost_origin(stage).await,
            Partition::Crossed => crossed(stage).await,
            Partition::Moved => moved(stage).await,
        }
    }
}

async fn cut_off(stage: &mut Stage, consumers: &[String]) -> Result<()> {
    stage.populate(&ALL, &MOST).await?;
    let old = stage.provide(0).await?;
    let mut subscribers = Vec::new();
    for line in consumers {
        subscribers.push(stage.consumer(line, FEW[0]).await?);
    }
    let end = Instant::now() + LONG;
    stage.cut_off(&FEW);
    stage.write_at(&MOST).await;
    let _new = stage.replace(&old, 1, &MOST).await?;
    sleep_until(end).await;
    stage.heal().await;
    stage.finish().await;
    subscribers
        .iter_mut()
        .try_for_each(|subscriber| subscriber.check())
}

async fn returning(stage: &mut Stage) -> Result<()> {
    let others = all_but(&[4]);
    stage.populate(&others, &others).await?;
    // The lists of a node that is cut off are the subject of `cut-off`.
    stage.excuse(4);
    stage.cut_off(&[4]);
    sleep(LONG).await;
    stage.heal().await;
    stage.finish().await;
    Ok(())
}

async fn zones(stage: &mut Stage) -> Result<()> {
    for (one, other, milliseconds) in ROUND_TRIPS {
        for (a, b) in SITES[one]
            .iter()
            .flat_map(|a| SITES[other].iter().map(move |b| (*a, *b)))
        {
            let time = Duration::from_millis(milliseconds);
            stage.cluster.links().set_round_trip(a, b, time);
        }
    }
    let (leader, term) = stage.leader().await?;
    let lost = *SITES
        .iter()
        .find(|site| site.contains(&leader))
        .context("no site")?;
    let left = all_but(lost);
    stage.populate(&ALL, &left).await?;
    let mut changing = stage.provide(0).await?;
    for node in [4, 2, left[0]] {
        stage.write_at(&ALL).await;
        changing = stage.replace(&changing, node, &ALL).await?;
        sleep(HEALED_WITHIN).await;
    }
    ensure!(
        stage.leader().await? == (leader, term),
        "the delay has caused an election"
    );

    // These two providers are in the site, and go with it.
    let beating_row = stage.new_row();
    let beating = stage.beat(&beating_row, leader).await?;
    let (connected_row, connected) = stage.provide(leader).await?;
    for (row, within) in [(&connected_row, LOST_CONNECTED), (&beating_row, LOST_BEATING)] {
        stage.demand(row, Presence::Gone);
        stage.due(row, &left, within);
    }
    let end = Instant::now() + LOST_BEATING + HEALED_WITHIN;
    stage.cut_off(lost);
    lost.iter().for_each(|node| stage.kill(*node));
    drop((beating, connected));
    stage.write_at(&left).await;
    let _new = stage.replace(&changing, left[2], &left).await?;
    sleep_until(end).await;

    stage.cluster.links().heal();
    futures_util::future::join_all(lost.iter().map(|node| stage.revive(*node))).await;
    stage.heal().await;
    stage.write_at(&ALL).await;
    stage.finish().await;
    Ok(())
}

async fn undialled_leader(stage: &mut Stage) -> Result<()> {
    let (leader, _) = stage.leader().await?;
    let others = all_but(&[leader]);
    stage.populate(&ALL, &others).await?;
    let old = stage.provide(others[0]).await?;
    let end = Instant::now() + LONG;
    for from in &others {
        stage.cluster.links().set(*from, leader, LinkState::Paused);
    }
    stage.write_at(&others).await;
    let _new = stage.replace(&old, others[1], &others).await?;
    sleep_until(end).await;
    stage.heal().await;
    stage.write_at(&ALL).await;
    stage.finish().await;
    Ok(())
}

async fn undialled(stage: &mut Stage) -> Result<()> {
    stage.populate(&ALL, &ALL).await?;
    let mut changing = stage.provide(0).await?;
    stage.cluster.links().set(0, 1, LinkState::Paused);
    // Longer than the timeout of heartbeats, and the grace of orphans.
    for _ in 0..5 {
        changing = stage.replace(&changing, 0, &ALL).await?;
        sleep(Duration::from_secs(8)).await;
    }
    stage.heal().await;
    stage.finish().await;
    Ok(())
}

async fn restart_in_cut(stage: &mut Stage) -> Result<()> {
    stage.populate(&MOST, &MOST).await?;
    let old = stage.provide(0).await?;
    sleep(COPIED).await;
    let others = stage.cut_off(&[4]);
    stage.kill(4);
    stage.revive(4).await;
    let _new = stage.replace(&old, 1, &others).await?;
    stage.shown(&others).await?;
    stage.heal().await;
    // It may load orphans from the node that was cut off.
    stage.kill(3);
    stage.revive(3).await;
    stage.finish().await;
    Ok(())
}

async fn lost_origin(stage: &mut Stage) -> Result<()> {
    stage.populate(&MOST, &MOST).await?;
    let (row, client) = stage.provide(4).await?;
    stage.cut_off(&FEW);
    stage.noticed(0, 4).await?;
    stage.deregister(&row, &client).await?;
    stage.shown(&FEW).await?;
    stage.kill(4);
    stage.heal().await;
    stage.finish().await;
    Ok(())
}

async fn crossed(stage: &mut Stage) -> Result<()> {
    stage.populate(&MOST, &MOST).await?;
    stage.cut_off(&FEW);
    stage.noticed(0, 3).await?;
    sleep(SETTLED).await;
    let row = stage.new_row();
    let http = |node: usize| stage.cluster.node(node).http();
    http(3).register(&row.service, &row.instance).await?.ok()?;
    stage.shown(&FEW).await?;
    stage.demand(&row, Presence::Gone);
    http(1).deregister(&row.service, &row.instance).await?.ok()?;
    stage.due(&row, &MOST, Duration::ZERO);
    stage.heal().await;
    stage.finish().await;
    Ok(())
}

async fn moved(stage: &mut Stage) -> Result<()> {
    stage.populate(&MOST, &MOST).await?;
    let (known, former) = stage.provide(4).await?;
    stage.cut_off(&FEW);
    // The larger side learns of this registration only after the cut.
    let unknown = stage.new_row_of(Service::new(CHANGING[1]));
    former.register(&unknown.service, &unknown.instance).await?;
    asked_to_move(&former).await?;
    let client = stage.connect(&known, 0).await?;
    client.register(&unknown.service, &unknown.instance).await?;
    drop(former);
    sleep(SETTLED).await;
    stage.shown(&MOST).await?;
    for row in [&known, &unknown] {
        stage.deregister(row, &client).await?;
    }
    stage.shown(&MOST).await?;
    stage.heal().await;
    stage.finish().await;
    Ok(())
}

async fn asked_to_move(client: &Client) -> Result<()> {
    let deadline = Instant::now() + LONG;
    let left = || deadline.saturating_duration_since(Instant::now());
    while client.next_push(left()).await?.kind != "ConnectResetRequest" {}
    Ok(())
}
