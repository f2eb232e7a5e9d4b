//! Keeps the store within its disks: refuses writes that add data while these are short of space, and gives the space of removed
//! rows back. `disk_budget.rs` has the rule.
//!
//! The node that is asked refuses a write, before it is in the log. So no decision of the state machine depends on a disk.

use std::sync::Arc;
use std::time::Duration;

use rollcall_os::blocking_work::run_blocking;
use tokio::time::{Instant, sleep, timeout};

use crate::disk_budget::{self, ContentSizes, DiskBudget, SMALL_WRITE};
use crate::disk_space;
use crate::error::DiskShortage;
use crate::parts::configurations::{eviction, visit_sizes};
use crate::raft_node::RaftNode;
use crate::raft_types::ENTRY_MAX;

/// Time between two measurements while the store changes.
const MEASURE_INTERVAL: Duration = Duration::from_millis(500);
/// The same while only other files may fill the disk.
const IDLE_INTERVAL: Duration = Duration::from_secs(2);
/// Longest time for which a large write waits for a measurement of its own.
const MEASURE_TIMEOUT: Duration = Duration::from_millis(500);
/// Work that reads many rows is followed by a pause of so many times its duration.
const PAUSE_FACTOR: u32 = 10;

/// Measures as long as the store runs.
pub(crate) async fn watch(node: Arc<RaftNode>) {
    let mut applied = node.state.feed().watch_applied();
    loop {
        let began = Instant::now();
        measure(&node).await;
        sleep(MEASURE_INTERVAL.max(began.elapsed().min(MEASURE_TIMEOUT) * PAUSE_FACTOR)).await;
        let _ = timeout(IDLE_INTERVAL, applied.changed()).await; // Either is a reason to measure.
    }
}

/// Shrinks the files whenever a disk is short of space and the rows have changed, as long as the store runs.
pub(crate) async fn reclaim(node: Arc<RaftNode>) {
    let mut checked = None;
    loop {
        sleep(IDLE_INTERVAL).await;
        let applied = Some(node.state.feed().applied());
        if checked == applied || (own_lacking(&node) == 0 && shortage(&node).is_none()) {
            continue;
        }
        let began = Instant::now();
        if node.state.reclaim().await {
            checked = applied;
        }
        sleep(began.elapsed() * PAUSE_FACTOR).await;
    }
}

/// Checks that the disks have room for a write that adds `size` bytes.
pub(crate) async fn admit(node: &RaftNode, size: usize) -> Result<(), DiskShortage> {
    // Only a write in pieces waits for a measurement, because the others keep the order in which they were begun.
    if size > ENTRY_MAX {
        // Beside a disk that hangs, the last measurement counts.
        let _ = timeout(MEASURE_TIMEOUT, measure(node)).await;
    }
    match shortage(node) {
        Some(shortage) if size > SMALL_WRITE || shortage.refuses_small => Err(shortage),
        _ => Ok(()),
    }
}

/// Says so if most disks lack room for further data.
pub(crate) fn shortage(node: &RaftNode) -> Option<DiskShortage> {
    let measured = *node.disk.lock();
    let (budget, usable) = (measured.budget?, measured.usable_at_majority);
    let lacking = budget.lacking(usable);
    (lacking > 0).then(|| DiskShortage {
        lacking,
        refuses_small: budget.lacking_for_small(usable) > 0,
        present: budget.contents.present,
        history: budget.contents.history,
    })
}

/// The bytes that the disk of this node lacks.
pub(crate) fn own_lacking(node: &RaftNode) -> u64 {
    let budget = node.disk.lock().budget;
    budget.map_or(0, |budget| budget.lacking(budget.disk.usable))
}

async fn measure(node: &RaftNode) {
    let state = node.state.clone();
    let Ok(Some(mut disk)) = run_blocking(move || disk_space::measure(state.dir())).await else {
        return;
    };
    disk.usable = node.disk.lock().recent.note(disk.usable, Instant::now());
    let (membership, present) = (node.membership(), node.peers.present());
    let voters = present.into_iter();
    let voters = voters.filter(|other| membership.voter_ids().any(|id| id == other.id));
    let others = voters.filter_map(|voter| voter.details.usable_space);
    let usable = disk_budget::of_majority(others.chain([disk.usable]).collect()).unwrap_or(disk.usable);
    let mut budget = DiskBudget {
        disk,
        contents: ContentSizes::at_most(disk),
    };
    if budget.lacking(usable.min(disk.usable)) > 0 {
        let Some(contents) = count_contents(node).await else {
            return;
        };
        budget.contents = contents;
    }
    let mut measured = node.disk.lock();
    (measured.budget, measured.usable_at_majority) = (Some(budget), usable);
}

/// `None`: the rows cannot be read, which the state reports itself.
async fn count_contents(node: &RaftNode) -> Option<ContentSizes> {
    let (applied, counted) = (node.state.feed().applied(), node.disk.lock().counted);
    if let Some((_, sizes)) = counted.filter(|(at, _)| *at == applied) {
        return Some(sizes);
    }
    let counting = node.state.read(|rows| {
        let mut sizes = ContentSizes {
            history: eviction::history_bytes(rows)?,
            ..ContentSizes::default()
        };
        visit_sizes(rows, &mut |size| sizes.add_present(size))?;
        Ok(sizes)
    });
    let sizes = counting.await.ok()?;
    node.disk.lock().counted = Some((applied, sizes));
    Some(sizes)
}
