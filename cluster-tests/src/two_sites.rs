//! Two clusters of three nodes with logins and default timers, 100 ms apart.
//!
//! ```text
//! east --TLS--> proxy --> nginx --> the nodes of west
//! west --TLS--> a proxy for each node of east
//! ```

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use reqwest::Method;
use serde_json::json;
use tokio::time::sleep;

use crate::authority::Authority;
use crate::client::Client;
use crate::cluster::{Cluster, ClusterBuilder, SOON};
use crate::command_line::{operate, rollcall_with};
use crate::daemon::Daemon;
use crate::link_proxy::{LinkState, Proxy};
use crate::model::Service;
use crate::node::Node;
use crate::sdk::SdkClient;
use crate::tls_cluster::certify_and_start;
use crate::users::TOKEN_FILE;
use crate::wait::try_eventually;
use crate::wall_clock::WallClock;

/// The user of applications at both sites, and the role of DNS queries.
pub const USER: &str = "application";
/// The DNS port of each node of east.
pub const DNS_PORT: &str = "8600";

const N_NODES: usize = 3;
const ROUND_TRIP: Duration = Duration::from_millis(100);
/// A new cluster sends no current lists for 55 s.
const STATE_TIMEOUT: Duration = Duration::from_mins(2);
/// Each report asks all members, so a quicker pace would show in measurements.
const REPORT_INTERVAL: Duration = Duration::from_millis(100);

/// Both clusters.
pub struct TwoSites {
    /// Its nodes take TLS beside clear text, and answer DNS queries.
    pub east: DataCentre,
    /// East reaches it through nginx, which ends TLS and buffers as by default.
    pub west: DataCentre,
    _nginx: Daemon,
    _authority: Authority,
}

impl TwoSites {
    /// Starts both clusters with these namespaces. Neither reads the other yet.
    ///
    /// # Errors
    /// nginx does not start, or a command fails.
    pub async fn start(namespaces: &[&str], west_clock: Option<&WallClock>) -> Result<Self> {
        let authority = Authority::new()?;
        let east = launch_with_tls(&authority)?;
        let mut west = Cluster::builder(N_NODES).with_login();
        if let Some(clock) = west_clock {
            west = (0..N_NODES).fold(west, |builder, node| builder.clock(node, clock));
        }
        let west = west.launch();
        let balancer = SocketAddr::new(west.node(0).http_address().ip(), 8443);
        let nginx = start_nginx(&west, balancer, &authority).await?;
        let direct: Vec<SocketAddr> = east.nodes().iter().map(Node::http_address).collect();
        let east = DataCentre::set_up("east", east, &direct, namespaces, &authority).await?;
        let west = DataCentre::set_up("west", west, &[balancer], namespaces, &authority).await?;
        Ok(TwoSites {
            east,
            west,
            _nginx: nginx,
            _authority: authority,
        })
    }

    /// Lets each of these namespaces fall back to the same one at the other site, and waits until all lists are current.
    ///
    /// # Errors
    /// A command fails, or a node does not read the other site.
    pub async fn link(&self, namespaces: &[&str]) -> Result<()> {
        for [reader, sender] in [[&self.east, &self.west], [&self.west, &self.east]] {
            reader.set_site(sender, namespaces).await?;
            reader.reaches_state("current").await?;
            for namespace in namespaces {
                reader
                    .operate(&format!(
                        "fallbacks set -n {namespace} --to {namespace}@{}",
                        sender.name
                    ))
                    .await?;
            }
        }
        Ok(())
    }

    /// Sets the state of the link in both directions. [`LinkState::Paused`] is a silent cut.
    pub fn set_link(&self, state: LinkState) {
        for proxy in self.east.proxies.iter().chain(&self.west.proxies) {
            proxy.set(state);
        }
    }
}

/// One of [`TwoSites`].
pub struct DataCentre {
    /// Its name as a site.
    pub name: &'static str,
    /// Its nodes.
    pub cluster: Cluster,
    /// The other site's ways to it.
    pub proxies: Vec<Proxy>,
    /// A token of [`USER`].
    pub token: String,
    reader_token: String,
    ca_file: String,
}

impl DataCentre {
    async fn set_up(
        name: &'static str,
        cluster: Cluster,
        entrances: &[SocketAddr],
        namespaces: &[&str],
        authority: &Authority,
    ) -> Result<Self> {
        cluster.ready().await;
        cluster.all_vote().await;
        let node = cluster.node(0);
        let operator = node.operator();
        try_eventually(SOON, || operator.token_of("nacos")).await?;
        let token = operator.add_user(USER, &[("public:*:*", "rw")]).await?;
        for namespace in namespaces {
            operate(node, &format!("namespaces add {namespace}")).await?;
            operate(node, &format!("rights add {USER} {namespace}:*:* rw")).await?;
            operate(node, &format!("rights add reader {namespace}:*:naming/* r")).await?;
        }
        let added = rollcall_with(
            node,
            TOKEN_FILE,
            &["tokens", "add", "reader", "--roles", "reader"],
        )
        .await?;
        ensure!(added.code == 0, "{name}: {added:?}");
        cluster.all_vote().await;
        let mut proxies = Vec::new();
        for entrance in entrances {
            let proxy = Proxy::before(*entrance)?;
            proxy.set_round_trip(ROUND_TRIP);
            proxy.lose_abandoned_connections();
            proxies.push(proxy);
        }
        Ok(DataCentre {
            name,
            cluster,
            proxies,
            token,
            reader_token: added.output,
            ca_file: authority.file(),
        })
    }

    /// Runs a command as the operator of the first node.
    ///
    /// # Errors
    /// It fails.
    pub async fn operate(&self, command: &str) -> Result<()> {
        operate(self.cluster.node(0), command).await.context(self.name)
    }

    /// Runs `sites set` for the other site.
    ///
    /// # Errors
    /// It fails.
    pub async fn set_site(&self, sender: &DataCentre, namespaces: &[&str]) -> Result<()> {
        let dir = self.cluster.node(0).dir();
        std::fs::write(dir.join("site.token"), &sender.reader_token)?;
        std::fs::copy(&sender.ca_file, dir.join("site.pem"))?;
        let mut command = format!("sites set {}", sender.name);
        command.extend(
            sender
                .proxies
                .iter()
                .map(|proxy| format!(" https://{}", proxy.address())),
        );
        command.extend(
            namespaces
                .iter()
                .map(|namespace| format!(" --namespace {namespace}")),
        );
        command.push_str(" --token-file site.token --ca-file site.pem");
        self.operate(&command).await
    }

    /// Waits until the remote lists of all members have this state.
    ///
    /// # Errors
    /// They do not within two minutes.
    pub async fn reaches_state(&self, state: &str) -> Result<()> {
        let operator = self.cluster.node(0).operator();
        let reached = try_eventually(STATE_TIMEOUT, || async {
            sleep(REPORT_INTERVAL).await;
            let report = operator.get_json("/rollcall/v1/sites").await?;
            let site = &report["sites"][0];
            let namespaces = site["namespaces"].as_array().context("no site")?;
            let lists = site["lists"].as_array().context("no lists")?;
            let n_reached = lists.iter().filter(|list| list["state"] == state).count();
            ensure!(n_reached == N_NODES * namespaces.len(), "{report}");
            Ok(())
        });
        reached
            .await
            .with_context(|| format!("the remote lists at {} are not {state}", self.name))
    }

    /// Waits until each running node vouches for its lists.
    ///
    /// # Errors
    /// One does not within two minutes.
    pub async fn vouches(&self) -> Result<()> {
        for http in self.cluster.running().map(Node::operator) {
            try_eventually(STATE_TIMEOUT, || async {
                sleep(REPORT_INTERVAL).await;
                let request = http.request(Method::POST, "/rollcall/v1/lists?namespace=public");
                let response = http
                    .send(request.json(&json!({"digests": [], "probe": true})))
                    .await?
                    .json()?;
                ensure!(response["unready"].is_null(), "{response}");
                Ok(())
            })
            .await?;
        }
        Ok(())
    }

    /// Waits until each running node lists exactly these addresses.
    ///
    /// # Errors
    /// A node does not in time.
    pub async fn lists(&self, service: &Service, addresses: &[String]) -> Result<()> {
        for node in self.cluster.running() {
            let http = node.http().with_token(&self.token);
            try_eventually(2 * SOON, || async { http.list(service).await?.expect(addresses) })
                .await
                .with_context(|| format!("{} at {} of {}", service.name, node.address(), self.name))?;
        }
        Ok(())
    }

    /// Connects a client of [`USER`] to one node.
    ///
    /// # Errors
    /// The node refuses the connection.
    pub async fn client(&self, node: usize) -> Result<Client> {
        let client = Box::pin(self.cluster.node(node).client()).await?;
        client.connection().use_token(&self.token);
        Ok(client)
    }

    /// Starts a client of [`USER`] that knows all nodes.
    pub async fn sdk_client(&self, first: usize) -> SdkClient {
        let servers = self.cluster.nodes().iter().map(Node::grpc_address).collect();
        SdkClient::with_token(servers, first, &self.token).await
    }
}

fn launch_with_tls(authority: &Authority) -> Result<Cluster> {
    let identity = authority.identity("node");
    let cluster = (0..N_NODES)
        .fold(Cluster::builder(N_NODES), ClusterBuilder::hold_back)
        .with_login()
        .flag("--tls", "optional")
        .flag("--tls-certificate", &identity.certificate)
        .flag("--tls-key", &identity.key)
        .flag("--dns-port", DNS_PORT)
        .flag("--dns-roles", USER)
        .launch();
    certify_and_start(&cluster, authority)?;
    Ok(cluster)
}

async fn start_nginx(cluster: &Cluster, address: SocketAddr, authority: &Authority) -> Result<Daemon> {
    let identity = authority.issue("nginx", &[address.ip()])?;
    let servers = cluster
        .nodes()
        .iter()
        .map(|node| format!("server {};", node.http_address()));
    let paths =
        ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(|name| format!("{name}_temp_path {name};"));
    let settings = format!(
        "daemon off; master_process off; pid pid; error_log stderr; events {{}}
         http {{ access_log off; {paths} upstream nodes {{ {servers} }}
           server {{ listen {address} ssl; ssl_certificate {certificate}; ssl_certificate_key {key};
             location / {{ proxy_pass http://nodes; }} }} }}",
        paths = paths.concat(),
        servers = String::from_iter(servers),
        certificate = identity.certificate,
        key = identity.key,
    );
    Daemon::start("nginx", &["-p", ".", "-e", "stderr", "-c"], &settings, address).await
}
