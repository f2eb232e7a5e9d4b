//! Makes a leader step down if its heartbeats arrive, but writes do not reach it. The others would never elect another one.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use tracing::warn;

use crate::elections::{HANDOVER_TIMEOUT, step_down};
use crate::messages::Hello;
use crate::policy::elections::is_quorum;
use crate::problem::StoreProblem;
use crate::raft_node::RaftNode;
use crate::raft_peers::{AskError, Seen};
use crate::raft_types::NodeId;

/// Time between two checks of which members reach the leader.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// Longest time for which a leader goes on when nobody has taken the lead from it. The pause doubles up to this.
const MAX_HANDOVER_BACKOFF: Duration = Duration::from_mins(1);
/// Time between two probes of the way to the leader.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// Longest time for the response to a probe.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
/// Size of a probe, in bytes: more than a jumbo frame.
const PROBE_SIZE: usize = 10 << 10;
/// Number of large messages in a row that are lost before the way to the leader counts as broken.
const N_LOST: u8 = 3;

/// Gives up the lead whenever the voters that this node cannot serve are enough to elect another leader, as long as the store
/// runs.
pub(crate) async fn watch(node: Arc<RaftNode>) {
    let mut next_attempt = Instant::now();
    let mut pause = HANDOVER_TIMEOUT;
    loop {
        node.leading().await;
        sleep(CHECK_INTERVAL).await;
        let seen = node.peers.seen().into_values();
        let unserved = seen.filter_map(|seen| Some((seen.hello.id, why_unserved(&node, &seen)?)));
        let (ids, reasons): (Vec<NodeId>, Vec<&str>) = unserved.unzip();
        if !node.is_leader() || !is_quorum(node.membership().membership(), &ids) {
            next_attempt = Instant::now();
            pause = HANDOVER_TIMEOUT;
        } else if let Some(reason) = reasons.first().filter(|_| Instant::now() >= next_attempt) {
            warn!("gives up the lead, because most members {reason}");
            step_down(&node).await;
            // The others may not reach each other either. Then this node is the only one that can take writes.
            next_attempt = Instant::now() + pause;
            pause = MAX_HANDOVER_BACKOFF.min(pause * 2);
        }
    }
}

fn why_unserved(node: &RaftNode, member: &Seen) -> Option<&'static str> {
    if member.cannot_reach_this_node() {
        Some("cannot reach the peer port of this node")
    } else if node.progress.stall(member.hello.id).is_some() {
        Some("take no entries from this node")
    } else if member.is_present() && n_lost(&member.hello, node.id()) >= N_LOST {
        Some("cannot send large messages to this node; check the MTU")
    } else {
        None
    }
}

fn n_lost(member: &Hello, leader: NodeId) -> u8 {
    match member.details.leader == Some(leader) {
        true => member.details.n_lost_to_leader,
        false => 0,
    }
}

/// Sends large probes to the leader while any member loses messages to it, as long as the store runs. A write that never
/// arrives leaves no trace at the leader, and one member alone cannot tell whose link is at fault.
pub(crate) async fn probe(node: Arc<RaftNode>) {
    loop {
        sleep(PROBE_INTERVAL).await;
        let Some(leader) = node.leader().filter(|leader| *leader != node.id()) else {
            node.lost_to_leader.clear();
            continue;
        };
        let n_before = node.lost_to_leader.count(leader);
        let is_suspect = n_before > 0 || node.peers.present().iter().any(|other| n_lost(other, leader) > 0);
        if is_suspect && let Err(AskError::Late) = node.peers.probe(leader, PROBE_SIZE, PROBE_TIMEOUT).await {
            node.lost_to_leader.raise(leader, n_before.saturating_add(1));
        } else {
            node.lost_to_leader.clear();
        }
    }
}

/// Says so when the writes of this node do not reach a leader that it hears.
pub(crate) fn problem(node: &RaftNode) -> Option<StoreProblem> {
    let leader = node
        .leader()
        .filter(|leader| node.lost_to_leader.count(*leader) >= N_LOST)?;
    let member = node.address_of(leader)?;
    Some(StoreProblem::LeaderUnreachable { member })
}
