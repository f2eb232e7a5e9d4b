//! Rollouts in virtual time: chosen scenes, and random fleets with node faults, moving clients and deployments.

#![allow(clippy::unwrap_used)]

mod fleet;
mod leader;
mod scenes;
mod supposed_moves;
mod world;

use fastrand::Rng;
use rollcall_api_types::rollouts::RolloutState as State;
use serde_json::json;

use crate::fleet::{App, Harm, Layout, Phase, random_fleet};
use crate::world::{Planted, TICK, WAIT, World};

const HARMS: [Harm; 8] = [
    Harm::None,
    Harm::Crashes,
    Harm::CrashesAtFetch,
    Harm::Exits,
    Harm::None,
    Harm::Sickens,
    Harm::Flickers,
    Harm::DrainsDatabase,
];

/// Enough runs to reach each end of a rollout. `ROLLCALL_SEEDS` can only raise the number.
const MIN_SEEDS: u64 = 300;

fn n_seeds() -> u64 {
    std::env::var("ROLLCALL_SEEDS").map_or(MIN_SEEDS, |n| n.parse::<u64>().unwrap().max(MIN_SEEDS))
}

/// Runs one rollout, in two of three runs with faults during its first minute. Returns its last state, `None` for a refused
/// start, or the broken invariant.
fn run(seed: u64, planted: Option<Planted>) -> Result<Option<State>, &'static str> {
    let mut random = Rng::with_seed(seed);
    let (layout, apps) = random_fleet(&mut random, HARMS[seed as usize % HARMS.len()]);
    let steps: &[&str] = [&[][..], &["1"], &["50%"], &["2", "5"]][random.usize(..4)];
    let mut world = World::new(seed, layout, &apps, json!({"steps": steps}));
    world.planted = planted;
    if world.start().is_err() {
        return Ok(None);
    }
    for tick in 0..6000 {
        if tick < 600 && !seed.is_multiple_of(3) {
            world.disturb();
        }
        world.tick().inspect_err(|broken| {
            if planted.is_none() {
                println!(
                    "{seed}: {broken}: {layout:?} {apps:?} {steps:?}\n{}",
                    world.log.join("\n")
                );
            }
        })?;
        world.operate();
        if world.is_over() {
            return Ok(Some(world.rollout.state));
        }
    }
    println!(
        "{seed}: {layout:?} {apps:?} {steps:?}: {}",
        world.rollout.summary()
    );
    Err("the rollout never ends")
}

#[test]
fn no_fault_spreads_a_bad_content_or_withdraws_a_good_one() {
    if let Ok(seed) = std::env::var("ROLLCALL_SEED") {
        assert_eq!(run(seed.parse().unwrap(), None).err(), None);
        return;
    }
    let ends: Vec<_> = (0..n_seeds()).map(|seed| run(seed, None)).collect();
    assert_eq!(ends.iter().enumerate().find(|(_, end)| end.is_err()), None);
    let states = [
        State::Promoted,
        State::Withdrawn,
        State::Aborted,
        State::Superseded,
    ];
    for end in states.map(Some).into_iter().chain([None]) {
        let count = ends.iter().filter(|found| **found == Ok(end)).count();
        println!("{end:?}: {count}");
        assert!(count > 0, "no run has ended as {end:?}");
    }
}

/// Random runs seldom have a short failure at such a moment.
#[test]
fn a_failure_without_a_leader_or_a_journal_is_missed_only_with_a_planted_fault() {
    for fault in [Planted::NewLeaderSkipsHistory, Planted::GapsAreIgnored] {
        for planted in [None, Some(fault)] {
            let mut world = World::new(1, Layout::OwnAddresses, &[App::web(6, Harm::Flickers)], json!({}));
            world.planted = planted;
            world.start().unwrap();
            match fault {
                Planted::GapsAreIgnored => world.gap_ends = world.now + WAIT,
                _ => world.kill_node(0, world.now + WAIT),
            }
            world.processes[0].away_until = 0;
            let broken = (0..600).find_map(|_| world.tick().err());
            assert_eq!(broken, planted.map(|_| world::SPREAD), "{fault:?}");
        }
    }
}

mod slow {
    use super::*;

    #[test]
    fn each_planted_fault_is_found() {
        for (planted, broken) in [
            (Planted::SilentMembersAreIgnored, world::BLIND),
            (Planted::LostNodeLooksLikeCrash, world::GOOD_WITHDRAWN),
            (Planted::StoreTakesOldRevisions, world::TWO_CONTENTS),
            (Planted::EndsLeaveNoTrace, world::SPREAD),
            (Planted::NodesServeByAddress, world::SPREAD),
            (Planted::ApplicationsLookAlike, world::SPREAD),
        ] {
            let found = (0..600).find(|seed| run(*seed, Some(planted)) == Err(broken));
            println!("{planted:?}: {found:?}");
            assert!(found.is_some(), "{planted:?} was not found");
        }
    }

    /// Half of the processes are deployed, and half crash. A loss of the one that has the first step must stop the rollout.
    #[test]
    fn a_good_content_arrives_unaided_while_two_percent_of_a_thousand_listeners_are_replaced_in_each_wait() {
        for seed in 2..(n_seeds() / 500).max(5) {
            let layout = [Layout::OwnAddresses, Layout::Containers, Layout::Proxy][seed as usize % 3];
            let app = App {
                polls: seed % 6 == 3,
                ..App::web(1000, Harm::None)
            };
            let mut world = World::new(seed, layout, &[app], json!({}));
            world.is_alarm_excusable = true;
            world.start().unwrap();
            let mut is_first_lost = false;
            while world.rollout.state == State::Running && !is_first_lost {
                let index = world.random.usize(..1000);
                if world.now.is_multiple_of(WAIT / 20) && world.processes[index].phase == Phase::Up {
                    is_first_lost = world.rollout.step() == 1 && world.processes[index].has_content;
                    world.deploy(index, true);
                    if world.random.bool() {
                        world.events.pop();
                        world.processes[index].phase = Phase::Up;
                        world.end(index, true, world.now + 10 * TICK);
                    }
                }
                world.tick().unwrap();
            }
            let rollout = &world.rollout;
            println!("{seed}: {}, {} tolerated", rollout.summary(), rollout.n_tolerated);
            assert!(is_first_lost || (rollout.state == State::Promoted && rollout.n_tolerated > 0));
        }
    }
}
