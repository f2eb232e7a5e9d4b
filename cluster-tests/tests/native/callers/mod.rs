//! Who is calling: the busiest callers, and the access log.

mod access_log;
mod busiest;
#[cfg(feature = "all")]
mod cost;
mod disks;

use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::{Printed, rollcall_with};
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Cluster, Node, eventually};
use serde_json::{Value, json};

use crate::api::Api;

const READ: &str = "GET /nacos/v1/cs/configs?group=G&dataId=db.yaml";
const SUBJECT: &str = "public:G:config/db.yaml";
const CONTENT: &str = "password: canary-content";

async fn rollcall(node: &Node, line: &str) -> Result<Printed> {
    rollcall_with(node, TOKEN_FILE, &Vec::from_iter(line.split(' '))).await
}

/// Publishes what [`READ`] reads, and waits until all nodes have it, and all earlier writes.
async fn publish(cluster: &Cluster) {
    cluster
        .node(0)
        .operator()
        .eventually_publish("G", "db.yaml", CONTENT)
        .await;
    for node in cluster.nodes() {
        let http = node.operator();
        eventually("the configuration", SOON, || async {
            http.call(READ).await?.with_status(200)
        })
        .await;
    }
}

/// Sets the switch, and waits until all these nodes have it.
async fn set_level(nodes: &[Node], level: &str) -> Result<()> {
    Api::of(&nodes[0])
        .put("switch?name=accessLog", json!({"value": level}))
        .await?;
    for api in nodes.iter().map(Api::of) {
        eventually("the switch", SOON, || async {
            ensure!(
                api.all("switches")
                    .await?
                    .iter()
                    .any(|it| it["name"] == "accessLog" && it["value"] == level)
            );
            Ok(())
        })
        .await;
    }
    Ok(())
}

/// The files of the access log.
fn files(node: &Node) -> Vec<PathBuf> {
    let inside = |dir: PathBuf| {
        dir.read_dir()
            .into_iter()
            .flatten()
            .flatten()
            .map(|entry| entry.path())
    };
    let all = inside(node.dir().join("data")).flat_map(inside);
    all.filter(|file| file.to_string_lossy().contains("/requests."))
        .collect()
}

/// Waits until the access log has `text`, and returns all its lines.
async fn lines_with(node: &Node, text: &str) -> String {
    eventually(text, SOON, || async {
        let lines: String = files(node)
            .iter()
            .map(std::fs::read_to_string)
            .collect::<Result<_, _>>()?;
        ensure!(lines.contains(text) && lines.ends_with('\n'), "{lines:.2000}");
        Ok(lines)
    })
    .await
}

/// These fields of each item.
fn columns(items: &Value, fields: &[&str]) -> Result<Vec<Value>> {
    let row = |item: &Value| fields.iter().map(|field| item[field].clone()).collect();
    Ok(items.as_array().context("no list")?.iter().map(row).collect())
}
