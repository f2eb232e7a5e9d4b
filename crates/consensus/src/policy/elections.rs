//! Who may lead. `crate::elections` has the timers around these rules.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::view::View;
use crate::raft_types::{Membership, NodeId};

/// True when these members are a majority of the voters. During a change of the voters, of the old and of the new ones.
pub(crate) fn is_quorum(membership: &Membership, members: &[NodeId]) -> bool {
    let mut configs = membership.get_joint_config().iter();
    configs.all(|voters| is_majority(voters, |id| members.contains(&id)))
}

/// True when more than half of the voters count.
pub(crate) fn is_majority(voters: &BTreeSet<NodeId>, counts: impl Fn(NodeId) -> bool) -> bool {
    voters.iter().filter(|id| counts(**id)).count() > voters.len() / 2
}

/// True for a voter, until it knows that the entry is committed which takes its vote.
///
/// That entry may have reached only this member. The others then still need its vote, and it refuses them for their shorter logs.
/// So it must win itself, commit the entry, and step down.
pub(crate) fn may_campaign(own: NodeId, newest: &Membership, committed: &Membership) -> bool {
    newest
        .voter_ids()
        .chain(committed.voter_ids())
        .any(|id| id == own)
}

/// True when a node hears no leader, and the candidate lacks none of its entries. The logs are given by their last positions.
pub(crate) fn grants_pre_vote<P: PartialOrd>(hears_leader: bool, own_log: P, candidates_log: P) -> bool {
    !hears_leader && candidates_log >= own_log
}

/// The voter that a leader asks to campaign when it gives up the lead. `position` says how far a member holds the log.
pub(crate) fn successor<P: Ord>(view: &View, position: impl Fn(NodeId) -> P) -> Option<NodeId> {
    let others = view.membership.voter_ids();
    let others = others.filter(|id| *id != view.own && !view.is_silent(*id));
    others.max_by_key(|id| {
        (
            view.stays(*id),
            Reverse(view.lists.is_dropped(*id)),
            position(*id),
        )
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn a_change_of_the_voters_needs_a_majority_of_the_old_and_of_the_new_ones() {
        let voters = |ids: &[NodeId]| ids.iter().copied().collect::<BTreeSet<_>>();
        let joint = Membership::new_with_defaults(vec![voters(&[1, 2, 3]), voters(&[3, 4])], []);
        for (members, expected) in [
            (&[1, 2, 3][..], false),
            (&[1, 3, 4], true),
            (&[3, 4], false),
            (&[1, 2, 3, 4], true),
        ] {
            assert_eq!(is_quorum(&joint, members), expected, "{members:?}");
        }
        let two = Membership::new_with_defaults(vec![voters(&[1, 2])], []);
        assert!(!is_quorum(&two, &[1]), "half is no majority");
    }
}
