//! Filters of clusters and patterns of names that cost more than they are worth.

use anyhow::{Context, Result, ensure};
use cluster_tests::{Cluster, Instance, Service, attack};
use futures_util::future::try_join_all;
use reqwest::Method;
use serde_json::{Value, json};

use crate::MIB;
use crate::reading::{READ, Reader, Way};
use crate::writing::Verdict;

/// Body of a request that watches all services of a pattern.
pub(crate) fn watch(pattern: &str) -> Value {
    json!({
        "module": "naming", "namespace": "public", "groupKeyPattern": pattern,
        "receivedGroupKeys": [], "watchType": "WATCH", "initializing": true,
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn half_a_million_clusters_are_refused() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let (reader, provider, service) = (
        Reader::at(node).await?,
        node.client().await?,
        Service::unique("filter"),
    );
    let instances: Vec<Instance> = (1..=200).map(|port| Instance::at("10.30.2.1", port)).collect();
    provider.batch(&service, &instances).await?;
    let filter = "a,".repeat(1 << 19);
    attack(node, 64 * MIB, async || {
        for way in READ {
            let some = (0..4).map(|_| reader.read(*way, &service, &filter));
            for (verdict, _) in try_join_all(some).await.with_context(|| format!("{way:?}"))? {
                verdict.refused().with_context(|| format!("{way:?}"))?;
            }
            provider.batch(&service, &instances[1..]).await?;
        }
        Ok(())
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_filter_without_a_name_is_no_filter() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let (reader, provider, service) = (
        Reader::at(node).await?,
        node.client().await?,
        Service::unique("comma"),
    );
    provider.register(&service, &Instance::at("10.30.2.2", 1)).await?;
    for way in READ {
        // The API for operators takes the name of one cluster.
        if matches!(way, Way::Http(path, _) if path.contains("/admin/")) {
            continue;
        }
        for filter in ["", ",", " , "] {
            let (verdict, n_hosts) = reader.read(*way, &service, filter).await?;
            ensure!(
                verdict == Verdict::Accepted && n_hosts == 1,
                "{way:?} {filter:?}: {verdict:?}, {n_hosts} hosts"
            );
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn a_pattern_of_a_megabyte_is_refused() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let (http, client) = (node.http(), node.client().await?);
    let long = "a*".repeat(1 << 19);
    attack(node, 64 * MIB, async || {
        for path in ["/nacos/v1/ns/catalog/services", "/nacos/v3/admin/ns/service/list"] {
            let params = vec![("serviceNameParam".to_owned(), long.clone())];
            let some = (0..4).map(|_| http.form(Method::GET, path, &params));
            for reply in futures_util::future::join_all(some).await {
                Verdict::of(reply)?.refused().context(path)?;
            }
        }
        let watch = watch(&format!("public>>DEFAULT_GROUP>>{long}"));
        let answer = client.send("NamingFuzzyWatchRequest", &watch).await?;
        ensure!(answer.result_code() != 200, "{answer:?}");
        Ok(())
    })
    .await
}

/// Watched patterns are few, because each new service is compared with all. One client must not take all places.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn patterns_of_one_client_leave_room_for_others() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let (greedy, modest) = (node.client().await?, node.client().await?);
    let mut n_accepted = 0;
    for n in 0..200 {
        let watch = watch(&format!("public>>DEFAULT_GROUP>>greedy-{n}*"));
        let answer = greedy.send("NamingFuzzyWatchRequest", &watch).await?;
        n_accepted += u32::from(answer.result_code() == 200);
    }
    ensure!(n_accepted < 200, "one client watches {n_accepted} patterns");
    let watch = watch("public>>DEFAULT_GROUP>>modest*");
    modest.send("NamingFuzzyWatchRequest", &watch).await?.accepted()?;
    Ok(())
}

/// A pattern with many stars can be tried in countless ways. The search must not try them all.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pattern_with_many_stars_is_searched_quickly() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let (http, provider) = (node.http(), node.client().await?);
    for n in 0..100 {
        let service = Service::new(format!("{}{n}", "a".repeat(200)));
        provider.register(&service, &Instance::at("10.30.2.3", 1)).await?;
    }
    attack(node, 32 * MIB, async || {
        for pattern in ["*a".repeat(60) + "b", "(a+)+$".to_owned(), ".*".repeat(60) + "b"] {
            for path in [
                "/nacos/v1/ns/catalog/services",
                "/nacos/v2/ns/service/list",
                "/nacos/v3/admin/ns/service/list",
            ] {
                let params = vec![
                    ("serviceNameParam".to_owned(), pattern.clone()),
                    ("groupNameParam".to_owned(), pattern.clone()),
                    ("pageNo".to_owned(), "1".to_owned()),
                    ("pageSize".to_owned(), "10".to_owned()),
                ];
                http.query(Method::GET, path, &params).await.context(path)?;
            }
            let watch = watch(&format!("public>>DEFAULT_GROUP>>{pattern}"));
            provider.send("NamingFuzzyWatchRequest", &watch).await?;
        }
        Ok(())
    })
    .await
}
