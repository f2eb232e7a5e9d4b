//! Keeps the log within its allowance: writes a snapshot marker, purges the old part, and gives up what a slow member still holds.

use std::sync::Arc;
use std::time::Duration;

use openraft::LogIdOptionExt;
use openraft::async_runtime::WatchReceiver;
use rollcall_os::blocking_work::run_blocking;
use tokio::time::sleep;

use crate::disk_space;
use crate::raft_node::RaftNode;

/// Time between two checks of the log.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Compacts as long as the store runs, each time when the log has grown by `growth` bytes. What earlier processes have left counts
/// as growth.
pub(crate) async fn run(node: Arc<RaftNode>, growth: u64) {
    let (mut after_last, mut applied) = (0, node.state.feed().watch_applied());
    // The entries that should be gone. openraft purges none while it still sends one of them.
    let mut n_due = 0;
    loop {
        let _ = applied.changed().await; // The sender lives as long as the group.
        after_last = node.log.size().min(after_last);
        sleep(CHECK_INTERVAL).await;
        let size = node.log.size();
        after_last = after_last.min(size);
        let grown = size - after_last;
        if grown <= growth / 8 {
            continue;
        }
        let allowed = allowed_growth(&node, growth).await;
        if grown > allowed / 8 && node.log.purged().next_index() < n_due {
            node.progress.give_up_entries(n_due);
        }
        // What the last compaction has left counts too, because only whole files go.
        if grown + after_last.min(allowed / 4) > allowed {
            after_last = size;
            n_due = compact(&node, growth / 16).await.max(n_due);
        }
    }
}

/// Leaves `kept` bytes for members that are a little behind. Returns the number of entries that go.
async fn compact(node: &RaftNode, kept: u64) -> u64 {
    let (n_applied, mut metrics) = (node.state.feed().applied(), node.raft.metrics());
    // These calls fail only when the store ends.
    let _ = node.raft.trigger().snapshot().await;
    let _ = metrics
        .wait_until(|metrics| metrics.snapshot.next_index() >= n_applied)
        .await;
    let n_due = node.log.n_entries_before_last(kept).min(n_applied);
    if let Some(last) = n_due.checked_sub(1) {
        let _ = node.raft.trigger().purge_log(last).await;
    }
    n_due
}

/// A member that gets a large snapshot needs the log after it for longer. But the log must not fill the disk.
async fn allowed_growth(node: &RaftNode, growth: u64) -> u64 {
    let state = node.state.clone();
    let measure = move || {
        let free = disk_space::free_beside_reserve(state.dir(), growth / 2);
        growth
            .max(state.snapshot_size())
            .min(free.unwrap_or(u64::MAX) / 2)
    };
    run_blocking(measure).await.unwrap_or(growth)
}
