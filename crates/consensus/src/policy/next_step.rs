//! The one change that brings the group closer to the member lists.
//!
//! Suppose that A, B and C vote, and that the list becomes A, B, D. D is added as a learner. When it is up to date, it takes the
//! vote of C in one change (`seats.rs`), so there are always three voters. Then C is forgotten.

use std::collections::BTreeSet;

use super::seats;
use super::view::View;
use crate::messages::Hello;
use crate::raft_types::{NodeId, address_in};

/// A smaller group survives no failure, so a name server never makes one.
const MIN_VOTERS: usize = 3;

/// One change of the group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Lets a voter lead that the lists have not dropped. Only such a one can use its list.
    GiveUpLead,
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

/// Returns the leader's next step, or `None` if no step is needed or possible now.
pub(crate) fn next_step(view: &View) -> Option<Step> {
    let voters = match view.membership.get_joint_config().as_slice() {
        [voters] if voters.contains(&view.own) => voters,
        [_, .., new] => return Some(Step::Finish(new.clone())),
        _ => return None, // A leader that has lost its vote is about to step down.
    };
    let can_lead = |id: NodeId| view.up_to_date.contains(&id) && view.stays(id);
    if view.lists.successors_of(view.own).any(can_lead) {
        return Some(Step::GiveUpLead);
    }
    for (id, member) in view.membership.nodes() {
        if let Some(hello) = view.hello_of(*id)
            && hello.address != member.addr
        {
            return Some(Step::Move(*id, hello.address.clone()));
        }
    }
    if let Some(new) = view.here.values().find(|other| is_joining(view, other)) {
        return Some(Step::Add(new.id, new.address.clone()));
    }
    let next = seats::next_voters(view, voters).or_else(|| removal(view, voters));
    next.map(Step::Vote).or_else(|| {
        let mut learners = view.membership.non_write_voter_ids();
        learners.find(|id| is_over(view, *id, voters)).map(Step::Forget)
    })
}

/// True for a node that is no member yet, if it and the leader list each other.
fn is_joining(view: &View, other: &Hello) -> bool {
    view.membership.get_node(&other.id).is_none()
        && view.listed.members.contains(&other.address)
        && (view.hello_of(view.own)).is_some_and(|own| other.lists(&own.address))
}

/// True when the leader's list lacks this member.
fn is_unlisted(view: &View, id: NodeId) -> bool {
    let address = address_in(&view.membership, id);
    id != view.own && address.is_some_and(|address| !view.listed.members.contains(address))
}

/// True for a learner that is of no more use.
fn is_over(view: &View, id: NodeId, voters: &BTreeSet<NodeId>) -> bool {
    let is_unwanted = match view.hello_of(id) {
        Some(learner) => has_binding_list_of(view, voters) && view.lists.lack(&learner.address),
        None => true,
    };
    view.successor_at_address(id).is_some() || (is_unlisted(view, id) && is_unwanted)
}

/// True when a binding list names only voters that answer. Otherwise an unlisted member may have got a new address, or its
/// successor still loads the data.
fn has_binding_list_of(view: &View, voters: &BTreeSet<NodeId>) -> bool {
    let votes = |address| (view.here.get(address)).is_some_and(|here| voters.contains(&here.id));
    view.listed.is_binding && view.listed.members.iter().all(votes)
}

/// The voters after the lists have dropped one that has no successor, or another voter has moved to its address.
fn removal(view: &View, voters: &BTreeSet<NodeId>) -> Option<BTreeSet<NodeId>> {
    let expected = view.hello_of(view.own)?.intent().expected_members;
    let has_surplus = expected.is_some_and(|expected| voters.len() > expected.max(MIN_VOTERS));
    let may_go = |id: &NodeId| {
        let has_lost_its_place = (is_unlisted(view, *id) && view.lists.may_remove(view.own, *id))
            || (view.successor_at_address(*id)).is_some_and(|other| voters.contains(&other));
        let is_surplus = !view.listed.is_binding && has_surplus && view.is_silent(*id);
        has_lost_its_place && (is_surplus || has_binding_list_of(view, voters))
    };
    // Silent voters go first, because the others may be needed for the quorum.
    let going = voters.iter().copied().filter(may_go);
    let removed = going.min_by_key(|id| !view.is_silent(*id))?;
    Some(voters.iter().copied().filter(|id| *id != removed).collect())
}

#[cfg(test)]
#[path = "next_step_tests.rs"]
mod tests;
