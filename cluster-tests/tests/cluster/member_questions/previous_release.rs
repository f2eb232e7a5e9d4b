//! Questions between a member of the previous release and one of today.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, earlier_release, eventually};
use futures_util::future::{join_all, try_join_all};

use super::each_node_has_the_answers_of_both;

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn members_of_both_releases_answer_each_other() -> Result<()> {
    let cluster = Cluster::builder(2).hold_back(1).launch();
    cluster.node(1).use_program(&earlier_release::program()?);
    cluster.node(1).start();
    cluster.ready().await;
    cluster.all_vote().await;
    each_node_has_the_answers_of_both(&cluster).await?;

    for (full, asked) in [(0, 1), (1, 0)] {
        let clients = try_join_all((0..20).map(|_| cluster.node(full).client())).await?;
        let http = cluster.node(asked).http();
        eventually("the other member asks clients to move", SOON, || async {
            let even_out = "GET /nacos/v2/core/loader/smartReloadCluster?loaderFactor=0.2";
            http.call(even_out).await?.with_status(200)?;
            let pushes = join_all(clients.iter().map(|client| client.take_pushes())).await;
            ensure!(
                pushes
                    .iter()
                    .flatten()
                    .any(|push| push.kind == "ConnectResetRequest")
            );
            Ok(())
        })
        .await;
    }
    Ok(())
}
