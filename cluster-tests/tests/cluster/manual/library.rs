//! What the README of `cluster-tests` shows of the library, which tests of other projects may use.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::two_sites::TwoSites;
use cluster_tests::{
    BeatingInstance, Client, Cluster, Instance, LatencyProbe, LinkState, SdkClient, Service, SharedCluster,
    Watch, attack, eventually,
};

/// Stops compiling when one of the further items goes.
#[allow(dead_code)]
async fn further_items(cluster: &Cluster, _: (TwoSites, LatencyProbe, Watch, SdkClient, BeatingInstance)) {
    static SHARED: [SharedCluster; 2] = [SharedCluster::of(3), SharedCluster::while_used(3)];
    let _ = SHARED[1].get().await;
    let _ = Cluster::builder(3)
        .on_host("localhost")
        .proxied()
        .disk(2)
        .in_namespaces(&[]);
    let _ = (Client::connect_with_gzip, SdkClient::patient);
    cluster.links().set_around(2, LinkState::Paused);
    let node = cluster.node(2);
    let _ = node.disk().hang();
    node.freeze();
    node.thaw();
    node.terminate();
    node.restart();
    let _ = attack(node, 1, async || Ok(())).await;
}

#[tokio::test]
async fn the_example_lists_its_instance_and_kills_a_node() -> Result<()> {
    let (cluster, orders) = (Cluster::start(3).await, Service::new("orders"));
    let provider = cluster.node(0).client().await?;
    provider
        .register(&orders, &Instance::at("10.0.0.1", 8080))
        .await?;
    cluster.eventually_listed(&orders, &["10.0.0.1:8080"]).await;
    cluster.node(0).kill();
    eventually("the provider loses its node", SOON, || async {
        ensure!(provider.is_closed());
        Ok(())
    })
    .await;
    Ok(())
}
