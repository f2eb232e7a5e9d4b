//! Positions and marks beside members of the previous release.

use anyhow::{Result, ensure};
use cluster_tests::Cluster;
use cluster_tests::earlier_release;

use super::{restart_gracefully, restarts_and_elections_refuse_nothing};
use crate::empty_store::{answers, is_told};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh upgrade"]
async fn restarts_beside_members_of_the_previous_release_refuse_nothing() -> Result<()> {
    let cluster = Cluster::builder(3).hold_back(1).hold_back(2).launch();
    for node in [1, 2].map(|node| cluster.node(node)) {
        node.use_program(&earlier_release::program()?);
        node.start();
    }
    cluster.ready().await;
    restarts_and_elections_refuse_nothing(&cluster, restart_gracefully).await?;
    ensure!(!is_told(&cluster.node(0).http(), "lost", "last copy").await?);
    for node in cluster.nodes() {
        answers(node, "lost", 503).await;
    }
    cluster_tests::replicas::found_equal(&cluster).await;
    Ok(())
}
