//! Memory and push delay of one node when 200 namespaces borrow the 5,000 services of another one.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Client, Cluster, Instance, Node, Push, Service, Times};
use futures_util::future::try_join_all;

use super::{fall_back, new_namespace};
use crate::api::Api;

const N_RULES: usize = 200;
const N_SERVICES: usize = 5_000;
/// Number of services that one connection registers, or subscribes to.
const SHARE: usize = N_SERVICES / N_RULES;
const N_CHANGES: usize = 10;
/// Far less than one pointer and one name for each of the million borrowed services.
const MAX_MB_OF_RULES: f64 = 16.0;

fn service(namespace: &str, number: usize) -> Service {
    Service::new(format!("service-{number}")).namespace(namespace)
}

fn instances(count: u16) -> Vec<Instance> {
    (1..=count).map(|port| Instance::at("10.0.0.1", port)).collect()
}

fn megabytes(node: &Node) -> Result<f64> {
    Ok(node.resident_memory()? as f64 / 1e6)
}

/// Subscribes to a service with three instances, and takes its first push.
async fn subscribe(caller: &Client, service: &Service) -> Result<()> {
    ensure!(caller.subscribe(service, "").await?.hosts.len() == 3);
    next_list(caller).await?;
    Ok(())
}

/// The next list. A silent client is also asked whether it lives.
async fn next_list(caller: &Client) -> Result<Push> {
    loop {
        let push = caller.next_push(SOON).await?;
        if push.kind != "ClientDetectionRequest" {
            return Ok(push);
        }
    }
}

/// Changes services from `first` on, one at a time, and prints how long the pushes take to the callers in their namespaces.
async fn report_delay(
    title: &str,
    provider: &Client,
    callers: &[(&Client, &str)],
    first: usize,
) -> Result<()> {
    let numbers = first..first + N_CHANGES;
    for number in numbers.clone() {
        for (caller, namespace) in callers {
            subscribe(caller, &service(namespace, number)).await?;
        }
    }
    // Changes are held back from new subscriptions.
    tokio::time::sleep(Duration::from_secs(1)).await;
    let mut delays = Times::default();
    for number in numbers {
        let began = Instant::now();
        provider
            .register(&service("dev", number), &Instance::at("10.0.0.2", 80))
            .await?;
        let pushes = try_join_all(callers.iter().map(|(caller, _)| next_list(caller))).await?;
        for push in pushes {
            ensure!(push.list()?.hosts.len() == 4);
            delays.note(push.at.into_std() - began);
        }
    }
    let [median, high] = [0.5, 0.99].map(|share| delays.quantile(share).unwrap_or_default());
    println!("push delay, {title}: median {median:.2?}, 99 % {high:.2?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn the_memory_of_rules_does_not_grow_with_the_services_that_they_lend() -> Result<()> {
    let cluster = Cluster::start(1).await;
    cluster.all_vote().await;
    let node = cluster.node(0);
    let api = Api::of(node);
    let provider = node.client().await?;
    let mut teams = Vec::new();
    for team in 0..N_RULES {
        let client = node.client().await?;
        let register = async |number: usize| client.batch(&service("dev", number), &instances(3)).await;
        try_join_all((team * SHARE..(team + 1) * SHARE).map(register)).await?;
        teams.push((client, new_namespace(&api, "feature").await?));
    }
    let direct: Vec<_> = teams.iter().map(|(client, _)| (client, "dev")).collect();
    let borrowing: Vec<_> = teams.iter().map(|(client, id)| (client, id.as_str())).collect();
    report_delay("no rules, 1 subscriber", &provider, &direct[..1], 0).await?;
    report_delay("no rules, 200 subscribers", &provider, &direct, N_CHANGES).await?;

    let without_rules = megabytes(node)?;
    for (_, namespace) in &teams {
        fall_back(&api, namespace, "dev").await?;
    }
    let with_rules = megabytes(node)?;
    // The services before these are for the changes.
    let mut unchanged = (4 * N_CHANGES..N_SERVICES).cycle();
    for (client, namespace) in &teams {
        let follow = async |number: usize| client.subscribe(&service(namespace, number), "").await;
        for list in try_join_all(unchanged.by_ref().take(SHARE).map(follow)).await? {
            ensure!(list.hosts.len() == 3);
            next_list(client).await?;
        }
    }
    let n_views = node.http().metric("rollcall_fallback_views").await?;
    println!(
        "resident memory: {without_rules:.1} MB without rules, {with_rules:.1} MB with {N_RULES}, \
         {:.1} MB with subscribers of {n_views} borrowed lists",
        megabytes(node)?
    );
    report_delay(
        "borrowed by 1 namespace",
        &provider,
        &borrowing[..1],
        2 * N_CHANGES,
    )
    .await?;
    report_delay("borrowed by 200 namespaces", &provider, &borrowing, 3 * N_CHANGES).await?;
    assert_eq!(n_views, N_SERVICES as f64);
    ensure!(with_rules - without_rules < MAX_MB_OF_RULES);
    Ok(())
}
