//! Sockets that are opened and say nothing, and answers that nobody reads.

use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::connection::payload;
use cluster_tests::speed::deadline;
use cluster_tests::{ClientOptions, Cluster, Http, Instance, Service, attack};
use futures_util::future::{join_all, try_join_all};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::MIB;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nine_hundred_silent_sockets_keep_nobody_out() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    attack(node, 32 * MIB, async || {
        let mut silent = Vec::new();
        for address in [node.http_address(), node.grpc_address()] {
            silent.extend(try_join_all((0..450).map(|_| TcpStream::connect(address))).await?);
        }
        // Newcomers of both protocols come while the sockets are open, and are served.
        for _ in 0..20 {
            let newcomer = timeout(Duration::from_secs(8), node.client()).await??;
            newcomer.query(&Service::unique("newcomer")).await?;
            ensure!(node.http().is_live().await?, "a liveness probe fails");
        }
        drop(silent);
        Ok(())
    })
    .await
}

/// A client has connected, and its request is still on the way when the node accepts the burst.
#[tokio::test]
async fn a_burst_of_silent_sockets_pushes_out_no_earlier_client() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let mut early = TcpStream::connect(node.http_address()).await?;
    let _silent = try_join_all((0..900).map(|_| TcpStream::connect(node.http_address()))).await?;
    // The node accepts connections in order, so this answer comes after the burst.
    ensure!(Http::new(node.http_address()).is_live().await?);
    early
        .write_all(b"GET /nacos/v1/console/health/liveness HTTP/1.0\r\n\r\n")
        .await?;
    let mut answer = String::new();
    timeout(deadline(SOON), early.read_to_string(&mut answer)).await??;
    ensure!(answer.contains(" 200 OK"), "{answer:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn thousands_of_silent_sockets_take_bounded_files_and_memory() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    attack(node, 32 * MIB, async || {
        let mut silent = Vec::new();
        for _ in 0..50 {
            silent.extend(try_join_all((0..100).map(|_| TcpStream::connect(node.http_address()))).await?);
            ensure!(Http::new(node.http_address()).is_live().await?);
        }
        let n_files = node.open_files()?;
        ensure!(n_files < 4_500, "{n_files} open files");
        Ok(())
    })
    .await
}

/// Unread answers are bounded for each connection. Twenty such connections must not cost twenty times as much.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn answers_that_nobody_reads_share_one_budget() -> Result<()> {
    /// Open calls of one connection, besides the stream.
    const N_CALLS: usize = 200;
    let cluster = Cluster::builder(1)
        .flag("--memory-limit", "256MiB")
        .flag("--answer-budget", "0")
        .start()
        .await;
    let node = cluster.node(0);
    let (provider, service) = (node.client().await?, Service::unique("unread"));
    let padding = "a text that makes the list long ".repeat(20);
    let instances: Vec<Instance> = (1..=600)
        .map(|port| Instance::at("10.30.3.1", port).meta("padding", &padding))
        .collect();
    provider.batch(&service, &instances).await?;
    let question = payload("ServiceQueryRequest", &service.to_json());
    attack(node, 192 * MIB, async || {
        let unreading = || node.client_with(ClientOptions::default().unreading());
        let clients = join_all((0..20).map(|_| unreading())).await;
        let clients: Vec<_> = clients.into_iter().flatten().collect();
        let answers = clients.iter().flat_map(|client| {
            let call = || client.connection().call_unread(question.clone());
            (0..N_CALLS).map(move |_| timeout(Duration::from_secs(10), call()))
        });
        let answers = join_all(answers).await;
        ensure!(answers.len() == clients.len() * N_CALLS);
        Ok(())
    })
    .await?;
    ensure!(node.peak_memory()? < 256 * MIB, "{} bytes", node.peak_memory()?);
    Ok(())
}
