//! Keeps the store within its disks: says how much must be dropped, refuses writes that add data when that cannot help, and gives the
//! space of removed rows back. `disk_budget.rs` has the rule.
//!
//! The node that is asked refuses a write, before it is in the log. So no decision of the state machine depends on a disk.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use rollcall_os::blocking_work::run_blocking;
use tokio::time::{Instant, sleep, timeout};

use crate::disk_budget::{self, ContentSizes, DiskBudget, DiskMeasurement, RowSizes, SMALL_WRITE};
use crate::disk_space::{self, DiskSpace};
use crate::error::DiskShortage;
use crate::parts::Command;
use crate::parts::configurations::{eviction, visit_sizes};
use crate::parts::proposals::closed;
use crate::parts::table_numbers::{CONFIGURATION_HISTORY, CONFIGURATION_HISTORY_OF, CONFIGURATION_TEXTS};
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

/// Checks that the disks have room for a command of `size` bytes.
pub(crate) async fn admit(node: &RaftNode, command: &Command, size: usize) -> Result<(), DiskShortage> {
    if !command.adds_data() {
        return Ok(());
    }
    // Only a write in pieces waits for a measurement, because the others keep the order in which they were begun.
    if size > ENTRY_MAX {
        let measured = async {
            measure(node).await;
            // Such writes must not fill a disk faster than old data go.
            let _ = node.allowance.subscribe().wait_for(Option::is_none).await; // The sender lives as long as the node.
        };
        // Beside a disk that hangs, the last measurement counts.
        let _ = timeout(MEASURE_TIMEOUT, measured).await;
    }
    let Some(shortage) = shortage(node).filter(|it| size > SMALL_WRITE || it.refuses_small) else {
        return Ok(());
    };
    let Some(exchange) = command.as_exchange() else {
        return Err(shortage);
    };
    match node.state.read(move |rows| exchange.adds_data(rows)).await {
        Ok(false) => Ok(()),
        Ok(true) | Err(_) => Err(shortage),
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
        rows: budget.rows.essential,
        awaited: budget.rows.awaited,
    })
}

/// The bytes that the disk of this node lacks.
pub(crate) fn own_lacking(node: &RaftNode) -> u64 {
    let measured = *node.disk.lock();
    let budget = measured.budget;
    budget.map_or(0, |budget| budget.own_lacking(measured.usable_at_majority))
}

async fn measure(node: &RaftNode) {
    let state = node.state.clone();
    let Ok(Some(mut disk)) = run_blocking(move || disk_space::measure(state.dir())).await else {
        return;
    };
    disk.usable = node.disk.lock().recent.note(disk.usable, Instant::now());
    let (membership, present) = (node.membership(), node.peers.present());
    let usable = disk_budget::of_majority(membership.voter_ids().map(|id| {
        match id == node.id() {
            true => Some(disk.usable),
            false => {
                present
                    .iter()
                    .find(|other| other.id == id)?
                    .details
                    .standing
                    .usable_space
            }
        }
    }));
    if let Some(budget) = budget(node, disk, usable.min(disk.usable)).await {
        let mut measured = node.disk.lock();
        (measured.budget, measured.usable_at_majority) = (Some(budget), usable);
        node.allowance.send_replace(budget.allowance(usable));
    }
}

/// Counts only as much as it takes to show that the data fit. `None`: the rows cannot be read, which the state reports itself.
async fn budget(node: &RaftNode, disk: DiskSpace, usable: u64) -> Option<DiskBudget> {
    let mut budget = DiskBudget::at_most(disk);
    if !budget.fits(usable) {
        budget.contents = counted(node, |last| &mut last.contents, count_contents).await?;
    }
    if !budget.fits(usable) {
        budget.rows = counted(node, |last| &mut last.rows, count_rows).await?;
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

fn count_rows(rows: &dyn ReadRows) -> Result<RowSizes, RowsError> {
    let mut sizes = RowSizes {
        closed_texts: closed::sizes(rows)?.iter().map(|size| size.text).sum(),
        awaited: eviction::awaited_bytes(rows)?,
        ..RowSizes::default()
    };
    for table in (0..=u8::MAX).filter(|table| *table != CONFIGURATION_TEXTS.0) {
        let size = match [CONFIGURATION_HISTORY.0, CONFIGURATION_HISTORY_OF.0].contains(&table) {
            true => &mut sizes.history,
            false => &mut sizes.essential,
        };
        rows.scan(&[table], &mut |key, value| {
            *size += snapshot_row_size(key, value);
            ControlFlow::Continue(())
        })?;
    }
    sizes.essential = sizes.essential.saturating_sub(sizes.closed_texts);
    Ok(sizes)
}
