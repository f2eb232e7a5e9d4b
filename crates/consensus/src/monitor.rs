//! Notices who falls behind: this node, and at the leader each other member.

use std::sync::Arc;
use std::time::Duration;

use openraft::LogIdOptionExt;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use crate::progress::Sample;
use crate::raft_node::RaftNode;

/// Time between two checks.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// Longest time in which a committed entry must reach the readers of this node.
const MAX_APPLY_LAG: Duration = Duration::from_secs(5);

/// Checks as long as the store runs that this node shows in time what it knows to be committed. Whatever holds the entries
/// up, be it the link, the disk or a reader, the node then says that it is behind.
pub(crate) async fn watch_self(node: Arc<RaftNode>) {
    let feed = node.state.feed();
    let (mut committed, mut applied) = (node.n_committed.subscribe(), feed.watch_applied());
    loop {
        let n_committed = u64::max(*committed.borrow_and_update(), *applied.borrow_and_update());
        let is_behind =
            timeout(MAX_APPLY_LAG, feed.taken(n_committed)).await.is_err() || node.peers.has_log_conflict();
        match (node.is_behind.send_replace(is_behind), is_behind) {
            (false, true) => warn!("this node is behind the store, so its persistent data are old"),
            (true, false) => info!("this node has caught up with the store"),
            _ => {}
        }
        sleep(CHECK_INTERVAL).await;
        if !is_behind {
            tokio::select! {
                biased;
                _ = committed.changed() => {}
                _ = applied.changed() => {}
            }
        }
    }
}

/// Judges the progress of the other members as long as the store runs, while this node leads.
pub(crate) async fn watch_members(node: Arc<RaftNode>) {
    loop {
        sleep(CHECK_INTERVAL).await;
        let (metrics, seen) = (node.metrics(), node.peers.seen());
        let leads = node.leader() == Some(node.id());
        if leads && node.is_leaving() {
            continue; // It sends nothing now. If nobody takes over, stalled members are still stalled.
        }
        let mut positions = metrics.replication.filter(|_| leads).unwrap_or_default();
        positions.remove(&node.id());
        node.progress.retain(|id| positions.contains_key(&id));
        if !leads {
            node.leading().await;
        }
        for (id, position) in positions {
            let sample = Sample {
                n_entries: position.next_index(),
                has_all: position.index() >= metrics.last_log_index,
                is_present: seen.values().any(|seen| seen.hello.id == id && seen.is_present()),
            };
            let Some(is_stalled) = node.progress.judge(id, sample) else {
                continue;
            };
            let member = node.address_of(id).unwrap_or_default();
            if is_stalled {
                let reason = node.progress.stall(id).unwrap_or_default();
                warn!(member, reason, "a member of the store makes no progress");
            } else if sample.is_present {
                info!(member, "a member of the store makes progress again");
            }
        }
    }
}
