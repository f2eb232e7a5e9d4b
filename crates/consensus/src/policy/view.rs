//! What a member knows about the group at one moment. Leaders, stopping voters and starting learners judge the same facts.

use std::collections::{BTreeMap, BTreeSet};

use super::dropped_voters::{Voter, VoterLists};
use crate::configured_members::ConfiguredMembers;
use crate::messages::Hello;
use crate::raft_types::{Membership, NodeId, address_in};

/// What a member knows.
#[derive(Clone, Debug)]
pub(crate) struct View {
    pub(crate) own: NodeId,
    /// The newest membership in its log.
    pub(crate) membership: Membership,
    pub(crate) listed: ConfiguredMembers,
    /// The nodes that answer, and have no group yet or belong to this one, by address. This node is among them.
    pub(crate) here: BTreeMap<String, Hello>,
    pub(crate) lists: VoterLists,
    /// The members that have all data. They say so themselves, unless the leader puts in what it has measured.
    pub(crate) up_to_date: BTreeSet<NodeId>,
}

impl View {
    /// The view of the node that introduces itself with `own`.
    pub(crate) fn new(
        own: Hello,
        others: Vec<Hello>,
        membership: Membership,
        listed: ConfiguredMembers,
    ) -> View {
        let id = own.id;
        let all = others.into_iter().chain([own]);
        let here: BTreeMap<String, Hello> = all.map(|hello| (hello.address.clone(), hello)).collect();
        let current = here.values().filter(|hello| hello.intent().is_current);
        let mut view = View {
            own: id,
            lists: VoterLists::default(),
            up_to_date: current.map(|hello| hello.id).collect(),
            membership,
            listed,
            here,
        };
        view.lists = view.lists_of(view.membership.voter_ids());
        view
    }

    /// The member lists if these members were the voters.
    pub(crate) fn lists_of(&self, voters: impl Iterator<Item = NodeId>) -> VoterLists {
        let voter = |id: NodeId| match self.hello_of(id) {
            Some(hello) => Voter {
                address: hello.address.clone(),
                list: Some(hello.listed.iter().cloned().collect()),
            },
            None => Voter {
                address: address_in(&self.membership, id).unwrap_or_default().into(),
                list: None,
            },
        };
        VoterLists(voters.map(|id| (id, voter(id))).collect())
    }

    /// The voters; `None` during a change of them, and outside a group.
    pub(crate) fn voters(&self) -> Option<&BTreeSet<NodeId>> {
        match self.membership.get_joint_config().as_slice() {
            [voters] => Some(voters),
            _ => None,
        }
    }

    /// The introduction of a node that answers.
    pub(crate) fn hello_of(&self, id: NodeId) -> Option<&Hello> {
        self.here.values().find(|hello| hello.id == id)
    }

    /// The introductions of the members that answer, voters and learners.
    pub(crate) fn answering_members(&self) -> impl Iterator<Item = &Hello> {
        self.membership.nodes().filter_map(|(id, _)| self.hello_of(*id))
    }

    pub(crate) fn is_silent(&self, id: NodeId) -> bool {
        self.hello_of(id).is_none()
    }

    /// True when the node answers, and is not stopping.
    pub(crate) fn stays(&self, id: NodeId) -> bool {
        self.hello_of(id).is_some_and(|hello| !hello.intent().is_stopping)
    }

    /// The member that has the address of this one now, and is up to date.
    pub(crate) fn successor_at_address(&self, id: NodeId) -> Option<NodeId> {
        let here = self.here.get(address_in(&self.membership, id)?)?.id;
        (here != id && self.up_to_date.contains(&here)).then_some(here)
    }
}
