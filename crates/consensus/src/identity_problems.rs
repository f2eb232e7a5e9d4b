//! Says which nodes are not who they should be, and which member lists disagree.

use crate::error::OldRelease;
use crate::messages::{Hello, IdentityState};
use crate::policy::admission::Rejection;
use crate::policy::view::View;
use crate::problem::StoreProblem;
use crate::raft_node::RaftNode;

/// Clones, and nodes of other clusters or of old releases. Only an operator can end these.
pub(crate) fn all(node: &RaftNode) -> Vec<StoreProblem> {
    let own = node.why_suspended().filter(|_| {
        matches!(
            node.peers.identity_state(),
            IdentityState::CloneOf(_) | IdentityState::RivalOf(_)
        )
    });
    let rejected = node.peers.rejected().into_values();
    let present = rejected.filter(|(seen, _)| seen.is_present());
    let others = present.filter_map(|(seen, reason)| of_rejected(&seen.hello, &reason));
    own.map(StoreProblem::Local).into_iter().chain(others).collect()
}

fn of_rejected(hello: &Hello, reason: &Rejection) -> Option<StoreProblem> {
    let remedy = match (reason, &hello.details.identity_state) {
        (Rejection::Unlisted | Rejection::Unchecked, _) => return None,
        (Rejection::OldRelease, _) => {
            return Some(StoreProblem::OldRelease(OldRelease(hello.address.clone())));
        }
        (Rejection::OtherCluster(_), _) => {
            "Take it off the member lists of this cluster, or correct its cluster_name"
        }
        (Rejection::SameId(_), IdentityState::CloneOf(_)) => {
            "It runs on a copy of that node's data directory: stop it, move its folder of the store away, and start it"
        }
        (Rejection::SameId(_), _) => {
            "If both run, one has a copy of the other's data directory: `rollcall store` at each says what to do"
        }
    };
    Some(StoreProblem::Rejected {
        member: hello.address.clone(),
        reason: reason.to_string(),
        remedy,
    })
}

/// Nodes that do not accept this one, and changes of the members that wait for a list. These pass during a planned change.
pub(crate) fn of_lists(node: &RaftNode, view: &View) -> Vec<StoreProblem> {
    let present = node.peers.present();
    let mut problems: Vec<StoreProblem> = present
        .iter()
        .filter_map(|other| of_unaccepted(node, other))
        .collect();
    if !view.listed.is_binding {
        return problems;
    }
    let lists = &view.lists;
    for (id, voter) in &lists.0 {
        let tally = lists.tally(*id);
        if tally.dropping.is_empty() {
            continue;
        }
        problems.push(StoreProblem::RemovalPending {
            voter: voter.address.clone(),
            dropping: tally.dropping.iter().map(ToString::to_string).collect(),
            keeping: tally.keeping.iter().map(ToString::to_string).collect(),
        });
    }
    problems
}

/// Why another node does not accept this one at its address.
fn of_unaccepted(node: &RaftNode, other: &Hello) -> Option<StoreProblem> {
    let (own, member) = (node.address.clone(), other.address.clone());
    match &other.details.expects_at {
        Some(expected) => Some(StoreProblem::ExpectedElsewhere {
            member,
            own,
            expected: expected.clone(),
            dir: node.state.dir().to_owned(),
        }),
        None if !other.lists(&own) && !other.members.contains(&node.id()) => {
            Some(StoreProblem::NotListed { member, own })
        }
        None => None,
    }
}
