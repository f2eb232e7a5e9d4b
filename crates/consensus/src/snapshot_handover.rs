//! Makes a leader step down if it cannot write the snapshot that a member needs. Another voter may have intact files, or more
//! space.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use openraft::LogIdOptionExt;
use tokio::time::{sleep, timeout};
use tracing::warn;

use crate::elections::{has_just_stepped_down, step_down};
use crate::raft_node::RaftNode;

/// Longest time for which writes wait so that another voter gets the whole log.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);
/// Time between two checks of whether it has that.
const DRAIN_CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// Acts on each failed attempt, as long as the store runs. Steps down at most once a minute, because all voters may have the
/// same fault, and each election delays writes.
pub(crate) async fn run(node: Arc<RaftNode>) {
    loop {
        node.state.snapshot_failure().await;
        let applied = node.metrics().last_applied.index();
        if node.led_term().is_some() && !has_just_stepped_down(&node) && other_voter_has(&node, applied) {
            warn!("gives up the lead, because it cannot write the snapshot that a member needs");
            node.is_draining.store(true, Ordering::Relaxed);
            let _ = timeout(DRAIN_TIMEOUT, drained(&node)).await; // The others may have a quorum without this node.
            step_down(&node).await;
            node.is_draining.store(false, Ordering::Relaxed);
        }
        if !node.is_leader() {
            node.state.forget_snapshot_failure();
        }
    }
}

/// Completes when another voter has the whole log. While a member is lost, the successor needs the vote of this node, which a
/// shorter log does not get.
async fn drained(node: &RaftNode) {
    loop {
        sleep(DRAIN_CHECK_INTERVAL).await;
        if other_voter_has(node, node.metrics().last_log_index) {
            return;
        }
    }
}

/// True when another voter takes entries, and has those up to `index`.
fn other_voter_has(node: &RaftNode, index: Option<u64>) -> bool {
    let positions = node.metrics().replication.unwrap_or_default();
    let membership = node.membership();
    let mut others = membership.voter_ids().filter(|id| *id != node.id());
    others
        .any(|id| node.progress.is_accepting(id) && positions.get(&id).is_some_and(|at| at.index() >= index))
}
