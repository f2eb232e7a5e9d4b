//! One cluster with the namespace `prod`, and what its operator does and sees.

use std::fs;
use std::net::TcpListener;
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use cluster_tests::http::joined;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Cluster, ClusterBuilder, Instance, Node, Service, eventually};
use reqwest::Method;
use serde_json::{Value, json};

use crate::api::Api;
use crate::cli::shell::{PATIENCE, Shell};

pub(super) const AT_EAST: &str = "10.1.0.1:80";
pub(super) const AT_WEST: &str = "10.2.0.1:80";
pub(super) const ALSO_AT_WEST: &str = "10.2.0.2:80";

pub(super) fn service(name: &str) -> Service {
    Service::new(name).namespace("prod")
}

/// An instance that needs no heartbeats.
pub(super) fn instance(address: &str) -> Result<Instance> {
    let (ip, port) = address.split_once(':').context("no port")?;
    Ok(Instance::at(ip, port.parse()?).patient())
}

/// Nodes that await their providers for this time in place of 55 s.
pub(super) fn with_grace(builder: ClusterBuilder, grace: &str) -> ClusterBuilder {
    builder
        .flag("--orphan-gone", grace)
        .flag("--orphan-unreachable", grace)
        .flag("--orphan-slow-extra", "0s")
}

/// Nodes that send their lists a second after a cold start.
pub(super) fn quick(n_nodes: usize) -> ClusterBuilder {
    with_grace(Cluster::builder(n_nodes), "1s")
}

/// The body that sets a site with the namespace `prod`.
pub(super) fn reading(url: &str) -> Value {
    json!({"urls": [url], "namespaces": ["prod"]})
}

/// A port on loopback that passes health checks while this value lives.
pub(super) struct Database {
    pub(super) address: String,
    _listener: TcpListener,
}

impl Database {
    pub(super) fn start() -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        Ok(Database {
            address: listener.local_addr()?.to_string(),
            _listener: listener,
        })
    }
}

pub(super) struct Site {
    pub(super) cluster: Cluster,
    /// The operator's shell for the first node.
    pub(super) shell: Shell,
}

impl Site {
    pub(super) async fn start(builder: ClusterBuilder) -> Result<Self> {
        let site = Self::of(builder.launch()).await?;
        site.add_namespace("prod").await?;
        Ok(site)
    }

    /// Waits for a cluster, and creates nothing in it.
    pub(super) async fn of(cluster: Cluster) -> Result<Self> {
        cluster.ready().await;
        cluster.all_vote().await;
        let node = cluster.node(0);
        let mut shell = Shell::new()?.with("ROLLCALL_NODE", &node.address());
        if let Ok(token) = fs::read_to_string(node.dir().join(TOKEN_FILE)) {
            shell = shell.with("ROLLCALL_TOKEN", token.trim());
        }
        Ok(Site { cluster, shell })
    }

    pub(super) fn node(&self) -> &Node {
        self.cluster.node(0)
    }

    pub(super) fn api(&self) -> Api {
        Api::of(self.node())
    }

    pub(super) fn url(&self) -> String {
        format!("http://{}", self.node().address())
    }

    pub(super) fn data_dir(&self) -> PathBuf {
        self.node().dir().join("data")
    }

    /// Runs a command that must succeed, and may warn. Returns both outputs.
    pub(super) async fn run(&self, line: &str) -> Result<String> {
        let printed = self.shell.run(line).await?;
        ensure!(printed.code == 0, "{line}: {printed:?}");
        Ok(printed.output + &printed.error)
    }

    pub(super) async fn stop(&self) {
        self.node().terminate();
        assert!(self.node().wait_exit(PATIENCE).await.success());
    }

    pub(super) async fn resume(&self) {
        self.node().start();
        self.node().ready().await;
    }

    pub(super) async fn add_namespace(&self, id: &str) -> Result<()> {
        self.api()
            .post(&format!("namespace?namespace={id}"), json!({}))
            .await
            .map(drop)
    }

    /// Creates a machine token with the role `east`.
    pub(super) async fn add_token(&self, name: &str) -> Result<String> {
        let created = self
            .api()
            .post(&format!("token?name={name}"), json!({"roles": ["east"]}))
            .await?;
        Ok(created["token"].as_str().context("no token")?.to_owned())
    }

    pub(super) async fn register(&self, name: &str, address: &str) -> Result<()> {
        self.node()
            .operator()
            .register(&service(name), &instance(address)?)
            .await?
            .ok()
    }

    pub(super) async fn deregister(&self, name: &str, address: &str) -> Result<()> {
        self.node()
            .operator()
            .deregister(&service(name), &instance(address)?)
            .await?
            .ok()
    }

    /// Adds or removes a persistent instance at one node.
    pub(super) async fn persist(&self, node: usize, method: Method, name: &str, address: &str) -> Result<()> {
        let mut params = joined(&service(name), instance(address)?.row_params());
        params.push(("ephemeral".into(), "false".into()));
        let http = self.cluster.node(node).operator();
        http.query(method, "/nacos/v1/ns/instance", &params).await?.ok()
    }

    /// The body that sets this site with the URLs of these nodes.
    pub(super) fn read_at(&self, nodes: &[usize]) -> Value {
        let urls = nodes
            .iter()
            .map(|n| format!("http://{}", self.cluster.node(*n).address()));
        json!({"urls": Vec::from_iter(urls), "namespaces": ["prod"]})
    }

    /// Sets a site, waits for its lists, and lets `prod` borrow from it.
    pub(super) async fn borrow_from(&self, name: &str, body: Value) -> Result<()> {
        self.set(name, body).await?;
        self.reaches("current").await;
        let rule = json!({"sources": [{"namespace": "prod", "site": name}]});
        self.api().put("fallback?namespace=prod", rule).await.map(drop)
    }

    pub(super) async fn set(&self, name: &str, body: Value) -> Result<Value> {
        let request = self.api().request(Method::PUT, &format!("site?name={name}"));
        self.node()
            .http()
            .send(request.json(&body).timeout(PATIENCE))
            .await?
            .json()
    }

    /// Checks that a site is refused with this reason, and that nothing is stored. Returns the response.
    pub(super) async fn refuses(&self, name: &str, body: Value, reason: &str) -> Result<String> {
        let before = self.stored().await?;
        let request = self.api().request(Method::PUT, "site").query(&[("name", name)]);
        let reply = self
            .node()
            .http()
            .send(request.json(&body).timeout(PATIENCE))
            .await?;
        ensure!(
            (400..500).contains(&reply.status) && reply.text.contains(reason),
            "{name} {body}: {reply:?} without {reason:?}"
        );
        ensure!(
            self.stored().await? == before,
            "{name} {body} has changed the sites"
        );
        Ok(reply.text)
    }

    /// The sites without the state of their lists.
    pub(super) async fn stored(&self) -> Result<Vec<Value>> {
        let mut sites: Vec<Value> = serde_json::from_value(self.api().get("sites").await?["sites"].take())?;
        for site in &mut sites {
            site["lists"] = Value::Null;
        }
        Ok(sites)
    }

    /// Checks what callers of the first node get now.
    pub(super) async fn lists_now(&self, name: &str, addresses: &[&str]) -> Result<()> {
        self.node()
            .operator()
            .list(&service(name))
            .await?
            .expect(addresses)
    }

    /// Waits until callers of the first node get exactly these addresses.
    pub(super) async fn lists(&self, name: &str, addresses: &[&str]) {
        eventually(name, PATIENCE, || self.lists_now(name, addresses)).await;
    }

    /// Waits until this node gives lists to readers.
    pub(super) async fn sends(&self) {
        eventually("lists for readers", PATIENCE, || async {
            let response = self
                .api()
                .post("lists?namespace=prod", json!({"digests": []}))
                .await?;
            ensure!(response["buckets"].is_array(), "{response}");
            Ok(())
        })
        .await;
    }

    /// Waits until the first node's report on `prod` of its first site passes a check, and returns it.
    pub(super) async fn reports(&self, what: &str, check: impl Fn(&Value) -> bool) -> Value {
        eventually(what, PATIENCE, || async {
            let report = self.api().get("sites").await?;
            let mut all = report["sites"][0]["lists"].as_array().into_iter().flatten();
            let own = all.find(|it| it["node"] == self.node().address() && it["namespace"] == "prod");
            own.filter(|it| check(it))
                .cloned()
                .with_context(|| report.to_string())
        })
        .await
    }

    pub(super) async fn reaches(&self, state: &str) -> Value {
        self.reports(state, |lists| lists["state"] == state).await
    }

    /// Waits until the last poll has failed with this reason.
    pub(super) async fn fails_to_poll(&self, reason: &str) -> Value {
        self.reports(reason, |lists| {
            lists["lastError"].as_str().is_some_and(|it| it.contains(reason))
        })
        .await
    }

    /// Waits until the overview has so many problems of a kind, and returns them.
    pub(super) async fn has_problems(&self, kind: &str, count: usize) -> Vec<Value> {
        eventually(kind, PATIENCE, || async {
            let overview = self.api().get("overview").await?;
            let all = overview["problems"].as_array().context("no problems")?;
            let found = Vec::from_iter(all.iter().filter(|it| it["kind"] == kind).cloned());
            ensure!(found.len() == count, "{all:?}");
            Ok(found)
        })
        .await
    }
}
