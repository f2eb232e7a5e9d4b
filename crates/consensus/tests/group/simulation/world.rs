//! The nodes with their clients, and the faults.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::clients::{Client, follow, text_of};
use super::invariants::{Broken, Counts, Findings, Rows, Seen};
use crate::net::Cluster;
use crate::publication::texts;

/// Time after the last fault in which all nodes must take writes. A lost piece of a snapshot is sent again after 10 s.
const HEALED: Duration = Duration::from_secs(20);

#[derive(Clone, Copy, Debug)]
pub(super) enum Fault {
    StopLeader,
    StopMajority,
    StopAll,
    HandOver,
    /// The leader and less than half of the nodes are cut off from the others.
    Split,
    /// The leader hears nobody, but all hear the leader.
    DeafLeader,
    /// A third of all ways from one node to another lose everything.
    SomeWaysCut,
    /// Messages are lost, late, or come twice.
    BadNetwork,
    /// The leader is cut off until the others have more new entries than their logs keep.
    LongAbsence,
    LostDisk,
    LostDiskOfLeader,
}

pub(super) const FAULTS: [Fault; 11] = [
    Fault::StopLeader,
    Fault::StopMajority,
    Fault::StopAll,
    Fault::HandOver,
    Fault::Split,
    Fault::DeafLeader,
    Fault::SomeWaysCut,
    Fault::BadNetwork,
    Fault::LongAbsence,
    Fault::LostDisk,
    Fault::LostDiskOfLeader,
];

pub(super) struct World {
    pub(super) cluster: Cluster,
    pub(super) seen: Arc<Mutex<Seen>>,
    pub(super) random: fastrand::Rng,
    /// The client and the reader of each node.
    tasks: Vec<(JoinSet<()>, JoinSet<()>)>,
}

impl World {
    pub(super) async fn start(n_nodes: usize, seed: u64) -> World {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut cluster = Cluster::stopped_in_memory(n_nodes, random.u64(..));
        cluster.log_growth = 40_000;
        cluster.expected_members = Some(n_nodes);
        *cluster.net.random.lock() = Some(random.fork());
        let mut world = World {
            cluster,
            seen: Arc::default(),
            random,
            tasks: (0..n_nodes).map(|_| Default::default()).collect(),
        };
        world.seen.lock().nodes = vec![Rows::new(); n_nodes];
        world.heal().await;
        world.all_vote().await;
        world
    }

    pub(super) fn nodes(&self) -> std::ops::Range<usize> {
        0..self.tasks.len()
    }

    fn client(&self, node: usize) -> Client {
        let (store, seen) = (self.cluster.store(node), self.seen.clone());
        Client { node, store, seen }
    }

    pub(super) async fn stop(&mut self, node: usize) {
        if self.cluster.is_up(node) {
            let is_quiet = !self.cluster.reports_divergence(node);
            self.seen.lock().check(is_quiet, Broken::FalseAlarm, || {
                format!("{:?}", self.cluster.status(node))
            });
            self.tasks[node].0.shutdown().await;
            self.tasks[node].1.shutdown().await;
            self.cluster.kill(node).await;
        }
    }

    /// Stops a node, and empties its disk.
    pub(super) async fn wipe(&mut self, node: usize) {
        self.stop(node).await;
        self.cluster.wipe(node);
        self.seen.lock().nodes[node].clear();
    }

    pub(super) async fn run(&mut self, node: usize) {
        if !self.cluster.is_up(node) {
            self.cluster.run(node).await;
            self.use_node(node);
        }
    }

    /// Stops a node for good. The machine that was added last gets its number and its clients.
    pub(super) async fn retire(&mut self, node: usize) {
        self.stop(node).await;
        self.seen.lock().nodes[node].clear();
        self.cluster.renumber_last(node);
        self.use_node(node);
    }

    fn use_node(&mut self, node: usize) {
        let client = self.client(node);
        let (clients, readers) = &mut self.tasks[node];
        readers.spawn(follow(node, client.store.changes(), self.seen.clone()));
        clients.spawn(client.work(self.random.fork()));
    }

    /// Ends all faults.
    pub(super) async fn heal(&mut self) {
        self.cluster.net.heal();
        for node in self.nodes() {
            self.run(node).await;
        }
    }

    /// Checks that each running node takes a write.
    pub(super) async fn check_writes(&mut self) {
        let deadline = Instant::now() + HEALED;
        for node in self.nodes().filter(|node| self.cluster.is_up(*node)) {
            let mut is_written = false;
            while !is_written && Instant::now() < deadline {
                let name = self.random.u64(..).to_string();
                is_written = self.client(node).register(&name).await.is_some();
            }
            let what = || format!("{:?}", self.cluster.status(node));
            self.seen.lock().check(is_written, Broken::NoWrites, what);
        }
    }

    /// Waits until no former disk counts as a member.
    pub(super) async fn all_vote(&self) {
        let all_vote = |node| {
            let members = self.cluster.status(node).members;
            let votes = |id: String| members.iter().any(|member| member.votes && member.id == id);
            members.len() == self.tasks.len()
                && self.nodes().all(|other| votes(self.cluster.status(other).id))
        };
        self.cluster.until(|| self.nodes().all(all_vote)).await;
    }

    /// Lets a fault last for a while. One in three goes on during the next one.
    pub(super) async fn suffer(&mut self, fault: Fault) {
        if matches!(
            fault,
            Fault::LostDisk | Fault::LostDiskOfLeader | Fault::LongAbsence
        ) {
            // These need a majority of the others.
            self.heal().await;
            self.all_vote().await;
        }
        let mut nodes: Vec<usize> = self.nodes().collect();
        self.random.shuffle(&mut nodes);
        let leader = self.cluster.leader();
        nodes.sort_by_key(|node| Some(*node) != leader);
        self.begin(fault, &nodes).await;
        sleep(Duration::from_millis(self.random.u64(500..5_000))).await;
        if self.random.u8(..3) > 0 {
            self.heal().await;
            sleep(Duration::from_millis(self.random.u64(..4_000))).await;
        }
    }

    /// `nodes` begins with the leader.
    async fn begin(&mut self, fault: Fault, nodes: &[usize]) {
        let (minority, majority) = nodes.split_at(nodes.len() / 2);
        let stopped = match fault {
            Fault::StopLeader | Fault::HandOver | Fault::LostDiskOfLeader => &nodes[..1],
            Fault::LostDisk => &nodes[1..2],
            Fault::StopMajority => majority,
            Fault::StopAll => nodes,
            _ => &[],
        };
        for &node in stopped {
            if matches!(fault, Fault::HandOver) && self.cluster.is_up(node) {
                self.cluster.store(node).hand_over().await;
            }
            self.stop(node).await;
            if matches!(fault, Fault::LostDisk | Fault::LostDiskOfLeader) {
                self.wipe(node).await;
            }
        }
        for (from, to) in nodes
            .iter()
            .flat_map(|from| nodes.iter().map(move |to| (from, to)))
        {
            let is_cut = match fault {
                Fault::Split => minority.contains(from) != minority.contains(to),
                Fault::DeafLeader => *to == nodes[0],
                Fault::SomeWaysCut => self.random.u8(..3) == 0,
                _ => false,
            };
            if is_cut {
                self.cluster.cut_one_way(*from, *to, true);
            }
        }
        if matches!(fault, Fault::LongAbsence) {
            self.cluster.cut(nodes[0], true);
            let applied = |node| self.cluster.status(node).applied;
            self.cluster
                .until(|| applied(nodes[1]) > applied(nodes[0]) + 300)
                .await;
        }
        if matches!(fault, Fault::BadNetwork) {
            *self.cluster.net.unlucky.lock() = 10;
        }
    }

    pub(super) async fn stop_clients(&mut self) {
        for (clients, _) in &mut self.tasks {
            clients.shutdown().await;
        }
    }

    /// Ends the faults and the clients, and compares the nodes.
    pub(super) async fn finish(mut self) -> Result<Counts, Findings> {
        self.heal().await;
        self.stop_clients().await;
        self.check_writes().await;
        let deadline = Instant::now() + Duration::from_secs(5);
        let is_equal = || self.seen.lock().nodes.windows(2).all(|two| two[0] == two[1]);
        while !is_equal() && Instant::now() < deadline {
            sleep(Duration::from_millis(20)).await;
        }
        let is_equal = is_equal();
        self.seen.lock().check(is_equal, Broken::Unequal, String::new);
        for node in self.nodes() {
            let texts = texts(&self.cluster.store(node)).await;
            let mut seen = self.seen.lock();
            let acknowledged = seen.acknowledged.clone();
            seen.check_shows(node, &acknowledged, Broken::Lost);
            for (name, text) in texts {
                seen.check(text == Ok(text_of(&name)), Broken::Lost, || {
                    format!("text {name} of node {node}")
                });
            }
            seen.counts.elections = self.cluster.status(node).term;
        }
        for node in self.nodes() {
            self.stop(node).await;
        }
        let seen = self.seen.lock();
        match seen.findings.is_empty() {
            true => Ok(seen.counts),
            false => Err(seen.findings.clone()),
        }
    }
}
