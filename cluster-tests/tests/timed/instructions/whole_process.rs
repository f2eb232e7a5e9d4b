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
pub(super) const PATHS: [&str; 2] = ["idle second", "publication of 1 KB"];
/// Time of which the idle second is the mean. After it, a publication writes those of the round before to the state.
const IDLE: Duration = Duration::from_secs(4);
const N_PUBLICATIONS: u64 = 100;
/// The least count is taken, because some jobs run every 5 or 15 s.
const N_ROUNDS: usize = 3;

async fn publish_all(client: &mut Grpc, round: usize) -> Result<()> {
    for number in 0..N_PUBLICATIONS {
        let content = format!("{round}={}", "x".repeat(1_000));
        let request =
            json!({"dataId": format!("app-{number}"), "group": "DEFAULT_GROUP", "content": content});
        client.call("ConfigPublishRequest", &request).await?;
    }
    Ok(())
}

/// Instructions in the order of [`PATHS`].
pub(super) async fn count(cluster: Cluster) -> Result<[u64; 2]> {
    let node = cluster.node(0);
    let callgrind = Callgrind::start(node, Scope::Process)?;
    node.ready().await;
    let mut client = Grpc::connect(node.grpc_address(), None).await?;
    callgrind.begin().await?;
    // The store needs a leader, and Valgrind translates all code at its first use.
    timeout(4 * READY_WITHIN, async {
        while publish_all(&mut client, 0).await.is_err() {}
    })
    .await?;
    callgrind.take_count(1, false).await?;
    let (mut idle, mut publication) = (u64::MAX, u64::MAX);
    for round in 1..=N_ROUNDS {
        let began = Instant::now();
        sleep(IDLE).await;
        let count = callgrind.take_count(2 * round, false).await?;
        idle = idle.min(count * 1_000 / began.elapsed().as_millis() as u64);
        publish_all(&mut client, round).await?;
        publication = publication.min(callgrind.take_count(2 * round + 1, false).await? / N_PUBLICATIONS);
    }
    Ok([idle, publication])
}
