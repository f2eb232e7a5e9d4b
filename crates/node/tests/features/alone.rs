//! One node in virtual time. The modules of the tests add the calls that only they need.

#![allow(clippy::unwrap_used)]

use rollcall_core::{Instance, Millis, Now, ServiceKey};
use rollcall_node::{Action, Actions, ConnectionId, ConnectionInfo, Node, NodeConfig, NodeError, Turn};

pub(crate) const ME: &str = "10.0.0.1:8848";
/// Milliseconds until a new subscription gets changes.
pub(crate) const HOLD: u64 = 750;

pub(crate) fn clock(now: u64) -> Now {
    Now::at(Millis(now), Millis(1_700_000_000_000 + now))
}

/// A node that serves.
pub(crate) struct Alone {
    pub(crate) node: Node,
    pub(crate) now: u64,
}

impl Alone {
    pub(crate) fn new() -> Self {
        Alone::with(|_| {})
    }

    pub(crate) fn with(change: impl FnOnce(&mut NodeConfig)) -> Self {
        let mut config = NodeConfig::new(ME, &[ME], 1);
        change(&mut config);
        Alone::of(config)
    }

    pub(crate) fn of(config: NodeConfig) -> Self {
        let node = Node::new(config, 1, clock(0));
        let mut alone = Alone { node, now: 0 };
        alone.tick();
        assert!(alone.node.is_ready());
        alone
    }

    /// Calls the node at the present time, and returns its actions too.
    pub(crate) fn act<R>(&self, call: impl FnOnce(&Node, &mut Turn<'_>) -> R) -> (R, Vec<Action>) {
        let mut actions = Actions::default();
        let result = self
            .node
            .run(clock(self.now), &mut actions, |turn| call(&self.node, turn));
        (result, actions.0)
    }

    pub(crate) fn call<R>(&self, call: impl FnOnce(&Node, &mut Turn<'_>) -> R) -> R {
        self.act(call).0
    }

    /// A tick a millisecond later.
    pub(crate) fn tick(&mut self) -> Vec<Action> {
        self.run(1)
    }

    /// Lets time pass, with a tick each millisecond. A client that is asked whether it lives says nothing.
    pub(crate) fn run(&mut self, ms: u64) -> Vec<Action> {
        self.run_in_steps(ms, 1)
    }

    pub(crate) fn run_in_steps(&mut self, ms: u64, step: u64) -> Vec<Action> {
        let mut all = Vec::new();
        for _ in 0..ms / step {
            self.now += step;
            all.extend(self.act(|node, turn| node.tick(turn)).1);
        }
        all
    }

    pub(crate) fn open(&self, info: ConnectionInfo) -> Result<ConnectionId, NodeError> {
        self.call(|node, turn| {
            node.open_connection(
                ConnectionInfo {
                    is_naming: true,
                    ..info
                },
                turn,
            )
        })
    }

    pub(crate) fn connect(&self) -> ConnectionId {
        self.open(ConnectionInfo::default()).unwrap()
    }

    pub(crate) fn close(&self, connections: &[ConnectionId]) {
        for id in connections {
            self.call(|node, turn| node.close_connection(*id, turn));
        }
    }

    /// Replaces what a connection has registered in a service by instances with these ports.
    pub(crate) fn publish(&self, connection: ConnectionId, service: &ServiceKey, ports: &[u16]) {
        let instances = ports.iter().map(|port| Instance::at("10.1.0.1", *port)).collect();
        self.call(|node, turn| node.clients.register(connection, service, instances, turn))
            .unwrap();
    }

    pub(crate) fn answer(&self, connection: ConnectionId, request_id: u64, is_ok: bool) {
        self.call(|node, turn| node.answered(connection, request_id, is_ok, turn));
    }

    pub(crate) fn metric(&self, name: &str) -> u64 {
        self.node.metrics(clock(self.now)).get(name).unwrap()
    }
}
