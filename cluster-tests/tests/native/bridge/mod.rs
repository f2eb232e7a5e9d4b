//! The bridge between real nodes and a fake Nacos.

mod configurations;
mod fake_nacos;
mod preflight;
mod transitions;
mod whole_move;

use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::command_line::{Printed, rollcall};
use cluster_tests::{Cluster, Node, Reply, eventually};
use serde_json::{Value, json};

use self::fake_nacos::{FakeNacos, PASSWORD};
use crate::api::Api;

const GROUP: &str = "DEFAULT_GROUP";
/// Longer than the longest pause between two lists of configurations.
const PATIENCE: Duration = Duration::from_secs(90);

async fn both_sides(n_nodes: usize) -> Result<(FakeNacos, Cluster)> {
    let cluster = Cluster::start(n_nodes).await;
    cluster.all_vote().await;
    Ok((FakeNacos::start().await?, cluster))
}

/// Runs `rollcall bridge start`, with the password in a file as Notepad saves it.
async fn try_start(node: &Node, arguments: &[&str]) -> Result<Printed> {
    std::fs::write(node.dir().join("password"), format!("\u{feff}{PASSWORD}\r\n"))?;
    rollcall(
        node,
        &[
            &[
                "bridge",
                "start",
                "--user",
                "nacos",
                "--password-file",
                "password",
            ],
            arguments,
        ]
        .concat(),
    )
    .await
}

async fn start(node: &Node, nacos: &FakeNacos) -> Result<()> {
    let printed = try_start(node, &[&nacos.url(0)]).await?;
    ensure!(
        printed.code == 0 && printed.output.contains("applications can move"),
        "{printed:?}"
    );
    Ok(())
}

/// Waits for a status with findings of exactly these kinds.
async fn finds(node: &Node, kinds: &[&str]) -> Value {
    eventually("the findings", PATIENCE, || async {
        let status = Api::of(node).get("bridge/status?fresh=true").await?;
        let found = status["findings"].as_array().into_iter().flatten();
        ensure!(
            Value::from_iter(found.map(|it| it["kind"].clone())) == json!(kinds),
            "not {kinds:?}: {status}"
        );
        Ok(status)
    })
    .await
}

fn path_of(data_id: &str) -> String {
    format!("/nacos/v1/cs/configs?group={GROUP}&dataId={data_id}")
}

async fn read(node: &Node, data_id: &str) -> Result<Reply> {
    node.http().call(&format!("GET {}", path_of(data_id))).await
}

async fn publish(node: &Node, data_id: &str, content: &str) -> Result<Reply> {
    node.http()
        .send(node.http().publication(GROUP, data_id, content))
        .await
}

async fn becomes(node: &Node, data_id: &str, content: &str) {
    eventually(content, PATIENCE, || async {
        let reply = read(node, data_id).await?;
        ensure!(reply.text == content, "{reply:?}");
        Ok(())
    })
    .await;
}

async fn metric_becomes(node: &Node, name: &str, value: f64) {
    eventually(name, PATIENCE, || async {
        let found = node.http().metric(name).await?;
        ensure!(found == value, "{found}");
        Ok(())
    })
    .await;
}
