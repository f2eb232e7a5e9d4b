//! Members with so much work waiting that they judge no heartbeats. The CPU quotas need root.

use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::flood::Flood;
use cluster_tests::{Cluster, Instance, Node, Service, eventually};
use futures_util::future::{join_all, try_join_all};
use tokio::time::sleep;

const WAIT: Duration = Duration::from_secs(6);
/// Longer than an instance without heartbeats is listed.
const FLOOD_DURATION: Duration = Duration::from_secs(50);
/// Longer than a member that was swamped leaves its services to others.
const AFTERMATH: Duration = Duration::from_mins(1);
const BEAT_INTERVAL: Duration = Duration::from_secs(5);
const QUERY_INTERVAL: Duration = Duration::from_secs(1);

fn live() -> Instance {
    Instance::at("10.1.0.1", 80)
}

fn dead() -> Instance {
    Instance::at("10.1.0.2", 80)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh chaos"]
async fn live_instances_stay_healthy_and_idle_members_expire_the_dead_ones() -> Result<()> {
    for n_flooded in 1..=3 {
        let cluster = Cluster::start(3).await;
        let services = Vec::from_iter((0..12).map(|n| Service::new(format!("s{n}"))));
        let (nodes, last) = (cluster.nodes(), cluster.node(2).http());
        let mut floods = Vec::new();
        for node in &nodes[..n_flooded] {
            floods.push(Flood::prepare_with_wait(node, &services[0], None, WAIT).await?);
        }
        for service in &services {
            last.register(service, &live()).await?.ok()?;
            last.register(service, &dead()).await?.ok()?;
        }
        for node in nodes {
            eventually("all instances", AFTERMATH, || async {
                for service in &services {
                    node.http().list(service).await?.at(&dead().address())?;
                }
                Ok(())
            })
            .await;
        }
        let beats = services
            .iter()
            .enumerate()
            .map(|(n, service)| beat(nodes, n, service));
        let failure = async {
            let quotas = Flood::run_limited(floods, nodes, FLOOD_DURATION).await?;
            lack_dead_instances(&nodes[n_flooded..], &services).await?;
            drop(quotas);
            sleep(AFTERMATH).await;
            lack_dead_instances(nodes, &services).await
        };
        tokio::select! {
            ended = Box::pin(failure) => ended?,
            failed = try_join_all(nodes.iter().map(|node| keeps_live_instances(node, &services))) => drop(failed?),
            _ = join_all(beats) => {}
        }
    }
    Ok(())
}

/// Sends heartbeats for ever. As an SDK does, it tries the next node after a failure.
async fn beat(nodes: &[Node], first: usize, service: &Service) {
    loop {
        for node in nodes.iter().cycle().skip(first).take(nodes.len()) {
            if node.http().light_beat(service, &live()).await.is_ok() {
                break;
            }
        }
        sleep(BEAT_INTERVAL).await;
    }
}

/// Returns only when the node gives a list without the healthy instance. A busy node may refuse.
async fn keeps_live_instances(node: &Node, services: &[Service]) -> Result<()> {
    let http = node.http();
    loop {
        let lists = join_all(services.iter().map(|service| http.list(service))).await;
        for list in lists.into_iter().flatten() {
            ensure!(
                list.at(&live().address())?.healthy,
                "at {}: {list:?}",
                node.address()
            );
        }
        sleep(QUERY_INTERVAL).await;
    }
}

async fn lack_dead_instances(nodes: &[Node], services: &[Service]) -> Result<()> {
    for node in nodes {
        for service in services {
            let list = node.http().list(service).await?;
            let is_healthy = list.at(&dead().address()).is_ok_and(|found| found.healthy);
            ensure!(!is_healthy, "at {}: {list:?}", node.address());
        }
    }
    Ok(())
}
