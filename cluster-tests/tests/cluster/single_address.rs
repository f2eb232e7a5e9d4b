//! Clients that know only a node which sends them away.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::rollcall;
use cluster_tests::{Cluster, Instance, Service, eventually};

/// OA6-4
#[tokio::test]
async fn a_client_that_dials_again_and_again_is_slowed_down_and_keeps_its_instance() -> Result<()> {
    let cluster = Cluster::start(2).await;
    let (node, service) = (cluster.node(0), Service::new("orders"));
    let client = node.client().await?;
    client.register(&service, &Instance::at("10.47.0.1", 80)).await?;
    rollcall(node, &["drain", "--wait", "0s"]).await?.ok()?;
    let n_delayed = async || node.http().metric("rollcall_refusals_delayed_total").await;
    ensure!(
        node.client().await.is_err() && n_delayed().await? == 0.0,
        "the first refusal is fast"
    );
    eventually("a delayed refusal", SOON, || async {
        for _ in 0..10 {
            ensure!(node.client().await.is_err(), "a drained node takes a client");
        }
        ensure!(n_delayed().await? > 0.0);
        Ok(())
    })
    .await;
    cluster.eventually_listed(&service, &["10.47.0.1:80"]).await;
    Ok(())
}
