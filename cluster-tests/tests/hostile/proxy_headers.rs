//! Headers of the PROXY protocol that are malformed, too long or slow.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::{Cluster, attack};
use futures_util::future::try_join_all;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio::time::{sleep, timeout};

use crate::MIB;

const PROXY: &str = "127.0.0.5";
const GOOD: &[u8] = b"PROXY TCP4 192.0.2.1 127.0.0.5 4000 8848\r\n";
const REQUEST: &[u8] = b"GET /nacos/v1/console/health/liveness HTTP/1.0\r\n\r\n";
/// Shorter than the time that any connection has for its first request.
const PATIENCE: Duration = Duration::from_secs(40);

fn version_2(rest: &[u8]) -> Vec<u8> {
    [b"\r\n\r\n\0\r\nQUIT\n", rest].concat()
}

async fn sent_by_proxy(to: SocketAddr, bytes: &[u8]) -> Result<TcpStream> {
    let socket = TcpSocket::new_v4()?;
    socket.bind(SocketAddr::new(PROXY.parse()?, 0))?;
    let mut stream = socket.connect(to).await?;
    stream.write_all(bytes).await?;
    Ok(stream)
}

async fn ends_with(mut stream: impl AsyncReadExt + Unpin, text: &str) -> Result<()> {
    let mut response = String::new();
    timeout(PATIENCE, stream.read_to_string(&mut response)).await??;
    ensure!(response.contains(text), "want {text}: {response:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_malformed_or_slow_header_ends_only_its_connection() -> Result<()> {
    let builder = Cluster::builder(1).flag("--trusted-proxies", PROXY);
    let cluster = builder.flag("--proxy-protocol", "main,grpc").start().await;
    let to = cluster.node(0).grpc_address();
    attack(cluster.node(0), 32 * MIB, async || {
        let earlier = sent_by_proxy(to, GOOD).await?;
        let endless = [version_2(b"\x21\x11\xff\xff"), vec![0; 5_000]].concat();
        let stalled = try_join_all((0..600).map(|n| sent_by_proxy(to, &endless[..1 + 6 * n]))).await?;
        ends_with(sent_by_proxy(to, &endless).await?, "more than 4096 bytes").await?;
        for header in [
            b"PROXY TCP4 192.0.2.256 127.0.0.5 1 1\r\n".to_vec(),
            b"PROXY TCP4 192.0.2.1 127.0.0.5 65536 1\r\n".to_vec(),
            b"PROXY TCP4 192.0.2.1 127.0.0.5 1 1\n".to_vec(),
            b"PROXY TCP6 192.0.2.1 \xff 1 1\r\n".to_vec(),
            [&b"PROXY TCP4 "[..], &[b'1'; 200]].concat(),
            b"\x16\x03\x01".to_vec(),
            version_2(b"\x31\x11\0\0"),
            version_2(b"\x21\x11\0\x01x"),
            version_2(b"\x21\x31\0\x01x"),
            version_2(b"\x21\xff\0\0"),
        ] {
            ends_with(
                sent_by_proxy(to, &[&header, REQUEST].concat()).await?,
                "valid PROXY header",
            )
            .await?;
        }
        ends_with(sent_by_proxy(to, &[GOOD, REQUEST].concat()).await?, "200 OK").await?;

        // Further bytes earn no further time.
        let (reader, mut writer) = sent_by_proxy(to, &endless[..16]).await?.into_split();
        let dripping = tokio::spawn(async move {
            while writer.write_u8(0).await.is_ok() {
                sleep(Duration::from_millis(200)).await;
            }
        });
        ends_with(reader, "not complete").await?;
        dripping.abort();
        try_join_all(
            stalled
                .into_iter()
                .map(|stream| ends_with(stream, "not complete")),
        )
        .await?;
        let (reader, mut writer) = earlier.into_split();
        writer.write_all(REQUEST).await?;
        ends_with(reader, "200 OK").await
    })
    .await
}
