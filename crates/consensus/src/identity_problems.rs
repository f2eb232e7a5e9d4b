//! Says in plain words which nodes are not who they should be, and which member lists disagree.

use crate::group::Group;
use crate::messages::{Hello, Standing};
use crate::rules::admission::Rejection;

/// Copies, and nodes of other clusters. Only an operator can end these.
pub(crate) fn all(group: &Group) -> Vec<String> {
    let own = group
        .why_suspended()
        .filter(|_| group.peers.standing() != Standing::Checking);
    let rejected = group.peers.rejected().into_values();
    let present = rejected.filter(|(seen, _)| seen.is_present());
    let others = present.filter_map(|(seen, reason)| of_rejected(&seen.hello, &reason));
    own.into_iter().chain(others).collect()
}

fn of_rejected(hello: &Hello, reason: &Rejection) -> Option<String> {
    let remedy = match (reason, hello.standing()) {
        (Rejection::Unlisted | Rejection::Unchecked, _) => return None,
        (Rejection::OtherCluster(_), _) => {
            "Take it off the member lists of this cluster, or correct its cluster_name"
        }
        (Rejection::SameId(_), Some(Standing::CopyOf(_))) => {
            "It runs on a copy of that node's data directory: stop it, move its folder of the store away, and start it"
        }
        (Rejection::SameId(_), _) => {
            "If both run, one has a copy of the other's data directory: `rollcall store` at each says what to do"
        }
    };
    Some(format!(
        "{} {reason}, and takes no part in the store. {remedy}",
        hello.address
    ))
}

/// Nodes that do not accept this one, and changes of the members that wait for a list. These pass during a planned change.
pub(crate) fn of_lists(group: &Group) -> Vec<String> {
    let present = group.peers.present();
    let mut problems: Vec<String> = present
        .iter()
        .filter_map(|other| of_unaccepted(group, other))
        .collect();
    if !group.listed.borrow().is_binding {
        return problems;
    }
    let lists = group.voter_lists();
    for (id, voter) in &lists.0 {
        let tally = lists.tally(*id);
        if tally.dropping.is_empty() {
            continue;
        }
        let awaited = match tally.keeping.is_empty() {
            true => "a leader that the others list, and that reaches all of its own list".into(),
            false => format!("the list of {}", tally.keeping.join(" and ")),
        };
        problems.push(format!(
            "the member list of {} lacks {}, which still votes: its removal waits for {awaited}. Give all nodes the same list",
            tally.dropping.join(" and "),
            voter.address,
        ));
    }
    problems
}

/// Why another node does not accept this one at its address.
fn of_unaccepted(group: &Group, other: &Hello) -> Option<String> {
    let own = &group.address;
    let address = &other.address;
    match other
        .details
        .as_ref()
        .and_then(|details| details.expects_at.as_ref())
    {
        Some(expected) => Some(format!(
            "{address} expects the id of {own} at {expected}, and refuses its messages. If the node has moved, correct the \
             member list of {address}. If another one runs at {expected}, stop {own}, move its folder {} away, and start it",
            group.state.dir().display()
        )),
        None if !other.lists(own) && !other.members.contains(&group.id()) => Some(format!(
            "{address} does not list {own}, so they share no store. Give all nodes of a cluster the same member list"
        )),
        None => None,
    }
}
