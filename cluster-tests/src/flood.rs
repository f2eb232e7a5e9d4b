//! Keeps a fixed time of work waiting at one node, whatever the speed of the program and the machine.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use futures_util::StreamExt;
use futures_util::future::try_join_all;
use futures_util::stream::FuturesUnordered;
use tokio::time::{Instant, timeout_at};

use crate::client::Client;
use crate::connection::{Payload, payload};
use crate::cpu_quota::CpuQuota;
use crate::model::Service;
use crate::node::Node;

/// The time that a query shall wait on average, by default.
const WANTED_WAIT: Duration = Duration::from_millis(1_500);
/// Queries a second for which the quota of a node is chosen.
const WANTED_RATE: f64 = 600.0;
/// Bounds the connections, since the CPU time of the trial may be too short to measure.
const MAX_RATE: f64 = 6_000.0;
/// A flooded node can serve twice the rate of the trial: it reads in batches, and a refusal is cheap.
const HEADROOM: f64 = 3.0;
const MIN_CORES: f64 = 0.05;
const MAX_CORES: f64 = 0.15;
/// A quick node or a long wait needs more open queries, and gets more connections.
const MIN_CONNECTIONS: usize = 16;
const OPEN_PER_CONNECTION: usize = 200;
const MIN_OPEN: usize = 20;
/// Time between two corrections of the number of open queries.
const CALIBRATION_INTERVAL: Duration = Duration::from_secs(5);
/// Queries whose CPU time gives the quota.
const N_TRIAL_QUERIES: usize = 2_000;

/// Connections that query one node for one service.
pub struct Flood {
    address: String,
    clients: Vec<Client>,
    query: Payload,
    /// CPU seconds of the node for one query.
    cost: f64,
    min_cores: f64,
    wait: Duration,
}

impl Flood {
    /// Connects, and measures what a query costs.
    pub async fn prepare(node: &Node, service: &Service, token: Option<&str>) -> Result<Self> {
        Flood::prepare_with_wait(node, service, token, WANTED_WAIT).await
    }

    /// The same for another average wait than 1.5 s.
    pub async fn prepare_with_wait(
        node: &Node,
        service: &Service,
        token: Option<&str>,
        wait: Duration,
    ) -> Result<Self> {
        let connect = async || {
            let client = node.client().await?;
            if let Some(token) = token {
                client.connection().use_token(token);
            }
            anyhow::Ok(client)
        };
        let clients = try_join_all((0..MIN_CONNECTIONS).map(|_| connect())).await?;
        let query = payload("ServiceQueryRequest", &service.to_json());
        let connection = clients[0].connection();
        connection.call(query.clone()).await?.accepted()?;
        let before = node.cpu_time()?;
        for _ in 0..N_TRIAL_QUERIES / OPEN_PER_CONNECTION {
            try_join_all((0..OPEN_PER_CONNECTION).map(|_| connection.call_raw(query.clone()))).await?;
        }
        let mut flood = Flood {
            address: node.address(),
            cost: (node.cpu_time()? - before).as_secs_f64() / N_TRIAL_QUERIES as f64,
            clients,
            query,
            min_cores: MIN_CORES,
            wait,
        };
        // Even with the least quota, a quick node serves several times the wanted rate.
        let rate = (HEADROOM * flood.cores() / flood.cost).clamp(WANTED_RATE, MAX_RATE);
        let n_connections = (rate * wait.as_secs_f64()) as usize / OPEN_PER_CONNECTION;
        let further = try_join_all((MIN_CONNECTIONS..n_connections).map(|_| connect())).await?;
        flood.clients.extend(further);
        Ok(flood)
    }

    /// For a node that needs this quota for other work.
    #[must_use]
    pub fn with_min_cores(self, min_cores: f64) -> Self {
        Flood { min_cores, ..self }
    }

    fn cores(&self) -> f64 {
        (self.cost * WANTED_RATE).min(MAX_CORES).max(self.min_cores)
    }

    /// Gives the node so little CPU time that a small flood is enough.
    pub fn limit(&self, node: &Node) -> Result<CpuQuota> {
        CpuQuota::limit(node, self.cores())
    }

    /// Limits each node for its flood, and runs all floods at once. The limits hold until the result is dropped.
    pub async fn run_limited(
        floods: Vec<Flood>,
        nodes: &[Node],
        duration: Duration,
    ) -> Result<Vec<CpuQuota>> {
        let quotas = floods.iter().zip(nodes).map(|(flood, node)| flood.limit(node));
        let quotas = quotas.collect::<Result<Vec<_>>>()?;
        try_join_all(floods.into_iter().map(|flood| flood.run(duration))).await?;
        Ok(quotas)
    }

    /// Keeps as many queries open as the node serves in the wanted wait. Fails if they have waited much less.
    pub async fn run(self, duration: Duration) -> Result<()> {
        let end = Instant::now() + duration;
        // The node has other work too.
        let mut rate: f64 = (self.cores() / self.cost / 2.0).min(WANTED_RATE);
        let mut open = FuturesUnordered::new();
        let mut waits: Vec<Duration> = Vec::new();
        while Instant::now() < end {
            let n_wanted = (rate * self.wait.as_secs_f64()) as usize;
            let n_open = n_wanted.clamp(MIN_OPEN, self.clients.len() * OPEN_PER_CONNECTION);
            let mut clients = self.clients[..n_open.div_ceil(OPEN_PER_CONNECTION)]
                .iter()
                .cycle();
            let round_end = end.min(Instant::now() + CALIBRATION_INTERVAL);
            let n_before = waits.len();
            while Instant::now() < round_end {
                for client in clients.by_ref().take(n_open.saturating_sub(open.len())) {
                    open.push(self.timed_query(client));
                }
                if let Ok(Some(wait)) = timeout_at(round_end, open.next()).await {
                    waits.push(wait?);
                }
            }
            rate = rate.midpoint((waits.len() - n_before) as f64 / CALIBRATION_INTERVAL.as_secs_f64());
        }
        let longest = waits.iter().max().context("no query was answered")?;
        let mean = waits.iter().sum::<Duration>() / u32::try_from(waits.len())?;
        eprintln!(
            "  {} with {:.2} cores: {} queries waited {mean:.2?} on average, and {longest:.2?} at most",
            self.address,
            self.cores(),
            waits.len()
        );
        ensure!(mean > self.wait / 2, "the flood of {} was too weak", self.address);
        Ok(())
    }

    async fn timed_query(&self, client: &Client) -> Result<Duration> {
        let sent = Instant::now();
        client
            .connection()
            .call_raw(self.query.clone())
            .await
            .context("a query of the flood")?;
        Ok(sent.elapsed())
    }
}
