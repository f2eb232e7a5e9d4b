//! A new member is ready when it votes, or when all voters answer and none needs it: what the store means for the readiness of a starting node.

use super::seats;
use super::view::View;
use crate::messages::{Hello, IdentityState};

/// What the store says about a node that is not ready yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Readiness {
    /// The node must stay unready, because of an [`Objection`].
    Withheld,
    /// The store has no objection.
    Granted,
    /// The same, and the store has no other member whose data the node could wait for.
    SoleMember,
}

/// Why the store keeps a starting node unready.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Objection {
    /// It runs on a copy of another member's data directory.
    ClonedDirectory,
    /// It finds no store to join, and its data directory has one under another name.
    UnreadStore,
    /// A leader is about to make it a voter.
    AwaitsVote,
    /// It is empty, and its list may lack members, or lacks those of a store that it has heard of.
    AwaitsMemberList,
}

/// What a starting node knows.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Starting<'a> {
    pub(crate) view: &'a View,
    /// True when it is empty, and waits for another member list.
    pub(crate) awaits_list: bool,
    /// See [`Objection::UnreadStore`].
    pub(crate) has_unread_store: bool,
}

/// During a change of the voters, a quorum of the former ones is needed too.
fn votes(view: &View) -> bool {
    view.voters().is_some_and(|voters| voters.contains(&view.own))
}

pub(crate) fn readiness(node: Starting<'_>) -> Readiness {
    match objection(node) {
        Some(_) => Readiness::Withheld,
        None if votes(node.view) && node.view.membership.nodes().count() == 1 => Readiness::SoleMember,
        None => Readiness::Granted,
    }
}

/// An orchestrator stops the next node as soon as this one is ready, so the quorum must be whole again by then.
pub(crate) fn objection(node: Starting<'_>) -> Option<Objection> {
    let view = node.view;
    let own = view.hello_of(view.own)?;
    let can_give_vote = |other: &Hello| {
        let details = &other.details;
        let leads = details.leader == Some(other.id);
        (leads && other.lists(&own.address)) || (details.leader.is_some() && details.knows_predecessor)
    };
    let has_leader = own.details.leader.is_some() || view.here.values().any(can_give_vote);
    if matches!(own.details.identity_state, IdentityState::CloneOf(_)) {
        Some(Objection::ClonedDirectory)
    } else if node.has_unread_store {
        Some(Objection::UnreadStore)
    } else if has_leader && !votes(view) && !seats::is_spare(view, view.own) {
        Some(Objection::AwaitsVote)
    } else {
        node.awaits_list.then_some(Objection::AwaitsMemberList)
    }
}
