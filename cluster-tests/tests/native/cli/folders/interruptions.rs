//! Runs that are killed, or overtaken by another author, between their comparison and their writes.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::{Context, Result, ensure};
use cluster_tests::{Cluster, eventually};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;

use super::{applies, get, start, write, write_many};
use crate::cli::shell::PATIENCE;

/// A proxy that lets each publication pass only with a permit.
struct Turnstile {
    address: SocketAddr,
    permits: Semaphore,
    n_arrived: AtomicUsize,
}

impl Turnstile {
    async fn before(node: SocketAddr, n_permits: usize) -> Result<Arc<Self>> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let turnstile = Arc::new(Turnstile {
            address: listener.local_addr()?,
            permits: Semaphore::new(n_permits),
            n_arrived: AtomicUsize::new(0),
        });
        let shared = turnstile.clone();
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(shared.clone().forward(client, node));
            }
        });
        Ok(turnstile)
    }

    async fn forward(self: Arc<Self>, client: TcpStream, node: SocketAddr) -> Result<()> {
        let (mut from_client, mut to_client) = client.into_split();
        let (mut from_node, mut to_node) = TcpStream::connect(node).await?.into_split();
        tokio::spawn(async move { tokio::io::copy(&mut from_node, &mut to_client).await });
        let mut buffer = vec![0; 64 << 10];
        while let n_bytes @ 1.. = from_client.read(&mut buffer).await? {
            if buffer[..n_bytes].starts_with(b"PUT /rollcall/v1/configuration?") {
                self.n_arrived.fetch_add(1, Ordering::Relaxed);
                self.permits.acquire().await?.forget();
            }
            to_node.write_all(&buffer[..n_bytes]).await?;
        }
        Ok(())
    }
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_killed_run_is_completed_by_the_next_even_if_its_files_have_changed() -> Result<()> {
    let (cluster, shell, api) = start(Cluster::builder(1)).await?;
    write_many(&shell, 120)?;
    let turnstile = Turnstile::before(cluster.node(0).http_address(), 40).await?;
    let run = shell.start(&format!(
        "rollcall config apply conf --node {}",
        turnstile.address
    ))?;
    eventually("40 files are published", PATIENCE, || async {
        ensure!(api.all("configurations").await?.len() == 40, "{}", run.output());
        Ok(())
    })
    .await;
    drop(run);
    let published = api.all("configurations").await?;
    let name = published[0]["name"].as_str().context("no name")?;
    write(&shell, &format!("conf/public/G/{name}"), "a: 2")?;
    let output = shell.ok("rollcall config apply conf").await?;
    assert!(
        output.ends_with("\n80 created, 1 updated, 39 unchanged\n"),
        "{output}"
    );
    assert_eq!(shell.ok("rollcall config apply conf").await?, "120 unchanged\n");
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_change_after_the_comparison_is_not_replaced() -> Result<()> {
    let (cluster, shell, api) = start(Cluster::builder(1)).await?;
    write(&shell, "conf/public/G/a", "1")?;
    shell.ok("rollcall config apply conf").await?;
    write(&shell, "conf/public/G/a", "2")?;
    let turnstile = Turnstile::before(cluster.node(0).http_address(), 0).await?;
    let mut run = shell.start(&format!(
        "rollcall config apply conf --node {}",
        turnstile.address
    ))?;
    eventually("the publication is on its way", PATIENCE, || async {
        ensure!(
            turnstile.n_arrived.load(Ordering::Relaxed) == 1,
            "{}",
            run.output()
        );
        Ok(())
    })
    .await;
    shell.ok("printf hot | rollcall config put -g G a -").await?;
    turnstile.permits.add_permits(1);
    assert_eq!(run.exit_code().await?, 1);
    assert!(run.output().contains("failed: public/G/a ("), "{}", run.output());
    applies(&shell, "", 1, json!({"a": "conflict"})).await?;
    assert_eq!(get(&api, "a").await?["content"], "hot");
    Ok(())
}
