//! The fork that `record/three_nodes.py` has let 0.2.0 make. No release since 0.5.0 makes one in that way.

use anyhow::Context;
use cluster_tests::recording::{recorded, stopped_cluster};

use super::*;

#[tokio::test]
async fn a_fork_from_before_the_upgrade_is_found_and_recovered() -> Result<()> {
    let folder = recorded("e44712b", "fork");
    let cluster = stopped_cluster(&folder, Cluster::builder(3))?;
    let host = fs::read_to_string(folder.join("forked.txt"))?;
    let nodes = Vec::from_iter(cluster.nodes());
    let (forked, others): (Vec<&Node>, Vec<&Node>) = nodes
        .iter()
        .partition(|node| node.address().starts_with(host.trim()));
    let forked = *forked.first().context("no such node")?;
    for node in &nodes {
        node.expect_divergence();
        node.start();
    }
    cluster.ready().await;
    for other in others {
        let (forked, other) = (forked.address(), other.address());
        let text = format!(
            "{forked} has other data than {other} in these parts of the store: configurations, history"
        );
        status_fails_with(&cluster, &text).await;
    }
    recover(&cluster, forked).await?;
    serve(&nodes, "day-9", "day").await;
    serve(&nodes, "b-0", "new").await;
    Ok(())
}
