//! What `rollcall bridge start` refuses.

use anyhow::{Result, ensure};
use cluster_tests::command_line::rollcall;
use reqwest::Method;
use serde_json::json;

use super::fake_nacos::{FakeNacos, Fault, PASSWORD};
use super::{GROUP, becomes, both_sides, read, try_start};
use crate::api::{Api, with_logins};

#[cfg(feature = "extended")]
#[tokio::test]
async fn each_obstacle_has_its_error_and_changes_nothing() -> Result<()> {
    let (nacos, cluster) = both_sides(1).await?;
    let (node, url) = (cluster.node(0), nacos.url(0));
    let refuses = async |urls: &[&str], reason: &str| try_start(node, urls).await?.refused(reason);
    node.http().eventually_publish(GROUP, "a", "here").await;
    nacos.data().publish("a", "there");

    rollcall(node, &["bridge", "start", &url])
        .await?
        .refused("Add --user")?;
    refuses(&[&format!("http://{}", node.address())], "is a node of Rollcall").await?;
    refuses(
        &[&format!("http://{}", nacos.closed_address())],
        "does not answer",
    )
    .await?;
    refuses(&["no URL"], "is no address").await?;
    for (body, field) in [
        (
            json!({"nodes": [url], "user": "nacos", "password": "mistyped"}),
            "user",
        ),
        (
            json!({"nodes": [url.replace("//", "//nacos:mistyped@")]}),
            "nodes",
        ),
        (json!({"nodes": [url], "user": "nacos"}), "password"),
        (json!({"nodes": []}), "nodes"),
        (json!({"nodes": vec![&url; 33]}), "nodes"),
        (json!({"nodes": [url], "namespaces": ["a b"]}), "namespaces"),
    ] {
        let error = Api::of(node)
            .refused(Method::POST, "bridge", Some(body), 400, "invalid")
            .await?;
        ensure!(
            error["field"] == field && !error.to_string().contains("mistyped"),
            "{error}"
        );
    }
    nacos.data().version = "2.1.2";
    refuses(&[&url], "2.2 or later").await?;
    nacos.data().version = "2.2.0";
    nacos.data().has_auth = true;
    refuses(&[&url], "--allow-open-access").await?;
    nacos.data().has_auth = false;
    nacos.data().fault = Some(Fault::ShortLists);
    refuses(&[&url], "shorter than its total").await?;
    nacos.data().fault = Some(Fault::Balanced);
    nacos.data().members[1] = nacos.closed_address();
    let both = format!("{url},{}", nacos.url(1));
    for urls in [&both, &url, &both] {
        refuses(&[urls], "not a load balancer").await?;
    }
    // As behind NAT: only the given URLs reach the nodes.
    nacos.data().fault = None;
    refuses(&[&both], "--overwrite").await?;
    rollcall(node, &["bridge", "finish"])
        .await?
        .refused("no bridge runs")?;
    assert_eq!(read(node, "a").await?.text, "here");

    try_start(node, &[&both, "--overwrite", "--no-wait"])
        .await?
        .ok()?;
    becomes(node, "a", "there").await;
    try_start(node, &[&both, "--no-wait"]).await?.ok()?;
    refuses(&[&FakeNacos::start().await?.url(0)], "Finish it first").await?;

    assert_eq!(rollcall(node, &["backup", "saved"]).await?.code, 0);
    let mut texts = vec![node.log(), std::fs::read_to_string(node.dir().join("saved"))?];
    for path in ["audit", "bridge", "bridge/status"] {
        let text = Api::of(node).get(path).await?.to_string();
        ensure!(text.contains(&url), "{path}: {text}");
        texts.push(text);
    }
    ensure!(!texts.concat().contains(PASSWORD) && !texts.concat().contains("mistyped"));
    Ok(())
}

#[tokio::test]
async fn only_administrators_reach_the_bridge() -> Result<()> {
    let node = with_logins().await.node(0);
    let token = node
        .operator()
        .add_user("bridge-writer", &[("public:*:*", "rw")])
        .await?;
    let api = Api::anonymous(node).with_token(&token);
    for path in ["bridge", "bridge/status"] {
        api.refused(Method::GET, path, None, 403, "forbidden").await?;
    }
    for path in ["bridge", "bridge/prune", "bridge/push", "bridge/finish"] {
        api.refused(Method::POST, path, None, 403, "forbidden").await?;
    }
    Ok(())
}
