//! The state of the search, and what each machine knows in it. Machine `m` has the id `m + 1`, and a letter as its address.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::{BitAnd, BitOr, Sub};

use openraft::BasicNode;

use crate::configured_members::ConfiguredMembers;
use crate::messages::{Details, Hello, IdentityState, Intent, Standing};
use crate::policy::view::View;
use crate::raft_types::{Membership, NodeId};

pub(super) type Machine = u8;

pub(super) fn id(machine: Machine) -> NodeId {
    NodeId::from(machine) + 1
}

pub(super) fn machine(id: NodeId) -> Machine {
    Machine::try_from(id - 1).unwrap()
}

pub(super) fn address(machine: Machine) -> String {
    char::from(b'A' + machine).into()
}

/// Some machines.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(super) struct Set(u16);

impl Set {
    pub(super) const EMPTY: Set = Set(0);

    pub(super) fn of(machine: Machine) -> Set {
        Set(1 << machine)
    }

    /// The first `n` machines.
    pub(super) fn first(n: u8) -> Set {
        Set((1 << n) - 1)
    }

    pub(super) fn of_ids(ids: &BTreeSet<NodeId>) -> Set {
        ids.iter().fold(Set::EMPTY, |set, id| set | Set::of(machine(*id)))
    }

    pub(super) fn has(self, machine: Machine) -> bool {
        self.0 >> machine & 1 == 1
    }

    pub(super) fn len(self) -> u8 {
        self.0.count_ones() as u8
    }

    pub(super) fn is_empty(self) -> bool {
        self == Set::EMPTY
    }

    pub(super) fn iter(self) -> impl Iterator<Item = Machine> {
        (0..16 - self.0.leading_zeros() as u8).filter(move |machine| self.has(*machine))
    }
}

impl BitOr for Set {
    type Output = Set;
    fn bitor(self, other: Set) -> Set {
        Set(self.0 | other.0)
    }
}

impl BitAnd for Set {
    type Output = Set;
    fn bitand(self, other: Set) -> Set {
        Set(self.0 & other.0)
    }
}

impl Sub for Set {
    type Output = Set;
    fn sub(self, other: Set) -> Set {
        Set(self.0 & !other.0)
    }
}

impl fmt::Debug for Set {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "[{}]", String::from_iter(self.iter().map(address)))
    }
}

/// An entry of the log that sets the members.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Group {
    pub(super) members: Set,
    pub(super) voters: Set,
    /// The new voters of a joint configuration; else empty.
    pub(super) next: Set,
}

impl Group {
    fn configs(self) -> impl Iterator<Item = Set> {
        [self.voters, self.next]
            .into_iter()
            .filter(|voters| !voters.is_empty())
    }

    /// Raft's own count, by which entries commit and elections are won.
    pub(super) fn has_majority(self, machines: Set) -> bool {
        self.configs()
            .all(|voters| (voters & machines).len() * 2 > voters.len())
    }

    pub(super) fn membership(self) -> Membership {
        if self.members.is_empty() {
            return Membership::default();
        }
        let nodes = self
            .members
            .iter()
            .map(|machine| (id(machine), BasicNode::new(address(machine))));
        let configs = self.configs().map(|voters| voters.iter().map(id).collect());
        Membership::new(configs.collect(), BTreeMap::from_iter(nodes)).unwrap()
    }
}

/// The settings of all machines, and of the search.
#[derive(Clone, Copy, Debug)]
pub(super) struct Setup {
    /// The number of old machines, and of new ones.
    pub(super) size: u8,
    pub(super) is_binding: bool,
    pub(super) expected_members: Option<usize>,
    /// The level of commands that they report.
    pub(super) level: u8,
    /// False leaves out that failure, which makes most of the states.
    pub(super) has_late_lists: bool,
}

/// See [`World::shape`]. For up to three old machines.
pub(super) type Shape = [u32; 6];

/// All machines at one moment. None that has ended comes back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct World {
    /// The machines start in the order of their numbers.
    pub(super) n_started: u8,
    pub(super) running: Set,
    pub(super) stopping: Set,
    /// Those that have been ready. A node that serves never stops because of the store.
    pub(super) ready: Set,
    /// Those that have all acknowledged data, and know the committed members.
    pub(super) loaded: Set,
    /// The empty machines that have heard of the store.
    pub(super) warned: Set,
    pub(super) leader: Option<Machine>,
    pub(super) committed: Group,
    /// An entry that is not committed, and the machines that have it.
    pub(super) pending: Option<(Group, Set)>,
    /// What the source of the member lists says.
    pub(super) list: Set,
    /// The list before, and the machines that still have it.
    pub(super) late: Option<(Set, Set)>,
    /// For each machine, the last list that has named it.
    pub(super) usable: [Set; 10],
    pub(super) n_failures: u8,
}

impl World {
    /// The old machines vote, and `leader` leads.
    pub(super) fn new(size: u8, leader: Machine) -> World {
        let old = Set::first(size);
        World {
            n_started: size,
            running: old,
            stopping: Set::EMPTY,
            ready: old,
            loaded: old,
            warned: Set::EMPTY,
            leader: Some(leader),
            committed: Group {
                members: old,
                voters: old,
                next: Set::EMPTY,
            },
            pending: None,
            list: old,
            late: None,
            usable: [old; 10],
            n_failures: 0,
        }
    }

    /// Equal for two worlds that differ only in the failures that have led to them, or in the names of old or of new machines.
    /// Of the last usable lists, it has only how many new machines that of the leader names.
    pub(super) fn shape(&self, size: u8) -> Shape {
        let (pending, holders) = self.pending.unwrap_or_default();
        let (former, late) = self.late.unwrap_or_default();
        let leader = self.leader.map_or(Set::EMPTY, Set::of);
        let sets = [
            Set::first(self.n_started),
            self.running,
            self.stopping,
            self.ready,
            self.loaded,
            self.warned,
            leader,
            self.committed.members,
            self.committed.voters,
            self.committed.next,
            pending.members,
            pending.voters,
            pending.next,
            holders,
            self.list,
            former,
            late,
        ];
        let mut marks = [0; 6];
        for (machine, mark) in marks.iter_mut().enumerate() {
            *mark = u32::from(leader.0 >> machine & 1)
                * u32::from((self.usable[machine] - Set::first(size)).len());
            for set in &sets {
                *mark = *mark << 1 | u32::from(set.0 >> machine & 1);
            }
        }
        let (old, new) = marks.split_at_mut(size.into());
        old.sort_unstable();
        new.sort_unstable();
        marks
    }

    /// True while there is a leader, and the voters do not change.
    pub(super) fn is_settled(&self) -> bool {
        self.leader.is_some() && self.pending.is_none() && self.committed.next.is_empty()
    }

    pub(super) fn has_pending(&self, machine: Machine) -> bool {
        self.pending.is_some_and(|(_, holders)| holders.has(machine))
    }

    /// The newest members in the log of a machine.
    pub(super) fn group_at(&self, machine: Machine) -> Group {
        match self.pending {
            Some((group, holders)) if holders.has(machine) => group,
            _ if self.loaded.has(machine) => self.committed,
            _ => Group::default(),
        }
    }

    /// The last list that a machine has read.
    pub(super) fn list_at(&self, machine: Machine) -> Set {
        match self.late {
            Some((former, late)) if late.has(machine) => former,
            _ => self.list,
        }
    }

    pub(super) fn usable_at(&self, machine: Machine) -> Set {
        self.usable[usize::from(machine)]
    }

    pub(super) fn listed_at(&self, setup: &Setup, machine: Machine) -> ConfiguredMembers {
        let newest = self.list_at(machine);
        ConfiguredMembers {
            members: self.usable_at(machine).iter().map(address).collect(),
            is_binding: setup.is_binding,
            without_self: (!newest.has(machine)).then(|| newest.iter().map(address).collect()),
        }
    }

    pub(super) fn hello(&self, setup: &Setup, machine: Machine) -> Hello {
        let is_member = self.group_at(machine).members.has(machine);
        let intent = Intent {
            expected_members: setup.expected_members,
            has_binding_list: setup.is_binding,
            is_current: is_member,
            is_stopping: self.stopping.has(machine),
            is_changing: self.has_pending(machine) || !self.group_at(machine).next.is_empty(),
        };
        Hello {
            id: id(machine),
            address: address(machine),
            group: None,
            is_new: !self.loaded.has(machine),
            members: Vec::new(),
            listed: self.list_at(machine).iter().map(address).collect(),
            level: setup.level,
            details: Box::new(Details {
                identity_state: IdentityState::Original,
                leader: self.leader.filter(|_| is_member).map(id),
                standing: Standing {
                    usable_space: None,
                    intent,
                },
                ..Details::default()
            }),
        }
    }

    /// The other running machines that this one lists, or has as members.
    pub(super) fn accepted_at(&self, machine: Machine) -> Set {
        (self.running & (self.usable_at(machine) | self.group_at(machine).members)) - Set::of(machine)
    }

    pub(super) fn view(&self, setup: &Setup, machine: Machine) -> View {
        let others = self
            .accepted_at(machine)
            .iter()
            .map(|other| self.hello(setup, other));
        let (membership, listed) = (
            self.group_at(machine).membership(),
            self.listed_at(setup, machine),
        );
        View::new(self.hello(setup, machine), others.collect(), membership, listed)
    }
}
