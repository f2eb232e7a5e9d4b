//! A Java program without an SDK finds a service by DNS, and calls it.

use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};
use cluster_tests::{Cluster, Instance, Service, binary};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

const DNS_PORT: &str = "8600";

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn java_calls_a_service_through_its_srv_target() -> Result<()> {
    let cluster = Cluster::builder(1).flag("--dns-port", DNS_PORT).start().await;
    let (ip, client) = (
        cluster.node(0).http_address().ip(),
        cluster.node(0).client().await?,
    );
    let listener = TcpListener::bind((ip, 0)).await?;
    let instance = Instance::at(&ip.to_string(), listener.local_addr()?.port()).cluster("BJ");
    client.register(&Service::new("orders"), &instance).await?;
    let serving = tokio::spawn(async move {
        let (mut stream, mut head) = (listener.accept().await?.0, Vec::new());
        while !head.ends_with(b"\r\n\r\n") && stream.read_buf(&mut head).await? > 0 {}
        stream
            .write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello")
            .await
    });
    let (dir, mut java) = (tempfile::tempdir()?, Command::new("java"));
    java.current_dir(dir.path())
        .arg("-Djdk.net.hosts.file=hosts")
        .arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/clients/CallBySrv.java"))
        .args([
            &format!("{ip}:{DNS_PORT}"),
            "_http._tcp.bj.cluster.of.orders.nacos",
        ]);
    let output = binary::output(java).await?;
    serving.abort();
    ensure!(output.stdout == b"hello\n", "{output:?}");
    Ok(())
}
