//! Benchmarks: what the journal costs writes, and how fast a full one responds. They need an optimised program and a
//! quiet machine.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use cluster_tests::{Cluster, Instance, Node, Service};
use futures_util::future::try_join_all;

use super::IN_TIME;
use crate::api::Api;

fn instance(n: usize) -> Instance {
    Instance::at(&format!("10.{}.{}.{}", n >> 16, n >> 8 & 255, n & 255), 80)
}

fn median(mut values: Vec<Duration>) -> Duration {
    values.sort();
    values[values.len() / 2]
}

/// CPU time of the node for 32,000 registrations, each of a new instance in a service of its own.
async fn registrations(node: &Node) -> Result<Duration> {
    let before = node.cpu_time()?;
    let register = async |n_client: usize| {
        let client = node.client().await?;
        for n in 0..1000 {
            client
                .register(
                    &Service::new(format!("service-{n}")),
                    &instance(n_client * 1000 + n),
                )
                .await?;
        }
        anyhow::Ok(client)
    };
    let _clients = try_join_all((0..32).map(register)).await?;
    Ok(node.cpu_time()? - before)
}

/// The usual time from a registration until its push.
async fn push_delay(node: &Node) -> Result<Duration> {
    let (provider, subscriber, mut delays) = (node.client().await?, node.client().await?, Vec::new());
    for n in 0..300 {
        let service = Service::new(format!("pushed-{n}"));
        subscriber.subscribe(&service, "").await?;
        let began = Instant::now();
        provider.register(&service, &instance(n)).await?;
        while subscriber.next_push(IN_TIME).await?.list()?.hosts.is_empty() {}
        delays.push(began.elapsed());
    }
    Ok(median(delays))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh --soak"]
async fn the_journal_costs_registrations_and_pushes_at_most_five_percent() -> Result<()> {
    let (mut cpu, mut delays) = ([Vec::new(), Vec::new()], [Vec::new(), Vec::new()]);
    for _ in 0..7 {
        for (is_on, size) in ["0", "256MiB"].into_iter().enumerate() {
            let cluster = Cluster::builder(1).flag("--events-size", size).start().await;
            delays[is_on].push(push_delay(cluster.node(0)).await?);
            cpu[is_on].push(registrations(cluster.node(0)).await?);
        }
    }
    let figures = [("CPU time of 32,000 registrations", cpu), ("push delay", delays)].map(|(what, times)| {
        let [off, on] = times.map(median);
        println!("{what}: {off:?} without the journal, {on:?} with it");
        on.div_duration_f64(off)
    });
    ensure!(figures.iter().all(|ratio| *ratio <= 1.05), "{figures:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh --soak"]
async fn a_full_journal_takes_16_mib_of_memory_and_explains_within_200_ms() -> Result<()> {
    let mut memory = Vec::new();
    for size in ["0", "256MiB"] {
        let cluster = Cluster::builder(1).flag("--events-size", size).start().await;
        let (node, client) = (cluster.node(0), cluster.node(0).client().await?);
        // Each batch replaces the one before in its service: 200 events.
        for batch in 0..14_000 {
            let instances: Vec<_> = (0..100).map(|n| instance(batch * 100 + n)).collect();
            client
                .batch(&Service::new(format!("service-{}", batch % 10)), &instances)
                .await?;
        }
        memory.push(node.resident_memory()?);
        if size != "0" {
            ensure!(node.http().metric("rollcall_events_bytes").await? > f64::from(250 << 20));
            for query in ["ip=10.7.0.1", "ip=10.99.0.1", "name=service-3", "name=absent"] {
                let began = Instant::now();
                let total = Api::of(node).get(&format!("why?{query}")).await?["total"].clone();
                println!("why?{query}: {total} instances in {:?}", began.elapsed());
                ensure!(began.elapsed() < Duration::from_millis(200));
            }
        }
    }
    println!("resident memory without and with the journal: {memory:?}");
    ensure!(memory[1] <= memory[0] + (16 << 20));
    Ok(())
}
