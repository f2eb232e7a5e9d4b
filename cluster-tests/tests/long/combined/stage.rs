//! Both sites, with host names, logins and default timers, and the ways in which applications and operators reach them.

use std::cell::Cell;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use cluster_tests::command_line::rollcall_with;
use cluster_tests::network::Namespaces;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::wait::try_eventually;
use cluster_tests::{
    Cluster, ClusterBuilder, ConfigurationListener, Http, Node, SdkClient, Service, isolation,
};
use sha2::{Digest, Sha256};
use tempfile::NamedTempFile;
use tokio::time::{sleep, timeout};

use super::ledger::Ledger;
use super::nacos::Nacos;
use super::name_servers::{HOSTS, NameServers};
use super::timeline::{Limits, Timeline, secs};

pub(super) const N_MEMBERS: usize = 3;
pub(super) const DNS_PORT: u16 = 8600;
/// The second namespace of both sites.
pub(super) const DRAINED: &str = "drained";
/// The address of applications that only read.
pub(super) const CALLER: &str = "127.5.0.1";
/// Time that SDKs give a request.
pub(super) const REQUEST_TIMEOUT: Duration = secs(3);

pub(super) struct Stage {
    pub(super) west: Site,
    pub(super) east: Site,
    /// The member of west that fails: the Raft leader.
    pub(super) victim: usize,
    /// One service of each owner at west.
    pub(super) services: Vec<Service>,
    /// False while the providers of west are off.
    pub(super) has_power: Cell<bool>,
    pub(super) timeline: Timeline,
    pub(super) ledger: Ledger,
    pub(super) network: Namespaces,
    pub(super) name_servers: NameServers,
    /// The other side of west, in the run with a bridge.
    pub(super) nacos: Option<Nacos>,
}

impl Stage {
    pub(super) async fn start(limits: Limits, has_bridge: bool) -> Result<Self> {
        let name_servers = NameServers::start().await?;
        let nacos = match has_bridge {
            true => Some(Nacos::start().await?),
            false => None,
        };
        let network = Namespaces::read(isolation::MACHINES, 4)?;
        let (west, east) = tokio::try_join!(
            Site::start("west", &HOSTS[..N_MEMBERS], &network.all()[..N_MEMBERS]),
            Site::start("east", &HOSTS[N_MEMBERS..], &network.all()[N_MEMBERS..]),
        )?;
        east.read(&west).await?;
        west.read(&east).await?;
        east.operate("fallbacks set --to public@west").await?;
        tokio::try_join!(east.has_current_lists(), west.has_current_lists())?;
        if let Some(nacos) = &nacos {
            nacos.bridge_to(&west, "").await?;
        }
        let mut services = Vec::new();
        for owner in 0..N_MEMBERS {
            services.push(west.cluster.service_owned_by(owner, "orders").await?);
        }
        let store = west
            .cluster
            .node(0)
            .operator()
            .get_json("/rollcall/v1/store")
            .await?;
        let mut nodes = west.cluster.nodes().iter();
        Ok(Stage {
            victim: nodes
                .position(|node| store["leader"] == node.address())
                .context("no leader")?,
            west,
            east,
            services,
            has_power: Cell::new(true),
            timeline: Timeline::new(limits),
            ledger: Ledger::default(),
            network,
            name_servers,
            nacos,
        })
    }

    pub(super) fn nacos(&self) -> Result<&Nacos> {
        self.nacos.as_ref().context("this run has no bridge")
    }

    /// Runs a command as an operator of west, at a node that works, and repeats it until it succeeds.
    pub(super) async fn operate_in_failure(&self, command: &str) -> String {
        for node in [1, 2].into_iter().cycle() {
            let node = self.west.cluster.node((self.victim + node) % N_MEMBERS);
            if let Ok(output) = output_of(node, command).await {
                self.timeline.log(command);
                return output;
            }
            sleep(secs(2)).await;
        }
        String::new()
    }

    pub(super) fn failing_node(&self) -> &Node {
        self.west.cluster.node(self.victim)
    }

    /// A member of west that fails only together with all others.
    pub(super) fn bystander(&self) -> usize {
        (self.victim + 1) % N_MEMBERS
    }
}

pub(super) struct Site {
    name: &'static str,
    pub(super) cluster: Cluster,
    /// Of a user with a password.
    login_token: String,
    pub(super) machine_token: String,
    /// For each node, with the token of that user.
    http: Vec<Http>,
    settings: NamedTempFile,
}

impl Site {
    async fn start(name: &'static str, hosts: &[&str], machines: &[(String, IpAddr)]) -> Result<Self> {
        let settings = tempfile::Builder::new().suffix(".toml").tempfile()?;
        std::fs::write(&settings, keys_of(name))?;
        let cluster = (0..hosts.len())
            .fold(Cluster::builder(hosts.len()), ClusterBuilder::disk)
            .in_namespaces(machines)
            .named(hosts)
            .flag("--config", &settings.path().display().to_string())
            .flag("--auth", "on")
            .flag("--tls", "off")
            .flag("--health-check-networks", "10.77.0.0/24")
            .flag("--webhook-networks", "10.77.0.0/24")
            .flag("--dns-port", &DNS_PORT.to_string())
            .flag("--dns-roles", "shop")
            .start()
            .await;
        cluster.all_vote().await;
        let node = cluster.node(0);
        output_of(node, &format!("namespaces add {DRAINED}")).await?;
        let rights = [("*:*:*", "rw"), ("public:*:secret/*", "rw")];
        let login_token = node.operator().add_user("shop", &rights).await?;
        let machine_token = output_of(node, "tokens add machine --roles shop").await?;
        let http = cluster
            .nodes()
            .iter()
            .map(|node| node.http().with_token(&login_token));
        Ok(Site {
            name,
            http: http.collect(),
            cluster,
            login_token,
            machine_token,
            settings,
        })
    }

    /// Holds from the next start of each node.
    pub(super) fn await_import(&self) -> Result<()> {
        Ok(std::fs::write(
            &self.settings,
            keys_of(self.name) + "awaits_import = true\n",
        )?)
    }

    /// Runs a command as the operator of the first node, and returns its output.
    pub(super) async fn operate(&self, command: &str) -> Result<String> {
        output_of(self.cluster.node(0), command).await
    }

    /// Writes a file for [`Site::operate`].
    pub(super) fn write(&self, name: &str, text: &str) -> Result<()> {
        Ok(std::fs::write(self.cluster.node(0).dir().join(name), text)?)
    }

    pub(super) async fn read(&self, other: &Site) -> Result<()> {
        self.write("site.token", &other.machine_token)?;
        let mut command = format!("sites set {}", other.name);
        command.extend(
            other
                .cluster
                .nodes()
                .iter()
                .map(|node| format!(" http://{}", node.address())),
        );
        let flags = format!("--namespace public --namespace {DRAINED} --token-file site.token");
        self.operate(&format!("{command} {flags}")).await.map(drop)
    }

    async fn has_current_lists(&self) -> Result<()> {
        let operator = self.cluster.node(0).operator();
        try_eventually(secs(120), || async {
            sleep(secs(1)).await;
            let report = operator.get_json("/rollcall/v1/sites").await?;
            let lists = report["sites"][0]["lists"].as_array().context("no lists")?;
            let n_current = lists.iter().filter(|list| list["state"] == "current").count();
            ensure!(n_current == 2 * self.http.len(), "{report}");
            Ok(())
        })
        .await
    }

    /// The way of the user with a password to one node.
    pub(super) fn http(&self, node: usize) -> &Http {
        &self.http[node % self.http.len()]
    }

    /// Tries a request at each node in turn, as HTTP clients do.
    pub(super) async fn at_any_node<T>(
        &self,
        first: usize,
        request: impl AsyncFn(&Http) -> Result<T>,
    ) -> Result<T> {
        let mut errors = Vec::new();
        for http in self.http.iter().cycle().skip(first).take(self.http.len()) {
            match timeout(REQUEST_TIMEOUT, request(http)).await {
                Ok(Ok(response)) => return Ok(response),
                Ok(Err(error)) => errors.push(format!("{error:#}")),
                Err(late) => errors.push(late.to_string()),
            }
        }
        Err(anyhow!(errors.join("; ")))
    }

    pub(super) async fn publish(&self, first: usize, data_id: &str, content: &str) -> Result<()> {
        self.at_any_node(first, async |http| {
            let reply = http
                .send(http.publication("DEFAULT_GROUP", data_id, content))
                .await?;
            reply.with_status(200).map(drop)
        })
        .await
    }

    pub(super) fn servers(&self, first: usize) -> Vec<SocketAddr> {
        let nodes = self.cluster.nodes();
        nodes
            .iter()
            .cycle()
            .skip(first)
            .take(nodes.len())
            .map(Node::grpc_address)
            .collect()
    }

    pub(super) async fn sdk_client(&self, first: usize, ip: &str) -> SdkClient {
        SdkClient::start_as(self.servers(first), ip, &self.login_token, secs(2)).await
    }

    pub(super) async fn gzip_reader(&self, first: usize) -> SdkClient {
        SdkClient::start_with_gzip(self.servers(first), CALLER, &self.login_token, secs(2)).await
    }

    pub(super) fn listener(&self, first: usize, ip: &str, data_id: &str) -> ConfigurationListener {
        self.listener_to(first, ip, &[data_id.to_owned()])
    }

    pub(super) fn listener_to(&self, first: usize, ip: &str, data_ids: &[String]) -> ConfigurationListener {
        let token = Some(self.machine_token.as_str());
        ConfigurationListener::start_as(self.servers(first), data_ids, ip, token, secs(1))
    }
}

fn keys_of(site: &str) -> String {
    let line = |setting| {
        format!(
            "{setting} = '{}'\n",
            STANDARD.encode(Sha256::digest(format!("{site} {setting}")))
        )
    };
    ["cluster_secret", "token_keys", "encryption_keys"]
        .map(line)
        .concat()
}

async fn output_of(node: &Node, command: &str) -> Result<String> {
    let printed = rollcall_with(node, TOKEN_FILE, &Vec::from_iter(command.split(' '))).await?;
    ensure!(printed.code == 0, "{command}: {printed:?}");
    Ok(printed.output.trim().to_owned())
}
