//! Benchmarks: what the journal costs writes, and how fast a full one responds. They need an optimised program and a
//! quiet machine.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use cluster_tests::{Client, Cluster, Instance, Node, Service, eventually};
use futures_util::future::try_join_all;

use super::{IN_TIME, never_busy};
use crate::api::Api;

fn instance(n: usize) -> Instance {
    Instance::at(&format!("10.{}.{}.{}", n >> 16, n >> 8 & 255, n & 255), 80)
}

/// Pairs of new nodes. One process may be a little faster than another for all its life.
const N_ROUNDS: usize = 10;
/// Student's t for a confidence of 95 % with that many rounds.
const STUDENT: f64 = 2.26;
/// Pushes of each node in a round.
const N_PUSHES: usize = 500;
/// Clients of each node that register at once, turns of each node in a round, and registrations of a client in a turn.
const LOAD: (usize, usize, usize) = (32, 20, 25);

/// The two nodes take turns in the order 0 1 1 0, so that a drift of the machine hits both alike.
fn order(turn: usize) -> [usize; 2] {
    [turn % 2, 1 - turn % 2]
}

async fn clients(node: &Node, n_clients: usize) -> Result<Vec<Client>> {
    try_join_all((0..n_clients).map(|_| node.client())).await
}

/// The median time from a registration until its push, at each node.
async fn push_delays(nodes: [&Node; 2]) -> Result<[Duration; 2]> {
    let (clients, mut delays) = (
        [clients(nodes[0], 2).await?, clients(nodes[1], 2).await?],
        [Vec::new(), Vec::new()],
    );
    let services: Vec<_> = (0..N_PUSHES)
        .map(|n| Service::new(format!("pushed-{n}")))
        .collect();
    for subscriber in [&clients[0][1], &clients[1][1]] {
        try_join_all(services.iter().map(|service| subscriber.subscribe(service, ""))).await?;
    }
    // Changes are held back from new subscriptions.
    tokio::time::sleep(Duration::from_secs(1)).await;
    for (n, service) in services.into_iter().enumerate() {
        for at in order(n) {
            let (provider, subscriber) = (&clients[at][0], &clients[at][1]);
            let began = Instant::now();
            provider.register(&service, &instance(n)).await?;
            while subscriber.next_push(IN_TIME).await?.list()?.hosts.is_empty() {}
            delays[at].push(began.elapsed());
        }
    }
    Ok(delays.map(|mut delays| *delays.select_nth_unstable(N_PUSHES / 2).1))
}

/// The CPU time of each node for the same registrations of new instances, with all work of the journal.
async fn cpu_times(nodes: [&Node; 2]) -> Result<[Duration; 2]> {
    let (n_clients, n_turns, n_each) = LOAD;
    let clients = [
        clients(nodes[0], n_clients).await?,
        clients(nodes[1], n_clients).await?,
    ];
    let before = [nodes[0].cpu_time()?, nodes[1].cpu_time()?];
    for (turn, at) in (0..n_turns).flat_map(|turn| order(turn).map(|at| (turn, at))) {
        let register = async |(n_client, client): (usize, &Client)| {
            for n in turn * n_each..(turn + 1) * n_each {
                let service = Service::new(format!("service-{n}"));
                client.register(&service, &instance(n_client * 1000 + n)).await?;
            }
            anyhow::Ok(())
        };
        try_join_all(clients[at].iter().enumerate().map(register)).await?;
    }
    eventually("the last events", IN_TIME, || async {
        for node in nodes {
            ensure!(node.http().metric("rollcall_events_waiting").await? == 0.0);
        }
        Ok(())
    })
    .await;
    Ok([nodes[0].cpu_time()? - before[0], nodes[1].cpu_time()? - before[1]])
}

/// Prints the geometric mean of the ratios of all rounds with its confidence interval, and returns it.
fn mean_ratio(what: &str, rounds: &[[Duration; 2]]) -> f64 {
    let logs: Vec<_> = rounds
        .iter()
        .map(|[off, on]| on.div_duration_f64(*off).ln())
        .collect();
    let n = logs.len() as f64;
    let mean = logs.iter().sum::<f64>() / n;
    let variance = logs.iter().map(|log| (log - mean).powi(2)).sum::<f64>() / (n - 1.0);
    let margin = STUDENT * (variance / n).sqrt();
    let [off, on] = [0, 1].map(|at| rounds.iter().map(|round| round[at]).sum::<Duration>().div_f64(n));
    let [low, ratio, high] = [mean - margin, mean, mean + margin].map(f64::exp);
    println!(
        "{what}: {off:.3?} without the journal, {on:.3?} with it; ratio {ratio:.3} (95 %: {low:.3} to {high:.3})"
    );
    ratio
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn the_journal_costs_registrations_and_pushes_at_most_five_percent() -> Result<()> {
    let (mut cpu, mut delays) = (Vec::new(), Vec::new());
    for _ in 0..N_ROUNDS {
        let start = |size| Cluster::builder(1).flag("--events-size", size).start();
        let (off, on) = tokio::join!(start("0"), start("256MiB"));
        tokio::join!(off.all_vote(), on.all_vote());
        let nodes = [off.node(0), on.node(0)];
        delays.push(push_delays(nodes).await?);
        cpu.push(cpu_times(nodes).await?);
    }
    let ratios = [
        mean_ratio("CPU time of 16,000 registrations", &cpu),
        mean_ratio("push delay", &delays),
    ];
    ensure!(ratios.iter().all(|ratio| *ratio <= 1.05), "{ratios:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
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

/// The CPU time of a new node for one `why` about a service with so many instances, as the mean of 20.
async fn cost_of_why(n_instances: usize) -> Result<Duration> {
    const N_CALLS: u32 = 20;
    let cluster = never_busy().await;
    let (node, service) = (cluster.node(0), Service::new("large"));
    let clients = clients(node, n_instances / 1_000).await?;
    for (batch, client) in clients.iter().enumerate() {
        let instances: Vec<_> = (0..1_000).map(|n| instance(batch * 1_000 + n)).collect();
        client.batch(&service, &instances).await?;
    }
    let ask = async || {
        let why = Api::of(node).get("why?name=large").await?;
        ensure!(why["total"] == n_instances && why["services"][0]["called"] == n_instances);
        Ok(())
    };
    // The first call also moves the waiting events into the journal.
    ask().await?;
    let before = node.cpu_time()?;
    for _ in 0..N_CALLS {
        ask().await?;
    }
    Ok((node.cpu_time()? - before) / N_CALLS)
}

#[tokio::test]
#[ignore = "run by scripts/test.sh soak"]
async fn why_costs_at_most_linearly_more_for_ten_times_the_instances() -> Result<()> {
    let (few, many) = (cost_of_why(3_000).await?, cost_of_why(30_000).await?);
    let ratio = many.div_duration_f64(few);
    println!("why for 3,000 instances: {few:?}; for 30,000: {many:?}; ratio {ratio:.1}");
    ensure!(ratio < 15.0);
    Ok(())
}
