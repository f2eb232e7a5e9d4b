//! What can happen next: the steps of the operator, the failures, and the steps that the real rules let the store take.

use std::collections::BTreeSet;
use std::time::Duration;

use super::world::{Group, Machine, Set, Setup, World, address, id, machine};
use crate::configured_members::ConfiguredMembers;
use crate::policy::bootstrap::{Empty, Holders, greeted};
use crate::policy::elections::{grants_pre_vote, may_campaign, successor};
use crate::policy::next_step::{Step, next_step};
use crate::policy::readiness::{Objection, Starting, objection};
use crate::policy::seats::holds_up_stop;
use crate::policy::view::View;
use crate::raft_types::{Membership, NodeId};

/// Largest number of deaths, late lists, slow loads and entries that reach only one member, in one run.
pub(super) const MAX_FAILURES: u8 = 2;

/// The rules of which a test may plant a faulty form.
#[derive(Clone, Copy)]
pub(super) struct Rules {
    pub(super) next_step: fn(&View) -> Option<Step>,
    pub(super) holds_up_stop: fn(&View) -> bool,
    pub(super) objection: fn(Starting<'_>) -> Option<Objection>,
    pub(super) may_campaign: fn(NodeId, &Membership, &Membership) -> bool,
    pub(super) greeted: fn(NodeId, &ConfiguredMembers, &Membership) -> BTreeSet<String>,
}

pub(super) const REAL: Rules = Rules {
    next_step,
    holds_up_stop,
    objection,
    may_campaign,
    greeted,
};

/// One step of a run. The sets have one machine, unless their names say otherwise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Event {
    Starts(Set),
    Stops(Set),
    Dies(Set),
    Listed { list: Set, late: Set },
    EntryReachesOnly(Set),
    ListArrives,
    Leads(Set),
    Proposed(Group),
    Committed,
    Joins(Set),
    JoinsSlowly(Set),
    Forgotten(Set),
    Loads(Set),
    CreatesStore(Set),
}

/// An event, and the world after it.
pub(super) type Next = (Event, World);

/// The machines with their rules.
#[derive(Clone, Copy)]
pub(super) struct Model {
    pub(super) setup: Setup,
    pub(super) rules: Rules,
}

impl Model {
    /// True when the operator sees enough ready machines that are listed and stay, beside `going`. These are most of the
    /// expected members. A file without that setting does not say how many there should be, so she keeps as many as before.
    fn enough_stay(&self, world: &World, going: Machine) -> bool {
        let n_staying = ((world.ready & world.list) - world.stopping - Set::of(going)).len();
        match self.setup.expected_members {
            Some(_) => n_staying * 2 > self.setup.size,
            None => n_staying >= self.setup.size,
        }
    }

    /// What the operator may do, and what may fail.
    pub(super) fn outside_events(&self, world: &World) -> Vec<Next> {
        // No step of an election or of a change depends on lists or new machines, so those may as well come after it.
        let (mut all, new) = (Vec::new(), world.n_started);
        if world.is_settled() {
            all = self.list_changes(world);
        }
        if world.is_settled() && world.list.has(new) {
            let mut next = *world;
            (next.n_started, next.running) = (new + 1, world.running | Set::of(new));
            all.push((Event::Starts(Set::of(new)), next));
        }
        let can_fail = world.n_failures < MAX_FAILURES;
        for machine in world.running.iter() {
            let (one, mut next) = (Set::of(machine), *world);
            let enough_stay = self.enough_stay(world, machine);
            if enough_stay && machine < self.setup.size && !world.stopping.has(machine) {
                let stopping = world.stopping | one;
                all.push((Event::Stops(one), World { stopping, ..next }));
            }
            next.n_failures += 1;
            let mut groups = [world.committed]
                .into_iter()
                .chain(world.pending.map(|(group, _)| group));
            let is_minority = groups.all(|group| group.has_majority(world.running - one));
            if can_fail && is_minority && (enough_stay || world.stopping.is_empty()) {
                let running = world.running - one;
                all.push((Event::Dies(one), World { running, ..next }));
            }
            if let (Some((group, holders)), Some(leader)) = (world.pending, world.leader)
                && can_fail
                && holders == Set::of(leader)
                && ((group.members & world.loaded) - holders).has(machine)
            {
                next.pending = Some((group, holders | one));
                all.push((Event::EntryReachesOnly(one), next));
            }
        }
        all
    }

    /// The list gets the next new machine, loses an old one, or has all new ones in the place of the old ones. It may be late
    /// at one machine, at all but one, or at all.
    fn list_changes(&self, world: &World) -> Vec<Next> {
        let (size, running) = (self.setup.size, world.running);
        if world.late.is_some() {
            return Vec::new();
        }
        let (old, new) = (Set::first(size), Set::first(2 * size) - Set::first(size));
        let mut lists = Vec::from_iter((world.list & old).iter().map(|gone| world.list - Set::of(gone)));
        lists.extend(
            (new - world.list)
                .iter()
                .next()
                .map(|added| world.list | Set::of(added)),
        );
        lists.push(new);
        // She never lists fewer than most of the machines that the cluster should have.
        lists.retain(|list| *list != world.list && list.len() * 2 > size);
        let mut lates = vec![Set::EMPTY];
        if world.n_failures < MAX_FAILURES && self.setup.has_late_lists {
            lates.extend(
                running
                    .iter()
                    .flat_map(|one| [Set::of(one), running - Set::of(one)]),
            );
            lates.push(running);
        }
        let change = |list: Set, late: Set| {
            let mut next = World { list, ..*world };
            next.late = (!late.is_empty()).then_some((world.list, late));
            next.n_failures += u8::from(!late.is_empty());
            (Event::Listed { list, late }, next)
        };
        let changes = lists
            .iter()
            .flat_map(|list| lates.iter().map(|late| change(*list, *late)));
        changes.collect()
    }

    /// What happens by itself, sooner or later.
    pub(super) fn own_events(&self, world: &World) -> Vec<Next> {
        let mut all = Vec::new();
        match world.leader {
            Some(leader) => self.lead(world, leader, &mut all),
            None => all.extend(
                world
                    .loaded
                    .iter()
                    .filter_map(|machine| self.campaign(world, machine)),
            ),
        }
        if world.late.is_some() && (world.is_settled() || all.is_empty()) {
            all.push((Event::ListArrives, World { late: None, ..*world }));
        }
        let empty = world.running - world.loaded;
        let founding = empty.iter().filter(|machine| self.creates_store(world, *machine));
        all.extend(founding.map(|machine| (Event::CreatesStore(Set::of(machine)), *world)));
        all
    }

    fn lead(&self, world: &World, leader: Machine, all: &mut Vec<Next>) {
        let group = world.group_at(leader);
        // An empty machine takes entries only from a leader that it lists.
        let loading = (group.members & world.running) - world.loaded;
        for machine in loading
            .iter()
            .filter(|machine| world.usable_at(*machine).has(leader))
        {
            if world.committed.members.has(machine) {
                let loaded = world.loaded | Set::of(machine);
                all.push((Event::Loads(Set::of(machine)), World { loaded, ..*world }));
            }
        }
        if !group.has_majority(world.loaded) {
            return;
        }
        let mut next = *world;
        if world.pending.is_some() {
            (next.committed, next.pending) = (group, None);
            next.leader = world.leader.filter(|_| (group.voters | group.next).has(leader));
            return all.push((Event::Committed, next));
        }
        let view = world.view(&self.setup, leader);
        let mut new = group;
        match (self.rules.next_step)(&view) {
            None => return,
            Some(Step::GiveUpLead) => {
                let named = successor(&view, |_| ()).map(machine);
                return all.extend(named.and_then(|named| self.campaign(world, named)));
            }
            Some(Step::Finish(voters)) => (new.voters, new.next) = (Set::of_ids(&voters), Set::EMPTY),
            Some(Step::Vote(voters)) => new.next = Set::of_ids(&voters),
            // Entries about learners change no quorum, so they commit at once.
            Some(Step::Add(id, _)) => {
                let one = Set::of(machine(id));
                next.committed.members = group.members | one;
                if world.n_failures < MAX_FAILURES {
                    let n_failures = world.n_failures + 1;
                    all.push((Event::JoinsSlowly(one), World { n_failures, ..next }));
                }
                if world.usable_at(machine(id)).has(leader) {
                    next.loaded = world.loaded | one;
                }
                return all.push((Event::Joins(one), next));
            }
            Some(Step::Forget(id)) => {
                next.committed.members = group.members - Set::of(machine(id));
                return all.push((Event::Forgotten(Set::of(machine(id))), next));
            }
            Some(Step::Move(..)) => panic!("no machine has moved"),
        }
        next.pending = Some((new, Set::of(leader)));
        all.push((Event::Proposed(new), next));
    }

    /// The election of this machine, if it campaigns and wins.
    fn campaign(&self, world: &World, candidate: Machine) -> Option<Next> {
        let group = world.group_at(candidate);
        let log = |machine| world.has_pending(machine);
        let willing = world
            .loaded
            .iter()
            .filter(|voter| grants_pre_vote(false, log(*voter), log(candidate)));
        let wins = group.has_majority(willing.fold(Set::EMPTY, |set, voter| set | Set::of(voter)))
            && (self.rules.may_campaign)(id(candidate), &group.membership(), &world.committed.membership());
        let next = World {
            leader: Some(candidate),
            pending: world.pending.filter(|_| log(candidate)),
            ..*world
        };
        wins.then_some((Event::Leads(Set::of(candidate)), next))
    }

    /// True when this empty machine bootstraps. Machines that no member lists, and that list none, are a stated limit.
    fn creates_store(&self, world: &World, machine: Machine) -> bool {
        let is_linked = |holder| world.list_at(holder).has(machine) || world.usable_at(machine).has(holder);
        if world.warned.has(machine) {
            return false;
        }
        let others =
            || (world.accepted_at(machine).iter()).filter(|other| world.list_at(*other).has(machine));
        let present = Vec::from_iter(others().map(|other| world.hello(&self.setup, other)));
        let empty = Empty {
            address: &address(machine),
            listed: &world.listed_at(&self.setup, machine),
            expected_members: self.setup.expected_members,
            holders: &Holders::default(),
            unread_store: None,
            age: Duration::MAX,
            introductions_time: Duration::ZERO,
        };
        world.loaded.iter().any(is_linked)
            && empty.founders(&present).is_ok()
            && others().all(|other| !world.warned.has(other))
    }

    /// True when an empty machine hears from one with the store, and takes that for a reason to create none.
    fn is_warned(&self, world: &World, machine: Machine) -> bool {
        let (own, listed) = (address(machine), world.listed_at(&self.setup, machine));
        let greets = |from: Machine, to: &str| {
            let membership = world.group_at(from).membership();
            (self.rules.greeted)(id(from), &world.listed_at(&self.setup, from), &membership).contains(to)
        };
        world.loaded.iter().any(|holder| {
            let mut holders = Holders::default();
            if greets(holder, &own) || greets(machine, &address(holder)) {
                holders.note(&world.hello(&self.setup, holder), &own, "");
            }
            holders.objection(&listed).is_some()
        })
    }

    /// Does what follows from an event at once, and drops what no longer matters. Readiness and exits come as early as they
    /// can, which is the worst case.
    pub(super) fn settle(&self, mut world: World) -> World {
        let running = world.running;
        for set in [&mut world.stopping, &mut world.ready, &mut world.loaded] {
            *set = *set & running;
        }
        world.leader = world.leader.filter(|leader| running.has(*leader));
        let of_running = |machines: Set| Some(machines & running).filter(|left| !left.is_empty());
        world.pending = (world.pending).and_then(|(group, holders)| Some((group, of_running(holders)?)));
        world.late = (world.late).and_then(|(list, late)| Some((list, of_running(late)?)));
        for machine in 0..world.usable.len() as Machine {
            let newest = world.list_at(machine);
            if !running.has(machine) {
                world.usable[usize::from(machine)] = Set::EMPTY;
            } else if newest.has(machine) {
                world.usable[usize::from(machine)] = newest;
            }
        }
        let may_exit = |machine: &Machine| !(self.rules.holds_up_stop)(&world.view(&self.setup, *machine));
        if let Some(exiting) = world.stopping.iter().find(may_exit) {
            let running = running - Set::of(exiting);
            return self.settle(World { running, ..world });
        }
        let empty = running - world.loaded;
        world.warned = world.warned & empty;
        for machine in (empty - world.warned).iter() {
            if self.is_warned(&world, machine) {
                world.warned = world.warned | Set::of(machine);
            }
        }
        // A starting node catches up with a leader before it serves.
        let has_caught_up = world.loaded & world.committed.members;
        for machine in (has_caught_up - world.ready).iter() {
            let view = &world.view(&self.setup, machine);
            let (awaits_list, has_unread_store) = (false, false);
            let starting = Starting {
                view,
                awaits_list,
                has_unread_store,
            };
            if world.leader.is_some() && (self.rules.objection)(starting).is_none() {
                world.ready = world.ready | Set::of(machine);
            }
        }
        world
    }
}
