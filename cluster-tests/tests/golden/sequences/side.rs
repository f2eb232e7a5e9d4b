//! One of the two servers, and the connections of a round of sequences to it.

use std::collections::{BTreeMap, HashMap};
use std::net::SocketAddr;
use std::sync::{Arc, Weak};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result};
use cluster_tests::{Client, Cluster, Http};
use futures_util::FutureExt;
use parking_lot::Mutex;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::steps::{Call, Sequence};

/// The address of the reader for which beta releases are meant.
pub(super) const BETA_IP: &str = "127.0.0.2";

const HEALTH_CHECK: Duration = Duration::from_secs(5);

/// What the last write has answered, and what each reader sees after it.
pub(super) type Observation = BTreeMap<String, String>;

/// Rollcall or Nacos.
pub(super) struct Side {
    /// Each with its gRPC port.
    nodes: Vec<(Http, SocketAddr)>,
    token: Option<String>,
}

impl Side {
    pub(super) fn rollcall(cluster: &Cluster) -> Self {
        let nodes = cluster
            .nodes()
            .iter()
            .map(|node| (node.operator(), node.grpc_address()));
        Side {
            nodes: nodes.collect(),
            token: None,
        }
    }

    /// The Nacos that the environment names.
    pub(super) async fn nacos() -> Result<Self> {
        let addresses = std::env::var("NACOS_ADDRESSES").context("set NACOS_ADDRESSES")?;
        let mut side = Side {
            nodes: Vec::new(),
            token: None,
        };
        for text in addresses.split(',') {
            let address: SocketAddr = text
                .trim()
                .parse()
                .with_context(|| format!("{text:?} in NACOS_ADDRESSES is no ip:port"))?;
            let grpc_port = address
                .port()
                .checked_add(1000)
                .context("no room for the gRPC port")?;
            side.nodes
                .push((Http::new(address), (address.ip(), grpc_port).into()));
        }
        if let Ok(file) = std::env::var("NACOS_PASSWORD_FILE") {
            let password =
                std::fs::read_to_string(&file).with_context(|| format!("NACOS_PASSWORD_FILE {file}"))?;
            let user = std::env::var("NACOS_USER").unwrap_or("nacos".into());
            let login = side.nodes[0].0.log_in(&user, password.trim()).await?.json()?;
            let token = login["accessToken"].as_str().context("no token")?;
            side.nodes
                .iter_mut()
                .for_each(|(http, _)| *http = http.with_token(token));
            side.token = Some(token.into());
        }
        Ok(side)
    }

    /// Switches health checks and the expiry of instances on or off. Returns the former state.
    pub(super) async fn set_checks(&self, is_on: bool) -> Result<bool> {
        const SWITCHES: &str = "/nacos/v1/ns/operator/switches";
        let http = &self.nodes[0].0;
        let former = http.get_json(SWITCHES).await?["healthCheckEnabled"] == true;
        http.call(&format!("PUT {SWITCHES}?entry=check&value={is_on}"))
            .await?
            .ok()?;
        Ok(former)
    }

    async fn connect(&self, node: usize, ip: &str) -> Result<Arc<Client>> {
        let client = Client::connect_as(self.nodes[node].1, ip).await?;
        self.token
            .iter()
            .for_each(|token| client.connection().use_token(token));
        let client = Arc::new(client);
        tokio::spawn(keep_alive(Arc::downgrade(&client)));
        Ok(client)
    }
}

/// Does what idle SDKs do. Nacos probes a silent connection, and may drop it although it has answered.
async fn keep_alive(client: Weak<Client>) {
    while let Some(client) = sleep(HEALTH_CHECK).map(|()| client.upgrade()).await {
        // The next request of a step reports a lost connection.
        let _ = client.send("HealthCheckRequest", &json!({})).await;
    }
}

/// The number of a connection in its sequence, its node, and the step that closes it.
type ConnectionKey = (u8, usize, Option<usize>);

/// The connections of one round. Sequences that close a connection at the same step share it.
pub(super) struct Session<'a> {
    side: &'a Side,
    /// No earlier round has used it.
    pub(super) name: String,
    publishers: HashMap<ConnectionKey, Arc<Client>>,
    /// For each node, an ordinary reader and one at [`BETA_IP`].
    readers: Vec<[Arc<Client>; 2]>,
    /// The last push for each reader and name.
    pushes: Mutex<HashMap<(usize, String), Value>>,
    /// The content that each listener holds.
    pub(super) held: Mutex<HashMap<(usize, String), String>>,
}

impl<'a> Session<'a> {
    pub(super) async fn open(side: &'a Side, sequences: &[Sequence]) -> Result<Self> {
        let mut session = Session {
            side,
            name: format!(
                "sequences-{}",
                SystemTime::now().duration_since(UNIX_EPOCH)?.as_micros()
            ),
            publishers: HashMap::new(),
            readers: Vec::new(),
            pushes: Mutex::default(),
            held: Mutex::default(),
        };
        for node in 0..side.nodes.len() {
            let readers = [
                side.connect(node, "127.0.0.1").await?,
                side.connect(node, BETA_IP).await?,
            ];
            session.readers.push(readers);
        }
        for (number, sequence) in sequences.iter().enumerate() {
            for at in 0..sequence.steps.len() {
                let key = Player {
                    session: &session,
                    sequence,
                    number,
                }
                .connection_key(at);
                let needs_one = matches!(
                    sequence.steps[at].call,
                    Call::Register | Call::Batch | Call::Deregister
                );
                if needs_one && !session.publishers.contains_key(&key) {
                    session
                        .publishers
                        .insert(key, side.connect(key.1, "127.0.0.1").await?);
                }
            }
        }
        Ok(session)
    }

    pub(super) fn close_connections(&mut self, at: usize) {
        let ending = self.publishers.extract_if(|(.., end), _| *end == Some(at));
        ending.for_each(|(_, client)| client.connection().close());
    }

    /// Notes what the readers have been pushed since the last call.
    pub(super) async fn take_pushes(&self) -> Result<()> {
        for (reader, client) in self.readers.iter().flat_map(|pair| pair.iter().enumerate()) {
            for push in client.take_pushes().await {
                let body = push.json()?;
                if let Some(name) = body["dataId"].as_str().or(body["serviceInfo"]["name"].as_str()) {
                    self.pushes.lock().insert((reader, name.into()), body.clone());
                }
            }
        }
        Ok(())
    }
}

/// One sequence at one side.
#[derive(Clone, Copy)]
pub(super) struct Player<'a> {
    pub(super) session: &'a Session<'a>,
    pub(super) sequence: &'a Sequence,
    /// Its place in the round.
    pub(super) number: usize,
}

impl Player<'_> {
    /// Of its service and group, or its data id.
    pub(super) fn name(&self) -> String {
        format!("s{}", self.number)
    }

    /// A random node, which the seed and the `purpose` determine.
    fn node(&self, purpose: impl std::hash::Hash) -> usize {
        let mut hasher = xxhash_rust::xxh3::Xxh3::with_seed(self.sequence.seed);
        purpose.hash(&mut hasher);
        (hasher.digest() % self.session.side.nodes.len() as u64) as usize
    }

    fn connection_key(&self, at: usize) -> ConnectionKey {
        let (number, end) = (
            self.sequence.steps[at].connection,
            self.sequence.end_of_connection(at),
        );
        (number, self.node((number, end)), end)
    }

    pub(super) fn publisher(&self, at: usize) -> &Client {
        &self.session.publishers[&self.connection_key(at)]
    }

    /// The reader with this number at a random node.
    pub(super) fn reader(&self, number: usize, purpose: impl std::hash::Hash) -> &Client {
        &self.session.readers[self.node(purpose)][number]
    }

    pub(super) fn last_push(&self, reader: usize) -> Option<Value> {
        self.session.pushes.lock().get(&(reader, self.name())).cloned()
    }

    pub(super) fn take_push(&self, reader: usize) -> Option<Value> {
        self.session.pushes.lock().remove(&(reader, self.name()))
    }

    /// The body of a successful response of a random node, without the envelope of v2.
    pub(super) async fn request(
        &self,
        at: usize,
        (method, path): (Method, &str),
        parameters: &[(&str, String)],
        headers: &[(&str, String)],
    ) -> Result<Option<String>> {
        let http = &self.session.side.nodes[self.node((at, method.as_str(), path))].0;
        let request = http.request(method, &format!("/nacos{path}")).query(parameters);
        let request = headers
            .iter()
            .fold(request, |request, (name, value)| request.header(*name, value));
        let reply = http.send(request).await?;
        Ok(match path.starts_with("/v2") {
            _ if reply.status != 200 => None,
            true => {
                let body = reply.json()?;
                (body["code"] == 0).then(|| {
                    body["data"]
                        .as_str()
                        .map_or_else(|| body["data"].to_string(), Into::into)
                })
            }
            false => Some(reply.text),
        })
    }
}

/// Whether a write has succeeded, as a value of an [`Observation`].
pub(super) fn verdict(has_succeeded: bool) -> String {
    if has_succeeded { "ok" } else { "refused" }.into()
}
