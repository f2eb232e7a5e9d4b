//! `--port 0`: a node for the tests of other programs.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use anyhow::{Context, Result, ensure};
use cluster_tests::{Client, Http, Instance, Service};
use serde_json::Value;

use super::shell::{Job, Shell};

/// The line of a node whose log goes nowhere.
async fn announcement(node: &Job) -> Result<Value> {
    node.prints("\n").await?;
    Ok(serde_json::from_str(&node.output())?)
}

#[tokio::test]
async fn nodes_that_start_at_once_serve_on_ports_of_their_own_and_write_no_file() -> Result<()> {
    let shell = Shell::new()?;
    let start = |_| shell.start("rollcall --port 0 --data-dir none --worker-threads 1 2>/dev/null");
    let (nodes, mut ports) = ((0..12).map(start).collect::<Result<Vec<_>>>()?, BTreeSet::new());
    for node in &nodes {
        let line = announcement(node).await?;
        let address: SocketAddr = line["address"].as_str().context("no address")?.parse()?;
        let grpc = SocketAddr::new(address.ip(), address.port() + 1000);
        ensure!(
            line["port"] == address.port() && line["grpcPort"] == grpc.port(),
            "{line}"
        );
        ensure!(line["url"] == format!("http://{address}/nacos"), "{line}");
        ensure!(
            ports.insert(address.port()) && ports.insert(grpc.port()),
            "{line}"
        );
        // Without any wait or repetition.
        let (client, service) = (Client::connect(grpc).await?, Service::new("orders"));
        let instance = Instance::at("10.28.0.1", address.port());
        client.register(&service, &instance).await?;
        Http::new(address)
            .list(&service)
            .await?
            .expect(&[instance.address()])?;
    }
    ensure!(!shell.home().join("data").exists());
    Ok(())
}

#[tokio::test]
async fn with_a_directory_it_takes_a_configuration_at_once() -> Result<()> {
    let shell = Shell::new()?;
    let node = shell.start("rollcall --port 0 --data-dir scratch 2>/dev/null")?;
    let address = announcement(&node).await?["address"]
        .as_str()
        .context("no address")?
        .parse()?;
    let http = Http::new(address);
    http.send(http.publication("G", "a", "1"))
        .await?
        .with_status(200)?;
    Ok(())
}

#[tokio::test]
async fn members_and_commands_need_a_real_port() -> Result<()> {
    let shell = Shell::new()?;
    shell
        .fails(
            "rollcall --port 0 --advertise 127.0.0.1:1 --members 127.0.0.1:1,127.0.0.2:1",
            64,
            "0 is only for a single node",
        )
        .await?;
    shell
        .fails("rollcall services --port 0", 64, "port 0 names no node")
        .await
}
