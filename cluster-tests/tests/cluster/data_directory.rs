//! What a node says about the place of its data.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, eventually};

#[tokio::test]
async fn the_log_has_absolute_paths_for_a_relative_data_dir() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let data = node.dir().canonicalize()?.join("data");
    eventually("the paths in the log", SOON, || async {
        for name in ["store-", "operator-"] {
            ensure!(node.log().contains(&format!("={}/{name}", data.display())));
        }
        Ok(())
    })
    .await;
    Ok(())
}
