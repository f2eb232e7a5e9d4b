//! One behaviour at a time. The first step always has the process 0.

use rollcall_api_types::Time;
use rollcall_api_types::rollouts::{RolloutAction, RolloutCause as Cause, RolloutState as State};
use rollcall_rollout::{Plan, Rollout};
use serde_json::{Value, json};

use crate::world::{Content, WAIT, World};

/// A world in the middle of the first wait.
fn world() -> World {
    let mut world = World::new(1, Content::Good, None);
    world.pass(WAIT / 2);
    world
}

/// State and cause when nothing more happens.
fn end(world: &mut World) -> (State, Option<Cause>) {
    world.pass(70_000);
    (
        world.rollout.state,
        world.rollout.finding.as_ref().map(|finding| finding.cause),
    )
}

#[test]
fn each_event_of_a_chosen_instance_has_its_consequence() {
    for (kind, cause, expected) in [
        (
            "down",
            "connectionClosed",
            (State::Withdrawn, Some(Cause::ConnectionClosed)),
        ),
        (
            "down",
            "connectionSilent",
            (State::Withdrawn, Some(Cause::Silent)),
        ),
        (
            "unhealthy",
            "beatsStopped",
            (State::Withdrawn, Some(Cause::Silent)),
        ),
        ("unhealthy", "probe", (State::Withdrawn, Some(Cause::Unhealthy))),
        ("changed", "registered", (State::Withdrawn, Some(Cause::Disabled))),
        ("down", "deregistered", (State::Paused, Some(Cause::Deregistered))),
        ("down", "nodeLost", (State::Promoted, None)),
        ("unhealthy", "operator", (State::Promoted, None)),
    ] {
        let mut world = world();
        world.record(0, kind, cause);
        assert_eq!(end(&mut world), expected, "{kind} {cause}");
    }
}

#[test]
fn a_failure_of_most_addresses_blames_nothing_but_one_of_a_few_others_is_no_excuse() {
    for (n_failed, state) in [(3, State::Withdrawn), (15, State::Paused)] {
        let (mut crashed, mut sick) = (world(), world());
        for index in 0..n_failed {
            crashed.record(index, "down", "connectionClosed");
            sick.processes[index].is_sick = true;
        }
        assert_eq!((end(&mut crashed).0, end(&mut sick).0), (state, state));
    }
}

#[test]
fn heartbeats_that_stop_after_the_loss_of_a_node_only_pause() {
    let mut world = world();
    world.kill_node(1, u64::MAX);
    world.pass(15_000);
    world.record(0, "unhealthy", "beatsStopped");
    assert_eq!(end(&mut world), (State::Paused, Some(Cause::Outage)));
}

#[test]
fn a_check_must_fail_three_times_in_a_row() {
    for (millis, state) in [(1000, State::Promoted), (1500, State::Withdrawn)] {
        let (mut path, mut url) = (world(), world());
        for fails in [true, false] {
            (path.processes[0].is_sick, url.check) = (fails, Some(!fails));
            path.pass(millis);
            url.pass(millis);
        }
        assert_eq!((end(&mut path).0, end(&mut url).0), (state, state));
    }
}

#[test]
fn an_address_that_is_behind_or_absent_holds_the_step_until_a_person_replaces_it() {
    for (is_deaf, away_until, cause) in [(true, 0, Cause::Behind), (false, u64::MAX, Cause::Absent)] {
        let mut world = World::new(1, Content::Good, None);
        (world.processes[0].is_deaf, world.processes[0].away_until) = (is_deaf, away_until);
        assert_eq!(end(&mut world), (State::Paused, Some(cause)));
        assert!(world.rollout.summary().contains(&world.processes[0].ip));
        world.act(RolloutAction::Resume);
        assert_eq!((world.rollout.step(), world.rollout.chosen.len()), (1, 2));
        assert_eq!(end(&mut world), (State::Promoted, None));
    }
}

#[test]
fn a_bad_sign_withdraws_during_a_pause_and_is_only_reported_after_the_publication() {
    for (action, state) in [
        (RolloutAction::Pause, State::Withdrawn),
        (RolloutAction::Promote, State::Promoted),
    ] {
        let mut world = world();
        world.act(action);
        world.record(0, "down", "connectionClosed");
        assert_eq!(end(&mut world), (state, Some(Cause::ConnectionClosed)));
    }
}

#[test]
fn a_bridge_pauses_with_its_reason_until_it_has_finished_and_a_bad_sign_still_withdraws() {
    let (mut good, mut bad) = (world(), world());
    for world in [&mut good, &mut bad] {
        world.has_bridge = true;
        assert_eq!(end(world), (State::Paused, Some(Cause::Bridge)));
        world.act(RolloutAction::Resume);
        world.act(RolloutAction::Promote);
        assert!(
            world
                .rollout
                .summary()
                .starts_with("paused at step 1 of 4: a bridge")
        );
    }
    bad.record(0, "down", "connectionClosed");
    assert_eq!(end(&mut bad), (State::Withdrawn, Some(Cause::ConnectionClosed)));
    good.has_bridge = false;
    good.act(RolloutAction::Resume);
    assert_eq!(end(&mut good), (State::Promoted, None));
}

#[test]
fn an_instance_counts_in_each_spelling_of_its_address_whether_it_is_chosen_or_not() {
    let (short, long) = ("fd00::", "fd00:0:0:0:0:0:0:");
    for (listener, instance) in [(short, long), (long, short), ("::ffff:10.0.0.", "10.0.0.")] {
        for (n_failed, state) in [(1, State::Withdrawn), (20, State::Paused)] {
            let mut world = World::new(1, Content::Good, None);
            let spell = |world: &mut World, start: &str| {
                for (process, number) in world.processes.iter_mut().zip(10..) {
                    process.ip = format!("{start}{number}");
                }
            };
            spell(&mut world, listener);
            let (_, chosen) = world.rollout.chosen.pop_first().unwrap();
            world
                .rollout
                .chosen
                .insert(world.processes[0].ip.as_str().into(), chosen);
            world.pass(WAIT / 2);
            spell(&mut world, instance);
            (0..n_failed).for_each(|index| world.record(index, "down", "connectionClosed"));
            spell(&mut world, listener);
            assert_eq!(end(&mut world).0, state, "{listener}");
        }
    }
}

fn plan(json: Value) -> Result<Plan, String> {
    Plan::new(&serde_json::from_value(json).unwrap()).map_err(|error| error.message)
}

#[test]
fn a_step_is_spread_over_applications_and_spares_a_single_instance() {
    let mut survey = world().survey(true);
    for (address, name) in survey.addresses.values_mut().zip("abbbbbbccccccccccccc".chars()) {
        address.application = Some(name.to_string().into());
    }
    let rollout = Rollout::new(plan(json!({"steps": ["30%"]})).unwrap(), Time(1))
        .start(&survey, Time(1))
        .unwrap();
    let names: String = rollout
        .chosen
        .keys()
        .filter_map(|ip| survey.addresses[ip].application.as_deref())
        .collect();
    assert_eq!(names, "bbcccc");
}

#[test]
fn a_wrong_plan_names_its_field_and_the_rule() {
    for (wrong, text) in [
        (json!({"steps": ["2", "2"]}), "steps: they must rise"),
        (json!({"steps": ["10%", "30"]}), "30 follows 10%"),
        (json!({"steps": ["101%"]}), "above 100%"),
        (json!({"steps": ["0"]}), "reaches nobody"),
        (json!({"steps": ["1.5%"]}), "whole share"),
        (json!({"steps": vec!["1"; 11]}), "at most 10"),
        (json!({"steps": [format!("{:>21}", 1)]}), "at most 20 bytes"),
        (json!({"wait": "0s"}), "wait: "),
        (json!({"healthPath": "/a\r\nb"}), "healthPath: "),
        (json!({"healthPort": 80}), "healthPort: "),
        (json!({"checkUrl": "http://user:secret@localhost/"}), "checkUrl: "),
    ] {
        let error = plan(wrong).unwrap_err();
        assert!(error.contains(text), "{error}");
    }
}

#[test]
fn a_stored_state_stays_readable() {
    let stored = json!({
        "plan": {"steps": [{"count": 1}, {"percent": 50}], "wait": "2m", "healthPath": "/h", "healthPort": 1, "checkUrl": null, "timed": false},
        "state": "paused", "finding": {"cause": "absent", "subject": "::1", "time": Time(5), "message": "m"},
        "began": [null, Time(2)], "chosen": {"::1": {"step": 2, "since": 2, "passed": [1], "excused": true}},
        "nListeners": 2, "started": Time(1), "changed": Time(5), "heededSince": Time(1), "judgedUntil": Time(2),
    });
    let read: Rollout = serde_json::from_value(stored.clone()).unwrap();
    assert_eq!(serde_json::to_value(read).unwrap(), stored);
}
