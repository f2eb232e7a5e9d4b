//! Connections that end alone, and connections that end together: what is listed until their clients are back. In virtual
//! time.

#![allow(clippy::unwrap_used)]

use rollcall_core::ServiceKey;
use rollcall_node::{Actions, CloseReason, ConnectionId, ConnectionInfo};

use crate::alone::{Alone, clock};

const PYTHON: &str = "Nacos-Python-Client:v3.2.0";
const FLEET: u16 = 300;
/// Virtual time between two steps.
const STEP: u64 = 10;
const SECOND: u64 = 1_000;

impl Alone {
    fn wait(&mut self, ms: u64) {
        self.run_in_steps(ms, STEP);
    }

    /// Connects a client that registers the instance with this port.
    fn provider(&self, port: u16) -> ConnectionId {
        let id = self.connect();
        self.publish(id, &service(), &[port]);
        id
    }

    fn connect_as(&self, version: &str, ip: &str) -> ConnectionId {
        let info = ConnectionInfo {
            client_version: version.into(),
            remote_ip: ip.into(),
            ..ConnectionInfo::default()
        };
        self.open(info).unwrap()
    }

    /// Providers that have half of all connections.
    fn fleet(&mut self) -> Vec<ConnectionId> {
        for _ in 0..FLEET {
            self.connect();
        }
        self.wait(STEP);
        (1..=FLEET).map(|port| self.provider(port)).collect()
    }

    /// Connects a Python client that registers the instance with the port 1.
    fn python_provider(&self) -> ConnectionId {
        let id = self.connect_as(PYTHON, "10.1.0.1");
        self.publish(id, &service(), &[1]);
        id
    }

    /// Lets time pass in which a client sends signs of life.
    fn pass_alive(&mut self, id: ConnectionId, n_seconds: u64) {
        for _ in 0..n_seconds {
            self.wait(SECOND);
            self.node.clients.touch(id, clock(self.now)).unwrap();
        }
    }

    /// Whole seconds until nothing is listed.
    fn seconds_until_gone(&mut self) -> u64 {
        let began = self.now;
        while self.n_listed() > 0 && self.now < began + 60 * SECOND {
            self.wait(STEP);
        }
        (self.now - began) / SECOND
    }

    fn n_listed(&self) -> usize {
        let view = self.node.lists.query(&service(), clock(self.now)).view;
        view.instances().count()
    }

    fn n_dropped(&self) -> Option<u64> {
        self.node.metrics(clock(self.now)).get("rollcall_clients_dropped")
    }
}

/// A node that has run for a second.
fn started() -> Alone {
    let mut alone = Alone::new();
    alone.run(SECOND - alone.now);
    alone
}

fn service() -> ServiceKey {
    ServiceKey::new("", "", "s")
}

#[test]
fn a_connection_that_ends_alone_takes_its_instance_along_at_once() {
    let mut fixture = started();
    let fleet = fixture.fleet();
    // One process may have several connections.
    for (closed, n_left) in [(&fleet[..1], 299), (&fleet[1..4], 296)] {
        fixture.close(closed);
        fixture.wait(150);
        assert_eq!(fixture.n_listed(), n_left);
        fixture.wait(SECOND);
    }
}

#[test]
fn a_fleet_whose_connections_are_dropped_is_listed_until_it_is_back() {
    let mut fixture = started();
    let fleet = fixture.fleet();
    // The ends arrive over some time, as a busy node sees them.
    for part in fleet.chunks(10) {
        fixture.close(part);
        fixture.wait(STEP);
        assert_eq!(fixture.n_listed(), 300);
    }
    assert_eq!(fixture.n_dropped(), Some(300));
    // Clients register again up to three seconds after they have connected. A third never comes back.
    let mut back = Vec::new();
    for port in 1..=200 {
        fixture.wait(2 * STEP);
        back.push(fixture.provider(port));
        assert_eq!(fixture.n_listed(), 300);
    }
    fixture.wait(150);
    assert_eq!(fixture.n_dropped(), Some(100), "each row has one publisher again");
    // What is deregistered now is gone at once.
    fixture.publish(back[0], &service(), &[]);
    assert_eq!(fixture.n_listed(), 299);
    fixture.wait(SECOND);
    assert_eq!((fixture.n_listed(), fixture.n_dropped()), (199, Some(0)));
}

#[test]
fn connections_that_end_together_are_gone_within_three_seconds() {
    for (n_closed, n_back) in [(5, 0), (300, 0), (300, 200)] {
        let mut fixture = started();
        let fleet = fixture.fleet();
        fixture.close(&fleet[..usize::from(n_closed)]);
        fixture.wait(SECOND);
        // A client that only asks is no sign that the others return.
        fixture.connect();
        for port in 1..=n_back {
            fixture.provider(port);
        }
        fixture.wait(1_600);
        assert_eq!(fixture.n_listed(), 300, "their clients may return");
        fixture.wait(300);
        assert_eq!(fixture.n_listed(), usize::from(FLEET - n_closed + n_back));
    }
}

/// Official clients that were started together register again at the same moment, up to three seconds after they connected.
#[test]
fn clients_that_have_connected_again_are_listed_until_they_register() {
    let mut fixture = started();
    let fleet = fixture.fleet();
    fixture.close(&fleet[..5]);
    fixture.wait(SECOND);
    let back: Vec<_> = (0..5).map(|_| fixture.connect()).collect();
    fixture.wait(3 * SECOND);
    assert_eq!(fixture.n_listed(), 300);
    for (port, id) in (1..).zip(&back[..4]) {
        fixture.publish(*id, &service(), &[port]);
    }
    fixture.wait(1_150);
    assert_eq!(fixture.n_listed(), 299, "one has not registered again");
}

#[test]
fn most_connections_that_end_together_get_the_grace_of_a_crashed_node() {
    for (n_providers, n_readers, n_staying, n_kept) in [
        (30, 6, 0, 15),
        (1, 3, 0, 15),
        (4, 0, 3, 15),
        (4, 0, 4, 2),
        (1, 3, 4, 0),
        (3, 0, 0, 0),
    ] {
        let mut fixture = started();
        let mut closed: Vec<_> = (1..=n_providers).map(|port| fixture.provider(port)).collect();
        closed.extend((0..n_readers).map(|_| fixture.connect()));
        for _ in 0..n_staying {
            fixture.connect();
        }
        fixture.wait(STEP);
        fixture.close(&closed);
        assert_eq!(
            fixture.seconds_until_gone(),
            n_kept,
            "{n_providers} {n_readers} {n_staying}"
        );
    }
}

#[test]
fn a_client_that_is_back_after_a_mass_disconnect_has_no_grace_left() {
    let mut fixture = started();
    let all: Vec<_> = (1..=5).map(|port| fixture.provider(port)).collect();
    fixture.close(&all);
    fixture.wait(8 * SECOND);
    let back = fixture.provider(1);
    fixture.wait(SECOND);
    assert_eq!(fixture.n_listed(), 5);
    fixture.close(&[back]);
    fixture.wait(150);
    assert_eq!(fixture.n_listed(), 4);
}

#[test]
fn short_connections_do_not_add_up_to_a_mass_disconnect() {
    let mut fixture = started();
    let provider = fixture.provider(1);
    for _ in 0..20 {
        fixture.wait(5 * STEP);
        fixture.close(&[fixture.connect()]);
    }
    fixture.close(&[provider]);
    assert_eq!(fixture.seconds_until_gone(), 0);
}

#[test]
fn a_fleet_that_deregisters_is_gone_at_once() {
    let mut fixture = started();
    let fleet = fixture.fleet();
    for id in &fleet {
        fixture.publish(*id, &service(), &[]);
    }
    assert_eq!(fixture.n_listed(), 0);
    fixture.close(&fleet);
    assert_eq!(fixture.n_dropped(), Some(0));
}

/// They had their time already.
#[test]
fn silent_clients_are_not_waited_for_again() {
    let mut fixture = started();
    fixture.fleet();
    let mut most_dropped = 0;
    while fixture.n_listed() > 0 {
        fixture.wait(STEP);
        most_dropped = most_dropped.max(fixture.n_dropped().unwrap());
        assert!(fixture.now < 20 * SECOND);
    }
    assert_eq!(most_dropped, 0);
}

#[test]
fn a_slow_client_that_has_just_come_back_may_reconnect_again() {
    for (n_seconds, n_kept) in [(1, 40), (14, 40), (16, 0)] {
        let mut fixture = started();
        let first = fixture.python_provider();
        fixture.wait(3 * SECOND);
        let second = fixture.python_provider();
        fixture.pass_alive(second, 1);
        fixture.close(&[first]);
        fixture.pass_alive(second, n_seconds - 1);
        fixture.close(&[second]);
        assert_eq!(fixture.seconds_until_gone(), n_kept, "after {n_seconds} s");
    }
}

#[test]
fn a_slow_client_that_has_set_up_its_next_connection_is_waited_for() {
    for (version, ip, pause, is_used, n_kept) in [
        (PYTHON, "10.1.0.1", 100, false, 40),
        (PYTHON, "10.1.0.1", 100, true, 0),
        (PYTHON, "10.1.0.1", 3 * SECOND, false, 0),
        (PYTHON, "10.1.0.2", 100, false, 0),
        ("Nacos-Go-Client:v2", "10.1.0.1", 100, false, 0),
    ] {
        let mut fixture = started();
        let former = fixture.python_provider();
        let next = fixture.connect_as(version, ip);
        fixture.wait(pause);
        if is_used {
            fixture.publish(next, &service(), &[]);
        }
        fixture.close(&[former]);
        assert_eq!(
            fixture.seconds_until_gone(),
            n_kept,
            "{version} {ip} {pause} {is_used}"
        );
    }
}

#[test]
fn a_client_that_is_cut_off_stays_no_longer_than_a_silent_one() {
    for (idle, n_kept) in [(0, 14), (9, 5)] {
        let mut fixture = started();
        let (id, actions) = (fixture.provider(1), &mut Actions::default());
        fixture.wait(idle * SECOND);
        let node = &fixture.node;
        node.run(clock(fixture.now), actions, |turn| {
            node.cut_off_connection(id, CloseReason::Memory, turn)
        });
        assert_eq!(fixture.seconds_until_gone(), n_kept);
    }
}
