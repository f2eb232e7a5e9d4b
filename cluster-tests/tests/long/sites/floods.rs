//! All nodes of one site have more than a second of queries waiting. The CPU quotas need root.

use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::Service;
use cluster_tests::flood::Flood;
use cluster_tests::two_sites::{DataCentre, TwoSites};

use super::stage::{NAMESPACE, Stage, step};

/// Longer than lists stay current, and than nodes keep the instances of an unreachable member.
const FLOOD_DURATION: Duration = Duration::from_secs(35);
const QUERY_INTERVAL: Duration = Duration::from_millis(200);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh chaos"]
async fn a_flood_at_either_site_empties_no_remote_list() {
    let sites = step("both sites start", TwoSites::start(&[NAMESPACE], None)).await;
    step("they read each other", sites.link(&[NAMESPACE])).await;
    let mut stage = step("SDKs subscribe", Stage::start(&sites)).await;
    for site in [&sites.west, &sites.east] {
        step(&format!("{} is flooded", site.name), async {
            tokio::select! {
                ended = Box::pin(flood(site, &stage.only_west.service)) => ended,
                failed = is_never_empty(&sites.east, &stage.only_west.service) => failed,
                failed = is_never_empty(&sites.west, &stage.only_east.service) => failed,
            }
        })
        .await;
        step("all lists are complete", stage.nodes_list_everything()).await;
        step(
            "SDKs had no empty list, and still follow",
            stage.return_and_fail_over(),
        )
        .await;
    }
}

async fn flood(site: &DataCentre, service: &Service) -> Result<()> {
    let mut floods = Vec::new();
    for node in site.cluster.nodes() {
        floods.push(Flood::prepare(node, service, Some(&site.token)).await?);
    }
    Flood::run_limited(floods, site.cluster.nodes(), FLOOD_DURATION).await?;
    Ok(())
}

/// Returns only when a node gives an empty list. A busy node may refuse, since callers then keep their caches.
async fn is_never_empty(site: &DataCentre, service: &Service) -> Result<()> {
    let nodes = site.cluster.nodes().iter();
    let clients: Vec<_> = nodes.map(|node| node.http().with_token(&site.token)).collect();
    loop {
        for http in &clients {
            if let Ok(list) = http.list(service).await {
                ensure!(
                    !list.hosts.is_empty(),
                    "{} is empty at {} of {}",
                    service.name,
                    http.base(),
                    site.name
                );
            }
        }
        tokio::time::sleep(QUERY_INTERVAL).await;
    }
}
