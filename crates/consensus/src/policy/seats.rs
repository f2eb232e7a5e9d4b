//! Who votes. The store has a number of seats, and a vote moves from one member to another in one change.
//!
//! Suppose that A, B and C vote, that `expected_members` is 3, and that a name server adds D. All seats are taken, so D stays a
//! learner. When C stops, is silent or is dropped from the lists, D takes its vote. With a fourth vote for D, the loss of C and of the
//! next machine to be replaced would leave two of four.
//!
//! A file that names A, B, C and D asks for four seats, although D may only be there to replace C. So a voter whose stop would end
//! the quorum first gives up a vote that is not needed: see [`resignation`].

use std::collections::BTreeSet;

use super::elections::is_quorum;
use super::view::View;
use crate::messages::Hello;
use crate::raft_types::NodeId;

/// The level of commands from which a member can be ready without a vote, and hands votes over.
pub(crate) const LEVEL: u8 = 13;

type Voters = BTreeSet<NodeId>;

fn answering<'a>(view: &'a View, voters: &'a Voters) -> impl Iterator<Item = &'a Hello> {
    voters.iter().filter_map(|id| view.hello_of(*id))
}

/// The number of members that should vote. It may be below the number that do, which takes nobody's vote.
fn n_seats(view: &View, voters: &Voters) -> usize {
    let (binding, told): (Vec<&Hello>, Vec<&Hello>) =
        answering(view, voters).partition(|voter| voter.intent().has_binding_list);
    let mut lengths: Vec<usize> = binding.iter().map(|voter| voter.listed.len()).collect();
    lengths.sort_unstable();
    let of_majority = lengths.into_iter().rev().nth(voters.len() / 2);
    let expected = told.iter().filter_map(|voter| voter.intent().expected_members);
    expected.chain(of_majority).max().unwrap_or(0)
}

/// True for a learner that could vote now.
fn is_candidate(view: &View, id: NodeId) -> bool {
    view.up_to_date.contains(&id) && view.stays(id)
}

/// True when the voters' lists ask for this learner.
fn is_wanted(view: &View, id: NodeId) -> bool {
    (view.hello_of(id)).is_some_and(|learner| !view.lists.lack(&learner.address))
}

/// The voter that a new one replaces before all others. The leader comes last, because its replacement takes an election.
fn first_to_go(view: &View, voters: &Voters, may_go: impl Fn(NodeId) -> bool) -> Option<NodeId> {
    let going = voters.iter().copied().filter(|id| may_go(*id));
    going.min_by_key(|id| (!view.is_silent(*id), *id == view.own))
}

fn exchange(voters: &Voters, old: Option<NodeId>, new: NodeId) -> Voters {
    let staying = voters.iter().copied().filter(|id| Some(*id) != old);
    staying.chain([new]).collect()
}

/// The voters after one that is silent or stopping has lost its vote to a learner. The lists have no say, as any vote is better
/// than none.
fn handover(view: &View, voters: &Voters) -> Option<Voters> {
    let candidates = || (view.membership.non_write_voter_ids()).filter(|id| is_candidate(view, *id));
    for voter in voters {
        if let Some(new) = candidates().find(|id| view.successor_at_address(*voter) == Some(*id)) {
            return Some(exchange(voters, Some(*voter), new));
        }
    }
    let new = candidates().min_by_key(|id| !is_wanted(view, *id))?;
    let old = first_to_go(view, voters, |id| !view.stays(id))?;
    Some(exchange(voters, Some(old), new))
}

/// Fewer voters, of which those that stay are a majority, if a stop is about to end the quorum although enough members stay.
///
/// Enough are a majority of `expected_members`, or without that setting half of the voters. It takes one change, because a
/// stopping voter that has just answered may be gone by now.
fn resignation(view: &View, voters: &Voters) -> Option<Voters> {
    let n_staying = voters.iter().filter(|id| view.stays(**id)).count();
    let expected = answering(view, voters).filter_map(|voter| voter.intent().expected_members);
    let n_needed = expected.max().unwrap_or(voters.len().saturating_sub(1));
    let ends_quorum = n_staying * 2 <= voters.len() && answering(view, voters).count() * 2 > voters.len();
    (ends_quorum && n_staying * 2 > n_needed).then(|| {
        let mut ranked = Vec::from_iter(voters.iter().copied());
        ranked.sort_by_key(|id| (!view.stays(*id), view.is_silent(*id), *id != view.own));
        ranked.into_iter().take(n_staying * 2 - 1).collect()
    })
}

/// The voters after a learner has taken the vote of a dropped member, or a free seat.
fn promotion(view: &View, voters: &Voters) -> Option<Voters> {
    let old = first_to_go(view, voters, |id| view.lists.is_dropped(id));
    let has_seat = old.is_some() || voters.len() < n_seats(view, voters) || has_old_member(view);
    let learners = view.membership.non_write_voter_ids();
    let mut candidates = learners.filter(|id| has_seat && is_candidate(view, *id) && is_wanted(view, *id));
    candidates.find_map(|new| {
        // While the lists differ, two members could otherwise take a vote from each other for ever.
        let next = exchange(voters, old, new);
        (!view.lists_of(next.iter().copied()).is_dropped(new)).then_some(next)
    })
}

/// True while a member runs the previous release, which is unready without a vote.
fn has_old_member(view: &View) -> bool {
    view.answering_members().any(|member| member.level < LEVEL)
}

/// The voters after the next change that learners or stopping members call for.
pub(super) fn next_voters(view: &View, voters: &Voters) -> Option<Voters> {
    handover(view, voters)
        .or_else(|| resignation(view, voters))
        .or_else(|| promotion(view, voters))
}

/// True for a learner that is not about to get a vote, while no voter is silent or stopping. It is a member like the others.
pub(crate) fn is_spare(view: &View, id: NodeId) -> bool {
    view.voters().is_some_and(|voters| {
        view.membership.non_write_voter_ids().any(|learner| learner == id)
            && is_candidate(view, id)
            && voters.iter().all(|voter| view.stays(*voter))
            && promotion(view, voters).is_none()
    })
}

/// True while a stopping node must keep Raft running, because the voters change or are about to.
///
/// A learner stays during a change too: the leader may have chosen it before it heard of the stop.
pub(crate) fn holds_up_stop(view: &View) -> bool {
    let is_changing = match view
        .answering_members()
        .find(|member| member.details.leader == Some(member.id))
    {
        Some(leader) => leader.intent().is_changing,
        None => view.answering_members().any(|member| member.intent().is_changing),
    };
    // The leader's introduction may be older than a joint configuration that has just arrived.
    let is_joint = view.membership.get_joint_config().len() > 1;
    let is_due = view.voters().is_some_and(|voters| {
        voters.contains(&view.own)
            && answering(view, voters).all(|voter| voter.level >= LEVEL)
            && (handover(view, voters).is_some() || resignation(view, voters).is_some())
    });
    let here: Vec<NodeId> = view.answering_members().map(|member| member.id).collect();
    (is_changing || is_joint || is_due) && is_quorum(&view.membership, &here)
}
