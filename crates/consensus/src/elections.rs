//! Leader election with pre-vote: when this node campaigns, and when it steps down. Also triggers the leader's heartbeats.
//!
//! In a pre-vote, a node asks all voters whether they would vote for it. It starts an election only if a quorum would. So a
//! node that was cut off does not raise its term meanwhile, and disturbs nobody when it comes back.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt};
use openraft::{Instant as _, ServerState};
use tokio::time::{Instant, sleep};
use tracing::{debug, info};

use crate::messages::{RpcRequest, RpcResponse};
use crate::policy::elections::{is_quorum, may_campaign, successor};
use crate::raft_node::{LEADER_LEASE, RaftNode};
use crate::raft_peers::AskError;
use crate::raft_types::Membership;
use crate::replication::HEARTBEAT_INTERVAL;

/// Time between two checks of a leader whose lease is over.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// A follower starts a pre-vote after this time without a heartbeat, plus jitter.
const MIN_ELECTION_TIMEOUT: Duration = Duration::from_millis(700);
/// Largest jitter. It keeps two nodes from campaigning at the same moment.
const ELECTION_JITTER_MS: u64 = 300;
/// Added to the election timeout of a member that should let others lead.
const YIELD_DELAY: Duration = Duration::from_secs(2);
/// Added instead at a congested member whose leader is gone. An idle member campaigns first, and a write still has time.
const SHORT_YIELD_DELAY: Duration = Duration::from_millis(500);
/// Longest time for the response of a voter.
const PRE_VOTE_TIMEOUT: Duration = Duration::from_millis(300);
/// Longest time in which a leader that leaves waits for the next one.
pub(crate) const HANDOVER_TIMEOUT: Duration = Duration::from_secs(2);
/// After it has stepped down, a member lets the others campaign first for this time.
const STEP_DOWN_BACKOFF: Duration = Duration::from_mins(1);
/// Number of pre-votes after a start that any voter can veto. So the longest log wins if all members start together. After a restore
/// of volumes from slightly different moments, it may have the only copy of acknowledged writes.
const N_VETOES: u8 = 20;

/// Watches the leader as long as the store runs.
pub(crate) async fn run(node: Arc<RaftNode>, mut random: fastrand::Rng) {
    let (mut election_timeout, mut leader, mut pause) = (MIN_ELECTION_TIMEOUT, None, CHECK_INTERVAL);
    let mut n_vetoes_left = N_VETOES;
    loop {
        sleep(std::mem::replace(&mut pause, CHECK_INTERVAL)).await;
        let metrics = node.metrics();
        if node.leader() != leader {
            leader = node.leader();
            let address = leader.and_then(|id| node.address_of(id));
            info!(
                leader = address.as_deref().unwrap_or("none"),
                election = metrics.current_term,
                "the leader of the store has changed"
            );
        }
        if node.faults.is_stuck() || node.peers.is_suspended() {
            continue; // A node that cannot write must not lead. Without heartbeats, the others elect another one.
        }
        let membership = metrics.membership_config.membership();
        let committed = metrics.committed_membership_config.membership();
        if metrics.state == ServerState::Leader || *node.n_committed.borrow() > 0 {
            n_vetoes_left = 0;
        }
        match metrics.state {
            ServerState::Leader => {
                let silence = metrics.last_quorum_acked.map(|sent| sent.elapsed());
                if is_quorum(membership, &[node.id()])
                    || silence.is_some_and(|silence| silence < MIN_ELECTION_TIMEOUT)
                {
                    node.hear_leader();
                }
                if !node.is_leaving() {
                    let _ = node.raft.trigger().heartbeat().await; // Fails only when the store ends.
                }
                pause = HEARTBEAT_INTERVAL;
                continue;
            }
            _ if !may_campaign(node.id(), membership, committed) || node.is_leaving() => continue,
            _ => {}
        }
        let is_alone = membership.voter_ids().eq([node.id()]);
        // The successor that a leader has named waits only for the end of the lease, and so campaigns before all others.
        let wait = match node.is_successor.load(Ordering::Relaxed) {
            true => LEADER_LEASE,
            false => election_timeout,
        };
        if !is_alone && node.silence() <= wait {
            if leader.is_some() {
                pause = LEADER_LEASE.saturating_sub(node.silence()).max(CHECK_INTERVAL);
            }
            continue;
        }
        if !is_alone && should_yield(&node, election_timeout).await {
            continue;
        }
        if is_alone || wins_pre_vote(&node, membership, &mut n_vetoes_left).await {
            debug!("stands for election");
            let _ = node.raft.trigger().elect(false).await;
            // The voters wait for the new leader now, and so does this node.
            node.hear_leader();
        }
        election_timeout = MIN_ELECTION_TIMEOUT + Duration::from_millis(random.u64(0..ELECTION_JITTER_MS));
    }
}

/// Runs a pre-vote. True when a quorum would vote for this node, and none has a veto.
async fn wins_pre_vote(node: &RaftNode, membership: &Membership, n_vetoes_left: &mut u8) -> bool {
    let position = node.log.last();
    let others = membership.voter_ids().filter(|id| *id != node.id());
    let asked = others.map(|id| async move {
        let response = node
            .peers
            .ask(id, RpcRequest::PreVote(position), PRE_VOTE_TIMEOUT)
            .await;
        (id, response)
    });
    let (mut asked, mut willing) = (FuturesUnordered::from_iter(asked), vec![node.id()]);
    let mut is_opposed = false;
    // Without vetoes, do not wait for all responses, because the former leader may be silent.
    while (*n_vetoes_left > 0 || !is_quorum(membership, &willing))
        && let Some((id, response)) = asked.next().await
    {
        match response {
            Ok(RpcResponse::Yes) => willing.push(id),
            Ok(_) => is_opposed = true,
            Err(_) => {}
        }
    }
    debug!(?willing, "asked for votes");
    let has_quorum = is_quorum(membership, &willing);
    if has_quorum && is_opposed && *n_vetoes_left > 0 {
        *n_vetoes_left -= 1;
        return false;
    }
    has_quorum
}

/// True while this node waits beyond its election timeout.
async fn should_yield(node: &RaftNode, election_timeout: Duration) -> bool {
    if node.silence() >= election_timeout + YIELD_DELAY {
        return false;
    }
    // It should not lead, but may have the longest log, and would win.
    if has_just_stepped_down(node) || node.view().lists.successors_of(node.id()).next().is_some() {
        return true;
    }
    let is_congested = node.peers.is_congested();
    let may_miss_heartbeats = is_congested || node.heartbeat_gaps.lock().are_irregular(Instant::now());
    if !may_miss_heartbeats || node.is_successor.load(Ordering::Relaxed) {
        return false;
    }
    (is_congested && node.silence() < election_timeout + SHORT_YIELD_DELAY) || !is_leader_gone(node).await
}

/// True when a request to the last leader fails at once, as when its process has ended. A slow leader lets it wait.
async fn is_leader_gone(node: &RaftNode) -> bool {
    let Some(leader) = node.metrics().current_leader else {
        return false;
    };
    let harmless = RpcRequest::PreVote(node.log.last());
    let response = node.peers.ask(leader, harmless, CHECK_INTERVAL).await;
    matches!(response, Err(AskError::Unreachable(_)))
}

/// True when this node has tried to step down within the last minute.
pub(crate) fn has_just_stepped_down(node: &RaftNode) -> bool {
    let stepped_down = *node.stepped_down.lock();
    stepped_down.is_some_and(|at| at.elapsed() < STEP_DOWN_BACKOFF)
}

/// Lets another member take the lead. If none does, this node goes on.
pub(crate) async fn step_down(node: &RaftNode) {
    *node.stepped_down.lock() = Some(Instant::now());
    node.leaving.fetch_add(1, Ordering::Relaxed);
    pass_on(node).await;
    node.leaving.fetch_sub(1, Ordering::Relaxed);
}

/// Gives up the lead for good, and waits until another member has it. A single member keeps it.
pub(crate) async fn hand_over(node: &RaftNode) {
    if node.membership().voter_ids().any(|id| id != node.id()) {
        node.leaving.fetch_add(1, Ordering::Relaxed);
        pass_on(node).await;
    }
}

/// Waits until another member leads, while [`RaftNode::leaving`] keeps this one from it. Does nothing at a node that does not
/// lead.
async fn pass_on(node: &RaftNode) {
    if !node.is_leader() {
        return;
    }
    // Only one member is told, because two that campaign at the same moment can cost a second election.
    let positions = node.metrics().replication.unwrap_or_default();
    if let Some(successor) = successor(&node.view(), |id| positions.get(&id)) {
        // Without the message, the members elect a leader as after a crash.
        let _ = node
            .peers
            .ask(successor, RpcRequest::Leaving, PRE_VOTE_TIMEOUT)
            .await;
    }
    let deadline = Instant::now() + HANDOVER_TIMEOUT;
    while node.is_leader() && Instant::now() < deadline {
        sleep(CHECK_INTERVAL).await;
    }
}
