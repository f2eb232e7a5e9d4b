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

#[tokio::test]
async fn each_start_names_a_file_system_that_cannot_sync_a_directory() -> Result<()> {
    let cluster = Cluster::builder(1).disk(0).hold_back(0).launch();
    let node = cluster.node(0);
    node.disk().refuse_directory_syncs()?;
    for n_starts in 1..=2 {
        node.start();
        assert_eq!(node.wait_exit(SOON).await.code(), Some(1));
        let log = node.log();
        assert_eq!(
            log.matches("the file system does not support").count(),
            n_starts,
            "{log}"
        );
        assert!(!log.contains("needs room"), "{log}");
    }
    Ok(())
}
