//! The cache of contents also has their JSON form, within its size.

use anyhow::{Result, ensure};
use cluster_tests::{Cluster, Node};
use serde_json::json;

const CACHE_BYTES: usize = 4 << 20;

/// Replaces the content, and reads it in each form. Returns the growth of the cache, in multiples of the content.
async fn n_cached_copies(node: &Node, content: &str) -> Result<f64> {
    let http = node.http();
    let cached_bytes = || http.metric("rollcall_configuration_cache_bytes");
    let before = cached_bytes().await?;
    http.eventually_publish("G", "app", content).await;
    let client = node.client().await?;
    let query = json!({"dataId": "app", "group": "G"});
    for _ in 0..2 {
        ensure!(client.send("ConfigQueryRequest", &query).await?.body["content"] == content);
    }
    let v1 = http.call("GET /nacos/v1/cs/configs?dataId=app&group=G").await?;
    let v2 = http.get_json("/nacos/v2/cs/config?dataId=app&group=G").await?;
    let v3 = http
        .get_json("/nacos/v3/client/cs/config?dataId=app&groupName=G")
        .await?;
    ensure!(v1.text == content);
    ensure!(v2["data"] == content);
    ensure!(v3["data"]["content"] == content);
    Ok(((cached_bytes().await? - before) / content.len() as f64).floor())
}

#[tokio::test]
async fn a_content_is_cached_escaped_unless_it_is_plain_or_long() -> Result<()> {
    let cluster = Cluster::builder(1)
        .flag("--configuration-cache", "4MiB")
        .start()
        .await;
    let node = cluster.node(0);
    let line = "orders.greeting = \"你好\" from C:\\shop\u{1}\r\n";
    for n_bytes in [1_000, 10_000, 100_000] {
        assert_eq!(
            n_cached_copies(node, &line.repeat(n_bytes / line.len())).await?,
            2.0
        );
    }
    assert_eq!(n_cached_copies(node, &"x".repeat(10_000)).await?, 1.0);
    let long = line.repeat(CACHE_BYTES / 32 / line.len() + 1);
    assert_eq!(n_cached_copies(node, &long).await?, 1.0);
    Ok(())
}
