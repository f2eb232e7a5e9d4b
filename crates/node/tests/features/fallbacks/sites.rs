//! What callers get from the lists of a site.

use std::rc::Rc;
use std::sync::Arc;

use rollcall_core::Freshness::{self, Current, Missing, Stale};
use rollcall_core::registry::RecordKey;
use rollcall_core::sync::interleave;
use rollcall_core::{RemoteList, RemoteNamespace};
use rollcall_node::rights::Identity;
use rollcall_node::{MissingData, NodeError};

use super::cold_start::started;
use super::*;

pub(super) const WEST: &str = "prod@west";
const EMPTY: [u16; 0] = [];

impl World {
    pub(super) fn receive(&self, source: &str, lists: Vec<RemoteList>, freshness: Freshness) {
        let source = RemoteNamespace::parse(source).unwrap();
        self.alone
            .call(|node, turn| node.fallbacks.update_remote(&source, lists, freshness, turn));
    }

    pub(super) fn west_has(&self, ports: &[u16]) {
        self.receive(WEST, vec![list(ports)], Current);
    }

    pub(super) fn west_becomes(&self, freshness: Freshness) {
        self.receive(WEST, Vec::new(), freshness);
    }

    fn remove_west(&self) {
        self.alone.call(|node, turn| {
            node.fallbacks
                .remove_remote(&RemoteNamespace::new("prod", "west"), turn)
        });
    }

    fn n_names(&self, namespace: &str) -> usize {
        let node = &self.alone.node;
        let scope = node.rights().scope(&Identity::Dns, clock(self.alone.now));
        node.lists
            .service_names(namespace, "G", 1, 10, &scope)
            .unwrap()
            .count
    }

    fn watch_pattern(&mut self, pattern: &str) {
        self.alone
            .call(|node, turn| node.watches.start(self.client, pattern, Vec::new(), true, turn))
            .unwrap();
        self.pushes();
    }
}

pub(super) fn list(ports: &[u16]) -> RemoteList {
    RemoteList {
        group: "G".into(),
        name: "orders".into(),
        instances: ports
            .iter()
            .map(|port| Arc::new(Instance::at(IP, *port)))
            .collect(),
        protection: None,
    }
}

/// `prod` has no instance, and its subscriber has got the ports 1 and 2 of west.
pub(super) fn failed_over(min_instances: u32) -> World {
    let mut world = World::new(&[FallbackRule {
        min_instances,
        ..rule("prod", WEST)
    }]);
    world.west_has(&[1, 2]);
    world.subscribe(&orders("prod"));
    assert_eq!(world.pushed_ports(), [[1, 2]]);
    world
}

pub(super) fn west_before(source: &str) -> World {
    let mut both = rule("prod", WEST);
    both.sources.extend(rule("prod", source).sources);
    World::new(&[both])
}

#[test]
fn failover_and_return_are_one_push_each() {
    let mut world = failed_over(1);
    world.publish("prod", &[9]);
    assert_eq!(world.pushed_ports(), [[9]]);
    world.west_has(&[3]);
    assert!(world.pushes().is_empty());
    world.publish("prod", &[]);
    assert_eq!(world.pushed_ports(), [[3]]);
    world.west_has(&[4]);
    assert_eq!(world.pushed_ports(), [[4]]);
    world.west_has(&[]);
    assert_eq!(world.pushed_ports(), [EMPTY]);
}

#[test]
fn last_ref_time_rises_with_each_switch_within_one_millisecond() {
    let world = failed_over(2);
    let mut last = Millis(0);
    let mut expect = |expected: &[u16]| {
        let answer = world
            .alone
            .node
            .lists
            .query(&orders("prod"), clock(world.alone.now));
        assert_eq!(ports(&answer.view), expected);
        assert!(answer.last_ref_time > last, "{expected:?}");
        last = answer.last_ref_time;
    };
    expect(&[1, 2]);
    world.publish("prod", &[9]);
    expect(&[1, 2, 9]);
    world.west_becomes(Stale);
    expect(&[9]);
    world.west_becomes(Current);
    expect(&[1, 2, 9]);
    world.remove_west();
    world.west_has(&[3]);
    expect(&[3, 9]);
}

#[test]
fn an_unchanged_list_is_not_pushed() {
    let mut world = failed_over(1);
    for freshness in [Current, Stale, Current] {
        world.receive(WEST, vec![list(&[2, 1])], freshness);
        assert!(world.pushes().is_empty(), "{freshness:?}");
        assert_eq!(world.listed("prod"), [1, 2]);
    }
}

#[test]
fn a_stale_list_never_tops_up() {
    let mut world = failed_over(3);
    world.publish("prod", &[9]);
    assert_eq!(world.pushed_ports(), [[1, 2, 9]]);
    world.west_becomes(Stale);
    assert_eq!(world.pushed_ports(), [[9]]);
    world.publish("prod", &[]);
    assert_eq!(world.pushed_ports(), [[1, 2]]);
}

#[test]
fn a_stale_list_comes_after_later_and_protected_sources() {
    let world = west_before("spare");
    world.protect("spare", 0.5);
    world.protect("prod", 0.5);
    world.publish("spare", &[5]);
    world.west_has(&[1]);
    assert_eq!(world.listed("prod"), [1]);
    world.west_becomes(Stale);
    assert_eq!(world.listed("prod"), [5]);
    world.set_health("spare", &[(5, false)]);
    assert_eq!(world.listed("prod"), [5]);
    world.publish("spare", &[]);
    assert_eq!(world.listed("prod"), [1]);
    world.set_health("prod", &[(9, false)]);
    assert_eq!(world.listed("prod"), [9], "the own threshold comes first");
}

#[test]
fn unhealthy_instances_of_a_stale_list_come_last_and_need_its_threshold() {
    let world = west_before("prod@north");
    let mut sick = list(&[1]);
    Arc::make_mut(&mut sick.instances[0]).healthy = false;
    world.receive(WEST, vec![sick.clone()], Stale);
    assert_eq!(world.listed("prod"), EMPTY);
    sick.protection = Some(0.5);
    world.receive(WEST, vec![sick], Stale);
    assert!(
        world
            .alone
            .node
            .lists
            .query(&orders("prod"), clock(1))
            .view
            .is_protected()
    );
    world.receive("prod@north", vec![list(&[7])], Stale);
    assert_eq!(world.listed("prod"), [7]);
}

#[test]
fn a_switch_between_two_unchanged_sites_is_pushed() {
    let mut world = west_before("prod@north");
    world.receive(WEST, vec![list(&[1])], Stale);
    world.receive("prod@north", vec![list(&[7])], Current);
    world.subscribe(&orders("prod"));
    assert_eq!(world.pushed_ports(), [[7]]);
    world.receive("prod@north", Vec::new(), Stale);
    assert_eq!(world.pushed_ports(), [[1]]);
}

#[test]
fn a_missing_or_removed_source_adds_nothing() {
    let mut world = failed_over(1);
    world.west_becomes(Missing);
    assert_eq!(world.pushed_ports(), [EMPTY]);
    world.west_becomes(Current);
    assert_eq!(world.pushed_ports(), [[1, 2]]);
    world.remove_west();
    assert_eq!(world.pushed_ports(), [EMPTY]);
    assert_eq!(world.alone.node.fallbacks.sources().freshness(WEST), Missing);
}

#[test]
fn a_query_that_an_update_interrupts_gets_the_old_or_the_new_list() {
    for n_locks in 0..usize::MAX {
        let world = Rc::new(World::new(&[rule("prod", WEST)]));
        world.receive(WEST, vec![list(&[1, 2])], Stale);
        let shared = world.clone();
        let query = || std::assert_matches!(world.listed("prod")[..], [1, 2] | [3]);
        let was_interrupted = interleave(n_locks, query, move || shared.west_has(&[3]));
        assert_eq!(world.listed("prod"), [3]);
        if !was_interrupted {
            assert!(n_locks > 0);
            break;
        }
    }
}

#[test]
fn names_and_patterns_follow_the_site() {
    let mut world = failed_over(1);
    world.watch_pattern("prod>>*>>ord*");
    assert_eq!(world.announced, [orders("prod")]);
    let mut expect = |change: fn(&World), n_messages: u64, n_names: usize| {
        let n_sent = world.alone.metric("rollcall_fuzzy_messages_sent");
        change(&world);
        world.pushes();
        assert_eq!(
            world.alone.metric("rollcall_fuzzy_messages_sent"),
            n_sent + n_messages
        );
        assert_eq!(world.n_names("prod"), n_names);
    };
    expect(|world| world.west_becomes(Stale), 0, 1);
    expect(|world| world.west_becomes(Missing), 1, 0);
    expect(|world| world.west_becomes(Current), 1, 1);
    expect(|world| world.west_has(&[]), 1, 0);
    expect(|world| world.west_has(&[3]), 1, 1);
    expect(World::remove_west, 1, 0);
}

#[test]
fn only_a_rule_leads_to_a_remote_list() {
    let mut world = failed_over(1);
    world.watch_pattern("prod@west>>*>>ord*");
    assert!(world.announced.is_empty());
    assert_eq!(world.listed(WEST), EMPTY);
    assert_eq!(world.n_names(WEST), 0);
    assert!(world.alone.node.registry().catalog().is_empty());
    world.set(&[]);
    assert_eq!(world.pushed_ports(), [EMPTY]);
}

#[test]
fn a_cold_reader_fails_over_only_after_its_pause() {
    let mut world = started(&[rule("prod", WEST)], false);
    world.west_has(&[3]);
    assert_eq!(
        world.subscribed("prod"),
        Err(NodeError::Awaits(MissingData::Providers))
    );
    assert_eq!((1..55).flat_map(|_| world.pushes()).count(), 0);
    assert_eq!([world.pushed_ports(), world.pushed_ports()].concat(), [[3]]);
}

#[test]
fn an_address_of_both_sites_is_the_local_instance() {
    let world = failed_over(2);
    let own = Instance {
        cluster: "east".into(),
        ..Instance::at(IP, 1)
    };
    world.register(&orders("prod"), vec![own]);
    let view = world
        .alone
        .node
        .lists
        .query(&orders("prod"), clock(world.alone.now))
        .view;
    assert_eq!(ports(&view), [1, 2]);
    assert!(view.get(IP, 1, "east").is_some());
}

#[test]
fn a_quarantine_hides_a_remote_instance_of_a_service_that_the_registry_lacks() {
    let mut world = failed_over(1);
    world.quarantine(&orders("prod"), 1);
    assert_eq!(world.pushed_ports(), [[2]]);
    world.west_becomes(Stale);
    // Cleaning runs many times meanwhile, and the kept list is dropped.
    assert_eq!((0..670).flat_map(|_| world.pushes()).count(), 0);
    assert_eq!(world.listed("prod"), [2]);
    assert!(world.alone.node.registry().service(&orders("prod")).is_none());
    let key = RecordKey::Quarantine(orders("prod"), hidden(1));
    world
        .alone
        .call(|node, turn| node.records.set(&key, None, turn))
        .unwrap();
    assert_eq!(world.pushed_ports(), [[1, 2]]);
}
