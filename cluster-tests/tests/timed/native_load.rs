//! Measures the lists of the native API at a node with 100,000 and with 1,000,000 instances.
//!
//! With `CLUSTER_TESTS_KEEP_LOADED=SECONDS`, the node prints its address after the measurement and stays for that time, so
//! that other tools can measure it.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use cluster_tests::{Client, Cluster, Instance, Node, Service};
use futures_util::future::try_join_all;
use serde_json::{Value, json};

const N_CLIENTS: usize = 20;
/// The instances of the service `large`. All other services have ten.
const LARGE: usize = 10_000;
/// Requests over which the CPU time is averaged, because the system counts it in steps of 10 ms.
const REPETITIONS: u32 = 20;
const PAGE_CPU: Duration = Duration::from_millis(50);
const SEARCH_TIME: Duration = Duration::from_secs(1);

/// Ten instances share each IP address.
fn instance(number: usize) -> Instance {
    let [_, _, _, _, _, a, b, c] = (number as u64 % 100_000).to_be_bytes();
    let port = 8_000 + (number / 100_000) as u16;
    Instance::at(&format!("10.{a}.{b}.{c}"), port).meta("version", &format!("2.{}", number % 7))
}

async fn load(node: &Node, n_instances: usize) -> Result<Vec<Client>> {
    let clients = try_join_all((0..N_CLIENTS).map(|_| node.client())).await?;
    let registering = clients.iter().enumerate().map(|(first, client)| async move {
        for number in (first..(n_instances - LARGE) / 10).step_by(N_CLIENTS) {
            let service = Service::new(format!("service-{number:06}"));
            let instances: Vec<_> = (0..10).map(|at| instance(number * 10 + at)).collect();
            client.batch(&service, &instances).await?;
        }
        let share = (first..LARGE)
            .step_by(N_CLIENTS)
            .map(|at| instance(n_instances - 1 - at));
        client
            .batch(&Service::new("large"), &share.collect::<Vec<_>>())
            .await
    });
    try_join_all(registering).await?;
    Ok(clients)
}

async fn get(node: &Node, path: &str) -> Result<Value> {
    node.operator().get_json(&format!("/rollcall/v1/{path}")).await
}

/// The CPU time of the node for one request.
async fn cpu_time(node: &Node, path: &str) -> Result<Duration> {
    let before = node.cpu_time()?;
    for _ in 0..REPETITIONS {
        get(node, path).await?;
    }
    let time = (node.cpu_time()? - before) / REPETITIONS;
    println!("{time:>10.1?} of CPU time for {path:.70}");
    Ok(time)
}

/// The number of items on all pages, and the time for them.
async fn whole_list(node: &Node, path: &str) -> Result<(usize, Duration)> {
    let (began, mut page) = (Instant::now(), get(node, path).await?);
    let mut n_items = 0;
    loop {
        n_items += page["items"].as_array().context("no items")?.len();
        ensure!(
            page.get("more").is_none_or(|more| *more == json!([])),
            "{path} is cut short"
        );
        let Some(next) = page["next"].as_str() else { break };
        page = get(node, &format!("{path}&cursor={next}")).await?;
    }
    println!("{:>10.1?} for all {n_items} of {path}", began.elapsed());
    Ok((n_items, began.elapsed()))
}

/// The path of the page after nine tenths of a list.
async fn late_page(node: &Node, list: &str, n_items: usize) -> Result<String> {
    let mut cursor = String::new();
    for _ in 0..n_items * 9 / 10_000 {
        let page = get(node, &format!("{list}&limit=1000{cursor}")).await?;
        cursor = format!(
            "&cursor={}",
            page["next"].as_str().context("the list ends early")?
        );
    }
    Ok(format!("{list}{cursor}"))
}

async fn measure(n_instances: usize) -> Result<()> {
    let cluster = Cluster::builder(1).flag("--memory-limit", "4GiB").start().await;
    let node = cluster.node(0);
    let _clients = load(node, n_instances).await?;
    let counts = get(node, "overview?minutes=0").await?["counts"].take();
    ensure!(counts["instances"]["total"] == n_instances, "{counts}");
    println!("{n_instances} instances in {} services", counts["services"]);
    let (services, large) = (
        "services?namespace=public",
        "instances?namespace=public&group=DEFAULT_GROUP&name=large",
    );
    let late = [
        late_page(node, services, n_instances / 10).await?,
        late_page(node, large, LARGE).await?,
    ];
    let mut slow = Vec::new();
    for path in [
        services,
        &late[0],
        "instances",
        large,
        &late[1],
        "overrides",
        "subscribers",
        "clients",
        "overview",
    ] {
        let time = cpu_time(node, path).await?;
        slow.extend((time > PAGE_CPU).then_some(path));
    }
    ensure!(slow.is_empty(), "above {PAGE_CPU:?}: {slow:?}");
    for path in [
        "instances?ip=10.0.1.7",
        "instances?ip=10.0.1.7/32",
        "search?q=10.0.1.7",
    ] {
        let (n_found, time) = whole_list(node, path).await?;
        ensure!(
            n_found == n_instances / 100_000 && time <= SEARCH_TIME,
            "{path} finds {n_found} in {time:?}"
        );
    }
    if let Ok(seconds) = std::env::var("CLUSTER_TESTS_KEEP_LOADED") {
        println!("loaded node: http://{}", node.http_address());
        tokio::time::sleep(Duration::from_secs(seconds.parse()?)).await;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn pages_and_searches_are_fast_among_100_000_instances() -> Result<()> {
    measure(100_000).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn pages_and_searches_are_fast_among_1_000_000_instances() -> Result<()> {
    measure(1_000_000).await
}
