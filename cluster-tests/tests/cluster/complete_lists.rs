//! Lists stay complete when a node restarts, crashes or hangs. No client races a timer here, so these tests hold on a slow
//! machine. `failover` has the same faults with many clients and the default timers.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::wait::subscriptions_settled;
use cluster_tests::{Instance, Node, SdkClient, Service, always, eventually};

use crate::failover::with_long_grace;

/// Time for which a client stays away after its node counts as down.
const RECONNECT_DELAY: Duration = Duration::from_secs(2);

#[derive(Clone, Copy)]
enum Outage {
    Restart,
    Crash,
    Hang,
}

#[tokio::test]
async fn lists_stay_complete_when_a_node_restarts() -> Result<()> {
    lists_stay_complete(Outage::Restart).await
}

#[tokio::test]
async fn lists_stay_complete_when_a_node_crashes() -> Result<()> {
    lists_stay_complete(Outage::Crash).await
}

#[tokio::test]
async fn lists_stay_complete_when_a_node_hangs() -> Result<()> {
    lists_stay_complete(Outage::Hang).await
}

async fn lists_stay_complete(outage: Outage) -> Result<()> {
    let cluster = with_long_grace().await;
    let failing = cluster.node(0);
    let survivors = &cluster.nodes()[1..];
    let service = cluster.service_owned_by(0, "complete").await?;
    let over_grpc = Instance::at("10.9.1.1", 80);
    let over_http = Instance::at("10.9.1.2", 80).patient();
    let addresses = [over_grpc.address(), over_http.address()];
    let provider = failing.client().await?;
    provider.register(&service, &over_grpc).await?;
    failing.http().register(&service, &over_http).await?.ok()?;
    cluster.eventually_listed(&service, &addresses).await;
    let subscriber = SdkClient::patient(vec![cluster.node(2).grpc_address()], 0).await;
    subscriber.subscribe(&service).await?;
    subscriptions_settled().await;

    match outage {
        Outage::Restart => {
            failing.terminate();
            ensure!(failing.wait_exit(2 * SOON).await.success());
        }
        Outage::Crash => failing.kill(),
        Outage::Hang => failing.freeze(),
    }
    counts_as_down(failing, survivors).await;
    always("the lists are complete", RECONNECT_DELAY, || {
        next_lists_are(survivors, &service, &addresses)
    })
    .await;
    let reconnected = cluster.node(1).client().await?;
    reconnected.register(&service, &over_grpc).await?;

    match outage {
        Outage::Restart | Outage::Crash => failing.start(),
        Outage::Hang => failing.thaw(),
    }
    next_lists_are(cluster.nodes(), &service, &addresses).await?;
    cluster.ready().await;

    // Once the subscriber has this change, it has had every earlier push.
    let added = Instance::at("10.9.1.3", 80).patient();
    cluster.node(1).http().register(&service, &added).await?.ok()?;
    let all = [over_grpc.address(), over_http.address(), added.address()];
    cluster.eventually_listed(&service, &all).await;
    eventually("the subscriber has the change", SOON, || async {
        subscriber.latest(&service).context("no list")?.expect(&all)
    })
    .await;
    let lost = subscriber.lost();
    ensure!(lost.is_empty(), "the subscriber got lists without {lost:?}");
    Ok(())
}

async fn counts_as_down(failed: &Node, survivors: &[Node]) {
    let address = failed.address();
    for node in survivors {
        let http = node.http();
        eventually("the node counts as down", SOON, || async {
            let members = http.state().await?.members;
            ensure!(
                members.iter().any(|m| m.address == address && m.state == "DOWN"),
                "{members:?}"
            );
            Ok(())
        })
        .await;
    }
}

/// A node may refuse queries while it starts or wakes up, but its first list must be complete.
async fn next_lists_are(nodes: &[Node], service: &Service, addresses: &[String]) -> Result<()> {
    for node in nodes {
        let http = node.http();
        let list = eventually("the node returns a list", SOON, || http.list(service)).await;
        list.expect(addresses).with_context(|| node.address())?;
    }
    Ok(())
}
