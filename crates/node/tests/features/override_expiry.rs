//! An override of the Nacos API ends 60 s after its instance has gone, but outages of members do not count.

#![allow(clippy::unwrap_used)]

use rollcall_core::registry::{Override, VersionedKind};
use rollcall_core::{Instance, RowKey, ServiceKey};
use rollcall_node::ConnectionId;

use crate::trio::{ADDRESSES, STEP, Trio};

fn service() -> ServiceKey {
    ServiceKey::new("", "", "s")
}

fn row() -> RowKey {
    Instance::at("10.1.0.1", 80).row_key()
}

struct Drained {
    trio: Trio,
    is_native: bool,
}

impl Drained {
    fn new() -> Self {
        Drained {
            trio: Trio::new(),
            is_native: false,
        }
    }

    /// An instance has been disabled, has run for longer than the override would stay, and is killed now.
    fn killed() -> Self {
        let mut drained = Drained::new();
        let provider = drained.start();
        drained.disable();
        assert_eq!(drained.holders_after(70), 3);
        drained.kill(provider);
        drained
    }

    fn start(&mut self) -> ConnectionId {
        let provider = self.trio.open(0);
        self.trio.answering.push((0, provider));
        self.trio.register(0, provider, &service(), 80);
        self.trio.step();
        provider
    }

    fn disable(&mut self) {
        let disabled = Override {
            weight: Some(1.0),
            enabled: Some(false),
            metadata: Default::default(),
        };
        self.trio.with(0, |node, turn| {
            node.registry()
                .restore_override(&service(), &row(), disabled, turn)
        });
    }

    fn kill(&mut self, provider: ConnectionId) {
        self.trio
            .with(0, |node, turn| node.close_connection(provider, turn));
    }

    /// The number of members that have the override after so many seconds.
    fn holders_after(&mut self, seconds: u64) -> usize {
        for _ in 0..4 * seconds {
            let dead = self.trio.dead;
            for n in (0..3).filter(|n| dead != Some(*n)) {
                self.trio.with(n, |node, turn| {
                    node.override_expiry.end_due(&|_, _, _| self.is_native, turn)
                });
            }
            self.trio.now += 250 - STEP;
            self.trio.step();
        }
        let services = self
            .trio
            .nodes
            .iter()
            .filter_map(|node| node.registry().service(&service()));
        services.filter_map(|service| service.override_of(&row())).count()
    }
}

#[test]
fn it_ends_sixty_seconds_after_the_instance() {
    let mut drained = Drained::killed();
    assert_eq!([59, 2].map(|seconds| drained.holders_after(seconds)), [3, 0]);
}

#[test]
fn it_stays_for_an_instance_that_returns_in_time() {
    let mut drained = Drained::killed();
    drained.holders_after(55);
    drained.start();
    assert_eq!(drained.holders_after(80), 3);
}

#[test]
fn a_native_one_stays() {
    let mut drained = Drained::killed();
    drained.is_native = true;
    assert_eq!(drained.holders_after(80), 3);
}

#[test]
fn that_of_a_persistent_instance_stays() {
    let mut drained = Drained::new();
    drained.trio.with(0, |node, turn| {
        node.persistent
            .put(&service(), Instance::at("10.1.0.1", 80), 1, turn)
    });
    drained.disable();
    drained.trio.with(0, |node, turn| {
        node.persistent.remove(&service(), "10.1.0.1", 80, turn)
    });
    assert_eq!(drained.holders_after(80), 3);
}

#[test]
fn a_stored_one_waits_for_its_instance() {
    let stored = Drained::killed().trio.nodes[0].registry().services().versioned(
        &service(),
        &row(),
        VersionedKind::Override,
    );
    let mut drained = Drained {
        trio: Trio::starting(),
        is_native: false,
    };
    for n in 0..3 {
        drained.trio.with(n, |node, turn| {
            node.records.restore(vec![stored.clone().unwrap()], turn)
        });
    }
    assert_eq!(drained.holders_after(300), 3);
    let provider = drained.start();
    drained.kill(provider);
    assert_eq!([59, 2].map(|seconds| drained.holders_after(seconds)), [3, 0]);
}

#[test]
fn the_time_starts_again_when_an_unreachable_member_returns() {
    let mut drained = Drained::killed();
    drained.holders_after(30);
    drained.trio.dead = Some(2);
    assert_eq!(drained.holders_after(120), 3);
    drained.trio.dead = None;
    assert_eq!([59, 15].map(|seconds| drained.holders_after(seconds)), [3, 0]);
}

#[test]
fn the_time_starts_again_when_the_owner_restarts() {
    let mut drained = Drained::killed();
    drained.holders_after(50);
    let trio = &mut drained.trio;
    let owner = trio.nodes[0].reports.owner(&service()).unwrap();
    let owner = ADDRESSES.iter().position(|address| *address == owner).unwrap();
    trio.dead = Some(owner);
    trio.step();
    trio.nodes[owner] = trio.start(owner, 9, trio.clock());
    trio.dead = None;
    assert_eq!([59, 15].map(|seconds| drained.holders_after(seconds)), [3, 0]);
}
