//! Compares this replica with those of the other members. It reports differences, and repairs nothing.
//!
//! The leader appends a checkpoint to the log, and each member computes its digests when it has applied that entry. So they are
//! of the same index, however fast writes come. Each member then fetches the digests of all others.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use openraft::{LogIdOptionExt, ServerState};
use tokio::time::{Instant, sleep};
use tracing::error;

use crate::digests::Digests;
use crate::messages::{Replica, RpcRequest, RpcResponse};
use crate::problem::DIVERGED;
use crate::raft_node::RaftNode;
use crate::raft_types::{NodeId, Proposal};
use crate::{log_conflict, writes};

/// Time between two requests for the digests of the other members.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// Longest time for a response.
const POLL_TIMEOUT: Duration = Duration::from_secs(2);
/// Time between two checkpoints while the store changes. An idle store gets none.
const CHECKPOINT_INTERVAL: Duration = Duration::from_mins(2);
/// The same while a member lacks the last one, as after a restart. Doubles up to [`CHECKPOINT_INTERVAL`].
const CHECKPOINT_BACKOFF: Duration = Duration::from_secs(10);

/// Compares as long as the store runs, and writes the checkpoints while this node leads.
pub(crate) async fn run(node: Arc<RaftNode>) {
    let (mut last_checkpoint, mut backoff) = (None::<Instant>, CHECKPOINT_BACKOFF);
    loop {
        sleep(POLL_INTERVAL).await;
        let responses = poll(&node).await;
        let own = node.state.checkpoints().digests();
        let index = own.as_ref().map_or(0, |own| own.index);
        let is_unchanged = index + 1 == node.state.feed().applied();
        let mut are_all_compared = true;
        for (id, other) in &responses {
            let both = own.as_ref().zip(other.as_ref());
            let Some(differing) = both.and_then(|(own, other)| own.compare(other)) else {
                are_all_compared = false;
                continue;
            };
            if node.verdicts.note(*id, index, is_unchanged, differing)
                && let Some(problem) = node.difference_from(*id)
            {
                error!(%problem, "{DIVERGED}");
            }
        }
        let has_waited = |time| last_checkpoint.is_none_or(|last| last.elapsed() >= time);
        let is_due = if are_all_compared {
            backoff = CHECKPOINT_BACKOFF;
            has_waited(CHECKPOINT_INTERVAL) && !is_unchanged
        } else {
            has_waited(backoff)
        };
        if is_due && !responses.is_empty() && node.led_term().is_some() {
            let _ = writes::propose(&node, Proposal::CHECKPOINT).await; // The next one follows anyway.
            last_checkpoint = Some(Instant::now());
            backoff = CHECKPOINT_INTERVAL.min(backoff * 2);
        }
    }
}

/// The members that respond, each with its newest digests.
async fn poll(node: &RaftNode) -> Vec<(NodeId, Option<Digests>)> {
    let mut others: Vec<NodeId> = node.membership().nodes().map(|(id, _)| *id).collect();
    others.retain(|id| *id != node.id());
    node.verdicts.retain(&others);
    let (own_vote, committed) = node.log.vote_and_committed();
    let requests = others.into_iter().map(|id| async move {
        let Ok(RpcResponse::Replica(replica)) = node.peers.ask(id, RpcRequest::Replica, POLL_TIMEOUT).await
        else {
            return None;
        };
        // Restored members can elect a leader in a term that it has had before. Its entries then pass for duplicates here, and so
        // do its checkpoints. But a rightful leader has all that was committed before the request.
        if replica.leads_with.is_some_and(|vote| vote >= own_vote)
            && replica.n_entries < committed.next_index()
        {
            log_conflict::suspend(node).await;
        }
        Some((id, replica.digests))
    });
    join_all(requests).await.into_iter().flatten().collect()
}

/// The response to [`RpcRequest::Replica`].
pub(crate) fn respond(node: &RaftNode) -> RpcResponse {
    let metrics = node.metrics();
    RpcResponse::Replica(Replica {
        digests: node.state.checkpoints().digests(),
        leads_with: (metrics.state == ServerState::Leader).then_some(metrics.vote),
        n_entries: node.log.last().next_index(),
    })
}
