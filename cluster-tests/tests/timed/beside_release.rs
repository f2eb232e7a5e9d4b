//! A cluster of this program, and with `CLUSTER_TESTS_PREVIOUS_PROGRAM` one of the previous release, which do the same work in
//! turns. Build both programs alike.

use std::time::Duration;

use anyhow::Result;
use cluster_tests::{Cluster, ClusterBuilder, Node, binary, earlier_release};

use crate::configuration_load::publish_many;

const N_ROUNDS: u32 = 5;

/// Starts three nodes of each program, those of this one first.
pub(crate) async fn start(configure: fn(ClusterBuilder) -> ClusterBuilder) -> Vec<Cluster> {
    let mut clusters = Vec::new();
    for program in [binary::rollcall().to_owned()]
        .into_iter()
        .chain(earlier_release::program())
    {
        clusters.push(configure(Cluster::builder(3)).program(&program).start().await);
    }
    clusters
}

/// The CPU time of a node of each cluster for `n` publications of about this size, as the mean of interleaved rounds.
pub(crate) async fn cost_of_publications(
    clusters: &[Cluster],
    n: usize,
    size: usize,
) -> Result<Vec<Duration>> {
    let mut costs = vec![Duration::ZERO; clusters.len()];
    for round in 1..=N_ROUNDS {
        for (cluster, cost) in clusters.iter().zip(&mut costs) {
            let before = cpu_time(cluster.nodes())?;
            // Another size makes another content.
            publish_many(cluster, n, size + round as usize).await?;
            *cost += (cpu_time(cluster.nodes())? - before) / N_ROUNDS;
        }
    }
    Ok(costs)
}

/// The mean CPU time of these nodes.
pub(crate) fn cpu_time(nodes: &[Node]) -> Result<Duration> {
    Ok(nodes.iter().map(Node::cpu_time).sum::<Result<Duration>>()? / u32::try_from(nodes.len())?)
}
