//! What the comparison of replicas costs. `CONFIGURATIONS` sets their number. 0.4.0 compares nothing.

use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::replicas::found_equal;
use cluster_tests::{Cluster, speed};
use tokio::time::sleep;

use crate::beside_release;
use crate::configuration_load::publish_many;

const IDLE: Duration = Duration::from_secs(20);
const CHECKPOINT_INTERVAL: Duration = Duration::from_mins(2);

/// The mean CPU time of the nodes that never restart.
fn cpu_time(cluster: &Cluster) -> Result<Duration> {
    beside_release::cpu_time(&cluster.nodes()[..2])
}

/// The CPU time of a node of each cluster during `work`.
async fn cost(clusters: &[Cluster], work: impl Future<Output = Result<()>>) -> Result<Vec<Duration>> {
    let before = clusters.iter().map(cpu_time).collect::<Result<Vec<_>>>()?;
    work.await?;
    clusters
        .iter()
        .zip(before)
        .map(|(cluster, before)| Ok(cpu_time(cluster)? - before))
        .collect()
}

/// Restarts a node of each cluster, and waits for the checkpoint that follows. Asks only that node.
async fn checkpoint(clusters: &[Cluster]) -> Result<()> {
    clusters.iter().for_each(|cluster| cluster.node(2).restart());
    let http = clusters[0].node(2).http();
    cluster_tests::eventually("the node is compared", CHECKPOINT_INTERVAL, || async {
        ensure!(http.metric("rollcall_replicated_members_compared").await? == 2.0);
        Ok(())
    })
    .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn comparing_replicas_costs_little() -> Result<()> {
    let n: usize = std::env::var("CONFIGURATIONS").map_or(Ok(100_000), |n| n.parse())?;
    let clusters = beside_release::start(|defaults| defaults).await;
    for cluster in &clusters {
        publish_many(cluster, n, 200).await?;
    }
    let publishing = beside_release::cost_of_publications(&clusters, n / 20, 200).await?;
    let restarting = cost(&clusters, checkpoint(&clusters)).await?;
    let idle = cost(&clusters, async {
        sleep(IDLE).await;
        Ok(())
    })
    .await?;
    found_equal(&clusters[0]).await;

    println!("CPU time of a node with {n} configurations, [this program, the previous release]:");
    println!(
        "{} publications {publishing:?}; a peer's restart with one checkpoint {restarting:?}; idle for {IDLE:?} {idle:?}",
        n / 20
    );
    if let ([new, old], [with, without], [idle_new, idle_old]) = (&publishing[..], &restarting[..], &idle[..])
    {
        let percent = |part: Duration, whole| 100.0 * part.div_duration_f64(whole);
        let when_idle = percent(idle_new.saturating_sub(*idle_old), IDLE);
        let of_checkpoints = percent(with.saturating_sub(*without), CHECKPOINT_INTERVAL);
        println!(
            "publication: {:.1} % of the previous release",
            percent(*new, *old)
        );
        println!(
            "of a core: {when_idle:.2} % when idle, and {of_checkpoints:.2} % for checkpoints while the store changes"
        );
        ensure!(when_idle <= 0.2 || !speed::is_judged());
    }
    Ok(())
}
