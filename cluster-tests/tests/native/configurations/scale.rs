//! Measures pages, searches and comparisons with 100,000 configurations.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use cluster_tests::{Cluster, Node};
use reqwest::Method;

use super::publish;
use super::transfer::zip;
use crate::api::Api;

/// Configurations of 1 KiB in each import.
const BATCH: usize = 5_000;

/// Imports the batches with these numbers into both namespaces. Each thousandth content differs.
async fn fill(api: &Api, batches: std::ops::Range<usize>) -> Result<()> {
    let filler: String = (0..40)
        .map(|n| format!("key{n}: a-value-of-some-size\n"))
        .collect();
    for (batch, namespace) in batches.flat_map(|batch| [(batch, "left"), (batch, "right")]) {
        let files = (batch * BATCH..(batch + 1) * BATCH).map(|n| {
            let host = if n % 1_000 == 0 { namespace } else { "same" };
            (
                format!("G/service-{n:06}.yaml"),
                format!("{filler}host: redis-{host}\n"),
            )
        });
        let request = api.request(
            Method::POST,
            &format!("configurations/import?namespace={namespace}"),
        );
        request
            .body(zip(files)?)
            .timeout(Duration::from_mins(10))
            .send()
            .await?
            .error_for_status()?;
    }
    Ok(())
}

/// Prints what the pages of a list take, at most `most` of them. Returns the number of items, and the mean time of a page.
async fn measure(node: &Node, path: &str, most: u32) -> Result<(usize, Duration)> {
    let (api, began, cpu) = (Api::of(node), Instant::now(), node.cpu_time()?);
    let (mut cursor, mut n_pages, mut n_items, mut longest) = (Some(String::new()), 0, 0, Duration::ZERO);
    while let Some(after) = cursor.filter(|_| n_pages < most) {
        let asked = Instant::now();
        let page = api.get(&format!("{path}{after}")).await?;
        longest = longest.max(asked.elapsed());
        n_pages += 1;
        n_items += page["items"].as_array().map_or(0, Vec::len);
        cursor = page["next"].as_str().map(|next| format!("&cursor={next}"));
    }
    let (all, cpu) = (began.elapsed(), node.cpu_time()? - cpu);
    println!(
        "{path}: {n_items} items on {n_pages} pages in {all:.1?}, the longest {longest:.1?}, {:.1?} of CPU a page",
        cpu / n_pages
    );
    Ok((n_items, all / n_pages))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn pages_and_searches_with_100_000_configurations() -> Result<()> {
    let cluster = Cluster::start(1).await;
    cluster.all_vote().await;
    let (node, api) = (cluster.node(0), Api::of(cluster.node(0)));
    for namespace in ["left", "right"] {
        publish(&api, &format!("namespace={namespace}&name=first"), "x", "0").await?;
    }
    for batches in [0..1, 1..10] {
        let n_different = batches.end * BATCH / 1_000;
        println!("with {} configurations:", batches.end * BATCH * 2);
        fill(&api, batches).await?;
        let (_, page) = measure(node, "configurations?namespace=right", 50).await?;
        ensure!(page < Duration::from_millis(50), "a page takes {page:?}");
        for (path, expected) in [
            ("configurations?text=service-000777", 2),
            ("configurations?content=redis-left", n_different),
            ("configurations?removed=true", 0),
            ("compare?namespace=left&otherNamespace=right", n_different),
        ] {
            let (n_items, page) = measure(node, path, u32::MAX).await?;
            ensure!(
                n_items == expected && page < Duration::from_millis(300),
                "{n_items} items, {page:?} a page"
            );
        }
    }
    Ok(())
}

#[tokio::test]
#[ignore = "run by scripts/test.sh soak"]
async fn the_history_of_a_key_over_100_versions_of_30_kb() -> Result<()> {
    let cluster = Cluster::start(1).await;
    cluster.all_vote().await;
    let (node, api) = (cluster.node(0), Api::of(cluster.node(0)));
    let block = |n| {
        format!(
            "  partner{n:03}:\n    url: http://partner{n:03}.example/api\n    pool:\n      timeout: 3000\n      retries: 3\n"
        )
    };
    let (blocks, mut version) = (String::from_iter((0..304).map(block)), "0".to_owned());
    ensure!(blocks.len() >= 30_000);
    for n in 0..100 {
        let content = format!("clients:\n{blocks}  own:\n    timeout: {n}\n");
        version = publish(&api, "name=a.yaml", &content, &version).await?;
    }
    let began = Instant::now();
    let (n_items, _) = measure(
        node,
        "configuration/key-history?name=a.yaml&key=clients.own.timeout",
        u32::MAX,
    )
    .await?;
    ensure!(n_items == 100, "{n_items} versions");
    ensure!(
        began.elapsed() <= Duration::from_secs(1),
        "it took {:?}",
        began.elapsed()
    );
    Ok(())
}

#[tokio::test]
#[ignore = "run by scripts/test.sh soak"]
async fn the_history_of_a_key_over_a_hundred_versions_of_30_kb() -> Result<()> {
    let cluster = Cluster::start(1).await;
    cluster.all_vote().await;
    let (api, mut version) = (Api::of(cluster.node(0)), "0".to_owned());
    for round in 0..100 {
        // Each version puts a route in front, and changes the last one.
        let route = |n| {
            format!(
                "- id: route-{n:03}\n  uri: lb://service-{n:03}\n  predicates:\n  - Path=/api/{n:03}/**\n  order: 1\n"
            )
        };
        let routes = String::from_iter((0..310 + round).rev().map(route));
        version = publish(
            &api,
            "name=a.yaml",
            &format!("routes:\n{routes}  timeout: {round}\n"),
            &version,
        )
        .await?;
    }
    let began = Instant::now();
    let history = api
        .all("configuration/key-history?name=a.yaml&key=routes[408].timeout")
        .await?;
    println!("the history of a key took {:?}", began.elapsed());
    ensure!(history.len() == 100 && history.iter().all(|version| version["keyCount"] == 1));
    cluster_tests::speed::ensure_within("the history", began.elapsed(), Duration::from_secs(1))
}
