//! Strangers on the port for members. They do not know the secret of the cluster.

use anyhow::{Context, Result};
use cluster_tests::connection::SilentStream;
use cluster_tests::wait::PAUSE;
use cluster_tests::{Cluster, Connection, Node, attack};
use futures_util::future::{join_all, try_join_all};
use tokio::net::TcpStream;
use tokio::time::sleep;

use crate::MIB;

/// Path of the stream between two members.
const LINK: &str = "/rollcall.distro.v1.Distro/Link";

/// Keeps `n_streams` silent streams open at a peer port, and opens others for those that the node ends.
pub(crate) async fn occupy(node: &Node, n_streams: usize) -> Result<()> {
    let connection = Connection::open(node.peer_address()).await?;
    let mut streams = Vec::new();
    loop {
        streams.retain(|stream: &SilentStream| !stream.is_closed());
        while streams.len() < n_streams && !connection.is_closed() {
            streams.push(connection.silent_stream(LINK).await?);
        }
        if connection.is_closed() {
            // Begins again, as a stubborn attacker does.
            return Box::pin(occupy(node, n_streams)).await;
        }
        sleep(PAUSE).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn silent_streams_keep_no_member_out() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let silent = (0..200).map(|n| TcpStream::connect(cluster.node(n % 2).peer_address()));
    let _silent = try_join_all(silent).await?;
    attack(cluster.node(0), 32 * MIB, async || {
        let strangers = async {
            let places = [0, 0, 1, 1].map(|n| occupy(cluster.node(n), 40));
            try_join_all(places).await.map(drop)
        };
        let restart = async {
            cluster.node(2).restart();
            cluster.ready().await;
        };
        tokio::select! {
            ended = strangers => ended.context("the attack ended too early"),
            () = restart => Ok(()),
        }
    })
    .await
}

/// A message before the proof is small. A stranger must not make the node keep or inflate megabytes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn large_messages_before_the_proof_are_refused() -> Result<()> {
    let cluster = Cluster::start(2).await;
    let node = cluster.node(0);
    let message = envelope(&vec![0; 15 << 20]);
    let client = reqwest::Client::builder()
        .no_proxy()
        .http2_prior_knowledge()
        .build()?;
    let url = format!("http://{}{LINK}", node.peer_address());
    attack(node, 48 * MIB, async || {
        let send = || {
            let request = client
                .post(&url)
                .header("content-type", "application/grpc")
                .header("te", "trailers")
                .body(message.clone());
            async { request.send().await?.bytes().await }
        };
        // Any end is good.
        join_all((0..16).map(|_| send())).await;
        Ok(())
    })
    .await
}

/// A gRPC message with an envelope around these bytes.
fn envelope(body: &[u8]) -> Vec<u8> {
    let mut message = vec![0x0a];
    let mut left = body.len();
    while left >= 0x80 {
        message.push((left & 0x7f) as u8 | 0x80);
        left >>= 7;
    }
    message.push((left & 0x7f) as u8);
    message.extend(body);
    let length = u32::try_from(message.len()).unwrap_or(u32::MAX);
    let mut frame = vec![0];
    frame.extend(length.to_be_bytes());
    frame.extend(message);
    frame
}
