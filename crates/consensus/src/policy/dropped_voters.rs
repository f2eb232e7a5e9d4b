//! No single list removes a majority: which voters the member lists have dropped.

use std::collections::{BTreeMap, BTreeSet};

use crate::raft_types::NodeId;

/// A voter with its member list.
#[derive(Clone, Debug)]
pub(crate) struct Voter {
    pub(crate) address: String,
    /// `None`: the voter does not answer, and so drops nobody.
    pub(crate) list: Option<BTreeSet<String>>,
}

/// The member lists of all voters.
#[derive(Clone, Debug, Default)]
pub(crate) struct VoterLists(pub(crate) BTreeMap<NodeId, Voter>);

/// What the other voters say about one, by their addresses.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Tally<'a> {
    pub(crate) dropping: Vec<&'a str>,
    pub(crate) keeping: Vec<&'a str>,
}

impl VoterLists {
    /// Who has dropped this voter, and who has not.
    pub(crate) fn tally(&self, id: NodeId) -> Tally<'_> {
        let mut tally = Tally::default();
        let Some(voter) = self.0.get(&id) else {
            return tally;
        };
        for (_, other) in self.0.iter().filter(|(other, _)| **other != id) {
            match &other.list {
                Some(list) if !list.contains(&voter.address) => tally.dropping.push(&other.address),
                _ => tally.keeping.push(&other.address),
            }
        }
        tally
    }

    /// True when most of the other voters have dropped this one.
    fn is_dropped_by_others(&self, id: NodeId) -> bool {
        let tally = self.tally(id);
        tally.dropping.len() > tally.keeping.len()
    }

    /// The same, or most of all voters have. That is enough to take the lead or the vote of this one, for another to have it.
    pub(crate) fn is_dropped(&self, id: NodeId) -> bool {
        self.is_dropped_by_others(id) || self.0.get(&id).is_some_and(|voter| self.lack(&voter.address))
    }

    /// True when the lists of most voters lack this address.
    pub(crate) fn lack(&self, address: &str) -> bool {
        let lists = self.0.values().filter_map(|voter| voter.list.as_ref());
        lists.filter(|list| !list.contains(address)).count() * 2 > self.0.len()
    }

    /// True when the lists let `leader` remove this voter. Where all have dropped each other, the lead decides nothing.
    pub(crate) fn may_remove(&self, leader: NodeId, id: NodeId) -> bool {
        self.is_dropped_by_others(id) && !self.is_dropped(leader)
    }

    /// The voters to which this one must yield the lead: if it is dropped, those that answer and are not.
    pub(crate) fn successors_of(&self, id: NodeId) -> impl Iterator<Item = NodeId> {
        let yields = self.is_dropped(id);
        let answering = self
            .0
            .iter()
            .filter(move |(_, voter)| yields && voter.list.is_some());
        answering.map(|(id, _)| *id).filter(|id| !self.is_dropped(*id))
    }
}
