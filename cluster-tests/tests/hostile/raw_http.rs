//! Bytes that no client library sends: HTTP/1.1 and HTTP/2 used to make a node work or wait for nothing.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::http::INSTANCE;
use cluster_tests::http2_frames::{PREFACE, frame};
use cluster_tests::speed::deadline;
use cluster_tests::{Cluster, Node, Service, attack};
use futures_util::future::{join_all, try_join_all};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::MIB;

/// Types of HTTP/2 frames.
const HEADERS: u8 = 1;
const RESET: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const CONTINUATION: u8 = 9;

/// Flags of HTTP/2 frames.
const END_STREAM: u8 = 1;
const END_HEADERS: u8 = 4;

/// `POST /Request/request` in HPACK: two entries of the static table, and two literal texts.
const REQUEST: &[u8] = b"\x83\x86\x04\x10/Request/request\x01\x01x";

/// Longest time for which a case waits until a node ends a connection that it should end.
const SOON: Duration = Duration::from_secs(20);

/// Opens an HTTP/2 connection by hand.
async fn open(address: SocketAddr) -> Result<TcpStream> {
    let mut stream = TcpStream::connect(address).await?;
    let mut hello = PREFACE.to_vec();
    hello.extend(frame(SETTINGS, 0, 0, &[]));
    stream.write_all(&hello).await?;
    Ok(stream)
}

/// Sends the same bytes until the node ends the connection, at most `n_times`. Reads and drops all answers. Returns true
/// when the node has ended the connection.
async fn flood(stream: TcpStream, n_times: usize, next: impl Fn(u32) -> Vec<u8>) -> bool {
    let (mut answers, mut requests) = stream.into_split();
    let read = async {
        let mut buffer = vec![0; 1 << 14];
        while matches!(answers.read(&mut buffer).await, Ok(read) if read > 0) {}
    };
    let write = async {
        for n in (1..).take(n_times) {
            if requests.write_all(&next(n)).await.is_err() {
                return;
            }
        }
        // Lets the node read everything.
        std::future::pending::<()>().await;
    };
    let flooded = async {
        tokio::select! {
            () = read => (),
            () = write => (),
        }
    };
    timeout(deadline(SOON), flooded).await.is_ok()
}

/// Sends calls and takes each back at once, at most `n_calls`. Returns true when the node has ended the connection.
async fn flood_of_resets(node: &Node, n_calls: usize) -> Result<bool> {
    let stream = open(node.grpc_address()).await?;
    let call_and_reset = |n: u32| {
        let mut both = frame(HEADERS, END_HEADERS, 2 * n - 1, REQUEST);
        both.extend(frame(RESET, 0, 2 * n - 1, &8_u32.to_be_bytes()));
        both
    };
    Ok(flood(stream, n_calls, call_and_reset).await)
}

/// As [`flood_of_resets`], for the mixed attack.
pub(crate) async fn take_calls_back(node: &Node, n_calls: usize) -> Result<()> {
    flood_of_resets(node, n_calls).await.map(drop)
}

/// Sends a request with a body of this length, except its last byte. The node may close the connection, or stop reading.
pub(crate) async fn unfinished_body(node: &Node, length: usize) -> Result<TcpStream> {
    let head = format!(
        "POST {INSTANCE}?serviceName=slow&ip=10.30.12.1&port=1 HTTP/1.1\r\nHost: x\r\n\
         Content-Type: application/x-www-form-urlencoded\r\nContent-Length: {length}\r\n\r\n"
    );
    let mut stream = TcpStream::connect(node.http_address()).await?;
    stream.write_all(head.as_bytes()).await?;
    stream.write_all(&vec![b'a'; length - 1]).await?;
    Ok(stream)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn calls_that_are_taken_back_at_once_end_the_connection() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    attack(node, 48 * MIB, async || {
        let floods = (0..4).map(|_| flood_of_resets(node, 500_000));
        let ended = try_join_all(floods).await?;
        ensure!(ended.iter().all(|ended| *ended), "the node takes it: {ended:?}");
        Ok(())
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn headers_without_an_end_are_not_collected() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    attack(node, 48 * MIB, async || {
        let floods = (0..4).map(async |_| {
            let stream = open(node.grpc_address()).await?;
            let part = |n: u32| match n {
                1 => frame(HEADERS, END_STREAM, 1, REQUEST),
                // A literal header with a name of one letter and a value of 100.
                _ => frame(
                    CONTINUATION,
                    0,
                    1,
                    &[&b"\x00\x01a\x64"[..], &[b'x'; 100]].concat().repeat(100),
                ),
            };
            anyhow::Ok(flood(stream, 10_000, part).await)
        });
        let ended = try_join_all(floods).await?;
        ensure!(ended.iter().all(|ended| *ended), "the node takes it: {ended:?}");
        Ok(())
    })
    .await
}

/// The answers to pings and settings must not collect when the client reads none of them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn pings_and_settings_without_a_reader_take_no_memory() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    attack(node, 48 * MIB, async || {
        let mut unread = Vec::new();
        for kind in [PING, SETTINGS] {
            let body: &[u8] = if kind == PING { &[7; 8] } else { &[] };
            let some = frame(kind, 0, 0, body).repeat(1_000);
            let mut stream = open(node.grpc_address()).await?;
            stream.write_all(&some).await?;
            for _ in 1..2_000 {
                // Once the flood has begun, a node that no longer reads, or closes, has protected itself.
                match timeout(Duration::from_secs(1), stream.write_all(&some)).await {
                    Ok(Ok(())) => (),
                    _ => break,
                }
            }
            unread.push(stream);
        }
        Ok(())
    })
    .await
}

/// Thousands of requests in one piece, of a client that reads no answer.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn requests_in_a_row_without_a_reader_take_no_memory() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let request = format!("GET {INSTANCE}/list?serviceName=s HTTP/1.1\r\nHost: x\r\n\r\n");
    let some = request.repeat(1_000).into_bytes();
    attack(node, 48 * MIB, async || {
        let floods = (0..20).map(async |_| {
            let mut stream = TcpStream::connect(node.http_address()).await?;
            for _ in 0..50 {
                match timeout(Duration::from_secs(1), stream.write_all(&some)).await {
                    Ok(Ok(())) => (),
                    _ => break,
                }
            }
            anyhow::Ok(stream)
        });
        try_join_all(floods).await.map(drop)
    })
    .await
}

/// Headers are read before anything else, also by paths for probes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn headers_of_megabytes_are_refused() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let one = format!("X-Long: {}\r\n", "x".repeat(8 << 20));
    let many = "X: x\r\n".repeat(1 << 20);
    let line = format!("{}?{}", "/nacos/v1/console/health/liveness", "a".repeat(8 << 20));
    attack(node, 48 * MIB, async || {
        for (path, headers) in [("/", &*one), ("/", &*many), (&*line, "")] {
            let request = format!("GET {path} HTTP/1.1\r\nHost: x\r\n{headers}\r\n");
            let sent = (0..8).map(async |_| {
                let mut stream = TcpStream::connect(node.http_address()).await?;
                // The node may close the connection before it has read everything.
                let _ = timeout(deadline(SOON), stream.write_all(request.as_bytes())).await;
                let mut answer = Vec::new();
                let _ = timeout(deadline(SOON), stream.read_to_end(&mut answer)).await;
                let answer = String::from_utf8_lossy(&answer).into_owned();
                ensure!(
                    answer.is_empty() || answer.starts_with("HTTP/1.1 4"),
                    "headers of {} bytes: {answer}",
                    request.len()
                );
                Ok(())
            });
            try_join_all(sent).await?;
        }
        Ok(())
    })
    .await
}

/// Bodies that are nearly complete, and never end. Each keeps the limit for one request.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn bodies_that_never_end_share_one_budget() -> Result<()> {
    let cluster = Cluster::builder(1).flag("--memory-limit", "256MiB").start().await;
    let node = cluster.node(0);
    attack(node, 192 * MIB, async || {
        let slow = (0..60).map(|_| timeout(Duration::from_secs(3), unfinished_body(node, 9 << 20)));
        let slow = join_all(slow).await;
        // A client that comes while these bodies are open is served.
        let newcomer = timeout(deadline(SOON), node.client())
            .await
            .context("no answer")??;
        newcomer.query(&Service::unique("fast")).await?;
        drop(slow);
        Ok(())
    })
    .await?;
    ensure!(node.peak_memory()? < 256 * MIB, "{} bytes", node.peak_memory()?);
    Ok(())
}
