//! A set of nodes that form a cluster.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use futures_util::future::try_join_all;

use crate::address_server::AddressServer;
use crate::client::Client;
use crate::faulty_disk::FaultyDisk;
use crate::link_proxy::Links;
use crate::model::{List, Service, unique};
use crate::node::Node;
use crate::ports::{Block, Place};
pub use crate::speed::SOON;
use crate::wait::{eventually, try_eventually};
use crate::wall_clock::WallClock;
use crate::{binary, reaper};

/// Environment variable with flags for every node of every cluster, such as `--log-level debug`. Flags of a test win.
pub const MORE_FLAGS: &str = "CLUSTER_TESTS_FLAGS";

/// Settings of a cluster that will be started.
#[derive(Debug)]
pub struct ClusterBuilder {
    n_nodes: usize,
    host: Option<String>,
    ips: Vec<IpAddr>,
    program: Option<PathBuf>,
    bind: Option<String>,
    namespaces: Vec<(String, IpAddr)>,
    host_names: Vec<String>,
    flags: Vec<String>,
    node_flags: Vec<(usize, Vec<String>)>,
    members: Vec<(usize, Vec<usize>)>,
    held_back: Vec<usize>,
    has_proxies: bool,
    has_member_file: bool,
    address_server: Option<Arc<AddressServer>>,
    member_dns: Option<String>,
    settings_file: Option<String>,
    disks: Vec<usize>,
    clocks: Vec<(usize, WallClock)>,
}

impl ClusterBuilder {
    /// Sets a flag of every node, e.g. `("--gate-limit", "5s")`.
    pub fn flag(mut self, name: &str, value: &str) -> Self {
        self.flags.extend([name.to_owned(), value.to_owned()]);
        self
    }

    /// Sets a flag of one node.
    pub fn node_flag(mut self, node: usize, name: &str, value: &str) -> Self {
        self.node_flags
            .push((node, vec![name.to_owned(), value.to_owned()]));
        self
    }

    /// Puts all nodes on this host, a name or an IPv6 address in brackets. Each node gets its own ports. The member
    /// list names the nodes by this host.
    pub fn on_host(mut self, host: &str) -> Self {
        self.host = Some(host.to_owned());
        self
    }

    /// Puts the nodes at these loopback addresses. The launch waits while another cluster has them.
    pub fn at(mut self, ips: &[IpAddr]) -> Self {
        self.ips = ips.to_vec();
        self
    }

    /// Lets all nodes begin with this program instead of the one under test.
    pub fn program(mut self, program: &Path) -> Self {
        self.program = Some(program.to_owned());
        self
    }

    /// Lets the nodes listen on this address instead of their own, such as `0.0.0.0`. Use it with
    /// [`ClusterBuilder::on_host`], so that the nodes have ports of their own.
    pub fn listening_on(mut self, address: &str) -> Self {
        self.bind = Some(address.to_owned());
        self
    }

    /// Starts each node in an existing network namespace. Each entry has the name of the namespace and the address of
    /// the node in it.
    pub fn in_namespaces(mut self, namespaces: &[(String, IpAddr)]) -> Self {
        self.namespaces = namespaces.to_vec();
        self
    }

    /// Lets the member list name the nodes by these hosts, which must resolve to their addresses.
    pub fn named(mut self, hosts: &[&str]) -> Self {
        self.host_names = hosts.iter().map(ToString::to_string).collect();
        self
    }

    /// Gives one node another member list than the others.
    pub fn members_of(mut self, node: usize, members: &[usize]) -> Self {
        self.members.push((node, members.to_vec()));
        self
    }

    /// Does not start this node. The member lists of the others have it.
    pub fn hold_back(mut self, node: usize) -> Self {
        self.held_back.push(node);
        self
    }

    /// Puts a proxy between each two nodes, one for each direction. See [`Cluster::links`].
    pub fn proxied(mut self) -> Self {
        self.has_proxies = true;
        self
    }

    /// Writes the members to a file like `cluster.conf` instead of passing a flag.
    pub fn member_file(mut self) -> Self {
        self.has_member_file = true;
        self
    }

    /// Lets the nodes ask a server for the members. The server returns the nodes that are not held back.
    pub fn address_server(mut self, server: &Arc<AddressServer>) -> Self {
        self.address_server = Some(Arc::clone(server));
        self
    }

    /// Lets the nodes find the members by DNS: all addresses of this name.
    pub fn member_dns(mut self, name: &str) -> Self {
        self.member_dns = Some(name.to_owned());
        self
    }

    /// Gives the nodes no flags but the path of a settings file in their own folders. Hold them back until it is written.
    pub fn settings_file(mut self, path: &str) -> Self {
        self.settings_file = Some(path.to_owned());
        self
    }

    /// Gives a node a disk that can hang or be full. See [`Node::disk`].
    pub fn disk(mut self, node: usize) -> Self {
        self.disks.push(node);
        self
    }

    /// Gives a node a wall clock that can be set. Nodes may share one.
    pub fn clock(mut self, node: usize, clock: &WallClock) -> Self {
        self.clocks.push((node, clock.clone()));
        self
    }

    /// Starts the nodes without waiting for them.
    ///
    /// # Panics
    /// A node cannot be started.
    pub fn launch(self) -> Cluster {
        binary::rollcall();
        let block = match &self.host {
            Some(host) => Block::claim_on(host, self.n_nodes),
            None if !self.namespaces.is_empty() => Block::claim_in(&self.namespaces),
            None if !self.ips.is_empty() => Block::claim_at(&self.ips),
            None => Block::claim(self.n_nodes),
        };
        let dir = std::env::temp_dir().join(unique(&format!("rollcall-tests-{}", std::process::id())));
        reaper::watch_dir(&dir);
        let links = self.has_proxies.then(|| Links::between(&block, self.n_nodes));
        let mut places: Vec<Place> = (0..self.n_nodes).map(|i| block.place(i).clone()).collect();
        for (place, host) in places.iter_mut().zip(&self.host_names) {
            place.host.clone_from(host);
        }
        if let Some(server) = &self.address_server {
            let listed = (0..self.n_nodes).filter(|i| !self.held_back.contains(i));
            let listed = listed.map(|i| places[i].address() + "\n");
            server.tell(&listed.collect::<String>());
        }
        let nodes = (0..self.n_nodes)
            .map(|i| {
                let node_dir = dir.join(format!("node-{i}"));
                match self.args(i, &places, &node_dir, links.as_ref()) {
                    Ok(args) => {
                        let node = Node::new(places[i].clone(), args, node_dir);
                        let clocks = self.clocks.iter().filter(|(node, _)| *node == i);
                        let node = clocks.fold(node, |node, (_, clock)| node.with_clock(clock.clone()));
                        match self.disks.contains(&i).then(|| FaultyDisk::prepare(&dir)) {
                            None => node,
                            Some(Ok(disk)) => node.on_disk(disk),
                            Some(Err(error)) => panic!("no disk for node {i}: {error:#}"),
                        }
                    }
                    Err(error) => panic!("cannot prepare node {i}: {error:#}"),
                }
            })
            .collect();
        let cluster = Cluster {
            nodes,
            links,
            dir,
            _block: block,
        };
        for (i, node) in cluster.nodes.iter().enumerate() {
            if let Some(program) = &self.program {
                node.use_program(program);
            }
            if !self.held_back.contains(&i) {
                node.start();
            }
        }
        cluster
    }

    /// Starts the nodes and waits until all of them serve and see each other. If all nodes run with one member list, it also
    /// waits until their store takes writes.
    ///
    /// # Panics
    /// The nodes are not ready in time.
    pub async fn start(self) -> Cluster {
        let has_quorum = self.held_back.is_empty() && self.members.is_empty();
        let cluster = self.launch();
        cluster.ready().await;
        if has_quorum {
            cluster.has_leader().await;
        }
        cluster
    }

    fn args(&self, i: usize, places: &[Place], dir: &PathBuf, links: Option<&Links>) -> Result<Vec<String>> {
        if let Some(path) = &self.settings_file {
            return Ok(vec!["--config".to_owned(), path.clone()]);
        }
        let address = |node: usize| places[node].address();
        let own = self
            .members
            .iter()
            .find(|(node, _)| *node == i)
            .map(|(_, list)| list.clone());
        let members: Vec<String> = own
            .unwrap_or_else(|| (0..self.n_nodes).collect())
            .into_iter()
            .map(address)
            .collect();
        let bind = self.bind.clone().unwrap_or_else(|| places[i].ip.to_string());
        let mut args: Vec<String> = ["--bind".to_owned(), bind].into();
        args.extend([
            "--port".to_owned(),
            places[i].port.to_string(),
            "--advertise".to_owned(),
            address(i),
        ]);
        if let Some(server) = &self.address_server {
            args.extend(["--address-server".to_owned(), server.url()]);
        } else if let Some(name) = &self.member_dns {
            args.extend(["--member-dns".to_owned(), name.clone()]);
        } else if self.has_member_file {
            std::fs::create_dir_all(dir)?;
            let path = dir.join("cluster.conf");
            std::fs::write(&path, format!("# members\n\n{}\n", members.join("\n")))?;
            args.extend(["--member-file".to_owned(), path.display().to_string()]);
        } else {
            args.extend(["--members".to_owned(), members.join(",")]);
        }
        if let Some(links) = links {
            let others = (0..self.n_nodes).filter(|to| *to != i);
            let routes: Vec<String> = others
                .map(|to| format!("{}={}", address(to), links.address(i, to)))
                .collect();
            args.extend(["--peer-addresses".to_owned(), routes.join(",")]);
        }
        if let Ok(more) = std::env::var(MORE_FLAGS) {
            args.extend(more.split_whitespace().map(String::from));
        }
        args.extend(self.flags.iter().cloned());
        args.extend(
            self.node_flags
                .iter()
                .filter(|(node, _)| *node == i)
                .flat_map(|(_, f)| f.clone()),
        );
        // Beyond loopback, a node must be told whether callers log in.
        if (self.bind.is_some() || !places[i].ip.is_loopback()) && !args.iter().any(|arg| arg == "--auth") {
            args.extend(["--auth", "off"].map(String::from));
        }
        Ok(args)
    }
}

/// The nodes of one cluster.
#[derive(Debug)]
pub struct Cluster {
    nodes: Vec<Node>,
    links: Option<Links>,
    dir: PathBuf,
    _block: Block,
}

impl Cluster {
    /// Starts `n_nodes` nodes and waits until all of them serve and see each other.
    ///
    /// # Panics
    /// The nodes are not ready in time.
    pub async fn start(n_nodes: usize) -> Self {
        Self::builder(n_nodes).start().await
    }

    /// Returns the settings for a cluster of `n_nodes` nodes.
    pub fn builder(n_nodes: usize) -> ClusterBuilder {
        ClusterBuilder {
            n_nodes,
            // Only Linux has all of 127.0.0.0/8 on loopback.
            host: (!cfg!(target_os = "linux")).then(|| "127.0.0.1".to_owned()),
            ips: Vec::new(),
            program: None,
            bind: None,
            namespaces: Vec::new(),
            host_names: Vec::new(),
            flags: Vec::new(),
            node_flags: Vec::new(),
            members: Vec::new(),
            held_back: Vec::new(),
            has_proxies: false,
            has_member_file: false,
            address_server: None,
            member_dns: None,
            settings_file: None,
            disks: Vec::new(),
            clocks: Vec::new(),
        }
    }

    /// A node, counted from 0.
    pub fn node(&self, i: usize) -> &Node {
        &self.nodes[i]
    }

    /// All nodes.
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// The running nodes.
    pub fn running(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(|node| node.is_started())
    }

    /// The proxies between the nodes.
    ///
    /// # Panics
    /// The cluster was started without proxies.
    pub fn links(&self) -> &Links {
        match &self.links {
            Some(links) => links,
            None => panic!("the cluster has no proxies: start it with Cluster::builder(n).proxied()"),
        }
    }

    /// Connects one gRPC client to each running node.
    ///
    /// # Errors
    /// A node refuses the connection.
    pub async fn clients(&self) -> Result<Vec<Client>> {
        try_join_all(self.running().map(Node::client)).await
    }

    /// The member file of a node. Only for clusters with [`ClusterBuilder::member_file`].
    pub fn member_file(&self, i: usize) -> PathBuf {
        self.dir.join(format!("node-{i}")).join("cluster.conf")
    }

    /// Text of a member file with these nodes.
    pub fn member_text(&self, members: &[usize]) -> String {
        let addresses = members.iter().map(|i| self.nodes[*i].address() + "\n");
        addresses.collect()
    }

    // === Waiting ===

    /// Waits until these nodes serve, and each lists exactly these nodes, all up and ready.
    ///
    /// # Panics
    /// The condition is not true in time.
    pub async fn agree_on(&self, members: &[usize], within: Duration) {
        let wanted: Vec<String> = members.iter().map(|i| self.nodes[*i].address()).collect();
        for i in members {
            let http = self.nodes[*i].http();
            let what = format!("{} lists {wanted:?}, all up", self.nodes[*i].address());
            eventually(&what, within, || async {
                let members = http.state().await?.members;
                let listed: Vec<&String> = members.iter().map(|m| &m.address).collect();
                ensure!(listed.iter().copied().eq(&wanted), "it lists {listed:?}");
                ensure!(members.iter().all(|m| m.state == "UP" && m.ready), "{members:?}");
                Ok(())
            })
            .await;
        }
    }

    /// Waits until all running nodes serve and each sees every other running node up and ready.
    ///
    /// # Panics
    /// The nodes are not ready in time.
    pub async fn ready(&self) {
        for node in self.running() {
            node.ready().await;
        }
        let addresses: Vec<String> = self.running().map(Node::address).collect();
        for node in self.running() {
            let http = node.operator();
            eventually(
                &format!("{} sees all running nodes up", node.address()),
                SOON,
                || async {
                    let members = http.state().await?.members;
                    for member in members.iter().filter(|m| addresses.contains(&m.address)) {
                        ensure!(member.state == "UP" && member.ready, "{member:?}");
                    }
                    Ok(())
                },
            )
            .await;
        }
    }

    /// Waits until each node follows a leader, leads, or has no store.
    async fn has_leader(&self) {
        for node in self.running() {
            let http = node.operator();
            eventually("the store has a leader", 6 * SOON, || async {
                let store = http.get_json("/rollcall/store").await?;
                ensure!(store["role"] == "off" || !store["leader"].is_null(), "{store}");
                Ok(())
            })
            .await;
        }
    }

    /// Waits until all nodes vote in the store. A majority may found the store alone, so call this before a fault.
    ///
    /// # Panics
    /// The condition is not true in time.
    pub async fn all_vote(&self) {
        eventually("all nodes vote in the store", 6 * SOON, || async {
            for node in &self.nodes {
                let store = node.operator().get_json("/rollcall/store").await?;
                let members = store["members"].as_array().context("no members")?;
                let vote = members.iter().all(|m| m["votes"] == true && m["answers"] == true);
                ensure!(vote && members.len() == self.nodes.len(), "{store}");
                ensure!(
                    store["role"] == "follower" || store["role"] == "leader",
                    "{store}"
                );
                ensure!(store["applied"] == store["last"], "{store}");
            }
            Ok(())
        })
        .await;
    }

    /// Waits until all running nodes have the same data, shown by their digests.
    ///
    /// # Panics
    /// The condition is not true in time.
    pub async fn equal(&self, within: Duration) {
        eventually("all nodes have the same instances", within, || async {
            let states =
                try_join_all(self.running().map(|n| async move { n.operator().state().await })).await?;
            for state in &states {
                ensure!(state.digests == states[0].digests, "digests differ: {states:#?}");
                ensure!(
                    state.instances == states[0].instances,
                    "counts differ: {states:#?}"
                );
            }
            Ok(())
        })
        .await;
    }

    /// Waits until every running node lists exactly these addresses of a service.
    ///
    /// # Panics
    /// A node does not within [`SOON`].
    pub async fn eventually_listed(&self, service: &Service, addresses: &[impl AsRef<str>]) {
        self.eventually_list(service, SOON, |list| list.expect(addresses))
            .await;
    }

    /// Waits until every running node's list of a service passes a check.
    ///
    /// # Panics
    /// A list does not pass the check in time.
    pub async fn eventually_list(
        &self,
        service: &Service,
        within: Duration,
        check: impl Fn(&List) -> Result<()>,
    ) {
        for node in self.running() {
            let http = node.http();
            eventually(
                &format!("{} at {}", service.grouped(), node.address()),
                within,
                || async { check(&http.list(service).await?) },
            )
            .await;
        }
    }

    /// Returns a new service that this node owns. Waits while the node is impaired, since it then owns none.
    ///
    /// # Errors
    /// The node does not answer, or stays without services.
    pub async fn service_owned_by(&self, node: usize, stem: &str) -> Result<Service> {
        let http = self.node(node).operator();
        let wanted = self.node(node).address();
        try_eventually(6 * SOON, || async {
            for _ in 0..100 {
                let service = Service::unique(stem);
                if http.owner(&service).await? == wanted {
                    return Ok(service);
                }
            }
            anyhow::bail!("none of 100 names is owned by {wanted}")
        })
        .await
    }

    // === The end ===

    /// Checks that no node ended by itself or panicked.
    ///
    /// # Errors
    /// A node ended or panicked.
    pub fn check(&self) -> Result<()> {
        self.nodes.iter().try_for_each(Node::check)
    }

    /// Prints the last lines of every node's log.
    pub fn print_logs(&self) {
        for node in &self.nodes {
            eprintln!("{}", node.log_tail());
        }
    }

    /// Ends a test: prints the logs if the test fails, and fails the test if a node failed.
    pub(crate) fn finish(&self) {
        if std::thread::panicking() {
            reaper::forget_dir(&self.dir);
            self.print_logs();
        } else if let Err(error) = self.check() {
            reaper::forget_dir(&self.dir);
            panic!("{error:#}");
        }
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.finish();
        for node in &self.nodes {
            node.kill();
        }
        if !std::thread::panicking() {
            let _ = std::fs::remove_dir_all(&self.dir);
        }
    }
}
