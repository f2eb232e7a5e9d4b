//! Readers of gzip that stall. Each keeps another version of a long list alive, which hardly shrinks.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::connection::{Payload, payload};
use cluster_tests::{Client, ClientOptions, Cluster, Instance, Node, Service, attack, eventually};
use serde_json::json;
use tonic::Streaming;

use crate::MIB;

/// The compressed list has more bytes than this.
const LIST_BYTES: f64 = 1_000_000.0;

/// A service with 2 MB of random letters in its metadata.
struct Noise<'a> {
    node: &'a Node,
    service: Service,
    providers: [Client; 2],
}

impl<'a> Noise<'a> {
    async fn at(node: &'a Node) -> Result<Self> {
        let (service, providers) = (
            Service::unique("noise"),
            [node.client().await?, node.client().await?],
        );
        let noise = || String::from_iter((0..1_000).map(|_| fastrand::alphanumeric()));
        let instances = (1..=2_000).map(|port| Instance::at("10.30.9.1", port).meta("id", &noise()));
        providers[0].batch(&service, &Vec::from_iter(instances)).await?;
        Ok(Noise {
            node,
            service,
            providers,
        })
    }

    /// Changes the list, and connects a reader that stalls.
    async fn next_reader(&self) -> Result<Client> {
        let changed = Instance::at("10.30.9.2", 1).meta("change", &fastrand::u64(..).to_string());
        self.providers[1].register(&self.service, &changed).await?;
        Client::connect_with_gzip(self.node.grpc_address(), ClientOptions::default().unreading()).await
    }

    async fn unread_response(&self, reader: &Client) -> Result<Streaming<Payload>> {
        let query = payload("ServiceQueryRequest", &self.service.to_json());
        Ok(reader.connection().call_unread(query).await?)
    }

    /// Subscribes and takes the response, so that only the push stalls.
    async fn unread_push(&self, reader: &Client) -> Result<()> {
        let subscribed = reader.send_on(
            "SubscribeServiceRequest",
            &self.service,
            json!({"subscribe": true}),
        );
        subscribed.await?.accepted().map(drop)
    }

    async fn until(&self, metric: &str, is_met: impl Fn(f64) -> bool) {
        eventually(metric, SOON, || async {
            let value = self.node.http().metric(metric).await?;
            ensure!(is_met(value), "it is {value}");
            Ok(())
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_version_that_a_stalled_reader_keeps_alive_counts_in_flight() -> Result<()> {
    const IN_FLIGHT: &str = "rollcall_in_flight_bytes";
    let cluster = Cluster::builder(1)
        .flag("--push-timeout", "10m")
        .flag("--detect-after", "10m")
        .flag("--drop-after", "11m")
        .start()
        .await;
    let noise = Noise::at(cluster.node(0)).await?;
    let (mut readers, mut responses) = (Vec::new(), Vec::new());
    for n_versions in 1..=6 {
        let reader = noise.next_reader().await?;
        match n_versions % 2 {
            0 => responses.push(noise.unread_response(&reader).await?),
            _ => noise.unread_push(&reader).await?,
        }
        readers.push(reader);
        let kept = f64::from(n_versions) * LIST_BYTES;
        noise.until(IN_FLIGHT, |n_bytes| n_bytes > kept).await;
    }
    // Further readers of the same version share its bytes.
    let http = noise.node.http();
    let before = http.metric(IN_FLIGHT).await?;
    responses.push(noise.unread_response(&readers[0]).await?);
    ensure!(http.metric(IN_FLIGHT).await? < before + LIST_BYTES / 2.0);
    drop((readers, responses));
    noise.until(IN_FLIGHT, |n_bytes| n_bytes < LIST_BYTES / 2.0).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stalled_readers_of_many_versions_are_closed_before_they_fill_the_memory() -> Result<()> {
    const REFUSED: &str = "rollcall_in_flight_refused_total";
    let cluster = Cluster::builder(1).flag("--memory-limit", "512MiB").start().await;
    let node = cluster.node(0);
    let (noise, http) = (Noise::at(node).await?, node.http());
    attack(node, 192 * MIB, async || {
        let mut stalled = Vec::new();
        // Together they would keep more than 300 MB alive.
        for _ in 0..200 {
            let reader = noise.next_reader().await?;
            let response = noise.unread_response(&reader).await.ok();
            stalled.push((reader, response));
            // Only a connection that has stalled for a second is closed. Until then, the node refuses long responses, also
            // that with its metrics.
            if http.metric(REFUSED).await.ok() != Some(0.0) {
                break;
            }
        }
        ensure!(stalled.len() < 200, "nothing was refused");
        let honest = Client::connect_with_gzip(node.grpc_address(), ClientOptions::default()).await?;
        let list = eventually("an honest reader is served", SOON, || {
            honest.query(&noise.service)
        })
        .await;
        ensure!(list.hosts.len() == 2_001 && honest.connection().gzip().n_messages() > 0);
        noise.until(REFUSED, |n| n > 0.0).await;
        noise
            .until("rollcall_slow_connections_closed_total", |n| n > 0.0)
            .await;
        Ok(())
    })
    .await
}
