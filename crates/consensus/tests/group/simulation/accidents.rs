//! What happens to disks, addresses and member lists in operation. Each accident ends with the repair that the manual names.

use std::time::Duration;

use rollcall_consensus::Readiness;
use tokio::time::{sleep, timeout};

use super::invariants::{Broken, FOREIGN};
use super::world::World;
use crate::net::{Cluster, copy, put_once, read};

#[derive(Clone, Copy, Debug)]
pub(super) enum Accident {
    /// A minority reads lists with only some of the members. Then one of these nodes loses its disk.
    WrongLists,
    /// Copies of some or all nodes start with a list of their own.
    UnlistedCopies,
    /// A copy of a node is added to all lists, or takes the place of a dead member.
    ListedCopy,
    /// A member's address goes to a new cluster with the same secret.
    ReusedAddress,
    /// All nodes stop. A minority starts first, empty and with a list of only those that run.
    EmptyDisksStartFirst,
    /// Each node gets an empty disk as soon as the one before is ready.
    RollingWipe,
    /// Some or all nodes come back at new addresses, or at each other's.
    NewAddresses,
    /// Each machine stops, and an empty one starts at a new address. The next one follows as soon as that is ready.
    ReplacedOldFirst,
    /// The same, but each old machine stops when the new one is ready.
    ReplacedNewFirst,
    /// One edit of the lists replaces a running member by one that cannot load the data. Then a minority stops.
    SlowSuccessor,
    /// A name server tells all nodes the same wrong list, while a minority is down.
    WrongNameServer,
}

pub(super) const ACCIDENTS: [Accident; 11] = [
    Accident::WrongLists,
    Accident::UnlistedCopies,
    Accident::ListedCopy,
    Accident::ReusedAddress,
    Accident::EmptyDisksStartFirst,
    Accident::RollingWipe,
    Accident::NewAddresses,
    Accident::ReplacedOldFirst,
    Accident::ReplacedNewFirst,
    Accident::SlowSuccessor,
    Accident::WrongNameServer,
];

impl World {
    /// Lets an accident happen, in a network that may lose and delay some messages.
    pub(super) async fn have_accident(&mut self, accident: Accident) {
        let acknowledged = || self.seen.lock().counts.acknowledged;
        let before = acknowledged();
        self.cluster.until(|| acknowledged() > before + 25).await;
        *self.cluster.net.unlucky.lock() = self.random.u8(..2);
        let mut nodes: Vec<usize> = self.nodes().collect();
        self.random.shuffle(&mut nodes);
        let some = &nodes[..self.random.usize(1..=nodes.len())];
        let minority = &nodes[..self.random.usize(1..=nodes.len() / 2)];
        match accident {
            Accident::WrongLists => self.read_wrong_lists(minority).await,
            Accident::UnlistedCopies => self.run_unlisted_copies(some).await,
            Accident::ListedCopy => self.run_listed_copy(nodes[0], nodes[1]).await,
            Accident::ReusedAddress => self.reuse_address(nodes[0]).await,
            Accident::EmptyDisksStartFirst => self.start_empty_first(minority).await,
            Accident::RollingWipe => self.wipe_in_turn(&nodes).await,
            Accident::NewAddresses => self.change_addresses(some).await,
            Accident::ReplacedOldFirst => self.replace_old_first(&nodes).await,
            Accident::ReplacedNewFirst => self.replace_new_first(&nodes).await,
            Accident::SlowSuccessor => self.replace_slowly(&nodes).await,
            Accident::WrongNameServer => self.ask_wrong_name_server(minority).await,
        }
        let findings = self.seen.lock().findings.clone();
        assert!(findings.is_empty(), "{accident:?}: {findings:#?}");
        self.cluster.list_addresses(self.cluster.addresses.clone());
        self.heal().await;
        self.all_vote().await;
        self.cluster.is_binding = true;
        self.cluster.list_addresses(self.cluster.addresses.clone());
    }

    pub(super) async fn pause(&mut self, milliseconds: std::ops::Range<u64>) {
        sleep(Duration::from_millis(self.random.u64(milliseconds))).await;
    }

    pub(super) fn new_address(&mut self) -> String {
        format!("host{}:1", self.random.u32(..))
    }

    /// A second cluster, which may have the name of the first.
    fn neighbour(&mut self, addresses: &[String]) -> Cluster {
        let name = if self.random.bool() {
            "staging"
        } else {
            "production"
        };
        self.cluster.neighbour(name, addresses)
    }

    /// Checks that the running nodes take writes, and that all members still vote at their own addresses.
    pub(super) async fn check_unharmed(&mut self) {
        self.check_writes().await;
        for node in self.nodes().filter(|node| self.cluster.is_up(*node)) {
            let members = self.cluster.status(node).members;
            let votes = |address: &String| {
                members
                    .iter()
                    .any(|member| member.votes && member.address == *address)
            };
            let all_vote = self.cluster.addresses.iter().all(votes);
            self.seen
                .lock()
                .check(all_vote, Broken::Expelled, || format!("node {node}: {members:?}"));
        }
    }

    async fn read_wrong_lists(&mut self, nodes: &[usize]) {
        for &node in nodes {
            let listed: Vec<usize> = self
                .nodes()
                .filter(|other| (*other == node) != (self.random.u8(..5) == 0))
                .collect();
            self.cluster.list_at(node, &listed, true);
        }
        self.pause(4_000..8_000).await;
        self.check_unharmed().await;
        self.wipe(nodes[0]).await;
    }

    /// Starts `copies` with the disks that `originals` had a moment ago, and writes there. The first original is down for a
    /// while.
    async fn run_copies(&mut self, originals: &[usize], mut copies: Cluster) {
        for (number, &node) in originals.iter().enumerate() {
            self.stop(node).await;
            copy(&self.cluster.dir(node), &copies.dir(number));
            self.run(node).await;
        }
        self.pause(0..3_000).await;
        for number in 0..originals.len() {
            copies.run(number).await;
        }
        let mut is_taken = put_once(&copies.store(0), FOREIGN, b"").await.is_ok();
        self.stop(originals[0]).await;
        self.pause(0..4_000).await;
        is_taken |= put_once(&copies.store(0), FOREIGN, b"").await.is_ok();
        self.seen
            .lock()
            .check(!is_taken, Broken::Crossed, || "a copy takes writes".into());
        self.run(originals[0]).await;
        self.check_unharmed().await;
        for number in 0..originals.len() {
            copies.kill(number).await;
        }
    }

    async fn run_unlisted_copies(&mut self, originals: &[usize]) {
        let addresses: Vec<String> = originals.iter().map(|_| self.new_address()).collect();
        let copies = self.neighbour(&addresses);
        self.run_copies(originals, copies).await;
    }

    async fn run_listed_copy(&mut self, original: usize, other: usize) {
        let mut address = self.new_address();
        if self.random.bool() {
            self.stop(other).await;
            address.clone_from(&self.cluster.addresses[other]);
        }
        let mut listed = self.cluster.addresses.clone();
        listed.push(address.clone());
        let mut copies = self.cluster.neighbour("production", &[address]);
        copies.list_addresses(listed.clone());
        self.cluster.list_addresses(listed);
        self.run_copies(&[original], copies).await;
    }

    async fn reuse_address(&mut self, node: usize) {
        self.stop(node).await;
        let addresses = [
            self.cluster.addresses[node].clone(),
            self.new_address(),
            self.new_address(),
        ];
        let mut other = self.neighbour(&addresses);
        // The node at the reused address hears of our store, so with our cluster name it helps to create none.
        let order = if other.name == self.cluster.name {
            [1, 2, 0]
        } else {
            [0, 1, 2]
        };
        for number in order {
            if number == 0 && other.is_up(1) {
                other.settled(&[1, 2]).await;
            }
            other.run(number).await;
            self.pause(0..4_000).await;
        }
        other.settled(&[0, 1, 2]).await;
        let rows = read(&other.store(0)).await;
        self.seen.lock().check(rows.is_empty(), Broken::Crossed, || {
            format!("{} rows have left", rows.len())
        });
        crate::net::put(&other.store(0), FOREIGN, b"").await;
        self.check_unharmed().await;
        for number in 0..3 {
            other.kill(number).await;
        }
    }

    async fn start_empty_first(&mut self, empty: &[usize]) {
        for node in self.nodes() {
            self.stop(node).await;
        }
        for &node in empty {
            self.wipe(node).await;
            self.cluster.list_at(node, empty, false);
            self.run(node).await;
        }
        self.pause(1_000..20_000).await;
        self.heal().await;
        self.pause(0..5_000).await;
    }

    async fn wipe_in_turn(&mut self, nodes: &[usize]) {
        for &node in nodes {
            self.wipe(node).await;
            self.run(node).await;
            self.await_ready(node).await;
        }
    }

    /// Waits as an orchestrator does.
    pub(super) async fn await_ready(&self, node: usize) {
        let store = self.cluster.store(node);
        let ready = async {
            while store.catch_up().await.is_err() || store.readiness() == Readiness::Withheld {
                sleep(Duration::from_millis(50)).await;
            }
        };
        let is_ready = timeout(Duration::from_mins(1), ready).await.is_ok();
        self.seen
            .lock()
            .check(is_ready, Broken::NoWrites, || format!("{:?}", store.status()));
    }

    async fn change_addresses(&mut self, nodes: &[usize]) {
        let mut addresses = Vec::new();
        for &node in nodes {
            self.stop(node).await;
            addresses.extend([self.cluster.addresses[node].clone(), self.new_address()]);
        }
        self.random.shuffle(&mut addresses);
        for (&node, address) in nodes.iter().zip(&addresses) {
            self.cluster.rename(node, address);
        }
        for &node in nodes {
            self.run(node).await;
            self.pause(0..1_500).await;
        }
        self.check_writes().await;
        // Until the membership has the new addresses, nobody could tell a copy from its original.
        self.pause(5_000..6_000).await;
    }
}
