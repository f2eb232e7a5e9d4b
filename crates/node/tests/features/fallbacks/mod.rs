//! What callers of a single node get through fallbacks, in virtual time.

#![allow(clippy::unwrap_used)]

mod cold_start;
mod drains;
mod model;
mod sites;

use rollcall_core::registry::{Guarded, HiddenRows, ServiceSettings};
use rollcall_core::{Instance, Metadata, Millis, ServiceKey, ServiceView};
use rollcall_node::fallbacks::{FallbackRule, FallbackRules, FallbackSource};
use rollcall_node::{Action, ConnectionId, FuzzyMessage, Push};

use crate::alone::{Alone, clock};

const IP: &str = "10.1.0.1";

/// A node with one client, which registers and subscribes.
struct World {
    alone: Alone,
    client: ConnectionId,
    /// The names that messages about patterns have added.
    announced: Vec<ServiceKey>,
}

impl World {
    fn new(rules: &[FallbackRule]) -> Self {
        let alone = Alone::new();
        let client = alone.connect();
        let world = World {
            alone,
            client,
            announced: Vec::new(),
        };
        world.set(rules);
        world
    }

    fn set(&self, rules: &[FallbackRule]) {
        self.alone
            .call(|node, turn| node.set_fallbacks(FallbackRules::new(rules.to_vec()), turn));
    }

    fn register(&self, service: &ServiceKey, instances: Vec<Instance>) {
        self.alone
            .call(|node, turn| node.clients.register(self.client, service, instances, turn))
            .unwrap();
    }

    fn publish(&self, namespace: &str, ports: &[u16]) {
        self.alone.publish(self.client, &orders(namespace), ports);
    }

    fn set_health(&self, namespace: &str, ports: &[(u16, bool)]) {
        let instance = |&(port, healthy): &(u16, bool)| Instance {
            healthy,
            ..Instance::at(IP, port)
        };
        self.register(&orders(namespace), ports.iter().map(instance).collect());
    }

    fn protect(&self, namespace: &str, protect_threshold: f64) {
        let settings = ServiceSettings {
            protect_threshold,
            metadata: Metadata::default(),
            selector: "".into(),
            is_ephemeral: true,
        };
        self.alone
            .call(|node, turn| node.records.create_service(&orders(namespace), settings, turn))
            .unwrap();
    }

    fn subscribe(&self, service: &ServiceKey) {
        self.alone
            .call(|node, turn| node.pushes.subscribe(self.client, service, None, turn))
            .unwrap();
    }

    fn quarantine(&self, service: &ServiceKey, port: u16) {
        self.alone
            .call(|node, turn| {
                node.records
                    .quarantine(service, hidden(port), None, "".into(), turn)
            })
            .unwrap();
    }

    fn listed(&self, namespace: &str) -> Vec<u16> {
        ports(
            &self
                .alone
                .node
                .lists
                .query(&orders(namespace), clock(self.alone.now))
                .view,
        )
    }

    /// Lets a second pass, and acknowledges all messages.
    fn pushes(&mut self) -> Vec<Push> {
        let mut pushes = Vec::new();
        for _ in 0..4 {
            self.alone
                .node
                .clients
                .touch(self.client, clock(self.alone.now))
                .unwrap();
            for action in self.alone.run_in_steps(250, 250) {
                match action {
                    Action::Push(push) => {
                        self.alone.answer(self.client, push.request_id, true);
                        pushes.push(push);
                    }
                    Action::Fuzzy {
                        request_id, message, ..
                    } => {
                        self.alone.answer(self.client, request_id, true);
                        if let FuzzyMessage::Sync { added, .. } = *message {
                            self.announced.extend(added);
                        }
                    }
                    _ => {}
                }
            }
        }
        pushes
    }

    fn pushed_ports(&mut self) -> Vec<Vec<u16>> {
        self.pushes().iter().map(|push| ports(&push.view)).collect()
    }
}

fn orders(namespace: &str) -> ServiceKey {
    ServiceKey::new(namespace, "G", "orders")
}

fn hidden(port: u16) -> HiddenRows {
    HiddenRows {
        ip: IP.into(),
        port,
        cluster: None,
    }
}

fn ports(view: &ServiceView) -> Vec<u16> {
    view.instances().map(|instance| instance.port).collect()
}

fn rule(namespace: &str, source: &str) -> FallbackRule {
    FallbackRule {
        namespace: namespace.into(),
        group: None,
        service: None,
        sources: vec![FallbackSource {
            namespace: source.into(),
            group: None,
        }],
        min_instances: 1,
    }
}

/// `mine` borrows from `dev`, which has the ports 1 to 4.
fn borrowing() -> World {
    let world = World::new(&[rule("mine", "dev")]);
    world.publish("dev", &[1, 2, 3, 4]);
    world
}

#[test]
fn each_switch_is_one_push_and_none_is_empty() {
    let mut world = borrowing();
    world.subscribe(&orders("mine"));
    assert_eq!(world.pushed_ports(), [[1, 2, 3, 4]]);
    assert_eq!(world.alone.metric("rollcall_lists_borrowed"), 1);
    world.publish("mine", &[9]);
    assert_eq!(world.pushed_ports(), [[9]]);
    assert_eq!(world.alone.metric("rollcall_lists_borrowed"), 0);
    world.publish("dev", &[1]);
    assert_eq!(world.pushed_ports().len(), 0);
    world.publish("mine", &[]);
    assert_eq!(world.pushed_ports(), [[1]]);
}

#[test]
fn a_service_with_settings_borrows_by_its_real_health() {
    let world = borrowing();
    world.protect("mine", 0.0);
    world.set_health("mine", &[(9, false)]);
    assert_eq!(world.listed("mine"), [1, 2, 3, 4]);
    let own = world.alone.node.lists.registered(&orders("mine"), clock(1)).view;
    assert!(own.is_protected());
}

#[test]
fn the_threshold_of_a_source_is_the_last_resort() {
    let mut both = rule("mine", "dev");
    both.sources.extend(rule("mine", "spare").sources);
    let world = World::new(&[both]);
    let called = || {
        let view = world.alone.node.lists.query(&orders("mine"), clock(1)).view;
        Vec::from_iter(view.called(Default::default()).map(|it| it.port))
    };
    world.protect("dev", 0.5);
    world.protect("spare", 0.5);
    world.protect("mine", 0.5);
    world.set_health("dev", &[(1, true), (2, false), (3, false)]);
    assert_eq!(called(), [1]);
    world.set_health("dev", &[(1, false), (2, false), (3, false)]);
    world.set_health("spare", &[(5, true)]);
    assert_eq!(called(), [5]);
    world.set_health("spare", &[(5, false)]);
    assert_eq!(called(), [1, 2, 3]);
    world.set_health("mine", &[(3, false)]);
    assert_eq!(called(), [3], "the own threshold comes first");
    world.quarantine(&orders("mine"), 3);
    assert_eq!(called(), [1, 2]);
}

#[test]
fn an_acknowledgement_builds_no_list_and_loses_no_change() {
    let mut world = World::new(&[rule("mine", "dev")]);
    world.subscribe(&orders("mine"));
    world.pushes();
    world.publish("mine", &[9]);
    let sent = world
        .alone
        .run_in_steps(250, 250)
        .into_iter()
        .find_map(|action| match action {
            Action::Push(push) => Some(push.request_id),
            _ => None,
        });
    world.publish("dev", &[1]);
    world.publish("mine", &[]);
    world.alone.answer(world.client, sent.unwrap(), true);
    assert_eq!(world.alone.metric("rollcall_fallback_views"), 0);
    assert_eq!(world.pushed_ports(), [[1]]);
}

#[test]
fn an_address_that_is_out_of_service_is_not_borrowed() {
    let world = borrowing();
    let disabled = Instance {
        enabled: false,
        ..Instance::at(IP, 1)
    };
    let weightless = Instance {
        weight: 0.0,
        ..Instance::at(IP, 2)
    };
    world.register(&orders("mine"), vec![disabled, weightless, Instance::at(IP, 3)]);
    world.quarantine(&orders("mine"), 3);
    assert_eq!(world.listed("mine"), [4]);
}

#[test]
fn the_source_stays_listed_until_enough_instances_are_back() {
    let world = borrowing();
    world.set(&[FallbackRule {
        min_instances: 2,
        ..rule("mine", "dev")
    }]);
    world.publish("mine", &[8]);
    assert_eq!(world.listed("mine"), [1, 2, 3, 4, 8]);
    world.publish("mine", &[8, 9]);
    assert_eq!(world.listed("mine"), [8, 9]);
}

#[test]
fn a_borrowed_instance_has_the_asked_name_and_no_marker() {
    let world = borrowing();
    let [borrowed, source] =
        ["mine", "dev"].map(|id| world.alone.node.lists.query(&orders(id), clock(1)).view);
    assert_eq!(borrowed.service(), &orders("mine"));
    assert!(borrowed.instances().eq(source.instances()));
}

#[test]
fn a_list_that_a_guard_keeps_counts_as_the_own_one() {
    let mut world = borrowing();
    let guarded = Guarded::Service(orders("mine"));
    world
        .alone
        .call(|node, turn| node.records.set_guard(guarded, Some(Millis::secs(10)), turn))
        .unwrap();
    let provider = world.alone.connect();
    world.alone.publish(provider, &orders("mine"), &[9]);
    world.subscribe(&orders("mine"));
    world.alone.close(&[provider]);
    let mut pushed_within = |seconds| {
        (0..seconds)
            .flat_map(|_| world.pushed_ports())
            .collect::<Vec<_>>()
    };
    assert_eq!(pushed_within(9), [[9]]);
    assert_eq!(pushed_within(9), [[1, 2, 3, 4]]);
}

#[test]
fn an_unread_list_is_dropped_and_a_name_that_no_source_has_gets_none() {
    let mut world = World::new(&[rule("mine", "dev")]);
    assert_eq!(world.listed("mine"), []);
    assert_eq!(world.alone.metric("rollcall_fallback_views"), 0);
    world.subscribe(&orders("mine"));
    world.publish("dev", &[1]);
    assert_eq!(world.pushed_ports(), [[1]]);
    assert_eq!(world.alone.metric("rollcall_fallback_views"), 1);
    assert_eq!((0..670).flat_map(|_| world.pushes()).count(), 0);
    assert_eq!(world.alone.metric("rollcall_fallback_views"), 0);
    world.publish("dev", &[2]);
    assert_eq!(world.pushed_ports(), [[2]]);
}

#[test]
fn a_pattern_matches_borrowed_names_while_their_rule_lasts() {
    let mut world = borrowing();
    world
        .alone
        .call(|node, turn| {
            node.watches
                .start(world.client, "mine>>*>>ord*", Default::default(), true, turn)
        })
        .unwrap();
    world.pushes();
    assert_eq!(world.announced, [orders("mine")]);
    let n_sent = world.alone.metric("rollcall_fuzzy_messages_sent");
    world.set(&[]);
    world.pushes();
    assert_eq!(world.alone.metric("rollcall_fuzzy_messages_sent"), n_sent + 1);
}
