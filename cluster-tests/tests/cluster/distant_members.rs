//! A member whose handshakes take longer than a probe may.

use std::time::Duration;

use anyhow::Result;
use cluster_tests::Cluster;
use cluster_tests::cluster::SOON;

/// DE-16
#[tokio::test]
async fn a_member_behind_a_round_trip_of_250_ms_is_up_and_votes() -> Result<()> {
    let cluster = Cluster::builder(3).proxied().launch();
    for near in [0, 1] {
        cluster
            .links()
            .set_round_trip(near, 2, Duration::from_millis(250));
    }
    cluster.ready().await;
    cluster.node(2).restart();
    cluster.agree_on(&[0, 1, 2], SOON * 3).await;
    cluster.all_vote().await;
    cluster
        .node(2)
        .http()
        .eventually_publish("G", "distant", "1")
        .await;
    Ok(())
}
