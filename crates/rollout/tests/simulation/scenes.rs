//! One behaviour at a time. Unless a scene says otherwise, the first step has the process 0.

use rollcall_api_types::Time;
use rollcall_api_types::rollouts::{
    RolloutAction, RolloutCause as Cause, RolloutPreview, RolloutSignal, RolloutState as State,
};
use rollcall_rollout::{Obstacle, Plan, Rollout};
use serde_json::{Value, json};

use crate::fleet::{App, Harm, Layout, PROXY, Phase};
use crate::leader::{Leader, services};
use crate::world::{WAIT, World};

/// A world in the middle of the first wait.
pub(crate) fn started(layout: Layout, apps: &[App], plan: Value) -> World {
    let mut world = World::new(1, layout, apps, plan);
    world.start().unwrap();
    world.pass(WAIT / 2);
    world
}

fn world() -> World {
    started(Layout::OwnAddresses, &[App::web(20, Harm::None)], json!({}))
}

/// State and cause when nothing more happens.
pub(crate) fn end(world: &mut World) -> (State, Option<Cause>) {
    for _ in 0..150 {
        if world.rollout.state == State::Running {
            world.pass(1000);
        }
    }
    world.pass(1000);
    (
        world.rollout.state,
        world.rollout.finding.as_ref().map(|finding| finding.cause),
    )
}

pub(crate) fn until_step(world: &mut World, step: usize) {
    while world.rollout.step() < step {
        assert_eq!(world.rollout.state, State::Running, "{}", world.rollout.summary());
        world.pass(100);
    }
    world.pass(WAIT / 2);
}

fn preview(layout: Layout, apps: &[App], plan: Value) -> RolloutPreview {
    let world = World::new(1, layout, apps, plan);
    world.rollout.preview(&world.survey(true), &services(), &|_| true)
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
        ("down", "nodeLost", (State::Promoted, None)),
        ("unhealthy", "operator", (State::Promoted, None)),
    ] {
        let mut world = world();
        world.record(0, kind, cause);
        assert_eq!(end(&mut world), expected, "{kind} {cause}");
    }
}

#[test]
fn a_restart_at_a_shared_host_excuses_only_what_the_process_that_leaves_can_cause() {
    for (is_of_leaver, kind, cause, expected) in [
        (false, "unhealthy", "registered", Some(Cause::Unhealthy)),
        (false, "changed", "registered", Some(Cause::Disabled)),
        (false, "down", "connectionClosed", None),
        (true, "unhealthy", "probe", None),
    ] {
        let mut world = started(Layout::OneHost, &[App::web(6, Harm::None)], json!({}));
        let chosen = world.holders()[0];
        let leaver = (chosen + 1) % 6;
        world.deploy(leaver, false);
        world.record(if is_of_leaver { leaver } else { chosen }, kind, cause);
        let state = expected.map_or(State::Promoted, |_| State::Withdrawn);
        assert_eq!(end(&mut world), (state, expected), "{kind} {cause}");
    }
}

#[test]
fn an_instance_counts_in_each_spelling_of_its_address_and_only_in_the_namespace() {
    for (field, value, state) in [
        ("ip", "::ffff:10.0.100.100", State::Withdrawn),
        ("namespace", "other", State::Promoted),
    ] {
        let mut world = world();
        world.record(0, "down", "connectionClosed");
        let mut event = json!(world.events.pop());
        event["subject"][field] = json!(value);
        world.events.push(serde_json::from_value(event).unwrap());
        assert_eq!(end(&mut world).0, state);
    }
}

#[test]
fn a_bad_content_is_withdrawn_from_one_process_without_a_person() {
    use Layout::{Containers, OneHost, OwnAddresses};
    let polling = |app| App { polls: true, ..app };
    for (layout, app, cause) in [
        (OneHost, App::web(6, Harm::Crashes), Cause::ConnectionClosed),
        (OneHost, App::web(6, Harm::Sickens), Cause::HealthPath),
        (Containers, App::web(6, Harm::Sickens), Cause::HealthPath),
        (OwnAddresses, App::web(6, Harm::DrainsDatabase), Cause::HealthPath),
        (OwnAddresses, App::web(6, Harm::Exits), Cause::RestartFailed),
        (
            OwnAddresses,
            polling(App::web(6, Harm::Crashes)),
            Cause::ListenerEnded,
        ),
        (
            OwnAddresses,
            polling(App::web(6, Harm::CrashesAtFetch)),
            Cause::ListenerEnded,
        ),
    ] {
        let mut world = started(layout, &[app], json!({}));
        assert_eq!(
            end(&mut world),
            (State::Withdrawn, Some(cause)),
            "{layout:?} {app:?}"
        );
        assert_eq!((world.reached[0].len(), world.holders()), (1, vec![]));
    }
}

#[test]
fn each_application_is_tried_and_one_without_a_signal_waits_for_a_person() {
    let billing = App {
        has_path: false,
        ..App::web(5, Harm::Sickens)
    };
    for (other, timed, expected) in [
        (
            App::worker(5, Harm::Crashes),
            false,
            (State::Withdrawn, Some(Cause::ListenerEnded)),
        ),
        (
            App::worker(5, Harm::None),
            false,
            (State::Paused, Some(Cause::NoSignal)),
        ),
        (App::worker(5, Harm::None), true, (State::Promoted, None)),
        (billing, false, (State::Paused, Some(Cause::NoSignal))),
    ] {
        let mut world = started(
            Layout::OwnAddresses,
            &[App::web(5, Harm::None), other],
            json!({"timed": timed}),
        );
        assert_eq!(end(&mut world), expected);
        assert_eq!(world.reached[1].len(), if timed { 5 } else { 1 });
    }
}

/// Only the connection that has registered it ties the instance of a container to its listener.
#[test]
fn a_signal_that_is_lost_with_a_connection_gets_time_to_return() {
    for (away, expected) in [
        (3 * WAIT, (State::Promoted, None)),
        (100 * WAIT, (State::Paused, Some(Cause::NoSignal))),
    ] {
        let mut world = started(Layout::Containers, &[App::web(4, Harm::None)], json!({}));
        world.processes[0].publisher_away_until = world.now + away;
        world.pass(2 * WAIT);
        assert_eq!((world.rollout.state, world.rollout.step()), (State::Running, 1));
        assert_eq!(end(&mut world), expected);
    }
}

#[test]
fn a_replacement_that_is_chosen_while_no_listener_is_tied_to_an_instance_gets_that_time_too() {
    for (away, expected) in [
        (3 * WAIT, (State::Promoted, None)),
        (100 * WAIT, (State::Paused, Some(Cause::NoSignal))),
    ] {
        let mut world = started(Layout::Containers, &[App::web(4, Harm::None)], json!({}));
        for process in &mut world.processes {
            process.publisher_away_until = world.now + away;
        }
        world.reconnect(0);
        world.pass(5 * WAIT / 2);
        assert_eq!((world.rollout.state, world.rollout.step()), (State::Running, 1));
        assert_eq!((world.rollout.n_chosen(), world.holders().len()), (2, 1));
        assert_eq!(end(&mut world), expected);
    }
}

#[test]
fn the_preview_has_the_real_steps_and_the_signal_that_answers() {
    let single = App::web(1, Harm::None);
    let apps = [
        App::web(8, Harm::None),
        single,
        App {
            has_path: false,
            ..single
        },
        App::worker(2, Harm::None),
    ];
    let seen = preview(Layout::OwnAddresses, &apps, json!({}));
    assert_eq!(
        (seen.listeners, seen.with_signal, seen.steps),
        (12, 9, vec![1, 2, 4, 6])
    );
    let rows = seen.applications.iter().map(|row| {
        (
            row.steps.clone(),
            row.signal,
            row.waits_for_person,
            row.failing_ports.len(),
        )
    });
    assert_eq!(
        rows.collect::<Vec<_>>(),
        [
            (vec![1, 1, 1, 3], RolloutSignal::HealthPath, false, 0),
            (vec![0, 1, 1, 1], RolloutSignal::HealthPath, false, 0),
            (vec![0, 0, 1, 1], RolloutSignal::Listening, true, 0),
            (vec![0, 0, 1, 1], RolloutSignal::Instances, true, 1),
        ]
    );
    for (steps, reached) in [("50%", vec![1, 4]), ("100%", vec![8])] {
        assert_eq!(
            preview(Layout::OneHost, &apps[..1], json!({"steps": [steps]})).steps,
            reached
        );
    }
    let beside_workers = preview(Layout::OneHost, &apps, json!({}));
    assert!(beside_workers.applications.iter().all(|row| row.waits_for_person));
}

#[test]
fn a_plan_that_cannot_work_is_refused() {
    let start = |layout, apps: &[App], plan| World::new(1, layout, apps, plan).start();
    let web = App::web(4, Harm::None);
    let polling = [App { polls: true, ..web }];
    assert_eq!(
        start(Layout::Proxy, &polling, json!({})),
        Err(Obstacle::SharedAddress(4, PROXY.into()))
    );
    assert_eq!(
        start(Layout::OneHost, &polling, json!({"steps": ["100%"]})),
        Ok(())
    );
    let singles = [1, 2].map(|configurations| App {
        configurations,
        ..App::web(1, Harm::None)
    });
    assert_eq!(
        start(Layout::OwnAddresses, &singles, json!({"steps": ["2"]})),
        Err(Obstacle::LargeFirstStep(2))
    );
    let pathless = [App {
        has_path: false,
        ..web
    }];
    assert_eq!(
        start(Layout::OneHost, &pathless, json!({})),
        Err(Obstacle::HealthPath("/health".into()))
    );
}

#[test]
fn an_answered_poll_beside_a_waiting_one_is_not_missed_when_it_goes() {
    let polling = [App {
        polls: true,
        ..App::web(9, Harm::None)
    }];
    let with_former_polls = |layout| {
        let mut world = World::new(1, layout, &polling, json!({}));
        world.former_polls_end = world.now + 1000;
        world
    };
    for layout in [Layout::OwnAddresses, Layout::MixedHosts] {
        let mut world = with_former_polls(layout);
        world.start().unwrap();
        assert_eq!(end(&mut world), (State::Promoted, None), "{layout:?}");
    }
    let shared = with_former_polls(Layout::Proxy).start();
    std::assert_matches!(shared, Err(Obstacle::SharedAddress(..)), "{shared:?}");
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
fn in_later_steps_only_more_than_a_tenth_counts_also_in_the_last() {
    for (step, n_failed, state) in [
        (3, 5, State::Promoted),
        (3, 6, State::Withdrawn),
        (4, 10, State::Promoted),
        (4, 11, State::Withdrawn),
    ] {
        let mut world = started(Layout::OwnAddresses, &[App::web(100, Harm::None)], json!({}));
        until_step(&mut world, step);
        (0..n_failed).for_each(|index| world.end(index, true, u64::MAX));
        assert_eq!(end(&mut world).0, state, "{step} {n_failed}");
        match state {
            State::Promoted => assert_eq!(world.rollout.tolerated.len(), n_failed),
            _ => assert_eq!(world.holders(), [0; 0]),
        }
    }
}

#[test]
fn many_departures_in_a_later_step_are_not_forgotten_after_one_wait() {
    let mut world = world();
    until_step(&mut world, 3);
    world
        .holders()
        .into_iter()
        .for_each(|index| world.deploy(index, true));
    assert_eq!(end(&mut world), (State::Paused, Some(Cause::Deregistered)));
    assert_eq!(world.rollout.step(), 3);
}

#[test]
fn an_address_may_restart_once_which_tries_what_is_read_at_the_start() {
    for (harm, n_restarts, expected) in [
        (Harm::None, 1, (State::Promoted, None)),
        (Harm::None, 2, (State::Paused, Some(Cause::Deregistered))),
        (
            Harm::StopsStart,
            1,
            (State::Withdrawn, Some(Cause::RestartFailed)),
        ),
    ] {
        let mut world = started(Layout::OwnAddresses, &[App::web(4, harm)], json!({}));
        for _ in 0..n_restarts {
            world.deploy(0, false);
            world.pass(WAIT);
            assert_eq!(world.rollout.step(), 1);
        }
        assert_eq!(end(&mut world), expected);
    }
}

#[test]
fn a_pause_because_a_process_has_gone_serves_the_former_content_until_a_person_resumes() {
    for layout in [Layout::OwnAddresses, Layout::OneHost] {
        let mut world = started(layout, &[App::web(6, Harm::None)], json!({}));
        until_step(&mut world, 3);
        world.deploy(world.holders()[0], true);
        assert_eq!(end(&mut world), (State::Paused, Some(Cause::Deregistered)));
        assert!(world.rollout.is_stalled() && world.holders().is_empty());
        world.act(RolloutAction::Resume);
        world.pass(WAIT / 2);
        assert_eq!((world.rollout.step(), world.holders().len()), (3, 3));
        assert_eq!(end(&mut world), (State::Promoted, None));
    }
}

#[test]
fn a_deployment_is_no_failure_at_a_host_that_has_gained_an_instance() {
    let polling = App {
        polls: true,
        ..App::web(4, Harm::None)
    };
    let mut world = World::new(1, Layout::OneHost, &[polling], json!({"steps": ["100%"]}));
    world.processes[3].phase = Phase::Stopped(world.now + 200);
    world.start().unwrap();
    world.pass(WAIT / 2);
    world.deploy(0, false);
    world.processes[0].phase = Phase::Draining(world.now + 10_000);
    assert_eq!(end(&mut world), (State::Promoted, None));
}

#[test]
fn a_process_that_starts_is_no_application_beside_its_own() {
    let apps = [App::web(4, Harm::None), App::web(3, Harm::Sickens)];
    let mut world = started(Layout::OwnAddresses, &apps, json!({}));
    world.processes[5].phase = Phase::Starting(world.now + WAIT);
    assert_eq!(end(&mut world), (State::Withdrawn, Some(Cause::HealthPath)));
    assert_eq!(world.reached[1].len(), 1);
}

#[test]
fn a_new_leader_takes_no_first_fetch_for_the_end_of_an_earlier_restart() {
    let polling = App {
        polls: true,
        configurations: 1,
        ..App::web(6, Harm::None)
    };
    let mut world = started(Layout::OneHost, &[App::web(3, Harm::None), polling], json!({}));
    world.deploy(1, false);
    while world.reached[1].is_empty() {
        world.pass(100);
    }
    world.pass(WAIT / 2);
    world.leader = Leader::elected(1, world.now);
    let unchosen = (0..3).find(|index| !world.processes[*index].has_content);
    world.deploy(unchosen.unwrap(), false);
    assert_eq!(end(&mut world), (State::Promoted, None));
}

#[test]
fn a_step_whose_application_has_gone_is_resumed_with_another_listener() {
    let apps = [App::web(20, Harm::None), App::web(1, Harm::None)];
    let mut world = started(Layout::OwnAddresses, &apps, json!({"steps": ["1", "50%"]}));
    until_step(&mut world, 2);
    for index in world.holders() {
        world.deploy(index, false);
        world.end(index, true, u64::MAX);
    }
    assert_eq!(end(&mut world), (State::Paused, Some(Cause::Deregistered)));
    world.act(RolloutAction::Resume);
    assert_eq!(end(&mut world), (State::Promoted, None));
}

#[test]
fn a_connection_whose_node_was_lost_is_replaced_by_one_other() {
    let mut world = started(Layout::OneHost, &[App::web(6, Harm::None)], json!({}));
    world.kill_node(world.processes[world.holders()[0]].node, world.now + 10_000);
    while world.rollout.step() == 1 {
        assert!(world.holders().len() <= 1);
        world.pass(100);
    }
    assert_eq!(world.rollout.steps()[0].added, 2);
    assert_eq!(end(&mut world), (State::Promoted, None));
}

#[test]
fn a_listener_that_is_behind_or_absent_holds_the_step_until_a_person_replaces_it() {
    for (is_deaf, away_until, cause) in [(true, 0, Cause::Behind), (false, u64::MAX, Cause::Absent)] {
        let mut world = World::new(1, Layout::OwnAddresses, &[App::web(20, Harm::None)], json!({}));
        world.start().unwrap();
        (world.processes[0].is_deaf, world.processes[0].away_until) = (is_deaf, away_until);
        assert_eq!(end(&mut world), (State::Paused, Some(cause)));
        assert!(world.rollout.summary().contains(&world.processes[0].ip));
        assert_eq!(world.rollout.is_held_back, cause == Cause::Absent);
        world.act(RolloutAction::Resume);
        assert_eq!((world.rollout.step(), world.rollout.n_chosen()), (1, 2));
        assert_eq!(end(&mut world), (State::Promoted, None));
    }
}

#[test]
fn a_bad_sign_withdraws_during_a_pause_that_a_person_has_asked_for() {
    let mut world = world();
    world.act(RolloutAction::Pause);
    assert!(!world.rollout.is_stalled());
    world.record(0, "down", "connectionClosed");
    world.pass(10_000);
    assert_eq!(end(&mut world), (State::Withdrawn, Some(Cause::ConnectionClosed)));
}

fn plan(json: Value) -> Result<Plan, String> {
    Plan::new(&serde_json::from_value(json).unwrap()).map_err(|error| error.message)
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
        (json!({"services": ["a b##G@@s"]}), "services: "),
        (json!({"healthPort": 80}), "healthPort: "),
        (json!({"checkUrl": "http://user:secret@localhost/"}), "checkUrl: "),
    ] {
        let error = plan(wrong).unwrap_err();
        assert!(error.contains(text), "{error}");
    }
}

#[test]
fn a_rollout_of_the_first_format_goes_on_and_tries_each_application() {
    for (state, is_sick, expected) in [
        ("running", false, State::Promoted),
        ("running", true, State::Withdrawn),
        ("watching", false, State::Promoted),
    ] {
        let apps = [App::web(4, Harm::None), App::web(4, Harm::None)];
        let mut world = World::new(1, Layout::OwnAddresses, &apps, json!({}));
        let now = Time(world.now);
        let stored = json!({
            "plan": {"steps": [{"count": 1}, {"percent": 50}], "wait": "4s", "healthPath": "/h", "healthPort": null, "checkUrl": null, "timed": false},
            "state": state, "finding": null, "began": [now], "chosen": {"10.0.100.100": {"step": 1, "since": now.0, "passed": [8000]}},
            "nListeners": 8, "started": now, "changed": now, "heededSince": now, "judgedUntil": now,
        });
        world.store(serde_json::from_value::<Rollout>(stored).unwrap().upgraded());
        world.processes[0].is_sick = is_sick;
        assert_eq!(end(&mut world).0, expected);
        assert!(state == "watching" || is_sick || world.rollout.steps()[1].size == "each");
    }
}
