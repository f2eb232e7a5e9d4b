//! A node on a small volume drops old data, and refuses only what would not fit without them. Needs root, and a mount namespace.

use anyhow::{Result, ensure};
use cluster_tests::command_line::rollcall_with;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Cluster, eventually};
use reqwest::Method;
use serde_json::{Value, json};

use super::volumes::{REFUSAL, on_volumes, reports_drop};
use super::{make_quiet_changes, publish, undo_quiet_changes};
use crate::api::Api;
use crate::cli::shell::PATIENCE;

/// Size of the volume, in MiB.
const VOLUME: u64 = 160;

fn creation(name: &str, size: usize) -> Value {
    json!({"name": name, "baseVersion": "0", "content": "x".repeat(size)})
}

/// DE-14
#[tokio::test]
#[ignore = "run by scripts/test.sh smoke"]
async fn the_history_gives_way_to_publications_and_keeps_what_an_undo_needs() -> Result<()> {
    let (cluster, _volumes) = on_volumes(Cluster::builder(1), VOLUME).await?;
    let node = cluster.node(0);
    make_quiet_changes(node).await?;
    publish(node, 0..800, 100_000).await?;
    undo_quiet_changes(node).await?;
    reports_drop(node, "history").await;
    Ok(())
}

/// SF-9
#[tokio::test]
#[ignore = "run by scripts/test.sh smoke"]
async fn the_contents_of_closed_proposals_give_way_before_the_history() -> Result<()> {
    let (cluster, _volumes) = on_volumes(Cluster::builder(1).with_login(), VOLUME).await?;
    let (node, mut ids) = (cluster.node(0), Vec::new());
    let (api, http) = (Api::of(node), node.operator());
    for text in ["old", "new"] {
        http.eventually_publish("DEFAULT_GROUP", "quiet", text).await;
    }
    for round in 0..12 {
        let items = ["a", "b", "c", "d"].map(|name| creation(name, 900_000 + round));
        let body = json!({"items": items, "replaces": ids.last()});
        ids.push(api.post("proposal?name=a", body).await?["id"].clone());
    }
    let large = http.publication("G", "large", &"x".repeat(100_000));
    http.send(large).await?.with_status(200)?;
    reports_drop(node, "proposals").await;
    let first = format!(
        "proposal?name=a&includeClosed=true&id={}",
        ids[0].as_str().unwrap_or_default()
    );
    api.call(Method::GET, &first, None)
        .await?
        .refused(404, "dropped to make room")?;
    let show = ["config", "proposal", "show", ids[0].as_str().unwrap_or_default()];
    let shown = rollcall_with(node, TOKEN_FILE, &show).await?;
    ensure!(shown.code == 0 && shown.output.contains("replaced"), "{shown:?}");
    ensure!(api.all("proposals?includeClosed=true").await?.len() == 12);
    ensure!(api.all("configuration/versions?name=quiet").await?.len() == 2);
    Ok(())
}

/// SF-9
#[tokio::test]
#[ignore = "run by scripts/test.sh smoke"]
async fn a_tiny_removal_does_not_get_a_large_set_past_the_guard() -> Result<()> {
    let (cluster, volumes) = on_volumes(Cluster::builder(1), 64).await?;
    let (api, http) = (Api::of(cluster.node(0)), cluster.node(0).http());
    http.eventually_publish("DEFAULT_GROUP", "tiny", "x").await;
    let version = api.get("configuration?name=tiny").await?["version"].clone();
    let removal = json!({"name": "tiny", "baseVersion": version, "remove": true});
    // Each counts with 5 MiB. Ten are too many, but leave half of the volume free.
    for number in 0..10 {
        let publication = http.publication("G", &number.to_string(), &"x".repeat(1_100_000));
        http.send(publication).await?;
    }
    eventually("large writes are refused", PATIENCE, || async {
        let reply = http
            .send(http.publication("G", "large", &"x".repeat(1_100_000)))
            .await?;
        reply.refused(503, REFUSAL)
    })
    .await;
    ensure!(volumes[0].used_mebibytes()? < 56);
    let set = json!({"items": [creation("new", 1_000_000), removal]});
    api.call(Method::POST, "changes", Some(set))
        .await?
        .refused(503, REFUSAL)?;
    let set = json!({"items": [creation("new", 1), removal]});
    api.post("changes", set).await.map(drop)
}
