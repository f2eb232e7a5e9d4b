//! Listeners that go away while their nodes cannot tell a crash from a move.

use rollcall_api_types::rollouts::{RolloutAction, RolloutCause as Cause, RolloutState as State};
use serde_json::json;

use crate::fleet::{App, Harm, Layout};
use crate::leader::Leader;
use crate::scenes::{end, started, until_step};
use crate::world::{TICK, WAIT, World};

const ABSENT: (State, Option<Cause>) = (State::Paused, Some(Cause::Absent));
const NEVER: u64 = u64::MAX;

fn unresponsive(layout: Layout, size: usize, polls: bool) -> World {
    let app = App {
        polls,
        ..App::web(size, Harm::None)
    };
    let mut world = started(layout, &[app], json!({}));
    world.is_unresponsive = true;
    world
}

/// Crashes whoever has the content, each second for two minutes. Returns the number of crashes.
fn crash_holders(world: &mut World, restart_delay: u64) -> usize {
    let mut n_crashes = 0;
    for _ in 0..120 {
        for index in world.holders() {
            world.end(index, true, world.now.saturating_add(restart_delay));
            n_crashes += 1;
        }
        world.pass(1000);
    }
    n_crashes
}

/// Lets the processes with the content leave their node unasked, and live on.
fn move_holders(world: &mut World) {
    for index in world.holders() {
        world.trace(index, true);
        world.reconnect(index);
    }
}

fn until_replaced(world: &mut World) {
    let n_chosen = world.rollout.n_chosen();
    while world.rollout.n_chosen() == n_chosen || world.holders().is_empty() {
        assert_eq!(world.rollout.state, State::Running);
        world.pass(TICK);
    }
}

#[test]
fn one_process_crashes_and_at_most_one_more_with_a_supervisor() {
    for (layout, polls) in [
        (Layout::OneHost, false),
        (Layout::MixedHosts, false),
        (Layout::Containers, false),
        (Layout::OwnAddresses, false),
        (Layout::OwnAddresses, true),
    ] {
        for (restart_delay, allowed) in [(NEVER, 1), (TICK, 2), (1900, 2), (20_000, 2)] {
            let mut world = unresponsive(layout, 6, polls);
            let n_crashes = crash_holders(&mut world, restart_delay);
            let case = format!("{layout:?}, {polls}, {restart_delay}: {n_crashes} crashes");
            assert!((1..=allowed).contains(&n_crashes), "{case}");
            assert_eq!(end(&mut world), ABSENT, "{case}");
            assert!(world.rollout.is_held_back && world.rollout.step() == 1, "{case}");
        }
    }
}

#[test]
fn a_crash_whose_trace_is_lost_with_its_node_reaches_nobody_else() {
    let mut world = started(
        Layout::OneHost,
        &[App::worker(6, Harm::None)],
        json!({"healthPath": ""}),
    );
    world.end(0, true, NEVER);
    world.kill_node(0, world.now + WAIT);
    assert_eq!((end(&mut world), world.rollout.n_chosen()), (ABSENT, 1));
}

#[test]
fn the_second_supposed_move_pauses_also_after_a_new_leader_and_an_asked_move() {
    let mut world = unresponsive(Layout::OneHost, 6, false);
    move_holders(&mut world);
    until_replaced(&mut world);
    world.leader = Leader::elected(1, world.now);
    world.reconnect(world.holders()[0]);
    until_replaced(&mut world);
    move_holders(&mut world);
    assert_eq!((end(&mut world), world.rollout.n_chosen()), (ABSENT, 3));
    world.act(RolloutAction::Resume);
    assert_eq!(end(&mut world), (State::Promoted, None));
}

#[test]
fn each_step_allows_one_supposed_move_of_each_connection() {
    let mut world = unresponsive(Layout::OneHost, 20, false);
    for step in 2..=4 {
        move_holders(&mut world);
        until_step(&mut world, step);
    }
    assert_eq!(end(&mut world), (State::Promoted, None));
}

#[test]
fn asked_moves_and_lost_nodes_have_no_limit() {
    let mut world = unresponsive(Layout::OneHost, 6, false);
    for _ in 0..3 {
        world.reconnect(world.holders()[0]);
        until_replaced(&mut world);
        world.kill_node(world.processes[world.holders()[0]].node, world.now + WAIT);
        until_replaced(&mut world);
    }
    assert_eq!(world.rollout.step(), 1);
    assert_eq!(end(&mut world), (State::Promoted, None));
}

#[test]
fn an_address_may_move_often_and_be_deployed() {
    for polls in [false, true] {
        let mut world = unresponsive(Layout::OwnAddresses, 6, polls);
        for _ in 0..3 {
            move_holders(&mut world);
            world.pass(400);
        }
        world.deploy(0, false);
        assert_eq!(end(&mut world), (State::Promoted, None), "{polls}");
    }
}
