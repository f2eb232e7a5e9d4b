//! Readers of other sites that send huge polls, or ask for everything again and again.

use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::speed::SOON;
use cluster_tests::{Cluster, Http, Instance, Reply, Service, attack, eventually};
use futures_util::future::try_join_all;
use reqwest::Method;

use crate::MIB;

const EVERYTHING: &str = r#"{"digests":[]}"#;

async fn poll(http: &Http, body: &str) -> Result<Reply> {
    let request = http.request(Method::POST, "/rollcall/v1/lists?namespace=public");
    http.send(request.body(body.to_owned()).timeout(Duration::from_mins(1)))
        .await
}

/// A node that gives its lists.
async fn sender() -> Cluster {
    let builder = Cluster::builder(1)
        .flag("--orphan-gone", "1s")
        .flag("--orphan-unreachable", "1s");
    let cluster = builder.flag("--orphan-slow-extra", "0s").start().await;
    eventually("lists", SOON, || async {
        let response = poll(&cluster.node(0).http(), EVERYTHING).await?.json()?;
        ensure!(response["buckets"].is_array(), "{response}");
        Ok(())
    })
    .await;
    cluster
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn huge_and_nested_polls_get_a_short_refusal() -> Result<()> {
    let cluster = sender().await;
    let http = cluster.node(0).http();
    let bodies = [
        format!(r#"{{"digests":[{}"0"]}}"#, r#""0","#.repeat(100_000)),
        format!(
            r#"{{"digests":[{}"{}"]}}"#,
            r#""0","#.repeat(1023),
            "f".repeat(50_000)
        ),
        format!(r#"{{"digests":[],"unknown":{}"#, "[".repeat(50_000)),
        format!(r#"{{"digests":[],"from":{}}}"#, u64::MAX),
    ];
    attack(cluster.node(0), 32 * MIB, async || {
        for body in &bodies {
            let reply = poll(&http, body).await?;
            ensure!(
                matches!(reply.status, 400 | 413) && reply.text.len() < 1_000,
                "{body:.40}: {} {:.1000}",
                reply.status,
                reply.text
            );
        }
        Ok(())
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn many_polls_for_everything_delay_no_client() -> Result<()> {
    let cluster = sender().await;
    let node = cluster.node(0);
    let provider = node.client().await?;
    let instances =
        Vec::from_iter((1..=50).map(|port| Instance::at("10.30.11.1", port).meta("a", &"x".repeat(900))));
    for _ in 0..40 {
        provider.batch(&Service::unique("polled"), &instances).await?;
    }
    let http = node.http();
    attack(node, 64 * MIB, async || {
        let polls = (0..64).map(|_| async { poll(&http, EVERYTHING).await.map(|reply| reply.status) });
        let statuses = try_join_all(polls).await?;
        ensure!(
            statuses.contains(&200) && statuses.iter().all(|it| matches!(it, 200 | 503)),
            "{statuses:?}"
        );
        Ok(())
    })
    .await?;
    poll(&http, EVERYTHING).await?.with_status(200).map(drop)
}
