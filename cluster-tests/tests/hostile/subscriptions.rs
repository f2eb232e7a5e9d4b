//! Subscriptions and instances in numbers that no application needs.

use anyhow::{Result, ensure};
use cluster_tests::{Cluster, Instance, Service, attack, unique};
use futures_util::future::try_join_all;
use tokio::time::Instant as Clock;

use crate::MIB;

/// The cost of a subscription must not grow with the number of those before it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn the_last_of_thousands_of_subscriptions_costs_as_much_as_the_first() -> Result<()> {
    const N_ROUNDS: usize = 300;
    const N_AT_ONCE: usize = 100;
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let (client, stem) = (node.client().await?, unique("many"));
    attack(node, 96 * MIB, async || {
        let mut times = Vec::new();
        for round in 0..N_ROUNDS {
            let began = Clock::now();
            let some = (0..N_AT_ONCE).map(async |n| {
                let service = Service::new(format!("{stem}-{round}-{n}"));
                // A quota may refuse later ones.
                client.subscribe(&service, "").await.ok()
            });
            futures_util::future::join_all(some).await;
            client.take_pushes().await;
            times.push(began.elapsed());
        }
        let tenth = N_ROUNDS / 10;
        let first = times[..tenth].iter().min().copied().unwrap_or_default();
        let last = times[N_ROUNDS - tenth..]
            .iter()
            .min()
            .copied()
            .unwrap_or_default();
        ensure!(
            last < 4 * first,
            "the first hundred took {first:?}, the last {last:?}"
        );
        Ok(())
    })
    .await
}

/// Many services of one client, each with a change: the node must not look at all for each.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn thousands_of_services_of_one_client_hinder_nobody() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let (client, stem) = (node.client().await?, unique("wide"));
    attack(node, 64 * MIB, async || {
        for round in 0..50_u16 {
            let some = (0..100_u16).map(async |n| {
                let service = Service::new(format!("{stem}-{round}-{n}"));
                client
                    .instance_request(
                        "registerInstance",
                        &service,
                        Instance::at("10.30.6.1", n + 1).to_json(),
                    )
                    .await
            });
            try_join_all(some).await?;
        }
        drop(client);
        Ok(())
    })
    .await
}
