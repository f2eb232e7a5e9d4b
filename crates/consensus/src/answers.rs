//! Answers the questions of other members.

use std::sync::atomic::Ordering;

use openraft::{LogIdOptionExt, ServerState};

use crate::catching_up::committed_here;
use crate::group::{Group, LEASE};
use crate::messages::{Answer, Envelope, Question};
use crate::peers::IsSender;
use crate::raft_types::Position;
use crate::rules::admission::{Rejection, check_cluster};
use crate::writes::Writes;
use crate::{comparison, founding, introductions, log_conflict, membership, newer_users};

/// The answer to a question.
pub(crate) async fn answer(
    group: &Group,
    writes: &Writes,
    envelope: Envelope,
    is_sender: IsSender<'_>,
) -> Answer {
    if let Some(stopped) = group.trouble.stopped() {
        return Answer::Refused(stopped);
    }
    // Only an answer proves that another process has the id of this one. A question may be a late one of its predecessor.
    if envelope.from == group.id() && envelope.cluster.is_some() {
        return Answer::Hello(introductions::hello(group, None));
    }
    if let Question::Hello(hello) = envelope.question {
        return introductions::answer(group, hello);
    }
    if envelope.to.is_some_and(|to| to != group.id()) {
        return Answer::Refused("another member has this address now".into());
    }
    if let Err(reason) = check_sender(group, &envelope, is_sender) {
        group.peers.count_rejection();
        return Answer::Refused(format!("for {}, the sender {reason}", group.address));
    }
    if let Some(reason) = group.why_suspended() {
        return Answer::Refused(reason);
    }
    if let Question::Found(new) = envelope.question {
        return match founding::promise(group, new).await {
            Ok(true) => Answer::Yes,
            Ok(false) => Answer::No,
            Err(reason) => Answer::refused(reason),
        };
    }
    if let Err(reason) = admit(group, &envelope).await {
        return Answer::refused(reason);
    }
    if log_conflict::is_shown_by(group, &envelope.question) {
        log_conflict::suspend(group).await;
        return Answer::Refused(group.why_suspended().unwrap_or_default());
    }
    // Also a node that takes nothing now must know what it lacks.
    if let Question::Append(request) = &envelope.question {
        let n_committed = request.leader_commit.next_index();
        group
            .n_committed
            .send_if_modified(|known| std::mem::replace(known, n_committed.max(*known)) < n_committed);
    }
    let adds_work = matches!(
        envelope.question,
        Question::Append(_) | Question::Snapshot(_) | Question::Vote(_)
    );
    if adds_work && group.trouble.is_stuck() {
        return Answer::Refused("the disk of this member is full or hangs".into());
    }
    answer_in_group(group, writes, envelope.question).await
}

async fn answer_in_group(group: &Group, writes: &Writes, question: Question) -> Answer {
    match question {
        Question::Hello(_) | Question::Found(_) => Answer::refused("this question needs no group"),
        Question::Canvass(position) => match would_vote(group, position) {
            true => Answer::Yes,
            false => Answer::No,
        },
        Question::Vote(request) => match group.raft.vote(request).await {
            Ok(response) => Answer::Vote(response),
            Err(error) => Answer::refused(error),
        },
        Question::Append(request) => {
            let is_current = request.vote >= group.raft.metrics().borrow().vote;
            if is_current {
                group.hear_leader();
            }
            match group.raft.append_entries(request).await {
                Ok(response) => Answer::Append(response),
                Err(error) => Answer::refused(error),
            }
        }
        Question::Snapshot(piece) => {
            group.hear_leader();
            let taken = group.snapshots_in.take(&group.raft, &group.state, piece).await;
            taken.map_or_else(Answer::refused, Answer::Snapshot)
        }
        Question::Writes(new) if group.is_leader() => writes.write_for_other(new).await,
        Question::Piece(piece) if group.is_leader() => writes.keep_piece(piece).await,
        Question::Committed if group.is_leader() => {
            let committed = committed_here(group).await;
            committed.map_or_else(Answer::refused, Answer::Committed)
        }
        Question::Writes(_) | Question::Piece(_) | Question::Committed => Answer::NotLeader,
        Question::Leaving => {
            group.is_successor.store(true, Ordering::Relaxed);
            Answer::Yes
        }
        Question::Remove(id) if group.is_leader() => match membership::remove(group, id).await {
            Ok(()) => Answer::Yes,
            Err(reason) => Answer::refused(reason),
        },
        Question::Remove(_) => Answer::NotLeader,
        Question::Users { known, skip } => newer_users::answer(group, known, skip).await,
        Question::Replica => comparison::answer(group),
    }
}

/// Checks that a question comes from this cluster, and from the address at which its sender is accepted.
fn check_sender(group: &Group, envelope: &Envelope, is_sender: IsSender<'_>) -> Result<(), Rejection> {
    check_cluster(group.peers.cluster(), envelope.cluster.as_deref())?;
    match group.address_of(envelope.from) {
        Some(accepted) if is_sender(&accepted) => Ok(()),
        Some(accepted) => Err(Rejection::SameId(accepted)),
        None => Err(Rejection::Unlisted),
    }
}

/// Reason why this node takes no questions from a sender.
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
async fn admit(group: &Group, envelope: &Envelope) -> Result<(), AdmitError> {
    if envelope.group.is_none() && matches!(envelope.question, Question::Users { .. }) {
        return Ok(()); // A member with an empty disk cannot join without a leader.
    }
    // A node that is behind may not know its leader or a candidate yet, but a leader knows all members.
    let is_write = matches!(
        envelope.question,
        Question::Writes(_) | Question::Piece(_) | Question::Remove(_)
    );
    if is_write && group.membership().membership().get_node(&envelope.from).is_none() {
        return Err(AdmitError::NoMember);
    }
    let is_leader = matches!(envelope.question, Question::Append(_) | Question::Snapshot(_));
    if !is_leader && !matches!(envelope.question, Question::Vote(_)) {
        let is_same = envelope.group.is_some() && envelope.group == group.identity.group();
        return is_same.then_some(()).ok_or(AdmitError::OtherGroup);
    }
    let mut has_joined = group.has_joined.lock().await;
    if envelope.group.is_none() {
        return Err(AdmitError::OtherGroup);
    }
    if envelope.group != group.identity.group() {
        if *has_joined || !is_leader || !group.log.is_pristine() {
            return Err(AdmitError::OtherGroup);
        }
        let kept = group.identity.set_group(envelope.group).await;
        kept.map_err(AdmitError::CannotJoin)?;
    }
    *has_joined = true;
    Ok(())
}

/// True when this node hears no leader, and the one who asks lacks no entry of this node.
fn would_vote(group: &Group, position: Option<Position>) -> bool {
    let hears_leader = match group.metrics().state {
        ServerState::Leader => !group.is_leaving(),
        _ => group.silence() <= LEASE,
    };
    !hears_leader && position >= group.log.last()
}
