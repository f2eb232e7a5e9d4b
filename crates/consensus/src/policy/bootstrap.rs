//! When empty nodes create a store: only as a quorum, and only if none of them has heard of one.
//!
//! Suppose that a name server replaces A, B, C by D, E, F at once. D and E are a majority of their list, and no node in it has a store.
//! But A has read that list too, and introduces itself to them. So D and E wait, and say what for.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::command_levels;
use crate::configured_members::ConfiguredMembers;
use crate::messages::Hello;
use crate::raft_types::{Membership, NodeId};

/// Time after its start for which an empty node counts on more members than its list has. Name servers commonly keep an
/// answer for 30 s.
const DISCOVERY_TIMEOUT: Duration = Duration::from_secs(30);
/// Largest number of nodes with a store that an empty node remembers. One is enough to keep it from creating another.
const MAX_HOLDERS: usize = 32;

/// The addresses to which a node introduces itself: those of its members, and of its lists, also of one that lacks it.
pub(crate) fn greeted(own: NodeId, listed: &ConfiguredMembers, membership: &Membership) -> BTreeSet<String> {
    let members = membership.nodes().filter(|(id, _)| **id != own);
    let addresses = members.map(|(_, member)| &member.addr);
    addresses
        .chain(&listed.members)
        .chain(listed.newest())
        .cloned()
        .collect()
}

/// How an empty node knows of a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Sign {
    /// A node with a store has introduced itself.
    Introduction { lists_this_node: bool },
    /// A listed node serves, and has no peer port.
    ServesAlone,
}

/// The nodes with a store that an empty node has heard of, by address. One that falls silent stays: it may only restart.
#[derive(Clone, Debug, Default)]
pub(crate) struct Holders(BTreeMap<String, Sign>);

impl Holders {
    /// Notes an introduction, whether its sender is accepted or not. `address` and `cluster` are those of this node.
    pub(crate) fn note(&mut self, other: &Hello, address: &str, cluster: &str) {
        // The oldest releases name no cluster.
        let is_foreign = other.level >= command_levels::OLDEST && other.details.cluster != cluster;
        self.0.remove(&other.address);
        if !other.is_new && !is_foreign {
            let lists_this_node = other.lists(address);
            self.insert(&other.address, Sign::Introduction { lists_this_node });
        }
    }

    /// Notes a node that answers at its main port, and not at its peer port.
    pub(crate) fn note_alone(&mut self, address: &str) {
        self.insert(address, Sign::ServesAlone);
    }

    fn insert(&mut self, address: &str, sign: Sign) {
        if self.0.len() < MAX_HOLDERS {
            self.0.insert(address.into(), sign);
        }
    }

    pub(crate) fn has(&self, address: &str) -> bool {
        self.0.contains_key(address)
    }

    /// Forgets the nodes that neither list this one nor are listed. Returns the addresses of the others.
    pub(crate) fn retain(&mut self, listed: &ConfiguredMembers) -> Vec<String> {
        self.0.retain(|address, sign| concerns(listed, address, *sign));
        self.0.keys().cloned().collect()
    }

    /// Why this node must not help to create a store. A holder that it could join comes first.
    pub(crate) fn objection(&self, listed: &ConfiguredMembers) -> Option<Wait> {
        let known = (self.0.iter()).filter(|(address, sign)| concerns(listed, address, **sign));
        let waits = known.map(|(address, sign)| match sign {
            Sign::ServesAlone => Wait::ServesAlone(address.clone()),
            Sign::Introduction { .. } if listed.members.contains(address) => {
                Wait::GroupExists(address.clone())
            }
            Sign::Introduction { .. } => Wait::UnlistedStore(address.clone()),
        });
        waits.min_by_key(Wait::needs_other_list)
    }
}

fn concerns(listed: &ConfiguredMembers, address: &str, sign: Sign) -> bool {
    listed.members.contains(address)
        || matches!(
            sign,
            Sign::Introduction {
                lists_this_node: true
            }
        )
}

/// What an empty node waits for before it bootstraps the group.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Wait {
    #[error(
        "waits for the group of {0} to take in this node. `rollcall store` there must show a leader, and the member \
         lists of that leader and of this node must name each other. If that store is gone for good, restart this node"
    )]
    GroupExists(String),
    #[error(
        "creates no store, because {0} has one and lists this node. To join it, list the old and the new machines together until \
         the new ones are ready. For a second store, give the new nodes another cluster_name. If that store is gone for good, \
         restart this node"
    )]
    UnlistedStore(String),
    #[error(
        "creates no store, because {0} answers at its main port while its peer port is closed, like a single node with a store of \
         its own. Restart it with the member list, and open its peer port. For a second store, take it off the list"
    )]
    ServesAlone(String),
    #[error(
        "creates no store, because {unread} has one that no member reads. If the port of this node has changed, list each \
         member with its present port at all nodes; or stop this node, move {own} away, and give that name to {unread}. If its \
         data are not needed, move it out of data_dir, and restart this node"
    )]
    UnreadStore { unread: PathBuf, own: PathBuf },
    #[error("waits for a majority of the listed members: {n_present} of {n_listed} are here")]
    NoQuorum { n_present: usize, n_listed: usize },
    #[error(
        "waits for a majority of the expected_members: {n_present} of {n_expected} are here. List and start the others, or correct \
         that setting"
    )]
    FewerThanExpected { n_present: usize, n_expected: usize },
    #[error("waits some seconds for members of an existing store to read the list and introduce themselves")]
    Introductions,
    #[error("the store of the cluster is about to begin")]
    OtherInitiator,
}

impl Wait {
    /// True when there is a store that this node cannot join with the present lists.
    fn needs_other_list(&self) -> bool {
        matches!(self, Wait::UnlistedStore(_) | Wait::ServesAlone(_))
    }
}

/// What an empty node knows.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Empty<'a> {
    pub(crate) address: &'a str,
    pub(crate) listed: &'a ConfiguredMembers,
    pub(crate) expected_members: Option<usize>,
    pub(crate) holders: &'a Holders,
    /// A store in its data directory that no member reads, and the folder of its own.
    pub(crate) unread_store: Option<(&'a Path, &'a Path)>,
    /// The time since its start.
    pub(crate) age: Duration,
    /// The time after its start within which each node with a store that lists it has introduced itself.
    pub(crate) introductions_time: Duration,
}

impl Empty<'_> {
    /// The number of members of which a majority must be here. It allows for an incomplete list.
    fn n_members(&self) -> usize {
        self.listed.members.len().max(self.expected_members.unwrap_or(1))
    }

    /// True while the node must not serve as a part of a new cluster, because its list may lack members. For example, three are
    /// expected, but DNS returns only this node at first.
    pub(crate) fn awaits_list(&self) -> bool {
        let is_short = self.listed.members.len() * 2 <= self.n_members();
        (is_short && self.age < DISCOVERY_TIMEOUT)
            || self.age < self.introductions_time
            || (self.holders.objection(self.listed)).is_some_and(|wait| wait.needs_other_list())
    }

    /// Checks that the node may promise to join a new store.
    pub(crate) fn may_promise(&self) -> Result<(), Wait> {
        if let Some(wait) = self.holders.objection(self.listed) {
            return Err(wait);
        }
        self.unread_store.map_or(Ok(()), |(unread, own)| {
            let (unread, own) = (unread.into(), own.into());
            Err(Wait::UnreadStore { unread, own })
        })
    }

    /// The others that vote in the store if this node creates it now. `present` are the listed nodes that answer and list it.
    /// Those beyond the seats join as learners.
    pub(crate) fn founders<'p>(&self, present: &'p [Hello]) -> Result<&'p [Hello], Wait> {
        self.may_promise()?;
        let (n_present, n_listed, n_expected) =
            (present.len() + 1, self.listed.members.len(), self.n_members());
        if n_present * 2 <= n_expected {
            return Err(match n_expected == n_listed {
                true => Wait::NoQuorum { n_present, n_listed },
                false => Wait::FewerThanExpected {
                    n_present,
                    n_expected,
                },
            });
        }
        if self.age < self.introductions_time {
            return Err(Wait::Introductions);
        }
        if present.iter().any(|other| *other.address < *self.address) {
            return Err(Wait::OtherInitiator);
        }
        let n_seats = self.expected_members.filter(|_| !self.listed.is_binding);
        let founders = n_seats.and_then(|n_seats| present.get(..n_seats.saturating_sub(1)));
        Ok(founders.unwrap_or(present))
    }
}
