//! Persistent instances change just before or during an outage that disk snapshots outlast.

use std::time::Duration;

use anyhow::Result;
use cluster_tests::command_line::rollcall;
use cluster_tests::{Cluster, Instance, Node, Service};

use super::fake_nacos::{FakeNacos, persistent_row};
use super::outages::{has_copies, restart_all};
use super::{start, weights_here, write_persistent};

const N_INSTANCES: u16 = 12;

/// A bridge with three nodes, and persistent instances in each of these services.
async fn bridged(services: &[&str]) -> Result<(FakeNacos, Cluster)> {
    let (nacos, cluster) = super::both_sides(3).await?;
    for service in services {
        let rows = (1..=N_INSTANCES).map(persistent_row).collect();
        nacos.data().stored.persistent.insert((*service).into(), rows);
    }
    start(cluster.node(0), &nacos).await?;
    has_copies(&cluster, f64::from(N_INSTANCES) * services.len() as f64).await;
    Ok((nacos, cluster))
}

fn listed_from(first: u16) -> Vec<(u64, f64)> {
    (first..=N_INSTANCES).map(|port| (port.into(), 1.0)).collect()
}

/// Changes an ephemeral instance ten times a second, so that each disk snapshot waits for its interval.
async fn keep_busy(node: &Node) -> Result<()> {
    let (client, service) = (node.client().await?, Service::new("busy"));
    for port in (1..1_000).cycle() {
        client
            .register(&service, &Instance::at("127.0.0.1", port))
            .await?;
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    Ok(())
}

/// SF-1
#[tokio::test]
async fn a_crash_of_all_nodes_in_a_busy_registry_undoes_no_acknowledged_write() -> Result<()> {
    let (mut nacos, cluster) = bridged(&["database"]).await?;
    let node = cluster.node(0);
    let writing = async {
        // The snapshots get the instances, and then follow the busy client.
        tokio::time::sleep(Duration::from_millis(2_500)).await;
        write_persistent(node, "POST", 2, "&weight=5").await?;
        write_persistent(node, "DELETE", 1, "").await
    };
    tokio::select! {
        written = writing => written?,
        ended = keep_busy(cluster.node(1)) => ended?,
    }
    cluster.nodes().iter().for_each(Node::kill);
    nacos.kill(0).await;
    nacos.kill(1).await;
    restart_all(&cluster).await;
    let wanted = [vec![(2, 5.0)], listed_from(3)].concat();
    for node in cluster.nodes() {
        assert_eq!(weights_here(node, "database").await?, wanted);
    }
    has_copies(&cluster, wanted.len() as f64).await;
    cluster.equal(super::PATIENCE).await;
    rollcall(node, &["bridge", "finish", "--force"]).await?;
    restart_all(&cluster).await;
    assert_eq!(weights_here(node, "database").await?.len(), wanted.len());
    Ok(())
}

#[cfg(feature = "full")]
mod unwitnessed {
    use anyhow::ensure;
    use cluster_tests::eventually;

    use super::*;
    use crate::bridge::{PATIENCE, all_callers_get};

    /// Enough for each node to own some. The allowance is 10.
    const SERVICES: [&str; 8] = ["a", "b", "c", "d", "e", "f", "g", "h"];

    async fn holds(cluster: &Cluster, n_held: f64) {
        eventually("the held instances", PATIENCE, || async {
            let mut sum = 0.0;
            for node in cluster.nodes() {
                sum += node.http().metric("rollcall_bridge_held_instances").await?;
            }
            ensure!(sum == n_held, "{sum}");
            Ok(())
        })
        .await;
    }

    /// SF-2
    #[tokio::test]
    async fn a_removal_at_nacos_in_an_outage_or_between_two_owners_is_followed() -> Result<()> {
        let (nacos, cluster) = bridged(&SERVICES).await?;
        cluster.nodes().iter().for_each(Node::kill);
        nacos.data().write_persistent("a", 1, None);
        restart_all(&cluster).await;
        all_callers_get(cluster.node(0), &nacos, "a", &listed_from(2)).await;
        holds(&cluster, 0.0).await;

        cluster.node(2).kill();
        for service in SERVICES {
            nacos.data().write_persistent(service, 1, None);
        }
        for service in SERVICES {
            all_callers_get(cluster.node(0), &nacos, service, &listed_from(2)).await;
        }
        Ok(())
    }

    #[tokio::test]
    async fn too_many_removals_in_an_outage_are_all_held_and_the_last_one_stays_so() -> Result<()> {
        let (nacos, cluster) = bridged(&SERVICES).await?;
        let set = |service, port, is_listed: bool| {
            let row = is_listed.then(|| persistent_row(port));
            nacos.data().write_persistent(service, port, row);
        };
        cluster.nodes().iter().for_each(Node::kill);
        for service in SERVICES {
            (1..=2).for_each(|port| set(service, port, false));
        }
        restart_all(&cluster).await;
        holds(&cluster, 16.0).await;
        // Removals that an owner sees are judged later than those that it has found before.
        set("h", N_INSTANCES, false);
        has_copies(&cluster, 95.0).await;

        for service in SERVICES {
            (1..=2).for_each(|port| set(service, port, (service, port) != ("a", 1)));
        }
        holds(&cluster, 1.0).await;
        // The leader compares the copy with all rows at once, so it has then also noted those that have returned.
        set("h", N_INSTANCES, true);
        has_copies(&cluster, 96.0).await;
        cluster.nodes().iter().for_each(Node::kill);
        set("a", 2, false);
        restart_all(&cluster).await;
        // Both are judged together, and the second is no longer held since it has returned.
        let wanted = [vec![(1, 1.0)], listed_from(3)].concat();
        eventually("the hold of the first alone", PATIENCE, || async {
            let listed = weights_here(cluster.node(0), "a").await?;
            ensure!(listed == wanted, "{listed:?}");
            Ok(())
        })
        .await;
        holds(&cluster, 1.0).await;
        Ok(())
    }
}
