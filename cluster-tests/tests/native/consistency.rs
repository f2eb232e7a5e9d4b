//! The parameter `consistency` of reads. The reads come from the OpenAPI document of the node, so a new one is checked too.

use anyhow::{Context, Result};
use cluster_tests::Cluster;
use futures_util::future::try_join_all;
use reqwest::Method;
use serde_json::{Value, json};

use crate::api::{Api, OPEN};

/// The method and the path of each read with its required parameters, and its default.
fn reads(document: &Value) -> Result<Vec<(Method, String, String)>> {
    let mut all = Vec::new();
    for (path, operations) in document["paths"].as_object().context("no paths")? {
        for (method, operation) in operations.as_object().context("no operations")? {
            let parameters = operation["parameters"].as_array().context("no parameters")?;
            let Some(own) = parameters.iter().find(|it| it["name"] == "consistency") else {
                assert_ne!(method, "get", "{path} takes no consistency");
                continue;
            };
            let required = parameters.iter().filter(|it| it["required"] == true);
            let query = String::from_iter(required.map(|it| {
                let name = it["name"].as_str().unwrap_or_default();
                format!("{name}={}&", example(name, &it["schema"]))
            }));
            all.push((
                method.to_uppercase().parse()?,
                format!("{}?{query}", path.trim_start_matches("/rollcall/v1/")),
                own["schema"]["default"]
                    .as_str()
                    .context("no default")?
                    .to_owned(),
            ));
        }
    }
    Ok(all)
}

fn example<'a>(name: &str, schema: &'a Value) -> &'a str {
    let listed = [&schema["enum"][0], &schema["oneOf"][0]["const"]];
    let other = if name == "ip" { "127.0.0.1" } else { "1" };
    listed.into_iter().find_map(Value::as_str).unwrap_or(other)
}

#[tokio::test]
async fn without_a_quorum_each_linearizable_read_is_refused_and_local_ones_are_served() -> Result<()> {
    let cluster = Cluster::start(3).await;
    cluster.all_vote().await;
    let api = Api::of(cluster.node(0));
    api.put(
        "configuration?name=c",
        json!({"content": "1", "baseVersion": "0"}),
    )
    .await?;
    let reads = reads(&api.get("openapi.json").await?)?;
    assert!(reads.len() >= 79, "{}", reads.len());
    cluster.node(1).kill();
    cluster.node(2).kill();

    let refusals = reads.iter().map(async |(method, path, default)| {
        let asked = if default == "linearizable" {
            ""
        } else {
            "consistency=linearizable"
        };
        let error = api
            .refused(
                method.clone(),
                &format!("{path}{asked}"),
                None,
                503,
                "unavailable",
            )
            .await?;
        assert_eq!(error["detail"]["code"], "noLeader", "{path}: {error}");
        anyhow::Ok(())
    });
    try_join_all(refusals).await?;
    assert_eq!(api.get("configuration?name=c").await?["content"], "1");
    api.get("configurations/baselines?consistency=local").await?;
    // A read of a missing name catches up before it says so. These name nothing.
    let local = reads
        .iter()
        .filter(|(_, path, default)| default == "local" && path.ends_with('?'));
    let served = local
        .filter(|(_, path, _)| path != "stream?")
        .map(async |(method, path, _)| {
            let reply = api.call(method.clone(), path, None).await?;
            assert_ne!(reply.status, 503, "{path}: {}", reply.text);
            anyhow::Ok(())
        });
    try_join_all(served).await?;
    Ok(())
}

#[tokio::test]
async fn a_linearizable_read_shows_what_another_node_has_just_acknowledged() -> Result<()> {
    let cluster = OPEN.get().await;
    let (path, mut version) = ("configuration?group=consistency&name=c", json!("0"));
    for round in 0..30 {
        let [writer, reader] = [round, round + 1].map(|i| Api::of(cluster.node(i % 3)));
        let body = json!({"content": round.to_string(), "baseVersion": version});
        version = writer.put(path, body).await?["version"].clone();
        assert_eq!(
            reader.get(&format!("{path}&consistency=linearizable")).await?["version"],
            version
        );
    }
    let api = Api::of(cluster.node(0));
    for (method, value) in [(Method::GET, "strong"), (Method::DELETE, "local")] {
        let path = format!("{path}&consistency={value}");
        let error = api.refused(method, &path, None, 400, "invalid").await?;
        assert_eq!(error["field"], "consistency");
    }
    Ok(())
}
