//! Tries the real rules in each order of replacing all machines of a cluster by empty ones at new addresses.
//!
//! The operator starts machines, changes the list, and stops old machines gracefully while she sees enough ready ones. Up to two
//! things fail: a minority of the voters dies, a list is late at some machines, a new member loads slowly, or an entry with a change reaches only one member.
//! Whenever she pauses, the store must come to rest, take writes, and have made each new machine ready that it can reach.
//!
//! Three voters with late lists have over a million states, so only the tier `sim` visits them all.
//!
//! Raft itself is a model here. `tests/group` runs the same rules with openraft, timers and files.

mod events;
mod world;

use std::collections::HashMap;

use self::events::{Event, MAX_FAILURES, Model, REAL, Rules};
use self::world::{Set, Setup, World};
use crate::command_levels::{KNOWN, OLDEST};
use crate::policy::next_step::next_step;
use crate::policy::readiness::Objection;

/// A promise that a run has broken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    NoQuorum,
    SecondStore,
    /// A member has got a vote without the acknowledged data.
    EmptyVoter,
    /// A stopping machine waits for its timeout.
    HeldUp,
    /// A new machine is never ready, although a voter that runs is in the list.
    Unready,
    /// The store changes its members for ever.
    Restless,
}

/// A fault with the events that lead to it.
type Finding = (Fault, Vec<Event>);

/// Checks a world, and what happens in it by itself.
fn fault_in(world: &World, own_events: &[events::Next]) -> Option<Fault> {
    let group = world.committed;
    let is_reachable = !(world.list & group.voters & world.running).is_empty();
    if own_events
        .iter()
        .any(|(event, _)| matches!(event, Event::CreatesStore(_)))
    {
        Some(Fault::SecondStore)
    } else if !(((group.voters | group.next) & world.running) - world.loaded).is_empty() {
        Some(Fault::EmptyVoter)
    } else if !own_events.is_empty() {
        None
    } else if world.leader.is_none()
        || world.pending.is_some()
        || !group.has_majority(world.running - world.stopping)
    {
        Some(Fault::NoQuorum)
    } else if !world.stopping.is_empty() {
        Some(Fault::HeldUp)
    } else {
        (is_reachable && !(world.running - world.ready).is_empty()).then_some(Fault::Unready)
    }
}

/// Visits all worlds, breadth first, and those with fewer failures before the others. Returns their number, or a short run with
/// a fault.
fn explore(model: Model) -> Result<usize, Finding> {
    let size = model.setup.size;
    let mut worlds: Vec<(World, Option<(usize, Event)>)> = vec![(model.settle(World::new(size, 0)), None)];
    let mut numbers = HashMap::from([(worlds[0].0.shape(size), 0)]);
    let mut own_steps: Vec<Vec<usize>> = Vec::new();
    let run_to = |worlds: &[(World, Option<(usize, Event)>)], last: usize| {
        let causes = std::iter::successors(worlds[last].1, |(before, _)| worlds[*before].1);
        let mut events = Vec::from_iter(causes.map(|(_, event)| event));
        events.reverse();
        events
    };
    let mut visit = |worlds: &mut Vec<_>, before: usize, (event, next): events::Next| {
        let unsettled = next.shape(size);
        if let Some(known) = numbers.get(&unsettled) {
            return *known;
        }
        let settled = model.settle(next);
        let found = *numbers.entry(settled.shape(size)).or_insert_with(|| {
            worlds.push((settled, Some((before, event))));
            worlds.len() - 1
        });
        numbers.insert(unsettled, found);
        found
    };
    for n_failures in 0..=MAX_FAILURES {
        let mut failures = Vec::new();
        while let Some(&(world, _)) = worlds.get(own_steps.len()) {
            let (number, own) = (own_steps.len(), model.own_events(&world));
            if let Some(fault) = fault_in(&world, &own) {
                return Err((fault, run_to(&worlds, number)));
            }
            let (n_own, mut steps) = (own.len(), Vec::new());
            for (index, next) in own.into_iter().chain(model.outside_events(&world)).enumerate() {
                if next.1.n_failures > n_failures {
                    failures.push((number, next));
                } else {
                    let reached = visit(&mut worlds, number, next);
                    steps.extend((index < n_own).then_some(reached));
                }
            }
            own_steps.push(steps);
        }
        for (before, next) in failures {
            visit(&mut worlds, before, next);
        }
    }
    match restless(&own_steps) {
        Some(number) => Err((Fault::Restless, run_to(&worlds, number))),
        None => Ok(worlds.len()),
    }
}

/// A world from which the store's own steps may never end.
fn restless(own_steps: &[Vec<usize>]) -> Option<usize> {
    let mut ends = vec![false; own_steps.len()];
    loop {
        let mut has_progress = false;
        for (number, steps) in own_steps.iter().enumerate().rev() {
            if !ends[number] && steps.iter().all(|next| ends[*next]) {
                (ends[number], has_progress) = (true, true);
            }
        }
        if !has_progress {
            return ends.iter().position(|ends| !ends);
        }
    }
}

/// Plays one random order to its end. Returns the number of its worlds.
fn walk(model: Model, seed: u64) -> Result<usize, Finding> {
    let mut random = fastrand::Rng::with_seed(seed);
    let mut world = model.settle(World::new(model.setup.size, random.u8(..model.setup.size)));
    let (mut run, haste) = (Vec::new(), random.u8(1..8));
    while run.len() < 500 {
        let mut next = model.own_events(&world);
        if let Some(fault) = fault_in(&world, &next) {
            return Err((fault, run));
        }
        if next.is_empty() || random.u8(..10) < haste {
            // The kind comes first, or the many lists would crowd out all else.
            let outside = model.outside_events(&world);
            let kind = |(event, _): &events::Next| std::mem::discriminant(event);
            let mut kinds = Vec::from_iter(outside.iter().map(kind));
            kinds.dedup();
            if let Some(chosen) = random.choice(kinds) {
                next = outside
                    .into_iter()
                    .filter(|other| kind(other) == chosen)
                    .collect();
            }
        }
        let Some((event, after)) = random.choice(next) else {
            return Ok(run.len() + 1);
        };
        run.push(event);
        world = model.settle(after);
    }
    Err((Fault::Restless, run))
}

fn name_server(size: u8) -> Setup {
    Setup {
        size,
        is_binding: false,
        expected_members: Some(size.into()),
        level: KNOWN,
        has_late_lists: true,
    }
}

fn file(size: u8) -> Setup {
    Setup {
        is_binding: true,
        ..name_server(size)
    }
}

fn file_alone(size: u8) -> Setup {
    Setup {
        expected_members: None,
        ..file(size)
    }
}

fn assert_all_orders_pass(setup: Setup) {
    match explore(Model { setup, rules: REAL }) {
        Ok(n_worlds) => println!("{setup:?}: {n_worlds} states"),
        Err((fault, run)) => panic!("{setup:?}: {fault:?} after {run:?}"),
    }
}

fn punctual(setup: Setup) -> Setup {
    Setup {
        has_late_lists: false,
        ..setup
    }
}

const SOURCES: [fn(u8) -> Setup; 3] = [name_server, file, file_alone];

#[test]
fn one_voter_outlives_each_order() {
    SOURCES
        .map(|source| source(1))
        .into_iter()
        .for_each(assert_all_orders_pass);
}

mod slow {
    use super::*;

    #[test]
    fn two_voters_outlive_each_order() {
        [name_server(2), file_alone(2)]
            .into_iter()
            .for_each(assert_all_orders_pass);
    }

    #[test]
    fn three_voters_outlive_each_order_without_late_lists() {
        assert_all_orders_pass(punctual(name_server(3)));
    }

    #[test]
    #[ignore = "run by scripts/test.sh sim"]
    fn two_and_three_voters_outlive_each_order() {
        for source in SOURCES.into_iter().rev() {
            assert_all_orders_pass(source(2));
            assert_all_orders_pass(source(3));
        }
    }

    #[test]
    fn three_and_five_voters_outlive_random_orders() {
        let n_seeds = std::env::var("ROLLCALL_SEEDS").map_or(200, |number| number.parse().unwrap());
        for setup in SOURCES.into_iter().flat_map(|source| [source(3), source(5)]) {
            let runs = (0..n_seeds).map(|seed| {
                let found = walk(Model { setup, rules: REAL }, seed);
                found.unwrap_or_else(|(fault, run)| panic!("{setup:?}, seed {seed}: {fault:?} after {run:?}"))
            });
            println!("{setup:?}: {} states", runs.sum::<usize>());
        }
    }
}

fn found_in(setup: Setup, rules: Rules) -> Finding {
    let (fault, run) = explore(Model { setup, rules }).unwrap_err();
    println!("{fault:?} after {run:?}");
    (fault, run)
}

/// DE-12. Members of the previous release give each learner a vote, and hand none over.
#[test]
fn a_surplus_vote_is_found() {
    let setup = Setup {
        level: OLDEST,
        ..name_server(1)
    };
    assert_eq!(found_in(setup, REAL).0, Fault::NoQuorum);
}

#[test]
fn a_voter_that_exits_before_its_handover_is_found() {
    let holds_up_stop = |_: &_| false;
    assert_eq!(
        found_in(
            name_server(1),
            Rules {
                holds_up_stop,
                ..REAL
            }
        )
        .0,
        Fault::NoQuorum
    );
}

#[test]
fn a_learner_that_waits_for_a_seat_for_ever_is_found() {
    let rules = Rules {
        objection: |node| {
            let votes = node.view.membership.voter_ids().any(|id| id == node.view.own);
            (!votes).then_some(Objection::AwaitsVote)
        },
        ..REAL
    };
    assert_eq!(found_in(name_server(1), rules).0, Fault::Unready);
}

#[test]
fn a_vote_for_a_learner_without_data_is_found() {
    let rules = Rules {
        next_step: |view| {
            let mut hasty = view.clone();
            hasty.up_to_date.extend(view.here.values().map(|hello| hello.id));
            next_step(&hasty)
        },
        ..REAL
    };
    std::assert_matches!(found_in(file(2), rules).0, Fault::EmptyVoter);
}

/// OA6-2
#[test]
fn a_removed_voter_that_does_not_campaign_is_found() {
    let rules = Rules {
        may_campaign: |own, newest, _| newest.voter_ids().any(|id| id == own),
        ..REAL
    };
    let (fault, run) = found_in(punctual(file(2)), rules);
    assert_eq!(fault, Fault::NoQuorum);
    assert!(
        run.iter()
            .any(|event| matches!(event, Event::EntryReachesOnly(_)))
    );
}

/// DE-15
#[test]
fn members_that_greet_only_their_own_list_are_found() {
    let rules = Rules {
        greeted: |_, listed, _| listed.members.clone(),
        ..REAL
    };
    let (fault, run) = found_in(name_server(1), rules);
    assert_eq!(
        (fault, run.last()),
        (Fault::SecondStore, Some(&Event::Starts(Set::of(1))))
    );
}
