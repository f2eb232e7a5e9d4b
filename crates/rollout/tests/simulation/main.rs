//! Rollouts in virtual time: chosen scenes, and random runs with node faults, moving clients and deployments.

#![allow(clippy::unwrap_used)]

mod scenes;
mod world;

use rollcall_api_types::rollouts::RolloutState;

use crate::world::{Content, Planted, World};

/// Runs one rollout, with faults during its first minute. Returns its last state, or the broken invariant.
fn run(seed: u64, planted: Option<Planted>) -> Result<RolloutState, &'static str> {
    let content = [Content::Good, Content::Crashes, Content::Sickens][seed as usize % 3];
    let mut world = World::new(seed, content, planted);
    for tick in 0..3000 {
        if tick < 600 {
            world.disturb();
        }
        world.tick()?;
        world.operate();
        if world.is_over() {
            return Ok(world.rollout.state);
        }
    }
    Err("the rollout never ends")
}

#[test]
fn no_fault_promotes_a_bad_content_or_withdraws_a_good_one() {
    let n_seeds = std::env::var("ROLLOUT_SEEDS").map_or(300, |n| n.parse().unwrap());
    let ends: Vec<_> = (0..n_seeds)
        .map(|seed| run(seed, None).map_err(|broken| (seed, broken)).unwrap())
        .collect();
    for state in [
        RolloutState::Promoted,
        RolloutState::Withdrawn,
        RolloutState::Aborted,
        RolloutState::Superseded,
    ] {
        assert!(ends.contains(&state), "no run has ended as {state:?}");
    }
}

#[test]
fn each_planted_fault_is_found() {
    for (planted, broken) in [
        (Planted::NewLeaderSkipsHistory, world::AFTER_BAD_SIGN),
        (Planted::GapsAreIgnored, world::AFTER_BAD_SIGN),
        (Planted::NoProbeBeforeStep, world::AFTER_BAD_SIGN),
        (Planted::SilentMembersAreIgnored, world::BLIND),
        (Planted::LostNodeLooksLikeCrash, world::GOOD_WITHDRAWN),
        (Planted::StoreTakesOldRevisions, world::TWO_CONTENTS),
    ] {
        assert!(
            (0..5000).any(|seed| run(seed, Some(planted)) == Err(broken)),
            "{planted:?} was not found"
        );
    }
}
