//! Floods, garbage and idle connections at the DNS port.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::speed::deadline;
use cluster_tests::{Client, Cluster, Instance, Service, attack, eventually};
use futures_util::future::try_join_all;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream, UdpSocket};
use tokio::time::{Instant, timeout};

use crate::MIB;

const PORT: u16 = 8600;
/// The value of `dns_rate_limit`.
const RATE: usize = 20_000;
/// Asks for the SRV records of `large.nacos`, with room for 4,096 bytes.
const QUERY: &[u8] =
    b"\0\x07\0\0\0\x01\0\0\0\0\0\x01\x05large\x05nacos\0\0\x21\0\x01\0\0\x29\x10\0\0\0\0\0\0\0";
/// The flag `TC`, in the third byte of a message.
const TRUNCATED: u8 = 2;

async fn with_large_service() -> Result<(Cluster, Client, SocketAddr)> {
    let builder = Cluster::builder(1).flag("--dns-port", &PORT.to_string());
    let cluster = builder.flag("--dns-rate-limit", &RATE.to_string()).start().await;
    let client = cluster.node(0).client().await?;
    let many: Vec<_> = (1..=1000).map(|port| Instance::at("10.30.9.1", port)).collect();
    client.batch(&Service::new("large"), &many).await?;
    let address = SocketAddr::new(cluster.node(0).http_address().ip(), PORT);
    Ok((cluster, client, address))
}

fn framed(message: &[u8]) -> Vec<u8> {
    [&(message.len() as u16).to_be_bytes(), message].concat()
}

async fn gets_all_records(stream: &mut TcpStream) -> Result<()> {
    stream.write_all(&framed(QUERY)).await?;
    let mut response = vec![0; timeout(deadline(SOON), stream.read_u16()).await??.into()];
    stream.read_exact(&mut response).await?;
    ensure!(response[6..8] == 1000_u16.to_be_bytes());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_flood_of_queries_and_garbage_is_not_amplified() -> Result<()> {
    let (cluster, _client, address) = with_large_service().await?;
    attack(cluster.node(0), 8 * MIB, async || {
        let (socket, mut rng) = (
            UdpSocket::bind((address.ip(), 0)).await?,
            fastrand::Rng::with_seed(1),
        );
        socket.connect(address).await?;
        let (began, mut buffer) = (Instant::now(), [0; 4096]);
        let (mut n_sent, mut n_received) = (0, 0);
        for _ in 0..1000 {
            let mut garbage = vec![0; rng.usize(..6000)];
            rng.fill(&mut garbage);
            socket.send(&garbage).await?;
            n_sent += socket.send(QUERY).await?;
            // The response to garbage, if there is one, has only a header.
            let mut n_bytes = 12;
            while n_bytes == 12 {
                n_bytes = timeout(deadline(SOON), socket.recv(&mut buffer)).await??;
            }
            ensure!(n_bytes <= 1232 && buffer[..2] == QUERY[..2] && buffer[2] & TRUNCATED != 0);
            n_received += n_bytes;
        }
        let allowed = n_sent + RATE * (began.elapsed().as_secs() as usize + 2);
        ensure!(n_received <= allowed, "{n_received} bytes for {n_sent}");
        gets_all_records(&mut TcpStream::connect(address).await?).await
    })
    .await?;
    let refused = r#"rollcall_above_limit_total{limit="dns_rate_limit"}"#;
    ensure!(cluster.node(0).http().metric(refused).await? > 0.0);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn idle_and_unread_connections_are_bounded_push_out_no_other_client_and_end() -> Result<()> {
    let (cluster, _client, address) = with_large_service().await?;
    let (node, socket) = (cluster.node(0), TcpSocket::new_v4()?);
    socket.bind((address.ip(), 0).into())?;
    let mut innocent = socket.connect(address).await?;
    let n_connections = async || node.http().metric("rollcall_dns_connections").await;
    let _open = attack(node, 24 * MIB, async || {
        let connect = async |_| {
            let socket = TcpSocket::new_v4()?;
            socket.bind(([127, 0, 0, 1], 0).into())?;
            socket.connect(address).await
        };
        let mut open = try_join_all((0..800).map(connect)).await?;
        // The node accepts connections in order, so this response comes after the others are counted.
        let mut last = connect(0).await?;
        gets_all_records(&mut last).await?;
        for (number, stream) in open.iter_mut().rev().take(60).enumerate() {
            let unread = framed(QUERY).repeat(50);
            let _ = stream
                .write_all([&unread[..], &unread[..9], b"\xff\xff"][number % 3])
                .await;
        }
        gets_all_records(&mut innocent).await?;
        eventually("at most 512 connections", Duration::from_secs(5), || async {
            ensure!(n_connections().await? <= 512.0);
            Ok(())
        })
        .await;
        Ok((open, last))
    })
    .await?;
    eventually("the end of all connections", 2 * SOON, || async {
        tokio::time::sleep(Duration::from_millis(250)).await;
        ensure!(n_connections().await? == 0.0);
        Ok(())
    })
    .await;
    Ok(())
}
