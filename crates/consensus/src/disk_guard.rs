//! Keeps the store within its disks: refuses writes that add data while these are short of space, and gives the space of removed
//! rows back. `disk_budget.rs` has the rule.
//!
//! The node that is asked refuses a write, before it is in the log. So no decision of the state machine depends on a disk.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use rollcall_os::blocking_work::run_blocking;
use tokio::time::{Instant, sleep, timeout};

use crate::disk_budget::{self, ContentSizes, DiskBudget, DiskMeasurement, SMALL_WRITE};
use crate::disk_space::{self, DiskSpace};
use crate::error::DiskShortage;
use crate::parts::configurations::{eviction, visit_sizes};
use crate::parts::table_numbers::CONFIGURATION_TEXTS;
use crate::raft_node::RaftNode;
use crate::raft_types::ENTRY_MAX;
use crate::state::snapshot_row_size;
use crate::tables::{ReadRows, RowsError};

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

/// Shrinks the files whenever a disk needs their space and the rows have changed, as long as the store runs.
pub(crate) async fn reclaim(node: Arc<RaftNode>) {
    let mut checked = None;
    loop {
        sleep(IDLE_INTERVAL).await;
        let applied = Some(node.state.feed().applied());
        if checked == applied || !wants_smaller_files(&node) {
            continue;
        }
        let began = Instant::now();
        if node.state.reclaim().await {
            checked = applied;
        }
        sleep(began.elapsed() * PAUSE_FACTOR).await;
    }
}

fn wants_smaller_files(node: &RaftNode) -> bool {
    let measured = *node.disk.lock();
    let usable = |budget: DiskBudget| budget.disk.usable.min(measured.usable_at_majority);
    measured
        .budget
        .is_some_and(|budget| budget.wants_smaller_files(usable(budget)))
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
    let others = voters.filter_map(|voter| voter.details.standing.usable_space);
    let usable = disk_budget::of_majority(others.chain([disk.usable]).collect()).unwrap_or(disk.usable);
    if let Some(budget) = budget(node, disk, usable.min(disk.usable)).await {
        let mut measured = node.disk.lock();
        (measured.budget, measured.usable_at_majority) = (Some(budget), usable);
    }
}

/// Counts only as much as it takes to show that the data fit. `None`: the rows cannot be read, which the state reports itself.
async fn budget(node: &RaftNode, disk: DiskSpace, usable: u64) -> Option<DiskBudget> {
    let mut budget = DiskBudget::at_most(disk);
    if budget.lacking(usable) > 0 {
        budget.contents = counted(node, |last| &mut last.contents, count_contents).await?;
    }
    if budget.lacking(usable) > 0 {
        budget.other_rows = counted(node, |last| &mut last.other_rows, count_other_rows).await?;
    }
    Some(budget)
}

/// The `last` result of a count, or a new one if entries have been applied since.
async fn counted<T: Copy + Send + 'static>(
    node: &RaftNode,
    last: fn(&mut DiskMeasurement) -> &mut Option<(u64, T)>,
    count: fn(&dyn ReadRows) -> Result<T, RowsError>,
) -> Option<T> {
    let (applied, known) = (node.state.feed().applied(), *last(&mut node.disk.lock()));
    if let Some((_, result)) = known.filter(|(at, _)| *at == applied) {
        return Some(result);
    }
    let result = node.state.read(count).await.ok()?;
    *last(&mut node.disk.lock()) = Some((applied, result));
    Some(result)
}

fn count_contents(rows: &dyn ReadRows) -> Result<ContentSizes, RowsError> {
    let mut sizes = ContentSizes {
        history: eviction::history_bytes(rows)?,
        ..ContentSizes::default()
    };
    visit_sizes(rows, &mut |size| sizes.add_present(size))?;
    Ok(sizes)
}

fn count_other_rows(rows: &dyn ReadRows) -> Result<u64, RowsError> {
    let mut size = 0;
    for table in (0..=u8::MAX).filter(|table| *table != CONFIGURATION_TEXTS.0) {
        rows.scan(&[table], &mut |key, value| {
            size += snapshot_row_size(key, value);
            ControlFlow::Continue(())
        })?;
    }
    Ok(size)
}
