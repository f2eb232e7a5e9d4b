//! What has left is gone on time at all members: after a deregistration over another connection, and when many clients die
//! at once. In virtual time.

#![allow(clippy::unwrap_used, clippy::expect_used)]

use crate::trio::{ADDRESSES, STEP, Trio};
use rollcall_core::registry::OverrideEdit;
use rollcall_core::{Instance, Metadata, Millis, Now, ServiceKey};
use rollcall_node::{Action, Actions, ConnectionId, CorrelationId, HttpWrite, RowTarget};

const SECOND: u64 = 1_000;
/// Time until a node has the answer of another one, and has looked at it.
const ROUND_TRIP: u64 = 3 * STEP;
const CORRELATION_ID: CorrelationId = CorrelationId(7);

fn service() -> ServiceKey {
    ServiceKey::new("", "", "s")
}

fn instances(ports: &[u16]) -> Vec<Instance> {
    ports.iter().map(|port| Instance::at("10.1.0.1", *port)).collect()
}

fn target(port: u16) -> RowTarget {
    RowTarget {
        ip: "10.1.0.1".into(),
        port,
        cluster: None,
    }
}

/// A way to deregister port 1 and keep port 2.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Way {
    Grpc,
    /// The client registers the rest of its batch.
    Batch,
    /// The client first registers all again, as official clients do within three seconds.
    AfterRedo,
    Http,
}

const WAYS: [Way; 4] = [Way::Grpc, Way::Batch, Way::AfterRedo, Way::Http];

impl Trio {
    /// Three nodes, and a client of node 0 that has registered the ports 1 and 2.
    fn with_provider() -> (Self, ConnectionId) {
        let mut trio = Trio::new();
        let provider = trio.open(0);
        trio.with(0, |node, turn| {
            node.clients
                .register(provider, &service(), instances(&[1, 2]), turn)
                .unwrap();
        });
        trio.run(SECOND);
        trio.assert_ports(&[1, 2], "at first");
        (trio, provider)
    }

    /// Deregisters port 1 at a node, and lets time pass until the answer and 100 ms more. Returns the time until the
    /// answer.
    fn deregister(&mut self, n: usize, way: Way) -> u64 {
        let (id, service, began) = (self.open(n), service(), self.now);
        let pending = self.with(n, |node, turn| {
            let (clients, row) = (&node.clients, instances(&[1])[0].row_key());
            if way == Way::AfterRedo {
                clients.register(id, &service, instances(&[1, 2]), turn).unwrap();
            }
            let pending = match way {
                Way::Grpc | Way::AfterRedo => clients.begin_deregistration(id, &service, &row, turn),
                Way::Batch => clients.register_batch(id, &service, instances(&[2]), turn),
                Way::Http => {
                    let (service, target) = (service.clone(), target(1));
                    node.writes
                        .take(CORRELATION_ID, HttpWrite::Deregister { service, target }, turn);
                    return true;
                }
            };
            let pending = pending.unwrap();
            pending
                .inspect(|pending| clients.answer_when_done(*pending, CORRELATION_ID, turn))
                .is_some()
        });
        let is_answer = |action: &Action| {
            matches!(
                action,
                Action::Answer {
                    correlation_id: CORRELATION_ID,
                    result: Ok(_),
                    ..
                }
            )
        };
        while pending && !self.other_actions.iter().any(is_answer) {
            assert!(self.now - began < SECOND, "{way:?}: no answer");
            self.step();
        }
        self.other_actions.clear();
        let took = self.now - began;
        self.run(100);
        took
    }

    fn assert_ports(&self, ports: &[u16], when: impl std::fmt::Debug) {
        for n in (0..3).filter(|n| self.dead != Some(*n) && self.nodes[*n].is_ready()) {
            assert_eq!(
                self.ports(n, &service()),
                ports,
                "node {n} at {}: {when:?}",
                self.now
            );
        }
    }

    fn assert_ports_for(&mut self, span: u64, ports: &[u16], when: impl std::fmt::Debug) {
        for _ in 0..span / STEP {
            self.assert_ports(ports, &when);
            self.step();
        }
    }

    fn close(&mut self, n: usize, id: ConnectionId) {
        self.with(n, |node, turn| node.close_connection(id, turn));
    }

    fn metric(&self, n: usize, name: &str) -> u64 {
        self.nodes[n].metrics(self.clock()).get(name).unwrap()
    }
}

// === Deregistration ===

#[test]
fn all_members_forget_a_client_that_has_deregistered_everything_and_closed() {
    let (mut trio, provider) = Trio::with_provider();
    trio.with(0, |node, turn| {
        node.clients
            .register(provider, &service(), Vec::new(), turn)
            .unwrap()
    });
    trio.run(SECOND);
    trio.close(0, provider);
    trio.run(SECOND);
    for node in &trio.nodes {
        assert_eq!(node.registry().clients().len(), 0);
    }
}

#[test]
fn an_orphan_goes_with_its_deregistration() {
    for way in WAYS {
        let (mut trio, _) = Trio::with_provider();
        trio.dead = Some(0);
        trio.run(6 * SECOND);
        assert_eq!(trio.nodes[1].registry().n_orphans(), 2);
        assert_eq!(trio.deregister(1, way), 0, "{way:?}");
        trio.assert_ports_for(SECOND, &[2], way);
    }
}

#[test]
fn the_row_of_a_member_that_is_not_known_as_dead_goes_with_its_deregistration() {
    for way in WAYS {
        let (mut trio, _) = Trio::with_provider();
        trio.dead = Some(0);
        trio.deregister(1, way);
        assert_eq!(
            trio.nodes[2].registry().n_orphans(),
            0,
            "nobody knows of the death"
        );
        assert_eq!(trio.metric(1, "rollcall_rows_evicted"), 1);
        trio.assert_ports_for(6 * SECOND, &[2], way);
        // The next process of the member loads the orphans of the former one.
        trio.nodes[0] = trio.start(0, 9, trio.clock());
        trio.dead = None;
        trio.assert_ports_for(4 * SECOND, &[2], way);
        assert!(trio.nodes[0].is_ready());
    }
}

#[test]
fn a_member_that_stood_still_does_not_bring_a_deregistered_row_back() {
    for (way, is_known_as_dead) in WAYS.into_iter().flat_map(|way| [(way, false), (way, true)]) {
        let (mut trio, provider) = Trio::with_provider();
        trio.dead = Some(0);
        trio.run(if is_known_as_dead { 6 * SECOND } else { 0 });
        trio.deregister(1, way);
        trio.run(5 * SECOND);
        trio.dead = None;
        trio.close(0, provider);
        trio.step();
        trio.assert_ports_for(5 * SECOND, &[2], way);
        assert!(trio.nodes[0].is_ready());
    }
}

/// The member that starts gets the rows as orphans, and then a snapshot of their origin. A snapshot tells no ends, so the grace
/// is the only bound there.
#[test]
fn a_connection_that_ends_as_its_member_hangs_is_gone_within_the_grace_at_a_member_that_starts() {
    let (mut trio, provider) = Trio::with_provider();
    // Five seconds for the detection, and the grace.
    let deadline = trio.now + 35 * SECOND;
    trio.close(0, provider);
    trio.dead = Some(0);
    trio.run(5 * SECOND);
    trio.cut = Some((1, 2));
    trio.step();
    trio.nodes[1] = trio.start(1, 9, trio.clock());
    trio.cut = None;
    while !trio.nodes[1].is_ready() {
        assert!(trio.now < deadline, "the member does not serve");
        trio.step();
    }
    trio.assert_ports(&[1, 2], "while the member hangs");
    trio.dead = None;
    trio.run(4 * SECOND);
    for n in [0, 2] {
        assert_eq!(trio.ports(n, &service()), [0; 0], "node {n} has the end in a log");
    }
    trio.run(deadline - trio.now);
    trio.assert_ports(&[], "after the grace");
}

#[test]
fn the_row_of_a_member_that_stops_goes_with_its_deregistration() {
    for (way, is_closed) in WAYS.into_iter().flat_map(|way| [(way, false), (way, true)]) {
        let (mut trio, provider) = Trio::with_provider();
        trio.with(0, |node, turn| node.start_leaving(turn));
        if is_closed {
            trio.close(0, provider);
        }
        assert!(trio.deregister(1, way) <= ROUND_TRIP);
        trio.assert_ports_for(SECOND, &[2], way);
    }
}

#[test]
fn the_row_of_a_dropped_connection_goes_with_its_deregistration() {
    for (way, n) in WAYS.into_iter().flat_map(|way| [(way, 0), (way, 1)]) {
        let (mut trio, provider) = Trio::with_provider();
        let others: Vec<_> = (0..4).map(|_| trio.open(0)).collect();
        for id in &others {
            trio.register(0, *id, &ServiceKey::new("", "", "other"), 1);
        }
        for id in others.into_iter().chain([provider]) {
            trio.close(0, id);
        }
        trio.assert_ports_for(300, &[1, 2], "the client may return");
        assert!(trio.deregister(n, way) <= ROUND_TRIP);
        trio.assert_ports_for(SECOND, &[2], (way, n));
    }
}

#[test]
fn a_row_stays_while_another_client_publishes_it_and_keeps_its_grace() {
    for (way, n) in WAYS.into_iter().flat_map(|way| [(way, 0), (way, 1)]) {
        let (mut trio, provider) = Trio::with_provider();
        trio.answering.push((0, provider));
        let changes = trio.nodes[2]
            .registry()
            .service(&service())
            .unwrap()
            .view()
            .version();
        assert!(trio.deregister(n, way) <= ROUND_TRIP);
        trio.run(SECOND);
        let view = trio.nodes[2].registry().service(&service()).unwrap().view();
        assert_eq!(view.version(), changes, "{way:?}: the list has changed");
        trio.dead = Some(0);
        trio.assert_ports_for(10 * SECOND, &[1, 2], (way, n));
    }
}

/// The members of earlier versions confirm no row either.
#[test]
fn a_row_stays_while_its_connection_is_open_although_its_client_does_not_answer() {
    let (mut trio, provider) = Trio::with_provider();
    trio.deregister(1, Way::Grpc);
    trio.assert_ports_for(3 * SECOND, &[1, 2], "the connection is open");
    assert_eq!(trio.metric(1, "rollcall_rows_evicted"), 0);
    trio.close(0, provider);
    trio.step();
    trio.assert_ports(&[2], "only the other row waits for its client");
}

#[test]
fn a_row_that_was_evicted_behind_a_cut_comes_back_if_its_client_lives() {
    let (mut trio, provider) = Trio::with_provider();
    trio.answering.push((0, provider));
    trio.cut = Some((0, 1));
    trio.deregister(1, Way::Grpc);
    trio.run(5 * SECOND);
    trio.assert_ports(&[1, 2], "repaired");
}

#[test]
fn a_deregistration_over_a_connection_leaves_an_instance_with_beats() {
    let mut trio = Trio::new();
    let provider = trio.open(0);
    trio.register(0, provider, &service(), 1);
    trio.with(0, |node, turn| {
        let instance = instances(&[1]).remove(0);
        node.registry()
            .register_beat_row(&service(), instance, None, turn)
            .unwrap();
    });
    trio.run(SECOND);
    trio.deregister(1, Way::Grpc);
    trio.close(0, provider);
    trio.assert_ports_for(SECOND, &[1], "it beats");
}

#[test]
fn the_deregistration_of_an_orphan_ends_its_override_and_needs_no_cluster() {
    let mut trio = Trio::new();
    let register = |trio: &mut Trio, n: usize| {
        let (id, mut instance) = (trio.open(n), instances(&[1]).remove(0));
        instance.cluster = "east".into();
        trio.with(n, |node, turn| {
            node.clients
                .register(id, &service(), vec![instance], turn)
                .unwrap()
        });
        trio.run(SECOND);
    };
    let weight = |trio: &Trio| {
        let view = trio.nodes[2].registry().service(&service()).unwrap().view();
        view.instances().next().map(|instance| instance.weight)
    };
    register(&mut trio, 0);
    let owner = trio.owner(&service());
    let edit = OverrideEdit::Replace {
        weight: 5.0,
        enabled: true,
        metadata: Metadata::default(),
    };
    trio.with(owner, |node, turn| {
        let (service, target) = (service(), target(1));
        node.writes.take(
            CorrelationId(1),
            HttpWrite::Update {
                service,
                target,
                edit,
            },
            turn,
        );
    });
    trio.run(SECOND);
    assert_eq!(weight(&trio), Some(5.0));
    trio.dead = Some(0);
    trio.run(6 * SECOND);
    trio.deregister(1, Way::Grpc);
    assert_eq!(weight(&trio), None);
    register(&mut trio, 1);
    assert_eq!(weight(&trio), Some(1.0));
}

// === Many clients die at once ===

/// Instances with beats of each of three services.
const FLEET: u16 = 60;

impl Trio {
    fn owner(&self, service: &ServiceKey) -> usize {
        let owner = self.nodes[0].reports.owner(service).unwrap();
        ADDRESSES.iter().position(|address| *address == owner).unwrap()
    }

    /// Three nodes, each with a service that it owns and whose instances have beaten for 6 s.
    fn with_fleets() -> (Self, [ServiceKey; 3]) {
        let mut trio = Trio::new();
        let services = [0, 1, 2].map(|n| {
            let mut names = (0..).map(|i| ServiceKey::new("", "", &format!("s{i}")));
            names.find(|service| trio.owner(service) == n).unwrap()
        });
        for (n, service) in services.iter().enumerate() {
            for instance in instances(&(0..FLEET).collect::<Vec<_>>()) {
                let service = service.clone();
                trio.with(n, |node, turn| {
                    node.writes
                        .take(CORRELATION_ID, HttpWrite::Register { service, instance }, turn);
                });
            }
        }
        trio.beat(6 * SECOND, &services);
        (trio, services)
    }

    /// Lets time pass in which each instance of these services beats every five seconds.
    fn beat(&mut self, span: u64, services: &[ServiceKey]) {
        for _ in 0..span / STEP {
            self.step();
            let phase = self.now / STEP % 100;
            for port in (0..FLEET).filter(|port| u64::from(*port) * 100 / u64::from(FLEET) == phase) {
                for service in services {
                    let write = HttpWrite::Beat {
                        service: service.clone(),
                        target: target(port),
                        full: None,
                    };
                    self.with(1, |node, turn| node.writes.take(CORRELATION_ID, write, turn));
                }
            }
        }
    }

    fn n_healthy(&self, service: &ServiceKey) -> usize {
        let view = self.nodes[2].registry().service(service).unwrap().view();
        view.instances().filter(|instance| instance.healthy).count()
    }
}

#[test]
fn a_third_of_all_instances_goes_on_schedule_although_one_member_owns_them_all() {
    let (mut trio, services) = Trio::with_fleets();
    trio.beat(16 * SECOND, &services[1..]);
    assert_eq!(services.each_ref().map(|s| trio.n_healthy(s)), [0, 60, 60]);
    trio.beat(15 * SECOND, &services[1..]);
    for n in 0..3 {
        assert_eq!(trio.ports(n, &services[0]), [], "node {n}");
        assert_eq!(trio.metric(n, "rollcall_expiry_brakes"), 0);
    }
}

/// The deputy gets the last beat seconds after the owner, and must not take it for a newer one.
#[test]
fn a_beat_that_waited_for_a_link_does_not_revive_a_dead_instance() {
    for away in [0, 2] {
        let (mut trio, services) = Trio::with_fleets();
        let [first, dying, third] = services.clone();
        let living = [first, third];
        trio.dead = Some(away);
        trio.beat(SECOND, &services);
        trio.beat(3 * SECOND, &living);
        trio.dead = None;
        trio.beat(28 * SECOND, &living);
        assert_eq!(trio.ports(1, &dying), [], "node {away} was away");
    }
}

#[test]
fn instances_of_most_owners_that_fall_silent_together_stay_healthy() {
    for n_silent in [2, 3] {
        let (mut trio, services) = Trio::with_fleets();
        for _ in 0..22 {
            trio.beat(SECOND, &services[n_silent..]);
            assert_eq!(services.each_ref().map(|s| trio.n_healthy(s)), [60; 3]);
        }
    }
}

/// The living clients send nothing by themselves. They have connected together, so the node asks them together.
#[test]
fn a_third_of_the_connections_goes_on_schedule_although_the_others_are_idle() {
    let mut trio = Trio::new();
    let connections: Vec<_> = (0..300).map(|_| trio.open(0)).collect();
    trio.step();
    for (port, id) in (0..).zip(connections) {
        trio.register(0, id, &service(), port);
        if port >= 100 {
            trio.answering.push((0, id));
        }
    }
    trio.run(15 * SECOND);
    trio.assert_ports(&(100..300).collect::<Vec<_>>(), "the silent ones are gone");
    assert_eq!(trio.metric(0, "rollcall_expiry_brakes"), 0);
}

#[test]
fn a_node_that_stood_still_gives_its_clients_time_to_answer() {
    // It stops before its first question, or with that question open.
    for idle in [SECOND, 11 * SECOND] {
        let trio = Trio::new();
        let (node, opened) = (&trio.nodes[0], trio.now);
        trio.open(0);
        let n_open_after = |times: std::ops::Range<u64>| {
            for time in times.step_by(STEP as usize) {
                let now = Now::at(Millis(opened + time), trio.clock().wall + Millis(time));
                node.run(now, &mut Actions::default(), |turn| node.tick(turn));
            }
            node.clients.n_connections()
        };
        assert_eq!(n_open_after(0..idle), 1);
        assert_eq!(n_open_after(20 * SECOND..22 * SECOND), 1, "after {idle} ms");
        assert_eq!(n_open_after(22 * SECOND..23 * SECOND), 0);
    }
}

#[test]
fn a_row_that_a_dead_member_told_only_to_some_is_deregistered_at_any() {
    for way in [Way::Grpc, Way::Http] {
        let mut trio = Trio::new();
        let provider = trio.open(0);
        trio.cut = Some((0, 2));
        trio.register(0, provider, &service(), 1);
        trio.run(ROUND_TRIP);
        // Node 1 would pass the row on as a relay.
        (trio.cut, trio.dead) = (Some((1, 2)), Some(0));
        trio.run(2_500);
        trio.cut = None;
        trio.run(10 * SECOND);
        assert_eq!([1, 2].map(|n| trio.ports(n, &service())), [vec![1], vec![]]);
        trio.deregister(2, way);
        trio.assert_ports(&[], way);
    }
}
