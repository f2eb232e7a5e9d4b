//! What a publication costs when it must evict another from the history.

use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::{eventually, speed};

use crate::beside_release;
use crate::configuration_load::publish_many;

const N_CONFIGURATIONS: usize = 1_000;
const SIZE: usize = 1_000;
const HISTORY: usize = 4 << 20;
/// Share of a full history that is used right after an eviction, which frees a tenth and the rest of its last entry.
const FULL: f64 = 0.9 - 2.0 * SIZE as f64 / HISTORY as f64;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn fair_eviction_costs_little() -> Result<()> {
    let clusters =
        beside_release::start(|builder| builder.flag("--history-size", &format!("{}MiB", HISTORY >> 20)))
            .await;
    for cluster in &clusters {
        for round in 0..5 {
            publish_many(cluster, N_CONFIGURATIONS, SIZE - round).await?;
        }
    }
    let http = clusters[0].node(0).http();
    eventually("the history is full", Duration::from_mins(1), || async {
        ensure!(http.metric("rollcall_history_used_ratio").await? > FULL);
        Ok(())
    })
    .await;
    let costs = beside_release::cost_of_publications(&clusters, N_CONFIGURATIONS, SIZE).await?;
    println!(
        "CPU time of a node for {N_CONFIGURATIONS} publications, [this program, the previous release]: {costs:?}"
    );
    if let [new, old] = costs[..] {
        ensure!(new.div_duration_f64(old) <= 1.1 || !speed::is_judged());
    }
    Ok(())
}
