//! Counts work that several threads share: a publication, and a second without requests.

use std::time::{Duration, Instant};

use anyhow::Result;
use cluster_tests::Cluster;
use cluster_tests::node::READY_WITHIN;
use serde_json::json;
use tokio::time::{sleep, timeout};

use super::callgrind::{Callgrind, Scope};
use super::raw_clients::Grpc;

/// The names of the counts.
pub(super) const IDLE_SECOND: &str = "idle second";
pub(super) const PUBLICATION: &str = "publication of 1 KB";
/// Time of which the idle second is the mean. Within it, the state commits the publications of the round before.
const IDLE: Duration = Duration::from_secs(4);
const N_PUBLICATIONS: u64 = 100;
/// The least count is taken, because some jobs run every 5 or 15 s.
const N_ROUNDS: usize = 3;

async fn publish_all(client: &mut Grpc, round: usize, pause: Duration) -> Result<()> {
    for number in 0..N_PUBLICATIONS {
        let content = format!("{round}={}", "x".repeat(1_000));
        let request =
            json!({"dataId": format!("app-{number}"), "group": "DEFAULT_GROUP", "content": content});
        client.call("ConfigPublishRequest", &request).await?;
        sleep(pause).await;
    }
    Ok(())
}

/// Starts the node, and returns after its first count.
async fn start(cluster: &Cluster, scope: Scope) -> Result<(Callgrind, Grpc)> {
    let node = cluster.node(0);
    let callgrind = Callgrind::start(node, scope)?;
    node.ready().await;
    let mut client = Grpc::connect(node.grpc_address(), None, false).await?;
    callgrind.begin().await?;
    // The store needs a leader, and Valgrind translates all code at its first use.
    timeout(4 * READY_WITHIN, async {
        while publish_all(&mut client, 0, Duration::ZERO).await.is_err() {}
    })
    .await?;
    callgrind.take_count(1, false).await?;
    Ok((callgrind, client))
}

pub(super) async fn count_idle_second(cluster: Cluster) -> Result<u64> {
    let (callgrind, mut client) = start(&cluster, Scope::Process).await?;
    let mut least = u64::MAX;
    for round in 1..=N_ROUNDS {
        let began = Instant::now();
        sleep(IDLE).await;
        let count = callgrind.take_count(2 * round, false).await?;
        least = least.min(count * 1_000 / began.elapsed().as_millis() as u64);
        publish_all(&mut client, round, Duration::ZERO).await?;
        callgrind.take_count(2 * round + 1, false).await?;
    }
    Ok(least)
}

/// Waits for `pause` after each publication, as a slower machine would.
pub(super) async fn count_publication(cluster: Cluster, pause: Duration) -> Result<u64> {
    let (callgrind, mut client) = start(&cluster, Scope::Publications).await?;
    let mut least = u64::MAX;
    for round in 1..=N_ROUNDS {
        sleep(IDLE).await;
        publish_all(&mut client, round, pause).await?;
        least = least.min(callgrind.take_count(round + 1, false).await? / N_PUBLICATIONS);
    }
    Ok(least)
}
