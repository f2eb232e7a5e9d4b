//! What events cost the node on their way to a quick receiver.

use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::{Cluster, Instance, Service, eventually};
use futures_util::future::try_join_all;
use serde_json::json;

use crate::webhooks::receiver::{Receiver, Response};
use crate::webhooks::{PATIENCE, add, start};

/// Number of writes that are on their way at a time.
const N_WRITERS: usize = 20;

/// The CPU time of a new node from the first of so many writes until the receiver has their events. Half of the writes publish
/// a configuration, and half register a new service.
async fn cpu_time(n_events: usize) -> Result<Duration> {
    let (cluster, api) = start(Cluster::builder(1).flag("--webhook-quiet", "1s")).await;
    let (node, receiver) = (cluster.node(0), Receiver::start(Response::status(200)).await?);
    add(&api, "a", json!({"url": receiver.url()})).await?;
    let began = node.cpu_time()?;
    let write = async |writer| {
        let (http, client) = (node.http(), node.client().await?);
        for n in 0..n_events / 2 / N_WRITERS {
            let name = format!("n-{writer}-{n}");
            http.eventually_publish("G", &name, "text").await;
            client
                .register(&Service::new(name), &Instance::at("10.0.0.1", 80))
                .await?;
        }
        anyhow::Ok(client)
    };
    let _clients = try_join_all((0..N_WRITERS).map(write)).await?;
    eventually("all events", 10 * PATIENCE, || async {
        ensure!(receiver.n_requests() >= n_events);
        Ok(())
    })
    .await;
    Ok(node.cpu_time()? - began)
}

#[tokio::test]
#[ignore = "run by scripts/test.sh soak"]
async fn ten_times_the_events_cost_about_ten_times_the_cpu_time() -> Result<()> {
    let (few, many) = (cpu_time(1000).await?, cpu_time(10_000).await?);
    let ratio = many.div_duration_f64(few);
    println!("1,000 events: {few:?}; 10,000 events: {many:?}; ratio {ratio:.1}");
    ensure!(ratio < 15.0);
    Ok(())
}
