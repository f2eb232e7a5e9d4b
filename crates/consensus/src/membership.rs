//! Lets the leader change the voters of the Raft group to fit the configured list of members, one step at a time.
//!
//! Operators list addresses, but Raft counts on disks: a voter must remember its votes and entries. So a member has an
//! id that stays with its disk. An address may get a new id, and an id a new address. Every 500 ms the leader compares
//! the group with the list and with the members that answer, and takes the one step that `next_step` returns. There is
//! no plan to remember, so a new leader simply goes on.
//!
//! For example, the nodes A, B and C vote, and A leads. C restarts with a wiped disk, and so with a new id. At its next
//! check, A adds the new id as a learner, which receives all data and has no vote. At the first check at which the
//! learner is up to date, it takes the vote of the former id in one change. At the check after that, A forgets the
//! former id. The test `a_wiped_disk_comes_back_as_a_new_member` plays this, and
//! `a_wiped_disk_replaces_its_former_self_in_one_step` checks the last two steps.
//!
//! It would be simpler to make the listed addresses the voters. But then the empty C would vote at once, and could help
//! B to win an election although only A and the former C had stored an acknowledged write. And a name server that
//! forgets a node for a moment would shrink the group.
//!
//! So the group never shrinks only because a voter is down. `policy/seats.rs` says when a vote moves to another member.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;
use openraft::errors::{ChangeMembershipError, ClientWriteError, RaftError};
use openraft::{BasicNode, ChangeMembers, LogIdOptionExt, ServerState};
use tokio::time::timeout;
use tracing::{info, warn};

use crate::elections;
use crate::error::StoreError;
use crate::policy::elections::is_majority;
use crate::policy::next_step::{Step, next_step};
use crate::policy::view::View;
use crate::raft_node::RaftNode;
use crate::raft_peers::AskError;
use crate::raft_types::{Metrics, NodeId, Types};

/// Time between two checks of the members.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// Longest time for a step. The next leader finishes what is left.
const STEP_TIMEOUT: Duration = Duration::from_secs(10);
/// Subject under which this file reports its faults.
const SUBJECT: &str = "members";

/// Keeps the group in line with the list while this node leads.
pub(crate) async fn run(node: Arc<RaftNode>) {
    loop {
        // The index is read before the sleep. Under steady writes, a member would hardly ever hold the very newest
        // entry.
        let last = node.metrics().last_log_index;
        let _ = timeout(CHECK_INTERVAL, node.member_stops.notified()).await;
        // Without a majority, a new member would wait for ever for the end of the change.
        if !node.is_leader() || node.is_leaving() || !node.may_append() || !node.sees_majority() {
            node.faults.clear(SUBJECT);
            node.leading().await;
            continue;
        }
        let Ok(_changing) = node.changing_members.try_lock() else {
            continue;
        };
        let choose = || next_step(&view(&node, last));
        let Some(step) = choose() else {
            node.faults.clear(SUBJECT);
            continue;
        };
        // A member that begins to stop now either hears of the choice, or is heard of before the second look.
        let sets_voters = matches!(step, Step::Vote(_));
        node.has_chosen_voters.store(sets_voters, Ordering::SeqCst);
        let taken = match !sets_voters || choose().as_ref() == Some(&step) {
            true => Some(timeout(STEP_TIMEOUT, take(&node, step.clone())).await),
            false => None,
        };
        node.has_chosen_voters.store(false, Ordering::SeqCst);
        let Some(taken) = taken else { continue };
        match taken {
            Ok(Ok(())) => info!(?step, "the members of the store change"),
            Ok(Err(reason)) => {
                if node.faults.set(
                    SUBJECT,
                    format!("cannot change the members of the store: {reason}"),
                ) {
                    warn!(?step, %reason, "cannot change the members of the store");
                }
            }
            Err(_) => drop(node.faults.set(
                SUBJECT,
                "a change of the members of the store waits for a majority".into(),
            )),
        }
    }
}

/// Collects what the leader knows of the members. `last` is the index of the entry that a member must hold to be up to
/// date.
fn view(node: &RaftNode, last: Option<u64>) -> View {
    let metrics = node.metrics();
    let positions = metrics.replication.iter().flatten();
    let up_to_date = positions.filter(|(id, at)| at.index() >= last && node.progress.is_accepting(**id));
    View {
        up_to_date: up_to_date.map(|(id, _)| *id).chain([node.id()]).collect(),
        ..node.view()
    }
}

/// Reason why the members of the group do not change.
#[derive(Debug, thiserror::Error)]
pub enum MembershipError {
    /// This node keeps nothing on disk.
    #[error("{}", StoreError::Off)]
    Off,
    /// There is no leader to ask.
    #[error("the store has no leader, so nobody can be removed now")]
    NoLeader,
    /// The leader has refused, or has not answered.
    #[error(transparent)]
    Unanswered(AskError),
    /// Another member leads now.
    #[error("the leader has changed; try again")]
    LeaderChanged,
    /// The members change already.
    #[error("a change of the members still waits for a majority; see `rollcall store`, and try again")]
    InProgress,
    /// No member would be left.
    #[error("the last member cannot be removed")]
    LastMember,
    /// A member should vote before it was added.
    #[error("the new member is not known yet; try again")]
    UnknownLearner,
    /// Raft does not allow this change.
    #[error("{0}")]
    Invalid(String),
    /// openraft has ended.
    #[error("the store has stopped on this node; its log says why")]
    Stopped,
    /// The id is unknown.
    #[error("no member of the store has the id {0:016x}")]
    NoSuchMember(NodeId),
    /// The member to remove leads.
    #[error("this member is the leader; stop it first, and ask another member")]
    IsLeader,
    /// The member at this address would be added again.
    #[error(
        "{0} answers and is in the list of members, so it would come back; stop it or take it off the list first"
    )]
    StillListed(String),
    /// The change could never be committed.
    #[error(
        "without this member, no majority of the voters would answer; first remove or start those that are down"
    )]
    NoQuorumLeft,
}

/// Takes one step, and waits until the group has agreed.
async fn take(node: &RaftNode, step: Step) -> Result<(), MembershipError> {
    let entry = |id, address: &String| BTreeMap::from([(id, BasicNode::new(address))]);
    let change = match step {
        Step::GiveUpLead => {
            info!("gives up the lead, because most other voters have dropped this node from their lists");
            elections::step_down(node).await;
            return Ok(());
        }
        Step::Finish(voters) | Step::Vote(voters) => ChangeMembers::ReplaceAllVoters(voters),
        Step::Move(id, address) => ChangeMembers::SetNodes(entry(id, &address)),
        Step::Add(id, address) => ChangeMembers::AddNodes(entry(id, &address)),
        Step::Forget(id) => ChangeMembers::RemoveNodes(BTreeSet::from([id])),
    };
    settled(node).await?;
    // A member that loses its vote is kept without a vote first, and removed by the next step.
    let done = node.raft.change_membership(change, true).await;
    done.map(drop).map_err(|error| reason_of(&error))
}

/// Waits until this leader has applied the newest membership, and an entry of its own term. openraft refuses a change until then.
async fn settled(node: &RaftNode) -> Result<(), MembershipError> {
    let is_settled = |metrics: &Metrics| {
        let is_applied = metrics.last_applied >= *metrics.membership_config.log_id();
        let is_own = (metrics.last_applied).is_some_and(|last| last.leader_id.term == metrics.current_term);
        metrics.state != ServerState::Leader || (is_applied && is_own)
    };
    let settled = node.raft.metrics().wait_until(is_settled).await.map(drop);
    settled.map_err(|_| MembershipError::Stopped)
}

fn reason_of(error: &RaftError<Types, ClientWriteError<Types>>) -> MembershipError {
    use ChangeMembershipError::{EmptyMembership, InProgress, LearnerNotFound, UncommittedLeaderLog};
    match error {
        RaftError::APIError(ClientWriteError::ChangeMembershipError(error)) => match error {
            InProgress(_) | UncommittedLeaderLog(_) => MembershipError::InProgress,
            EmptyMembership(_) => MembershipError::LastMember,
            LearnerNotFound(_) => MembershipError::UnknownLearner,
            other => MembershipError::Invalid(other.to_string()),
        },
        RaftError::APIError(_) => MembershipError::LeaderChanged,
        RaftError::Fatal(_) => MembershipError::Stopped,
    }
}

/// Removes a member by command, at the leader. Waits for a change that is under way.
pub(crate) async fn remove(node: &RaftNode, id: NodeId) -> Result<(), MembershipError> {
    let removal = async {
        if node.membership().membership().get_node(&id).is_none() {
            return Err(MembershipError::NoSuchMember(id));
        }
        let _changing = node.changing_members.lock().await;
        settled(node).await?;
        if let [_, .., new] = node.membership().membership().get_joint_config().as_slice() {
            take(node, Step::Finish(new.clone())).await?;
        }
        remove_from_settled(node, id).await
    };
    let removed = timeout(STEP_TIMEOUT, removal).await;
    removed.unwrap_or(Err(MembershipError::InProgress))
}

async fn remove_from_settled(node: &RaftNode, id: NodeId) -> Result<(), MembershipError> {
    let metrics = node.metrics();
    let membership = metrics.membership_config.membership();
    let Some(member) = membership.get_node(&id) else {
        return Ok(()); // The earlier change has removed it.
    };
    if id == node.id() {
        return Err(MembershipError::IsLeader);
    }
    let present = node.peers.present();
    let answers = |id: NodeId| id == node.id() || present.iter().any(|other| other.id == id);
    if answers(id) && node.listed.load().members.contains(&member.addr) {
        return Err(MembershipError::StillListed(member.addr.clone()));
    }
    let mut voters: BTreeSet<NodeId> = membership.voter_ids().collect();
    if voters.remove(&id) {
        if !is_majority(&voters, answers) {
            return Err(MembershipError::NoQuorumLeft);
        }
        take(node, Step::Vote(voters)).await?;
    }
    take(node, Step::Forget(id)).await
}
