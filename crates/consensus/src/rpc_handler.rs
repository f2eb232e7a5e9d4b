//! Handles the RPC requests of other members.

use std::sync::atomic::Ordering;

use openraft::async_runtime::WatchReceiver;
use openraft::raft::{AppendError, VoteRequest};
use openraft::{LogIdOptionExt, ServerState};

use crate::catching_up::committed_here;
use crate::messages::{Appended, Envelope, RpcRequest, RpcResponse};
use crate::policy::admission::{Rejection, check_cluster};
use crate::policy::elections;
use crate::raft_node::{LEADER_LEASE, RaftNode};
use crate::raft_peers::IsSender;
use crate::raft_types::{Position, last_of};
use crate::writes::Writes;
use crate::{bootstrap, comparison, introductions, log_conflict, membership, newer_users};

/// Checks the sender of a request, and responds to it.
pub(crate) async fn handle(
    node: &RaftNode,
    writes: &Writes,
    envelope: Envelope,
    is_sender: IsSender<'_>,
) -> RpcResponse {
    if let Some(stopped) = node.faults.stopped() {
        return RpcResponse::Refused(stopped);
    }
    // Only a response proves that another process has the id of this one. A request may be a late one of its predecessor.
    if envelope.from == node.id() {
        return RpcResponse::Hello(node.hello(None));
    }
    if let RpcRequest::Hello(hello) = envelope.request {
        return introductions::respond(node, hello);
    }
    // An old member would vote, and then stop at the first command that it does not know.
    if let Some(refusal) = node.peers.old_release(envelope.from) {
        node.peers.count_rejection();
        return RpcResponse::refused(refusal);
    }
    if envelope.to.is_some_and(|to| to != node.id()) {
        return RpcResponse::Refused("another member has this address now".into());
    }
    if let Err(reason) = check_sender(node, &envelope, is_sender) {
        node.peers.count_rejection();
        return RpcResponse::Refused(format!("for {}, the sender {reason}", node.address));
    }
    if let Some(reason) = node.why_suspended() {
        return RpcResponse::Refused(reason);
    }
    if let RpcRequest::Bootstrap(new) = envelope.request {
        return match bootstrap::promise(node, new).await {
            Ok(true) => RpcResponse::Yes,
            Ok(false) => RpcResponse::No,
            Err(reason) => RpcResponse::refused(reason),
        };
    }
    if let Err(reason) = admit(node, &envelope).await {
        return RpcResponse::refused(reason);
    }
    if log_conflict::is_shown_by(node, &envelope.request) {
        log_conflict::suspend(node).await;
        return RpcResponse::Refused(node.why_suspended().unwrap_or_default());
    }
    // Also a node that takes nothing now must know what it lacks.
    if let RpcRequest::Append(request) = &envelope.request {
        let n_committed = request.leader_commit.next_index();
        node.n_committed
            .send_if_modified(|known| std::mem::replace(known, n_committed.max(*known)) < n_committed);
    }
    let adds_work = matches!(
        envelope.request,
        RpcRequest::Append(_) | RpcRequest::Snapshot(_) | RpcRequest::Vote(..)
    );
    if adds_work && node.faults.is_stuck() {
        return RpcResponse::Refused("the disk of this member is full or hangs".into());
    }
    handle_in_group(node, writes, envelope.request).await
}

async fn handle_in_group(node: &RaftNode, writes: &Writes, request: RpcRequest) -> RpcResponse {
    match request {
        RpcRequest::Hello(_) | RpcRequest::Bootstrap(_) => {
            RpcResponse::refused("this question needs no group")
        }
        RpcRequest::PreVote(position) => match grants_pre_vote(node, position) {
            true => RpcResponse::Yes,
            false => RpcResponse::No,
        },
        RpcRequest::Vote(vote, position) => match node.raft.vote(VoteRequest::new(vote, position)).await {
            Ok(response) => RpcResponse::Vote(response),
            Err(error) => RpcResponse::refused(error),
        },
        RpcRequest::Append(request) => {
            let is_current = request.vote >= node.raft.metrics().borrow_watched().vote;
            if is_current {
                node.hear_heartbeat(request.vote.leader_id().term);
            }
            let last = last_of(&request);
            match node.raft.append_entries(request).await {
                Ok(Ok(position)) => RpcResponse::Append(match position == last {
                    true => Appended::All,
                    false => Appended::UpTo(position),
                }),
                Ok(Err(AppendError::Conflict { .. })) => RpcResponse::Append(Appended::Conflict),
                Ok(Err(AppendError::HigherVote(vote))) => RpcResponse::Append(Appended::HigherVote(vote)),
                Err(error) => RpcResponse::refused(error),
            }
        }
        RpcRequest::Snapshot(piece) => {
            node.hear_leader();
            let taken = node.snapshots_in.take(&node.raft, &node.state, piece).await;
            taken.map_or_else(RpcResponse::refused, RpcResponse::Snapshot)
        }
        RpcRequest::Writes(new) if node.is_leader() => writes.write_for_other(new).await,
        RpcRequest::Piece(piece) if node.is_leader() => writes.keep_piece(piece).await,
        RpcRequest::Committed if node.is_leader() => {
            let committed = committed_here(node).await;
            committed.map_or_else(RpcResponse::refused, RpcResponse::Committed)
        }
        RpcRequest::Writes(_) | RpcRequest::Piece(_) | RpcRequest::Committed => RpcResponse::NotLeader,
        RpcRequest::Leaving => {
            node.is_successor.store(true, Ordering::Relaxed);
            RpcResponse::Yes
        }
        RpcRequest::Remove(id) if node.is_leader() => match membership::remove(node, id).await {
            Ok(()) => RpcResponse::Yes,
            Err(reason) => RpcResponse::refused(reason),
        },
        RpcRequest::Remove(_) => RpcResponse::NotLeader,
        RpcRequest::Users { known, skip } => newer_users::respond(node, known, skip).await,
        RpcRequest::Replica => comparison::respond(node),
    }
}

/// Checks that a request comes from this cluster, and from the address at which its sender is accepted.
fn check_sender(node: &RaftNode, envelope: &Envelope, is_sender: IsSender<'_>) -> Result<(), Rejection> {
    check_cluster(node.peers.cluster(), &envelope.cluster)?;
    match node.address_of(envelope.from) {
        Some(accepted) if is_sender(&accepted) => Ok(()),
        Some(accepted) => Err(Rejection::SameId(accepted)),
        None => Err(Rejection::Unlisted),
    }
}

/// Reason why this node takes no requests from a sender.
#[derive(Debug, thiserror::Error)]
enum AdmitError {
    #[error("this member belongs to another group")]
    OtherGroup,
    #[error("the sender is no member of the group")]
    NoMember,
    #[error("cannot join the group: {0}")]
    CannotJoin(std::io::Error),
}

/// Checks that the sender belongs to the same group. A node that has never been in one joins the group of a listed leader.
async fn admit(node: &RaftNode, envelope: &Envelope) -> Result<(), AdmitError> {
    if envelope.group.is_none() && matches!(envelope.request, RpcRequest::Users { .. }) {
        return Ok(()); // A member with an empty disk cannot join without a leader.
    }
    // A node that is behind may not know its leader or a candidate yet, but a leader knows all members.
    let is_write = matches!(
        envelope.request,
        RpcRequest::Writes(_) | RpcRequest::Piece(_) | RpcRequest::Remove(_)
    );
    if is_write && node.membership().membership().get_node(&envelope.from).is_none() {
        return Err(AdmitError::NoMember);
    }
    let is_leader = matches!(envelope.request, RpcRequest::Append(_) | RpcRequest::Snapshot(_));
    if !is_leader && !matches!(envelope.request, RpcRequest::Vote(..)) {
        let is_same = envelope.group.is_some() && envelope.group == node.identity.group();
        return is_same.then_some(()).ok_or(AdmitError::OtherGroup);
    }
    let mut has_joined = node.has_joined.lock().await;
    if envelope.group.is_none() {
        return Err(AdmitError::OtherGroup);
    }
    if envelope.group != node.identity.group() {
        if *has_joined || !is_leader || !node.log.is_pristine() {
            return Err(AdmitError::OtherGroup);
        }
        let kept = node.identity.set_group(envelope.group).await;
        kept.map_err(AdmitError::CannotJoin)?;
    }
    *has_joined = true;
    Ok(())
}

fn grants_pre_vote(node: &RaftNode, position: Option<Position>) -> bool {
    let hears_leader = match node.metrics().state {
        ServerState::Leader => !node.is_leaving(),
        _ => node.silence() <= LEADER_LEASE,
    };
    elections::grants_pre_vote(hears_leader, node.log.last(), position)
}
