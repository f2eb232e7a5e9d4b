//! The bridge between real nodes and a fake Nacos.

mod accidents;
mod configurations;
#[cfg(feature = "all")]
mod cost;
#[cfg(feature = "extended")]
mod crashes;
pub(crate) mod fake_nacos;
#[cfg(feature = "full")]
mod member_faults;
mod operators;
#[cfg(feature = "extended")]
mod outages;
mod preflight;
#[cfg(feature = "all")]
mod previous_release;
mod transitions;
mod way_back;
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

async fn try_start(node: &Node, arguments: &[&str]) -> Result<Printed> {
    with_login(node, "start", arguments).await
}

/// Runs a command of `rollcall bridge`, with the password in a file as Notepad saves it.
async fn with_login(node: &Node, command: &str, arguments: &[&str]) -> Result<Printed> {
    std::fs::write(node.dir().join("password"), format!("\u{feff}{PASSWORD}\r\n"))?;
    rollcall(
        node,
        &[
            &[
                "bridge",
                command,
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

/// Sends a request about a persistent instance of `database`. `more` are further parameters, each after a `&`.
async fn write_persistent(node: &Node, method: &str, port: u16, more: &str) -> Result<()> {
    let path = format!("/nacos/v1/ns/instance?serviceName=database&ephemeral=false&ip=127.0.0.1&port={port}");
    node.http().call(&format!("{method} {path}{more}")).await?.ok()
}

/// The port and the weight of each instance that callers get here.
async fn weights_here(node: &Node, service: &str) -> Result<Vec<(u64, f64)>> {
    let path = format!("/nacos/v1/ns/instance/list?serviceName={service}");
    let list = node.http().get_json(&path).await?;
    Ok(weights(list["hosts"].as_array().map_or(&[], Vec::as_slice)))
}

fn weights(rows: &[Value]) -> Vec<(u64, f64)> {
    let enabled = rows.iter().filter(|row| row["enabled"] == true);
    let mut all = Vec::from_iter(enabled.filter_map(|row| row["port"].as_u64().zip(row["weight"].as_f64())));
    all.sort_by_key(|(port, _)| *port);
    all
}

/// Waits until the callers of both sides get these ports and weights.
async fn all_callers_get(node: &Node, nacos: &FakeNacos, service: &str, wanted: &[(u64, f64)]) {
    eventually(&format!("{wanted:?} on both sides"), PATIENCE, || async {
        let here = weights_here(node, service).await?;
        let there = weights(&nacos.data().rows(service));
        ensure!(
            here == wanted && there == wanted,
            "{here:?} here, {there:?} at Nacos"
        );
        Ok(())
    })
    .await;
}
