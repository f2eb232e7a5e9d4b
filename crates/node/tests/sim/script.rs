//! Runs in which a test chooses what clients do and what fails. The oracle watches as in all others.

use std::collections::BTreeMap;

use rollcall_node::{Node, Unconfirmed};

use super::Plan;
use super::blackout::DISK_SNAPSHOT_INTERVAL;
use super::clients::service;
use super::names::OldAnswer;
use super::network::Cuts;
use super::world::{Event, World};

/// The last byte of the address of the first HTTP client. Those of gRPC clients count from 0.
pub(crate) const HTTP: usize = 100;
const N_CLIENTS: usize = 12;

/// A cluster whose nodes serve. Each client has one instance, and is named by the last byte of its address.
pub(crate) struct Script(World);

impl Script {
    pub(crate) fn of(n_nodes: usize) -> Self {
        let mut script = Script(World::new(Plan {
            n_nodes,
            n_sdk: N_CLIENTS,
            n_beating: N_CLIENTS,
            n_operations: 0,
            n_crashes: 0,
            is_scripted: true,
            copy_period: DISK_SNAPSHOT_INTERVAL,
            ..Plan::of(7)
        }));
        script.run(20);
        script
    }

    /// Lets seconds pass.
    pub(crate) fn run(&mut self, seconds: u64) {
        if let Err(broken) = self.0.run_until(self.0.now + seconds * 1_000) {
            panic!("broken invariant: {}\n{}", broken.invariant, broken.what);
        }
    }

    // === clients ===

    /// A client registers at a node. Over gRPC it comes back to that node whenever it has no connection.
    pub(crate) fn register(&mut self, client: usize, at: usize, in_service: u64) {
        let world = &mut self.0;
        if let Some(beating) = client.checked_sub(HTTP) {
            world.clients.beating[beating].is_homely = true;
            world.clients.beating[beating].home = Some(at);
            return world.register_beating(N_CLIENTS + beating, service(in_service), 1);
        }
        world.clients.sdk[client].goes_to = Some(at);
        world.hang_up(client);
        world.connect(client);
        world.change_publication(client, &service(in_service), BTreeMap::from([(8000, 1)]));
    }

    /// A client turns to another node: over HTTP at once, and over gRPC when it is asked to move or loses its node.
    pub(crate) fn prefer(&mut self, client: usize, to: usize) {
        match client.checked_sub(HTTP) {
            Some(beating) => self.0.clients.beating[beating].home = Some(to),
            None => self.0.clients.sdk[client].goes_to = Some(to),
        }
    }

    /// An HTTP client registers that chooses a node at random for each request.
    pub(crate) fn register_anywhere(&mut self, client: usize, in_service: u64) {
        self.0.clients.beating[client - HTTP].is_homely = false;
        self.0
            .register_beating(N_CLIENTS + client - HTTP, service(in_service), 1);
    }

    /// A gRPC client loses its node without a word, so that the node finds the connection silent.
    pub(crate) fn vanish_to(&mut self, client: usize, to: usize) {
        self.prefer(client, to);
        self.0.connection_lost(client);
    }

    pub(crate) fn deregister(&mut self, client: usize, in_service: u64) {
        match client.checked_sub(HTTP) {
            Some(beating) => self
                .0
                .deregister_beating(N_CLIENTS + beating, service(in_service), 1),
            None => self.0.deregister(client, &service(in_service)),
        }
    }

    /// A client ends without a deregistration.
    pub(crate) fn kill_client(&mut self, client: usize, in_service: u64) {
        match client.checked_sub(HTTP) {
            Some(beating) => self.0.fall_silent(beating, &service(in_service), 1),
            None => self.0.hang_up(client),
        }
    }

    /// The node to which a gRPC client is connected.
    pub(crate) fn node_of(&self, client: usize) -> Option<usize> {
        self.0.clients.sdk[client].connection.map(|(n, ..)| n)
    }

    // === faults ===

    /// No packet passes between these nodes and the others.
    pub(crate) fn cut_off(&mut self, side: &[usize]) {
        let others = self.0.wanted.iter().filter(|n| !side.contains(n));
        self.cut_between(side, &others.copied().collect::<Vec<_>>());
    }

    /// No packet passes between these nodes and those.
    pub(crate) fn cut_between(&mut self, these: &[usize], those: &[usize]) {
        let cuts = these
            .iter()
            .flat_map(|a| those.iter().flat_map(|b| [(*a, *b), (*b, *a)]));
        self.0.set_cuts(cuts.collect());
    }

    /// No packet passes between any two nodes.
    pub(crate) fn isolate_all(&mut self) {
        let nodes = &self.0.wanted;
        let pairs = nodes.iter().flat_map(|a| nodes.iter().map(move |b| (*a, *b)));
        self.0.set_cuts(pairs.filter(|(a, b)| a != b).collect());
    }

    /// No packet of these nodes arrives at that one.
    pub(crate) fn deafen(&mut self, from: &[usize], to: usize) {
        self.0.set_cuts(from.iter().map(|from| (*from, to)).collect());
    }

    /// For these nodes, the name of that one leads to an address that refuses connections.
    pub(crate) fn misdirect(&mut self, from: &[usize], to: usize) {
        for from in from {
            self.0.set_answer(*from, to, Some(OldAnswer::Refuses));
        }
    }

    /// These nodes cannot dial that one.
    pub(crate) fn filter(&mut self, from: &[usize], to: usize) {
        self.0.plan.filters_dials = true;
        self.deafen(from, to);
    }

    /// That node cannot dial these.
    pub(crate) fn filter_from(&mut self, from: usize, to: &[usize]) {
        self.0.plan.filters_dials = true;
        self.0.set_cuts(to.iter().map(|to| (from, *to)).collect());
    }

    pub(crate) fn heal(&mut self) {
        self.0.set_cuts(Cuts::new());
    }

    pub(crate) fn kill(&mut self, n: usize) {
        self.0.take_down(n);
    }

    pub(crate) fn start(&mut self, n: usize) {
        self.0.after(0, Event::Restart(n));
    }

    // === what callers see ===

    pub(crate) fn node(&self, n: usize) -> &Node {
        self.0.slots[n].node.as_deref().expect("the node runs")
    }

    /// The clients whose instances a node lists as healthy, sorted.
    pub(crate) fn list(&self, n: usize, of_service: u64) -> Vec<usize> {
        let view = self
            .node(n)
            .lists
            .query(&service(of_service), self.0.clock(n))
            .view;
        let healthy = view.instances().filter(|instance| instance.healthy);
        let mut clients: Vec<usize> = healthy
            .filter_map(|i| i.ip.rsplit('.').next()?.parse().ok())
            .collect();
        clients.sort_unstable();
        clients
    }

    /// All nodes that run list these clients.
    #[track_caller]
    pub(crate) fn assert_everywhere(&self, of_service: u64, clients: &[usize]) {
        for n in (0..self.0.slots.len()).filter(|n| self.0.slots[*n].node.is_some()) {
            assert_eq!(self.list(n, of_service), clients, "node {n} at {}", self.0.now);
        }
    }

    pub(crate) fn acknowledges_heartbeats(&self, n: usize) -> bool {
        self.node(n).writes.acknowledge_heartbeat(self.0.clock(n)).is_ok()
    }

    pub(crate) fn unconfirmed(&self, n: usize) -> Option<Unconfirmed> {
        self.node(n).reports.unconfirmed(self.0.clock(n))
    }

    /// The nodes that run and whose lists are unconfirmed.
    pub(crate) fn all_unconfirmed(&self) -> Vec<usize> {
        let running = (0..self.0.slots.len()).filter(|n| self.0.slots[*n].node.is_some());
        running.filter(|n| self.unconfirmed(*n).is_some()).collect()
    }
}
