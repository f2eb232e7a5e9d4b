//! `rollcall clients --busiest`.

use anyhow::{Context, Result, ensure};
use cluster_tests::{Client, Cluster, Http};
use serde_json::{Value, json};

use super::{READ, SUBJECT, columns, files, publish, rollcall};
use crate::api::Api;

#[cfg(feature = "extended")]
#[tokio::test]
async fn the_loops_stand_out_among_100_clients_behind_one_address() -> Result<()> {
    let cluster = Cluster::start(2).await;
    let node = cluster.node(0);
    publish(&cluster).await;
    let query = json!({"dataId": "db.yaml", "group": "G"});
    let mut clients = Vec::new();
    for number in 0..100 {
        let address = cluster.node(number % 2).grpc_address();
        let client = Client::connect_as(address, &format!("10.0.0.{number}")).await?;
        client.send("ConfigQueryRequest", &query).await?.accepted()?;
        clients.push(client);
    }
    // At each node, the script sends less than the client in a loop.
    for node in cluster.nodes() {
        let script = node.http().with_agent("curl/8.5.0");
        for _ in 0..110 {
            script.call(READ).await?.with_status(200)?;
        }
    }
    for _ in 0..150 {
        clients[7].send("ConfigQueryRequest", &query).await?.accepted()?;
    }
    let stray = Http::from_address(node.http_address(), Some([127, 0, 0, 77].into())).with_agent("Wget/1.21");
    for _ in 0..3 {
        stray
            .call(&READ.replace("db.yaml", "none"))
            .await?
            .with_status(404)?;
    }

    // The harness polls too, as often as the machine makes it, and names no SDK.
    let mut listed: Vec<Value> =
        serde_json::from_str(&rollcall(node, "clients --busiest --json").await?.ok()?)?;
    assert_eq!(listed.len(), 20);
    listed.retain(|caller| caller["sdk"].is_string());
    assert_eq!(
        columns(&json!(listed[..2]), &["requests", "errors", "sdk", "clientIp"])?,
        [
            json!([220, 0, "curl/8.5.0", null]),
            json!([151, 0, "Nacos-Java-Client:v2.5.1", "10.0.0.7"])
        ]
    );
    assert_eq!(
        listed[1]["usual"],
        json!({"call": "ConfigQueryRequest", "subject": SUBJECT, "client": clients[7].id()})
    );
    let api = Api::of(node);
    assert_eq!(
        api.all("clients/busiest?ip=10.0.0.0/24&limit=60").await?.len(),
        100
    );
    let failing = rollcall(node, "clients --busiest --errors --ip 127.0.0.64/26")
        .await?
        .ok()?;
    let first = failing.lines().nth(1).context("no row")?;
    for text in [
        "3 (404)",
        "127.0.0.77",
        "GET /v1/cs/configs",
        "public:G:config/none",
    ] {
        ensure!(first.contains(text), "{failing}");
    }
    ensure!(api.all("clients/busiest?by=errors&text=curl").await?.is_empty());
    ensure!(files(node).is_empty(), "the access log is on by default");

    cluster.node(1).kill();
    let printed = rollcall(node, "clients --busiest curl").await?;
    ensure!(
        printed.code == 2
            && printed.output.contains("110")
            && printed.error.contains(&cluster.node(1).address()),
        "{printed:?}"
    );
    Ok(())
}
