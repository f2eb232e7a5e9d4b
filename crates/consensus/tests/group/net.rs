//! Nodes in one process: real files, a network in memory.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use rollcall_consensus::parts::instances::{Command as Instances, Key, Versioned};
use rollcall_consensus::{
    Change, Command, ConfiguredMembers, Outcome, Readiness, Role, SendError, Sending, Settings, Status,
    Store, StoreError, StoreProblemKind, Transport, Update,
};
use serde::de::DeserializeOwned;
use tempfile::TempDir;
use tokio::time::{Instant, sleep};

/// Longest time for anything that should happen.
const PATIENCE: Duration = Duration::from_mins(1);

/// The number of an introduction, as a request and as a response.
pub(crate) const HELLO: u8 = 0;

/// Changes a message on its way, or answers it in place of its receiver.
pub(crate) type Forger = fn(&mut Bytes) -> Option<Bytes>;

/// Version, sender, receiver, group, and the number of the request.
pub(crate) type Head = (u8, u64, Option<u64>, Option<(u64, u64)>, u8);

/// The number of the request in a message.
pub(crate) fn request_kind(message: &[u8]) -> u8 {
    postcard::from_bytes::<Head>(message).unwrap().4
}

/// Changes the level in an introduction that follows `H`.
fn set_level<H: DeserializeOwned>(message: &mut Bytes, level: u8) {
    type BeforeLevel = (u64, String, Option<(u64, u64)>, bool, Vec<u64>, Vec<String>);
    let (_, rest) = postcard::take_from_bytes::<(H, BeforeLevel)>(message).unwrap();
    *message = [&message[..message.len() - rest.len()], &[level], &rest[1..]]
        .concat()
        .into();
}

/// The response that refuses a request.
pub(crate) fn refusal(reason: &str) -> Bytes {
    postcard::to_vec(&(1_u8, 8_u8, reason)).unwrap().into()
}

/// Nodes by address, and what happens to their messages.
#[derive(Default)]
pub(crate) struct Net {
    nodes: Mutex<BTreeMap<String, Store>>,
    /// Senders and receivers between which all messages are lost.
    cut: Mutex<BTreeSet<(String, String)>>,
    /// Senders and receivers between which requests are lost, as behind a firewall. Responses in this direction arrive.
    blocked: Mutex<BTreeSet<(String, String)>>,
    /// Decides the fate of each message. `None`: all arrive at once.
    pub(crate) random: Mutex<Option<fastrand::Rng>>,
    /// Of 100 messages, so many are lost, so many are late, and so many come twice.
    pub(crate) unlucky: Mutex<u8>,
    /// Time that each request needs at least.
    pub(crate) latency: Mutex<Duration>,
    /// Time that each message needs for each kibibyte.
    pub(crate) slowness: Mutex<Duration>,
    /// The node whose requests arrive with 4 Mbit/s.
    pub(crate) slow_receiver: Mutex<Option<String>>,
    /// The node that loses requests above 1,400 bytes in both directions, as with a wrong MTU.
    pub(crate) wrong_mtu: Mutex<Option<String>>,
    pub(crate) forger: Mutex<Option<Forger>>,
    /// Nodes that introduce themselves with a lower level of commands.
    pub(crate) levels: Mutex<BTreeMap<String, u8>>,
    /// Nodes that are short of CPU time.
    pub(crate) congested: Mutex<BTreeSet<String>>,
}

/// The network as one node sees it.
struct Wire {
    net: Arc<Net>,
    own: String,
}

impl Transport for Wire {
    fn send(&self, address: &str, message: Bytes) -> Sending {
        let ask = || {
            self.net
                .clone()
                .ask(self.own.clone(), address.to_owned(), message.clone())
        };
        if self.net.is_unlucky() {
            tokio::spawn(ask());
        }
        // A request goes on when the one who asks has given up.
        let asked = tokio::spawn(ask());
        Box::pin(async move {
            match asked.await.map_err(SendError::new)? {
                Some(answer) => answer,
                None => std::future::pending().await,
            }
        })
    }

    fn is_congested(&self) -> bool {
        self.net.congested.lock().contains(&self.own)
    }
}

impl Net {
    /// All running nodes.
    pub(crate) fn stores(&self) -> Vec<Store> {
        self.nodes.lock().values().cloned().collect()
    }

    /// Carries a request and its response. `None`: one of them is lost.
    async fn ask(
        self: Arc<Self>,
        from: String,
        to: String,
        mut message: Bytes,
    ) -> Option<Result<Bytes, SendError>> {
        let level_of = |node: &str| self.levels.lock().get(node).copied();
        if let Some(level) = level_of(&from).filter(|_| request_kind(&message) == HELLO) {
            set_level::<Head>(&mut message, level);
        }
        let forged = self.forger.lock().and_then(|forge| forge(&mut message));
        let per_kib = match self.slow_receiver.lock().as_ref() == Some(&to) {
            true => Duration::from_millis(2),
            false => *self.slowness.lock(),
        };
        let sending = per_kib * (message.len() >> 10) as u32 + *self.latency.lock();
        if !sending.is_zero() {
            sleep(sending).await;
        }
        self.travel(&from, &to).await?;
        let has_wrong_mtu = self
            .wrong_mtu
            .lock()
            .as_ref()
            .is_some_and(|node| [&from, &to].contains(&node));
        if (has_wrong_mtu && message.len() > 1_400)
            || self.blocked.lock().contains(&(from.clone(), to.clone()))
        {
            return None;
        }
        let target = self.nodes.lock().get(&to).cloned();
        let answer = match (forged, target) {
            (Some(forged), _) => Ok(forged),
            (None, Some(target)) => Ok(target.receive(&message, &|address| address == from).await),
            (None, None) => Err(SendError::new("connection refused")),
        };
        let answer = answer.map(|mut answer| {
            if let Some(level) = level_of(&to).filter(|_| answer.get(1) == Some(&HELLO)) {
                set_level::<(u8, u8)>(&mut answer, level);
            }
            answer
        });
        self.travel(&to, &from).await?;
        Some(answer)
    }

    async fn travel(&self, from: &str, to: &str) -> Option<()> {
        let longest = if self.is_unlucky() { 3_000 } else { 10 };
        let delay = self.random.lock().as_mut().map(|random| random.u64(1..longest));
        if let Some(delay) = delay {
            sleep(Duration::from_millis(delay)).await;
        }
        let is_cut = self.cut.lock().contains(&(from.into(), to.into()));
        (!is_cut && !self.is_unlucky()).then_some(())
    }

    fn is_unlucky(&self) -> bool {
        let drawn = self.random.lock().as_mut().map(|random| random.u8(..100));
        drawn.is_some_and(|drawn| drawn < *self.unlucky.lock())
    }

    /// Lets all messages arrive.
    pub(crate) fn heal(&self) {
        self.cut.lock().clear();
        self.blocked.lock().clear();
        *self.wrong_mtu.lock() = None;
        *self.unlucky.lock() = 0;
    }
}

/// A cluster in one process.
pub(crate) struct Cluster {
    pub(crate) net: Arc<Net>,
    dir: TempDir,
    pub(crate) name: &'static str,
    listed: Vec<String>,
    /// See [`ConfiguredMembers::is_binding`]. Counts from the next list on.
    pub(crate) is_binding: bool,
    /// Nodes with another list than the others.
    own_lists: BTreeMap<usize, ConfiguredMembers>,
    /// See [`Settings::expected_members`].
    pub(crate) expected_members: Option<usize>,
    /// See [`Settings::list_lag`].
    pub(crate) list_lag: Duration,
    running: Mutex<BTreeMap<usize, Store>>,
    /// See [`Settings::log_growth`].
    pub(crate) log_growth: u64,
    random: Mutex<fastrand::Rng>,
    /// Addresses of nodes by number; a node keeps its directory when its address changes.
    pub(crate) addresses: Vec<String>,
    /// The directories that are not named by the number of their node.
    disks: BTreeMap<usize, String>,
}

impl Cluster {
    /// Starts nodes that list each other.
    pub(crate) async fn start(n_nodes: usize) -> Cluster {
        Cluster::seeded(n_nodes, 1).await
    }

    /// The same with other random numbers.
    pub(crate) async fn seeded(n_nodes: usize, seed: u64) -> Cluster {
        let mut cluster = Cluster::stopped(n_nodes, seed, tempfile::tempdir().unwrap());
        for node in 0..n_nodes {
            cluster.run(node).await;
        }
        cluster
    }

    /// Nodes that do not run yet, with their files in memory if possible. Syncs take no time there, and `tests/disk_faults` is
    /// about what a disk keeps.
    pub(crate) fn stopped_in_memory(n_nodes: usize, seed: u64) -> Cluster {
        let dir = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir());
        Cluster::stopped(n_nodes, seed, dir.unwrap())
    }

    /// Nodes that do not run yet, with their files in `dir`.
    pub(crate) fn stopped(n_nodes: usize, seed: u64, dir: TempDir) -> Cluster {
        let addresses: Vec<String> = (0..n_nodes).map(|node| format!("node{node}:1")).collect();
        Cluster {
            net: Arc::default(),
            dir,
            name: "production",
            listed: addresses.clone(),
            is_binding: true,
            own_lists: BTreeMap::new(),
            disks: BTreeMap::new(),
            expected_members: None,
            list_lag: Duration::ZERO,
            running: Mutex::default(),
            log_growth: rollcall_consensus::LOG_GROWTH,
            random: Mutex::new(fastrand::Rng::with_seed(seed)),
            addresses,
        }
    }

    /// Further nodes in the same network and with the same secret, which list each other and do not run yet.
    pub(crate) fn neighbour(&self, name: &'static str, addresses: &[String]) -> Cluster {
        Cluster {
            net: self.net.clone(),
            name,
            listed: addresses.to_vec(),
            addresses: addresses.to_vec(),
            ..Cluster::stopped_in_memory(0, self.seed())
        }
    }

    fn seed(&self) -> u64 {
        self.random.lock().u64(..)
    }

    pub(crate) fn dir(&self, node: usize) -> PathBuf {
        let name = self.disks.get(&node).cloned();
        self.dir.path().join(name.unwrap_or_else(|| node.to_string()))
    }

    /// Adds an empty node that does not run yet, and returns its number.
    pub(crate) fn add_machine(&mut self, address: &str) -> usize {
        self.disks.insert(self.addresses.len(), address.replace(':', "_"));
        self.addresses.push(address.into());
        self.addresses.len() - 1
    }

    /// Gives the running node that was added last the number of a node that has stopped for good.
    pub(crate) fn renumber_last(&mut self, node: usize) {
        self.addresses.swap_remove(node);
        let last = self.addresses.len();
        let disk = self.disks.remove(&last).unwrap();
        self.disks.insert(node, disk);
        let mut running = self.running.lock();
        let store = running.remove(&last).unwrap();
        running.insert(node, store);
    }

    pub(crate) fn listed(&self) -> ConfiguredMembers {
        ConfiguredMembers {
            members: self.listed.iter().cloned().collect(),
            is_binding: self.is_binding,
            without_self: None,
        }
    }

    /// The list of one node. If the common one lacks the node, it keeps itself.
    pub(crate) fn listed_at(&self, node: usize) -> ConfiguredMembers {
        let mut listed = self
            .own_lists
            .get(&node)
            .cloned()
            .unwrap_or_else(|| self.listed());
        listed.members.insert(self.addresses[node].clone());
        listed
    }

    /// Starts the node with this number, again or for the first time.
    pub(crate) async fn run(&mut self, node: usize) {
        while self.addresses.len() <= node {
            self.addresses.push(format!("node{}:1", self.addresses.len()));
        }
        let address = self.addresses[node].clone();
        let wire = Wire {
            net: self.net.clone(),
            own: address.clone(),
        };
        let settings = Settings {
            dir: self.dir(node),
            address: address.clone(),
            cluster: self.name.into(),
            listed: self.listed_at(node),
            expected_members: self.expected_members,
            list_lag: self.list_lag,
            log_growth: self.log_growth,
            seed: self.seed(),
        };
        let store = Store::unopened();
        store.start(settings, Arc::new(wire)).await.unwrap();
        self.running.lock().insert(node, store.clone());
        self.net.nodes.lock().insert(address, store);
    }

    /// Ends a node without a word.
    pub(crate) async fn kill(&self, node: usize) {
        self.net.nodes.lock().remove(&self.addresses[node]);
        let store = self.running.lock().remove(&node);
        store.unwrap().stop().await;
    }

    /// Empties the disk of a node that does not run.
    pub(crate) fn wipe(&self, node: usize) {
        std::fs::remove_dir_all(self.dir(node)).unwrap();
    }

    /// A copy of the disk of a node that writes nothing at this moment.
    pub(crate) fn volume_snapshot(&self, node: usize) -> TempDir {
        let snapshot = tempfile::tempdir_in(&self.dir).unwrap();
        copy(&self.dir(node), snapshot.path());
        snapshot
    }

    /// Puts such a copy back.
    pub(crate) fn restore(&self, node: usize, snapshot: &TempDir) {
        self.wipe(node);
        copy(snapshot.path(), &self.dir(node));
    }

    /// True when a node reports that the replicas have diverged.
    pub(crate) fn reports_divergence(&self, node: usize) -> bool {
        let problems = self.status(node).typed_problems;
        problems
            .iter()
            .any(|problem| problem.classify().0 == StoreProblemKind::Diverged)
    }

    /// Gives a node another address at its next start, and lets all nodes list all.
    pub(crate) fn rename(&mut self, node: usize, address: &str) {
        self.addresses[node] = address.into();
        self.list_addresses(self.addresses.clone());
    }

    /// Changes the list of members, at all nodes.
    pub(crate) fn list(&mut self, nodes: &[usize]) {
        self.list_addresses(nodes.iter().map(|node| format!("node{node}:1")).collect());
    }

    /// The same by addresses.
    pub(crate) fn list_addresses(&mut self, addresses: Vec<String>) {
        self.listed = addresses;
        self.own_lists.clear();
        self.tell_lists();
    }

    /// Lets one node read a list of these nodes. It goes on with its former list if the new one lacks it.
    pub(crate) fn list_at(&mut self, node: usize, nodes: &[usize], is_binding: bool) {
        let members = nodes.iter().map(|node| self.addresses[*node].clone()).collect();
        let listed = match nodes.contains(&node) {
            true => ConfiguredMembers {
                members,
                is_binding,
                without_self: None,
            },
            false => ConfiguredMembers {
                without_self: Some(members),
                ..self.listed_at(node)
            },
        };
        self.own_lists.insert(node, listed);
        self.tell_lists();
    }

    fn tell_lists(&self) {
        for (node, store) in self.running.lock().iter() {
            store.set_listed(self.listed_at(*node));
        }
    }

    /// Cuts a node off from all others, or connects it again.
    pub(crate) fn cut(&self, node: usize, is_cut: bool) {
        for other in 0..self.addresses.len() {
            self.cut_one_way(node, other, is_cut);
            self.cut_one_way(other, node, is_cut);
        }
    }

    /// The same for the messages of one node to another.
    pub(crate) fn cut_one_way(&self, from: usize, to: usize, is_cut: bool) {
        let pair = (self.addresses[from].clone(), self.addresses[to].clone());
        match is_cut {
            true => self.net.cut.lock().insert(pair),
            false => self.net.cut.lock().remove(&pair),
        };
    }

    /// Keeps one node from dialling another. It still answers the requests of that one.
    pub(crate) fn block(&self, from: usize, to: usize) {
        let pair = (self.addresses[from].clone(), self.addresses[to].clone());
        self.net.blocked.lock().insert(pair);
    }

    pub(crate) fn is_up(&self, node: usize) -> bool {
        self.running.lock().contains_key(&node)
    }

    pub(crate) fn store(&self, node: usize) -> Store {
        self.running.lock()[&node].clone()
    }

    pub(crate) fn status(&self, node: usize) -> Status {
        self.store(node).status()
    }

    /// Waits until these nodes agree on a leader and on these voters.
    pub(crate) async fn settled(&self, nodes: &[usize]) {
        let addresses: BTreeSet<String> = nodes.iter().map(|node| self.addresses[*node].clone()).collect();
        self.until(|| {
            let leader = self.status(nodes[0]).leader;
            nodes.iter().all(|node| {
                let status = self.status(*node);
                let voters = status.members.iter().filter(|member| member.votes);
                let voters: BTreeSet<String> = voters.map(|member| member.address.clone()).collect();
                status.leader.is_some()
                    && status.leader == leader
                    && voters == addresses
                    && status.members.len() == nodes.len()
            })
        })
        .await;
    }

    /// Waits for a condition. Shows the state of all nodes when it does not come true.
    pub(crate) async fn until(&self, condition: impl Fn() -> bool) {
        let deadline = Instant::now() + PATIENCE;
        while !condition() {
            if Instant::now() > deadline {
                let nodes = self.net.nodes.lock();
                let states: Vec<_> = nodes
                    .iter()
                    .map(|(address, store)| (address, store.status()))
                    .collect();
                panic!("did not happen within {PATIENCE:?}: {states:#?}");
            }
            sleep(Duration::from_millis(20)).await;
        }
    }

    /// Waits as an orchestrator does for a new node.
    pub(crate) async fn until_ready(&self, node: usize) {
        let is_ready =
            || self.status(node).leader.is_some() && self.store(node).readiness() != Readiness::Withheld;
        self.until(is_ready).await;
    }

    /// The addresses of the voters, as one node knows them.
    pub(crate) fn voters_at(&self, node: usize) -> Vec<String> {
        let voters = self
            .status(node)
            .members
            .into_iter()
            .filter(|member| member.votes);
        Vec::from_iter(BTreeSet::from_iter(voters.map(|member| member.address)))
    }

    /// The number of the node that leads.
    pub(crate) fn leader(&self) -> Option<usize> {
        let running = self.running.lock();
        let leader = running
            .iter()
            .find(|(_, store)| store.status().role == Role::Leader);
        leader.map(|(node, _)| *node)
    }

    /// Waits until a node reports a problem with this text.
    pub(crate) async fn reports(&self, node: usize, text: &str) {
        self.until(|| {
            self.status(node)
                .problems
                .iter()
                .any(|problem| problem.contains(text))
        })
        .await;
    }
}

pub(crate) fn key(name: &str) -> Key {
    Key {
        namespace: "public".into(),
        group: "DEFAULT_GROUP".into(),
        service: name.into(),
        ip: "10.0.0.1".into(),
        port: 80,
    }
}

/// Writes until the store takes the write.
pub(crate) async fn put(store: &Store, name: &str, value: &[u8]) -> Outcome {
    let command = Command::Instances(Instances::Put {
        key: key(name),
        value: value.to_vec(),
    });
    let deadline = Instant::now() + PATIENCE;
    loop {
        match store.write(command.clone()).await {
            Ok(outcome) => return outcome,
            Err(error) => assert!(error.is_retryable() && Instant::now() < deadline, "{error}"),
        }
    }
}

/// Writes once.
pub(crate) async fn put_once(store: &Store, name: &str, value: &[u8]) -> Result<Outcome, StoreError> {
    let value = value.to_vec();
    store
        .write(Command::Instances(Instances::Put {
            key: key(name),
            value,
        }))
        .await
}

/// All instances of a node, by service name.
pub(crate) async fn read(store: &Store) -> BTreeMap<String, Vec<u8>> {
    let rows = read_versions(store).await.into_iter();
    rows.map(|(name, row)| (name, row.value)).collect()
}

/// The same with their versions.
pub(crate) async fn read_versions(store: &Store) -> BTreeMap<String, Versioned> {
    let (mut changes, mut found) = (store.changes(), BTreeMap::new());
    loop {
        match changes.next().await {
            Some(Update::Reload) => found.clear(),
            Some(Update::Complete) | None => return found,
            Some(Update::Changes(changes)) => {
                for change in changes {
                    let Change::Instance(change) = change else {
                        continue;
                    };
                    let name = change.key.service.to_string();
                    match change.now {
                        Some(row) => found.insert(name, row),
                        None => found.remove(&name),
                    };
                }
            }
        }
    }
}

/// Copies a directory.
pub(crate) fn copy(from: &std::path::Path, to: &std::path::Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        match entry.path().is_dir() {
            true => copy(&entry.path(), &to.join(entry.file_name())),
            false => drop(std::fs::copy(entry.path(), to.join(entry.file_name())).unwrap()),
        }
    }
}
