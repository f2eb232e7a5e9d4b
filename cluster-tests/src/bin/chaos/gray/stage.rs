//! The nodes of a gray failure, and the checks that scripts share.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::command_line::rollcall;
use cluster_tests::network::Namespaces;
use cluster_tests::{Cluster, Http, Node, Service};
use futures_util::future::join_all;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use crate::findings::{Fault, Findings};
use crate::gray::programs::{Fleet, NAME};

/// Time between two checks.
pub(super) const PAUSE: Duration = Duration::from_millis(500);
/// Time in which clients must start.
pub(super) const STARTED: Duration = Duration::from_mins(2);
/// Time in which `status` must name the sick node.
pub(super) const REPORTED: Duration = Duration::from_secs(30);
/// Time in which `status` must pass after the repair. The node is held down for 30 s of it.
const RECOVERED: Duration = Duration::from_mins(1);

/// The part of the sick node in the store.
#[derive(Clone, Copy)]
pub(super) enum Role {
    Leader,
    Follower,
}

pub(super) struct Stage<'a> {
    pub(super) name: &'static str,
    pub(super) cluster: Cluster,
    pub(super) findings: Findings,
    pub(super) network: &'a Namespaces,
    pub(super) fleets: &'a [String],
}

impl Stage<'_> {
    /// Counts an error as a fault.
    pub(super) fn judge<T>(&self, fault: Fault, result: Result<T>) -> Option<T> {
        result
            .inspect_err(|error| self.findings.fault(fault, || format!("{error:#}")))
            .ok()
    }

    /// Repeats a check until it passes. Prints and returns the time that this took.
    pub(super) async fn within(
        &self,
        limit: Duration,
        what: &str,
        check: impl AsyncFn() -> Result<()>,
    ) -> Result<Duration> {
        let began = Instant::now();
        loop {
            let result = check().await;
            let took = began.elapsed();
            ensure!(
                took <= limit,
                "not within {limit:?}: {what}: {:?}",
                result.map_err(|error| format!("{error:#}"))
            );
            if result.is_ok() {
                eprintln!("  {}: {what} after {took:.1?}", self.name);
                return Ok(took);
            }
            sleep(PAUSE).await;
        }
    }

    /// The addresses of all nodes, for a client.
    pub(super) fn servers(&self) -> String {
        let addresses: Vec<String> = self.cluster.nodes().iter().map(Node::address).collect();
        addresses.join(",")
    }

    /// Starts Java clients of this major version.
    pub(super) fn java(&self, version: u8, servers: &str, roles: &[(&str, usize)]) -> Result<Fleet> {
        self.java_for(NAME, version, servers, roles)
    }

    /// The same for another service.
    pub(super) fn java_for(
        &self,
        service: &str,
        version: u8,
        servers: &str,
        roles: &[(&str, usize)],
    ) -> Result<Fleet> {
        let name = format!("java-{version}-fleet=");
        let program = self.fleets.iter().find_map(|line| line.strip_prefix(&name));
        Fleet::start(
            program.with_context(|| format!("--fleet {name} is missing"))?,
            servers,
            service,
            roles,
        )
    }

    /// Waits until the cluster is well, and finds a node with this role.
    pub(super) async fn choose(&self, role: Role) -> Result<usize> {
        self.cluster.all_vote().await;
        self.status_passes().await?;
        let store = self.cluster.node(0).http().get_json("/rollcall/store").await?;
        let has_role = |node: &Node| (store["leader"] == node.address()) == matches!(role, Role::Leader);
        self.cluster
            .nodes()
            .iter()
            .position(has_role)
            .context("no leader")
    }

    /// All nodes but one.
    pub(super) fn beside(&self, sick: usize) -> impl Iterator<Item = &Node> {
        let nodes = self.cluster.nodes().iter().enumerate();
        nodes.filter(move |(i, _)| *i != sick).map(|(_, node)| node)
    }

    /// Checks that each of these nodes lists so many instances of the fleet as healthy.
    pub(super) async fn list_healthy(&self, nodes: &[Http], n_wanted: usize) -> Result<()> {
        for node in nodes {
            let list = node.list(&Service::new(NAME)).await?;
            self.findings.list();
            let n_healthy = list.hosts.iter().filter(|host| host.healthy).count();
            ensure!(
                n_healthy == n_wanted,
                "{} lists {n_healthy} of {n_wanted} as healthy",
                node.base()
            );
        }
        Ok(())
    }

    /// Checks that `status` fails at each healthy node, with a problem of the sick one.
    pub(super) async fn status_names(&self, sick: usize) {
        let address = &self.cluster.node(sick).address();
        let checks = self.beside(sick).map(|node| {
            self.within(REPORTED, "status names the sick node", async move || {
                let printed = rollcall(node, &["status", "--exit-code", "--json"]).await?;
                let status: Value = serde_json::from_str(&printed.output).context(printed.error)?;
                let problems = &status["problems"];
                let is_named = problems
                    .as_array()
                    .into_iter()
                    .flatten()
                    .any(|problem| problem["node"] == *address);
                ensure!(printed.code != 0 && is_named, "{problems}");
                Ok(())
            })
        });
        for result in join_all(checks).await {
            self.judge(Fault::WrongStatus, result);
        }
    }

    async fn status_passes(&self) -> Result<Duration> {
        self.within(RECOVERED, "status passes", async || {
            for node in self.cluster.nodes() {
                rollcall(node, &["status", "--exit-code"]).await?.ok()?;
            }
            Ok(())
        })
        .await
    }

    /// Ends the fault, and checks that `status` passes again at all nodes.
    pub(super) async fn repair(&self) -> Result<()> {
        self.network.stop_dropping()?;
        self.judge(Fault::WrongStatus, self.status_passes().await);
        Ok(())
    }
}
