//! What `status` says of misconfigured proxies, which the tests play themselves.

use anyhow::{Context, Result, ensure};
use cluster_tests::client::ClientOptions;
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::rollcall;
use cluster_tests::connection::payload;
use cluster_tests::speed::deadline;
use cluster_tests::{Cluster, Connection, Node, eventually};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpSocket;
use tokio::time::timeout;

async fn status_is(node: &Node, is_problem: bool, text: &str) -> Result<()> {
    let printed = rollcall(node, &["status"]).await?.ok()?;
    let begin = if is_problem { "problem: " } else { "note: " };
    ensure!(
        printed
            .lines()
            .any(|line| line.starts_with(begin) && line.contains(text)),
        "{printed}"
    );
    assert_eq!(
        node.http().metric("rollcall_proxy_failing").await?,
        f64::from(is_problem)
    );
    Ok(())
}

/// Sends a header and a request from a loopback address, and waits for the refusal.
async fn send_from(host: u8, node: &Node, header: &[u8]) -> Result<()> {
    let socket = TcpSocket::new_v4()?;
    socket.bind(([127, 0, 0, host], 0).into())?;
    let mut stream = socket.connect(node.http_address()).await?;
    let request = [header, b"GET / HTTP/1.1\r\nHost: node\r\n\r\n"].concat();
    stream.write_all(&request).await?;
    timeout(deadline(SOON), stream.read_u8()).await??;
    Ok(())
}

/// Sets a client up on a new stream, and waits until that has ended.
async fn set_up(connection: &Connection, module: &str) -> Result<()> {
    let mut setup = ClientOptions::default().setup;
    setup["labels"]["module"] = module.into();
    let (sender, mut stream) = connection.stream().await?;
    sender
        .send(payload("ConnectionSetupRequest", &setup))
        .ok()
        .context("the stream has ended")?;
    drop(sender);
    while timeout(deadline(SOON), stream.message()).await??.is_some() {}
    Ok(())
}

#[tokio::test]
async fn shared_and_split_connections_are_named_but_not_early_calls_or_a_repeated_setup() -> Result<()> {
    let cluster = Cluster::builder(1)
        .flag("--trusted-proxies", "127.0.0.0/8")
        .start()
        .await;
    let node = cluster.node(0);
    let connection = Connection::open(node.grpc_address()).await?;
    connection
        .send("ServiceListRequest", &json!({}))
        .await?
        .refused(301)?;
    set_up(&connection, "naming").await?;
    set_up(&connection, "naming").await?;
    assert_eq!(node.http().metric("rollcall_grpc_proxy_faults_total").await?, 0.0);

    set_up(&connection, "config").await?;
    status_is(node, false, "several clients share one connection").await?;
    status_is(node, false, "a proxy or an SDK").await?;
    for _ in 0..2 {
        set_up(&Connection::open(node.grpc_address()).await?, "naming").await?;
    }
    status_is(node, true, "do not use the connection of its stream").await?;
    eventually("the warning", SOON, || async {
        ensure!(node.log().contains("a proxy seems"));
        Ok(())
    })
    .await;
    Ok(())
}

#[tokio::test]
async fn refused_headers_of_one_stranger_are_a_note_and_of_several_a_problem() -> Result<()> {
    let builder = Cluster::builder(1).flag("--trusted-proxies", "127.0.0.5");
    let cluster = builder.flag("--proxy-protocol", "main").start().await;
    let node = cluster.node(0);
    for (host, is_problem) in [(60, false), (60, false), (60, false), (61, true)] {
        send_from(host, node, b"PROXY UNKNOWN\r\n").await?;
        status_is(node, is_problem, &format!("from 127.0.0.{host}")).await?;
    }
    status_is(node, true, "is not in trusted_proxies").await
}

#[tokio::test]
async fn a_header_at_a_port_without_the_proxy_protocol_is_named() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let headers = [&b"PROXY UNKNOWN\r\n"[..], b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0"];
    for (host, header) in (60..).zip(headers) {
        send_from(host, node, header).await?;
        status_is(node, false, &format!("from 127.0.0.{host}")).await?;
    }
    status_is(node, false, "that the port does not expect").await
}
