//! Decides when a snapshot is written, after which the old part of the log can go.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;

use crate::group::Group;

/// Pause between two looks at the log.
const PAUSE: Duration = Duration::from_secs(1);

/// Writes snapshots as long as the store runs, each time when the log has grown by `growth` bytes. A larger state waits for as
/// much as it has itself, so that snapshots never write more than the log does.
pub(crate) async fn run(group: Arc<Group>, growth: u64) {
    let (mut after_last, mut applied) = (group.log.size(), group.state.feed().watch_applied());
    loop {
        let _ = applied.changed().await; // The sender lives as long as the group.
        after_last = after_last.min(group.log.size());
        sleep(PAUSE).await;
        let size = group.log.size();
        after_last = after_last.min(size);
        if size - after_last > growth.max(group.state.snapshot_size()) {
            after_last = size;
            let _ = group.raft.trigger().snapshot().await; // Fails only when the store ends.
        }
    }
}
