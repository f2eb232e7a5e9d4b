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
//! So, unless another member replaces it, a voter is removed only when the leader's binding list (from a file or a
//! setting) and most other voters have dropped it, or by the command of an operator. It is never removed because it is
//! down. A leader never removes itself: it gives up the lead when it is dropped.
//!
//! Suppose that all lists change from A, B, C to A, B, D. While D does not answer, C keeps its vote: the lists remove a
//! voter only when every listed member answers and belongs to the group. So A first adds D as a learner. If D is up to
//! date at the next check, it takes the vote of C in one change. Otherwise C loses its vote first, and only A and B
//! vote until D has caught up.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use openraft::error::{ChangeMembershipError, ClientWriteError, RaftError};
use openraft::{BasicNode, ChangeMembers, LogIdOptionExt, ServerState};
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use crate::configured_members::ConfiguredMembers;
use crate::elections;
use crate::error::StoreError;
use crate::peers::AskError;
use crate::raft_node::RaftNode;
use crate::raft_types::{Membership, Metrics, NodeId};
use crate::rules::dropped_voters::VoterLists;

/// Time between two checks of the members.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// Longest time for a step. The next leader finishes what is left.
const STEP_TIMEOUT: Duration = Duration::from_secs(10);
/// Subject under which this file reports its faults.
const SUBJECT: &str = "members";

/// One change of the group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Ends a change that an earlier leader has begun.
    Finish(BTreeSet<NodeId>),
    /// Notes the new address of a member.
    Move(NodeId, String),
    /// Sends all data to a new member.
    Add(NodeId, String),
    /// Sets who votes.
    Vote(BTreeSet<NodeId>),
    /// Removes a member that does not vote.
    Forget(NodeId),
}

/// What the leader knows about a member that answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Here {
    pub(crate) id: NodeId,
    /// True when the member lists the leader, and has no group yet or belongs to this one.
    pub(crate) fits: bool,
}

/// What the leader knows.
#[derive(Clone, Debug)]
pub(crate) struct View {
    pub(crate) own: NodeId,
    pub(crate) membership: Membership,
    pub(crate) listed: ConfiguredMembers,
    pub(crate) lists: VoterLists,
    /// Members that answer, by address.
    pub(crate) here: BTreeMap<String, Here>,
    /// Members that take what the leader sends, and hold all entries that it had at its last look.
    pub(crate) up_to_date: BTreeSet<NodeId>,
}

/// Returns the next step that brings the group closer to the list of members, or `None` if no step is needed or
/// possible now.
pub(crate) fn next_step(view: &View) -> Option<Step> {
    let voters: BTreeSet<NodeId> = match view.membership.get_joint_config().as_slice() {
        [voters] => voters.clone(),
        [.., new] => return Some(Step::Finish(new.clone())),
        [] => return None,
    };
    let address_now = |id: NodeId| {
        view.here
            .iter()
            .find(|(_, here)| here.id == id)
            .map(|(address, _)| address)
    };
    for (id, member) in view.membership.nodes() {
        if let Some(address) = address_now(*id)
            && *address != member.addr
        {
            return Some(Step::Move(*id, address.clone()));
        }
    }
    let is_member = |id: NodeId| view.membership.get_node(&id).is_some();
    let listed = |address: &String| view.listed.members.contains(address);
    let mut new = view
        .here
        .iter()
        .filter(|(address, here)| listed(address) && here.fits && !is_member(here.id));
    if let Some((address, here)) = new.next() {
        return Some(Step::Add(here.id, address.clone()));
    }
    // Members that must go: another one has their place, or the lists have dropped them.
    let is_over = |id: NodeId| {
        id != view.own && address_now(id).is_none_or(|address| !listed(address)) && {
            let place = view.membership.get_node(&id).map(|member| &member.addr);
            let is_replaced = place.and_then(|place| view.here.get(place)).is_some_and(|here| {
                here.id != id && view.up_to_date.contains(&here.id) && is_member(here.id)
            });
            let is_agreed = !voters.contains(&id) || view.lists.may_remove(view.own, id);
            is_replaced || (place.is_some_and(|place| !listed(place)) && is_complete(view) && is_agreed)
        }
    };
    let is_ready = |id: NodeId| view.up_to_date.contains(&id) && address_now(id).is_some_and(listed);
    let members = view.membership.nodes().map(|(id, _)| *id);
    let wanted = members.filter(|id| !is_over(*id) && (voters.contains(id) || is_ready(*id)));
    let wanted: BTreeSet<NodeId> = wanted.collect();
    let added = wanted.difference(&voters).next();
    let removed = voters.difference(&wanted).next();
    if added.is_some() || removed.is_some() {
        return Some(Step::Vote(one_change(view, &voters, added, removed)));
    }
    let mut learners = view
        .membership
        .nodes()
        .map(|(id, _)| *id)
        .filter(|id| !voters.contains(id));
    learners.find(|id| is_over(*id)).map(Step::Forget)
}

/// The voters after one member has come, gone, or taken the place of another.
fn one_change(
    view: &View,
    voters: &BTreeSet<NodeId>,
    added: Option<&NodeId>,
    removed: Option<&NodeId>,
) -> BTreeSet<NodeId> {
    let mut next = voters.clone();
    let address = |id: &NodeId| view.membership.get_node(id).map(|member| &member.addr);
    match (added, removed) {
        (Some(added), Some(removed)) => {
            // A member that replaces another one at its address does so in one step.
            let replaced = voters
                .iter()
                .find(|id| address(id) == address(added))
                .unwrap_or(removed);
            next.remove(replaced);
            next.insert(*added);
        }
        (Some(added), None) => drop(next.insert(*added)),
        (None, Some(removed)) => drop(next.remove(removed)),
        (None, None) => {}
    }
    next
}

/// True when a binding list names members that all answer and belong to the group. Otherwise a member that is not in the
/// list may be one that has only got a new address.
fn is_complete(view: &View) -> bool {
    let is_here = |address: &String| {
        let here = view.here.get(address);
        here.is_some_and(|here| view.membership.get_node(&here.id).is_some())
    };
    view.listed.is_binding && view.listed.members.iter().all(is_here)
}

/// Keeps the group in line with the list while this node leads.
pub(crate) async fn run(node: Arc<RaftNode>) {
    loop {
        // The index is read before the sleep. Under steady writes, a member would hardly ever hold the very newest
        // entry.
        let last = node.metrics().last_log_index;
        sleep(CHECK_INTERVAL).await;
        let metrics = node.metrics();
        // Without a majority, a new member would wait for ever for the end of the change.
        if !node.is_leader() || node.is_leaving() || !node.may_append() || !node.sees_majority() {
            node.faults.clear(SUBJECT);
            node.leading().await;
            continue;
        }
        let view = view(&node, &metrics, last);
        if view
            .lists
            .successors_of(view.own)
            .any(|id| view.up_to_date.contains(&id))
        {
            info!("gives up the lead, because most other voters have dropped this node from their lists");
            elections::step_down(&node).await;
            continue;
        }
        let Some(step) = next_step(&view) else {
            node.faults.clear(SUBJECT);
            continue;
        };
        match timeout(STEP_TIMEOUT, take(&node, step.clone())).await {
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
fn view(node: &RaftNode, metrics: &Metrics, last: Option<u64>) -> View {
    let others = node.peers.present().into_iter().map(|other| {
        let here = Here {
            id: other.id,
            fits: other.lists(&node.address) && !node.is_of_other_group(&other),
        };
        (other.address, here)
    });
    let own = Here {
        id: node.id(),
        fits: true,
    };
    let positions = metrics.replication.iter().flatten();
    let up_to_date = positions.filter(|(id, at)| at.index() >= last && node.progress.is_accepting(**id));
    let lists = node.voter_lists();
    View {
        own: node.id(),
        membership: metrics.membership_config.membership().clone(),
        listed: node.listed.borrow().clone(),
        lists,
        here: others.chain([(node.address.clone(), own)]).collect(),
        up_to_date: up_to_date.map(|(id, _)| *id).chain([node.id()]).collect(),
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
    #[error("an earlier change is not finished; try again")]
    InProgress,
    /// No member would be left.
    #[error("the last member cannot be removed")]
    LastMember,
    /// A member should vote before it was added.
    #[error("the new member is not known yet; try again")]
    UnknownLearner,
    /// openraft has ended.
    #[error("the store has stopped on this node; its log says why")]
    Stopped,
    /// The id is unknown.
    #[error("no member of the store has the id {0:016x}")]
    NoSuchMember(NodeId),
    /// A leader never removes itself.
    #[error("this member is the leader; stop it first, and ask another member")]
    IsLeader,
    /// The member at this address would be added again.
    #[error(
        "{0} answers and is in the list of members, so it would come back; stop it or take it off the list first"
    )]
    StillListed(String),
}

/// Takes one step, and waits until the group has agreed.
async fn take(node: &RaftNode, step: Step) -> Result<(), MembershipError> {
    let entry = |id, address: &String| BTreeMap::from([(id, BasicNode::new(address))]);
    let change = match step {
        Step::Finish(voters) | Step::Vote(voters) => ChangeMembers::ReplaceAllVoters(voters),
        Step::Move(id, address) => ChangeMembers::SetNodes(entry(id, &address)),
        Step::Add(id, address) => ChangeMembers::AddNodes(entry(id, &address)),
        Step::Forget(id) => ChangeMembers::RemoveNodes(BTreeSet::from([id])),
    };
    // openraft 0.9 does not check that the leader has committed an entry of its own term. Until then, another change that a
    // former leader has left uncommitted may still find a quorum.
    let is_settled = |metrics: &Metrics| {
        metrics.state != ServerState::Leader
            || metrics
                .last_applied
                .is_some_and(|last| last.leader_id.term == metrics.current_term)
    };
    let settled = node.raft.metrics().wait_for(is_settled).await.map(drop);
    settled.map_err(|_| MembershipError::Stopped)?;
    // A member that loses its vote is kept without a vote first, and removed by the next step.
    let done = node.raft.change_membership(change, true).await;
    done.map(drop).map_err(|error| reason_of(&error))
}

fn reason_of(error: &RaftError<NodeId, ClientWriteError<NodeId, BasicNode>>) -> MembershipError {
    use ChangeMembershipError::{EmptyMembership, InProgress, LearnerNotFound};
    match error {
        RaftError::APIError(ClientWriteError::ForwardToLeader(_)) => MembershipError::LeaderChanged,
        RaftError::APIError(ClientWriteError::ChangeMembershipError(error)) => match error {
            InProgress(_) => MembershipError::InProgress,
            EmptyMembership(_) => MembershipError::LastMember,
            LearnerNotFound(_) => MembershipError::UnknownLearner,
        },
        RaftError::Fatal(_) => MembershipError::Stopped,
    }
}

/// Removes a member by command, at the leader.
pub(crate) async fn remove(node: &RaftNode, id: NodeId) -> Result<(), MembershipError> {
    let metrics = node.metrics();
    let membership = metrics.membership_config.membership();
    let Some(member) = membership.get_node(&id) else {
        return Err(MembershipError::NoSuchMember(id));
    };
    if id == node.id() {
        return Err(MembershipError::IsLeader);
    }
    let seen = node.peers.seen();
    let is_present = seen.values().any(|seen| seen.hello.id == id && seen.is_present());
    if is_present && node.listed.borrow().members.contains(&member.addr) {
        return Err(MembershipError::StillListed(member.addr.clone()));
    }
    let voters: BTreeSet<NodeId> = membership.voter_ids().collect();
    if voters.contains(&id) {
        let others = voters.into_iter().filter(|voter| *voter != id).collect();
        take(node, Step::Vote(others)).await?;
    }
    take(node, Step::Forget(id)).await
}

#[cfg(test)]
#[path = "membership_tests.rs"]
mod tests;
