//! The benchmark of the mirror. `MIRROR_SERVICES` sets the number of services, by default 1,000. Each has five instances
//! on each side. It prints its figures, and bounds none.

use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::{Instance, Node, Service, Times, unique};
use futures_util::future::try_join_all;
use tokio::time::{Instant, sleep};

use super::sides::{Caller, PATIENCE, Sides, provider};

const PER_SIDE: usize = 5;
const SERVICES_PER_CLIENT: usize = 100;
/// Changes in each direction, and the pause between two.
const N_CHANGES: usize = 300;
const PAUSE: Duration = Duration::from_millis(23);
const IDLE: Duration = Duration::from_secs(20);

fn providers(first: u16) -> Vec<Instance> {
    (first..).take(PER_SIDE).map(provider).collect()
}

async fn fill(sides: &Sides, n: usize, services: &[Service]) -> Result<[Caller; 2]> {
    let (there, here) = (sides.at_nacos().await?, sides.at_rollcall(n % 3).await?);
    for service in services {
        there.batch(service, &providers(100)).await?;
        here.batch(service, &providers(200)).await?;
    }
    Ok([there, here])
}

/// Registers `port` in each service, and returns when each registration was sent.
async fn change(writer: &Caller, services: &[Service], port: u16) -> Result<Vec<Instant>> {
    let mut sent = Vec::new();
    for service in services {
        sent.push(Instant::now());
        writer.batch(service, &[provider(port)]).await?;
        sleep(PAUSE).await;
    }
    Ok(sent)
}

/// When the first push with `port` has arrived for each service.
async fn arrivals(reader: &Caller, services: &[Service], port: u16) -> Result<Vec<Instant>> {
    let mut arrived = vec![None; services.len()];
    while arrived.contains(&None) {
        let push = reader.client.next_push(PATIENCE).await?;
        let Ok(list) = push.list() else { continue };
        if list.hosts.iter().any(|host| host.port == port)
            && let Some(at) = services.iter().position(|it| list.is_of(it))
        {
            arrived[at].get_or_insert(push.at);
        }
    }
    Ok(arrived.into_iter().flatten().collect())
}

fn print_delays(what: &str, from: &[Instant], to: &[Instant]) -> Duration {
    let mut times = Times::default();
    from.iter()
        .zip(to)
        .for_each(|(from, to)| times.note(to.saturating_duration_since(*from)));
    let [p50, p99] = [0.5, 0.99].map(|share| times.quantile(share).unwrap_or_default());
    println!("{what}: p50 {p50:.0?}, p99 {p99:.0?}");
    p99
}

async fn measure_delays(sides: &Sides, services: &[Service]) -> Result<()> {
    let (there, here) = (sides.at_nacos().await?, sides.at_rollcall(0).await?);
    for service in services {
        there.subscribe(service).await?;
        here.subscribe(service).await?;
    }
    // Nacos would merge a change into the push that follows a subscription.
    arrivals(&there, services, 200).await?;
    let sent = change(&there, services, 301).await?;
    let at_nacos = arrivals(&there, services, 301).await?;
    let own = print_delays("Nacos to its own subscriber", &sent, &at_nacos);
    print_delays(
        "Nacos to Rollcall, added",
        &at_nacos,
        &arrivals(&here, services, 301).await?,
    );
    let sent = change(&here, services, 302).await?;
    let whole = print_delays(
        "Rollcall to Nacos, in all",
        &sent,
        &arrivals(&there, services, 302).await?,
    );
    println!(
        "Rollcall to Nacos, added to the p99: {:.0?}",
        whole.saturating_sub(own)
    );
    Ok(())
}

/// Prints the sums over the three nodes.
async fn measure_idle(sides: &Sides, what: &str) -> Result<()> {
    let nodes = || sides.cluster.nodes().iter();
    let cpu = || nodes().map(Node::cpu_time).sum::<Result<Duration>>();
    // The disk snapshot follows the last change.
    sleep(Duration::from_secs(5)).await;
    let before = cpu()?;
    sleep(IDLE).await;
    let percent = 100.0 * (cpu()? - before).div_duration_f64(IDLE);
    let megabytes = nodes().map(Node::resident_memory).sum::<Result<u64>>()? >> 20;
    println!("three idle nodes together, {what}: {percent:.1} % of a core, {megabytes} MiB");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "run by scripts/test.sh migration"]
async fn delay_first_comparison_and_idle_cost() -> Result<()> {
    let n_services = std::env::var("MIRROR_SERVICES").map_or(Ok(1_000), |n| n.parse::<usize>())?;
    let (sides, stem) = (Sides::start().await?, unique("cost"));
    let services: Vec<_> = (0..n_services)
        .map(|n| Service::new(format!("{stem}-{n}")))
        .collect();
    let shares = services.chunks(SERVICES_PER_CLIENT).enumerate();
    let clients = try_join_all(shares.map(|(n, share)| fill(&sides, n, share))).await?;
    println!("{n_services} services, {} instances", 2 * PER_SIDE * n_services);
    measure_idle(&sides, "without the bridge").await?;

    let began = Instant::now();
    sides.start_bridge().await?;
    for name in [
        "rollcall_bridge_mirrored_instances",
        "rollcall_bridge_exported_instances",
    ] {
        while sides.metric(name).await? < PER_SIDE * n_services {
            ensure!(began.elapsed() < 5 * PATIENCE, "{name} stays too low");
            sleep(Duration::from_millis(200)).await;
        }
    }
    println!("both sides are equal after {:.1?}", began.elapsed());
    let ports: Vec<_> = [100, 200]
        .into_iter()
        .flat_map(providers)
        .map(|it| it.port)
        .collect();
    for side in &clients[0] {
        for service in &services {
            side.lists(service, &ports).await?;
        }
    }
    measure_idle(&sides, "with the bridge").await?;
    measure_delays(&sides, &services[..N_CHANGES.min(n_services)]).await?;
    println!(
        "failed requests: {}",
        sides.metric("rollcall_bridge_mirror_failures_total").await?
    );
    Ok(())
}
