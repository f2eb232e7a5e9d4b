//! A wiped member is ready when it votes again: what the store means for the readiness of a starting node.

use crate::messages::{Hello, Standing};
use crate::raft_types::{Membership, NodeId};

/// What the store says about a node that is not ready yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Readiness {
    /// The node must stay unready: it is a copy, or waits for its vote or for a longer member list.
    Withheld,
    /// The store has no objection.
    Granted,
    /// The same, and the store has no other member whose data the node could wait for.
    SoleMember,
}

/// What a starting node knows.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Starting<'a> {
    pub(crate) id: NodeId,
    pub(crate) address: &'a str,
    pub(crate) standing: &'a Standing,
    pub(crate) membership: &'a Membership,
    pub(crate) hears_leader: bool,
    /// True when it is empty, and waits for a longer member list.
    pub(crate) awaits_list: bool,
    /// The accepted nodes that answer, of a group that this node can be in.
    pub(crate) present: &'a [Hello],
}

/// An orchestrator stops the next node as soon as this one is ready, so the quorum must be whole again by then.
pub(crate) fn readiness(node: Starting<'_>) -> Readiness {
    // During a change of the voters, a quorum of the former ones is needed too.
    let votes =
        matches!(node.membership.get_joint_config().as_slice(), [voters] if voters.contains(&node.id));
    let owes_vote = |other: &Hello| {
        other.details.as_ref().is_some_and(|details| {
            let leads = details.leader == Some(other.id);
            (leads && other.lists(node.address)) || (details.leader.is_some() && details.knows_predecessor)
        })
    };
    let awaits_vote = !votes && (node.hears_leader || node.present.iter().any(owes_vote));
    if awaits_vote || node.awaits_list || matches!(node.standing, Standing::CopyOf(_)) {
        Readiness::Withheld
    } else if votes && node.membership.nodes().count() == 1 {
        Readiness::SoleMember
    } else {
        Readiness::Granted
    }
}
