//! Decides when a snapshot marker is written, after which the old part of the log can go.

use std::sync::Arc;
use std::time::Duration;

use rollcall_os::blocking_work::run_blocking;
use tokio::time::sleep;

use crate::disk_space;
use crate::raft_node::RaftNode;

/// Time between two checks of the log.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Writes markers as long as the store runs, each time when the log has grown by `growth` bytes. What earlier processes
/// have left counts as growth.
pub(crate) async fn run(node: Arc<RaftNode>, growth: u64) {
    let (mut after_last, mut applied) = (0, node.state.feed().watch_applied());
    loop {
        let _ = applied.changed().await; // The sender lives as long as the group.
        after_last = node.log.size().min(after_last);
        sleep(CHECK_INTERVAL).await;
        let size = node.log.size();
        after_last = after_last.min(size);
        let grown = size - after_last;
        if grown > growth / 8 && grown > allowed_growth(&node, growth).await {
            after_last = size;
            let _ = node.raft.trigger().snapshot().await; // Fails only when the store ends.
        }
    }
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
