//! The test: faults, and the check at the end.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::{Child, Command};
use std::sync::atomic::Ordering;
use std::time::Duration;

use tempfile::TempDir;
use tokio::time::{Instant, sleep};

use crate::NODE;
use crate::clients::Clients;
use crate::node::{LEADER, READ, VOTES, ask};

/// Longest time for anything that should happen.
const PATIENCE: Duration = Duration::from_mins(2);
/// Number of faults in a round, and smallest number of its acknowledged writes.
const N_FAULTS: usize = 6;
const N_WRITES: usize = 5_000;

struct Nodes {
    dir: TempDir,
    running: [Option<Child>; 3],
}

impl Drop for Nodes {
    fn drop(&mut self) {
        (0..3).for_each(|node| self.kill(node));
    }
}

impl Nodes {
    fn dir(&self, node: usize) -> PathBuf {
        self.dir.path().join(node.to_string())
    }

    fn start(&mut self, node: usize) {
        if self.running[node].is_none() {
            std::fs::create_dir_all(self.dir(node)).unwrap();
            let mut program = Command::new(std::env::current_exe().unwrap());
            self.running[node] = Some(program.env(NODE, self.dir(node)).spawn().unwrap());
        }
    }

    /// Ends a node as `kill -9` does.
    fn kill(&mut self, node: usize) {
        if let Some(mut process) = self.running[node].take() {
            process.kill().unwrap();
            process.wait().unwrap();
        }
    }

    /// Sends a signal to a node that runs.
    fn signal(&self, node: usize, name: &str) {
        let id = self.running[node].as_ref().unwrap().id().to_string();
        let sent = Command::new("kill").args(["-s", name, &id]).status().unwrap();
        assert!(sent.success());
    }

    /// Replaces the disk of a node by an empty one. Returns when the node has all data again.
    async fn wipe(&mut self, node: usize, clients: &Clients) {
        // While the id of the disk that was wiped before still votes, this would be the second lost disk of three.
        let has_three_voters = async || {
            ask(&self.dir(node), VOTES, b"")
                .await
                .is_ok_and(|votes| votes == [1; 3])
        };
        until("the last wiped disk is replaced", has_three_voters).await;
        self.kill(node);
        std::fs::remove_dir_all(self.dir(node)).unwrap();
        *clients.read[node].lock().await = 0;
        self.start(node);
        // The answer to a write comes when the node has all writes before.
        until("a wiped node takes a write", async || clients.create(node).await).await;
    }

    /// The node that leads, or else the first.
    async fn leader(&self) -> usize {
        for node in 0..3 {
            if let Ok(leader) = ask(&self.dir(node), LEADER, b"").await
                && let Ok(leader) = String::from_utf8_lossy(&leader).parse()
            {
                return leader;
            }
        }
        0
    }

    async fn read(&self, node: usize) -> Option<BTreeMap<String, u64>> {
        let text = ask(&self.dir(node), READ, b"").await.ok()?;
        let text = String::from_utf8(text).unwrap();
        let rows = text.lines().filter_map(|line| line.split_once(' '));
        Some(
            rows.map(|(name, version)| (name.into(), version.parse().unwrap()))
                .collect(),
        )
    }
}

async fn until(what: &str, mut is_so: impl AsyncFnMut() -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !is_so().await {
        assert!(Instant::now() < deadline, "not within {PATIENCE:?}: {what}");
        sleep(Duration::from_millis(50)).await;
    }
}

/// Waits until a write through each node succeeds, and all have the same data.
async fn equal(nodes: &Nodes, clients: &Clients) -> BTreeMap<String, u64> {
    for node in 0..3 {
        until("each node takes a write", async || clients.create(node).await).await;
    }
    let mut rows = None;
    until("all nodes have the same data", async || {
        rows = nodes.read(0).await;
        rows.is_some() && rows == nodes.read(1).await && rows == nodes.read(2).await
    })
    .await;
    rows.unwrap()
}

/// Causes one fault after the other. Ends the clients afterwards.
async fn cause_faults(nodes: &mut Nodes, clients: &Clients, n_rounds: usize) {
    for fault in 0..n_rounds * N_FAULTS {
        let n_written = || clients.acknowledged.lock().len();
        let n_wanted = ((fault + 1) * N_WRITES / N_FAULTS).max(n_written() + fastrand::usize(..200));
        until("writes go on", async || n_written() >= n_wanted).await;
        let leader = nodes.leader().await;
        let (next, last) = ((leader + 1) % 3, (leader + 2) % 3);
        let killed = match fault % N_FAULTS {
            0 => vec![next],
            1 => vec![leader],
            2 => vec![leader, last],
            3 => vec![0, 1, 2],
            4 => {
                println!("pauses {leader}, the leader");
                nodes.signal(leader, "STOP");
                sleep(Duration::from_millis(fastrand::u64(1_000..3_000))).await;
                nodes.signal(leader, "CONT");
                continue;
            }
            _ => {
                println!("wipes the disk of {next}, the leader is {leader}");
                nodes.wipe(next, clients).await;
                continue;
            }
        };
        println!("kills {killed:?}, the leader was {leader}");
        killed.iter().for_each(|node| nodes.kill(*node));
        sleep(Duration::from_millis(fastrand::u64(0..1_500))).await;
        killed.iter().for_each(|node| nodes.start(*node));
    }
    clients.is_over.store(true, Ordering::Relaxed);
}

pub(crate) async fn run() {
    let n_rounds = std::env::var("STORE_ROUNDS").map_or(2, |text| text.parse().unwrap());
    let mut nodes = Nodes {
        dir: tempfile::tempdir().unwrap(),
        running: [None, None, None],
    };
    let clients = Clients {
        dirs: [0, 1, 2].map(|node| nodes.dir(node)),
        ..Clients::default()
    };
    (0..3).for_each(|node| nodes.start(node));
    equal(&nodes, &clients).await;
    tokio::join!(clients.run(), cause_faults(&mut nodes, &clients, n_rounds));
    let rows = equal(&nodes, &clients).await;
    let acknowledged = clients.acknowledged.into_inner();
    println!("{} writes acknowledged", acknowledged.len());
    for (name, version) in &acknowledged {
        assert_eq!(rows.get(name), Some(version), "{name} is not as acknowledged");
    }
}
