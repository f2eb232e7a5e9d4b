//! The memory that a million addresses take, and the time for a summary of a full access log.

use std::net::Ipv4Addr;
use std::time::Instant;

use anyhow::{Result, ensure};
use cluster_tests::{Cluster, Node};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::{READ, files, lines_with, publish, set_level};
use crate::api::Api;

const SCRIPT: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 77);

/// Sends a pipelined request for each address, as a proxy.
async fn call_from(node: &Node, addresses: impl Iterator<Item = Ipv4Addr>) -> Result<()> {
    let request =
        |ip, more| format!("{READ} HTTP/1.1\r\nHost: localhost\r\nX-Forwarded-For: {ip}\r\n{more}\r\n");
    let mut requests: String = addresses.map(|ip| request(ip, "")).collect();
    requests += &request(SCRIPT, "Connection: close\r\n");
    let (mut reader, mut writer) = TcpStream::connect(node.http_address()).await?.into_split();
    let mut responses = String::new();
    tokio::try_join!(
        writer.write_all(requests.as_bytes()),
        reader.read_to_string(&mut responses)
    )?;
    ensure!(
        responses.matches("200 OK").count() == requests.matches("GET").count(),
        "{responses:.500}"
    );
    Ok(())
}

#[tokio::test]
#[ignore = "run by scripts/test.sh soak"]
async fn a_million_addresses_take_at_most_8_mib_and_hide_no_loop() -> Result<()> {
    let builder = Cluster::builder(1).flag("--trusted-proxies", "127.0.0.0/8");
    let cluster = builder.flag("--busy-after", "0s").start().await;
    let node = cluster.node(0);
    publish(&cluster).await;
    for _ in 0..20 {
        call_from(node, std::iter::repeat_n(Ipv4Addr::new(192, 0, 2, 1), 500)).await?;
    }
    let before = node.resident_memory()?;
    for first in (0..1_000_000).step_by(500) {
        call_from(
            node,
            (first..first + 500).map(|n| Ipv4Addr::from_bits((10 << 24) + n)),
        )
        .await?;
    }
    let growth = node.resident_memory()?.saturating_sub(before);
    let found = Api::of(node).get(&format!("clients/busiest?ip={SCRIPT}")).await?;
    let n_counted = found["items"][0]["requests"].as_u64().unwrap_or_default();
    println!(
        "a million addresses: {} KiB; {n_counted} of the 2020 requests of the loop",
        growth >> 10
    );
    ensure!(node.http().metric("rollcall_callers_evicted_total").await? > 990_000.0);
    ensure!(growth <= 8 << 20 && n_counted > 1_000);
    Ok(())
}

#[tokio::test]
#[ignore = "run by scripts/test.sh soak"]
async fn a_member_sums_up_a_full_log_in_time() -> Result<()> {
    let cluster = Cluster::start(2).await;
    let node = cluster.node(1);
    publish(&cluster).await;
    set_level(cluster.nodes(), "configurations").await?;
    node.http().call(READ).await?;
    let lines = lines_with(node, "db.yaml").await;
    let line = lines.split_inclusive('\n').next_back().unwrap_or_default();
    let n_lines = (256 << 20) / line.len();
    std::fs::write(files(node)[0].with_extension("1.jsonl"), line.repeat(n_lines - 1))?;
    let began = Instant::now();
    let summary = Api::of(cluster.node(0)).get("access-log?who=anonymous").await?;
    println!("a summary of {n_lines} lines: {:?}", began.elapsed());
    ensure!(summary["requests"][0]["count"] == n_lines, "{summary}");
    Ok(())
}
