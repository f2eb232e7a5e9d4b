//! Who is named, for what members say in each kind of fault.

use rollcall_api_types::administration::NodeState;
use rollcall_api_types::naming::{Problem, ProblemKind};
use rollcall_consensus::StoreProblem::{self, Behind, LeaderUnreachable, OtherGroup, Silent, Stalled, Wiped};

use super::diagnosis::{Health, Observation, diagnose};
use super::ranking::fold;
use super::store_report::StoreReport;

/// The problems of three members after a fault, as `a:1` lists them.
fn named(fault: impl FnOnce(&mut [Observation; 3])) -> Vec<String> {
    let mut members = ["a:1", "b:1", "c:1"].map(|address| Observation {
        address: address.into(),
        is_self: address == "a:1",
        state: NodeState::Up,
        is_recovering: false,
        last_seen: None,
        clock_ahead: None,
        is_silent: false,
        misses_echo: false,
        health: Health::default(),
    });
    fault(&mut members);
    let lines = fold(diagnose(&members)).0.into_iter().map(|problem| {
        let message = problem
            .message
            .map(|text| format!(" ({text})"))
            .unwrap_or_default();
        format!("{} {:?}{message}", problem.node.unwrap(), problem.kind)
    });
    lines.collect()
}

/// Lets a member report a problem of each of these. The text is reworded, because no diagnosis may depend on it.
fn says(member: &mut Observation, of: &[&str], problem: fn(String) -> StoreProblem) {
    member
        .health
        .store_problems
        .extend(of.iter().map(|of| StoreReport {
            text: format!("about {of}"),
            ..StoreReport::from(&problem(of.to_string()))
        }));
}

#[test]
fn a_leader_that_blames_all_followers_is_named_in_their_place() {
    let stalled = |member| Stalled {
        member,
        reason: String::new(),
    };
    assert_eq!(
        named(|[_, _, c]| says(c, &["a:1", "b:1"], stalled)),
        ["c:1 LinkFailing"]
    );
    assert_eq!(
        named(|[_, _, c]| says(c, &["b:1"], stalled)),
        ["b:1 Store (about b:1)"]
    );
}

#[test]
fn a_lone_survivor_is_not_blamed_and_each_dead_member_is_named_once() {
    let found = named(|[a, b, c]| {
        says(a, &["b:1", "c:1"], |member| Silent { member });
        for dead in [b, c] {
            dead.state = NodeState::Down;
            dead.is_silent = true;
        }
    });
    assert_eq!(found, ["b:1 NodeAway", "c:1 NodeAway"]);
}

#[test]
fn a_member_is_named_between_two_cuts_of_a_flapping_link() {
    assert_eq!(named(|[_, b, _]| b.is_recovering = true), ["b:1 NodeImpaired"]);
}

#[test]
fn of_two_stores_the_smaller_is_named() {
    let found = named(|[a, b, c]| {
        says(a, &["b:1", "c:1"], |member| OtherGroup { member });
        says(b, &["a:1"], |member| OtherGroup { member });
        says(c, &["a:1"], |member| OtherGroup { member });
    });
    assert_eq!(found, ["a:1 Store (about a:1)"]);
}

#[test]
fn lost_large_packets_and_a_wrong_clock_are_found_from_both_sides() {
    assert_eq!(named(|[_, b, _]| b.misses_echo = true), ["b:1 LinkFailing"]);
    assert_eq!(
        named(|[_, others @ ..]| others.iter_mut().for_each(|it| it.misses_echo = true)),
        ["a:1 LinkFailing"]
    );
    assert_eq!(named(|[_, b, _]| b.clock_ahead = Some(90)), ["b:1 ClockAhead"]);
    assert_eq!(
        named(|[_, others @ ..]| others.iter_mut().for_each(|it| it.clock_ahead = Some(90))),
        ["a:1 ClockBehind"]
    );
}

#[test]
fn one_bad_link_between_healthy_members_names_both_ends() {
    let found = named(|[_, b, _]| b.health.bad_links.extend([("c:1".into(), "refused".into())]));
    assert_eq!(found, ["c:1 LinkFailing (from b:1: refused)"]);
}

#[test]
fn own_problems_of_the_store_and_those_of_unlisted_voters_are_passed_on() {
    let found = named(|[_, b, _]| {
        says(b, &["itself"], |_| Behind);
        says(b, &["d:1"], |member| Wiped { member });
    });
    assert_eq!(found, ["b:1 Store (about itself)", "d:1 Store (about d:1)"]);
}

#[test]
fn followers_that_cannot_reach_the_leader_are_not_named() {
    let found = named(|[a, b, c]| {
        c.misses_echo = true;
        for follower in [a, b] {
            says(follower, &["c:1"], |member| LeaderUnreachable { member });
        }
    });
    assert_eq!(found, ["c:1 LinkFailing"]);
}

#[test]
fn the_last_bad_link_of_a_recovering_member_is_its_own_fault() {
    let found = named(|[_, b, _]| {
        b.is_recovering = true;
        b.health.bad_links.insert("c:1".into(), "refused".into());
    });
    assert_eq!(found, ["b:1 LinkFailing", "b:1 NodeImpaired"]);
}

#[test]
fn the_replica_that_differs_from_most_is_named() {
    let differs = |member| StoreProblem::ReplicasDiffer {
        member,
        own: String::new(),
        parts: [].into(),
    };
    let found = named(|[a, b, c]| {
        says(a, &["b:1", "c:1"], differs);
        says(b, &["a:1"], differs);
        says(c, &["a:1"], differs);
    });
    assert_eq!(found, ["a:1 ReplicasDiffer (about a:1)"]);
}

#[test]
fn a_member_that_is_held_down_for_its_overload_is_named_once() {
    let found = named(|[_, b, _]| {
        b.is_recovering = true;
        b.health
            .findings
            .push(Problem::at("b:1", ProblemKind::Overloaded));
    });
    assert_eq!(found, ["b:1 Overloaded"]);
}
