//! The headers that operators give to an HTTP health check.

use anyhow::Result;
use cluster_tests::cluster::SOON;
use cluster_tests::speed::deadline;
use cluster_tests::{Cluster, Service};
use reqwest::Method;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::net::TcpListener;
use tokio::time::timeout;

/// The value of `X-Env` in the first request that has one.
async fn received_value(provider: TcpListener) -> Result<String> {
    loop {
        let mut lines = BufReader::new(provider.accept().await?.0).lines();
        while let Some(line) = lines.next_line().await? {
            if let Some(value) = line.strip_prefix("x-env: ") {
                return Ok(value.to_owned());
            }
        }
    }
}

#[tokio::test]
async fn a_health_check_sends_a_header_that_is_not_ascii() -> Result<()> {
    let cluster = Cluster::start(1).await;
    cluster.all_vote().await;
    let http = cluster.node(0).http();
    http.create_service(&Service::new("db"), false).await?;
    let fields = [
        ("serviceName", "db"),
        ("clusterName", "DEFAULT"),
        ("checkPort", "80"),
        ("useInstancePort4Check", "true"),
        (
            "healthChecker",
            r#"{"type":"HTTP","path":"/up","headers":"X-Env:生产"}"#,
        ),
    ];
    http.send(http.request(Method::PUT, "/nacos/v1/ns/cluster").query(&fields))
        .await?
        .ok()?;
    let provider = TcpListener::bind("127.0.0.1:0").await?;
    let port = provider.local_addr()?.port();
    let registration =
        format!("POST /nacos/v1/ns/instance?serviceName=db&ip=127.0.0.1&port={port}&ephemeral=false");
    http.call(&registration).await?.ok()?;
    assert_eq!(
        timeout(deadline(2 * SOON), received_value(provider)).await??,
        "生产"
    );
    Ok(())
}
