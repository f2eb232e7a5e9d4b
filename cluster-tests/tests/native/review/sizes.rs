//! What the proposals of one author may take from others.

use anyhow::{Result, ensure};
use cluster_tests::{Cluster, eventually};
use serde_json::{Value, json};

use super::{PATIENCE, responds, start, user};

const PROPOSAL: &str = "proposal?name=0.txt";

/// A proposal of 100 files with this content.
fn set(content: usize) -> Value {
    let item =
        |number| json!({"name": format!("{number}.txt"), "baseVersion": "0", "content": content.to_string()});
    json!({"items": Vec::from_iter((0..100).map(item))})
}

/// SF-9
#[tokio::test]
async fn one_author_cannot_take_all_open_files() -> Result<()> {
    let (cluster, _) = start(Cluster::builder(1)).await?;
    let ann = user(cluster.node(0), "ann", "r").await?;
    let first = ann.post(PROPOSAL, set(1)).await?;
    ann.post(PROPOSAL, set(2)).await?;
    responds(&ann, &format!("POST {PROPOSAL}"), set(3), 413, "with 200 files").await?;
    let mut revision = set(3);
    revision["replaces"] = first["id"].clone();
    ann.post(PROPOSAL, revision).await?;
    ann.post(PROPOSAL, json!({"content": "hotfix", "baseVersion": "0"}))
        .await?;
    let bob = user(cluster.node(0), "bob", "r").await?;
    bob.post(PROPOSAL, set(1)).await.map(drop)
}

/// SF-8
#[tokio::test]
async fn closed_proposals_are_limited_by_their_size() -> Result<()> {
    let (cluster, _) = start(Cluster::builder(1)).await?;
    let (ann, mut ids) = (user(cluster.node(0), "ann", "r").await?, Vec::new());
    for round in 0..20 {
        let mut body = set(round);
        (body["note"], body["replaces"]) = (json!("说".repeat(1_000)), json!(ids.last()));
        ids.push(ann.post(PROPOSAL, body).await?["id"].clone());
    }
    // Each has 300 KB, so 13 closed ones fit.
    eventually("the oldest ones are gone", PATIENCE, || async {
        let listed = ann.all("proposals?includeClosed=true").await?;
        let listed = Vec::from_iter(listed.iter().map(|proposal| proposal["id"].clone()));
        ensure!(listed == ids[6..], "{listed:?}");
        Ok(())
    })
    .await;
    Ok(())
}
