//! Measures three nodes that read 100,000 instances or a deployment from another site, and prints each figure beside its target.
//! Only wrong lists and too many bytes fail a test. All six nodes share the machine, and each connection between the sites has 100 Mbit/s.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::Ipv4Addr;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::two_sites::{DataCentre, TwoSites};
use cluster_tests::wait::subscriptions_settled;
use cluster_tests::{Client, Instance, Node, Service, Times};
use futures_util::future::try_join_all;
use tokio::time::{Instant, interval, sleep};

const N_SERVICES: usize = 10_000;
const INSTANCES_PER_SERVICE: usize = 10;
const N_PROVIDERS: usize = 21;
const N_CHANGES: usize = 300;
const CHANGE_INTERVAL: Duration = Duration::from_millis(50);
const IDLE_WINDOW: Duration = Duration::from_secs(20);
const BITS_PER_SECOND: u64 = 100_000_000;
const FIRST_PORT: u16 = 8080;
const CHANGED_PORT: u16 = 8081;
const N_INTERFACES: usize = 30;
const POLLS: &str = "rollcall_site_polls_total";

fn service(number: usize) -> Service {
    Service::new(format!("service-{number:05}")).namespace("prod")
}

fn instances(service: usize, port: u16) -> Vec<Instance> {
    let first = service * INSTANCES_PER_SERVICE;
    let instance = |number: usize| {
        let ip = Ipv4Addr::from_bits(0x7f40_0000 + number as u32);
        Instance::at(&ip.to_string(), port)
            .meta("preserved.register.source", "SPRING_CLOUD")
            .meta("version", &format!("2.{}", number % 7))
    };
    (first..first + INSTANCES_PER_SERVICE).map(instance).collect()
}

fn report(measure: &str, figure: &str, target: &str) {
    println!("{measure:<48} {figure:<32} target: {target}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn three_nodes_follow_100_000_remote_instances() -> Result<()> {
    let sites = Box::pin(TwoSites::start(&["prod", "empty"], None)).await?;
    let TwoSites { east, west, .. } = &sites;
    west.proxies[0].set_rate(BITS_PER_SECOND);
    let providers = try_join_all((0..N_PROVIDERS).map(|number| provider(west, number))).await?;
    west.cluster.equal(6 * SOON).await;
    let readers = east.cluster.nodes();
    let memory_before = readers
        .iter()
        .map(Node::reset_peak_memory)
        .collect::<Result<Vec<_>>>()?;
    let threads_before = thread_names(&readers[0])?;

    // Waits for the end of west's cold start, without filling its cache of digests.
    east.set_site(west, &["empty"]).await?;
    east.reaches_state("current").await?;
    east.operate("sites remove west").await?;
    let unpolled_cpu = idle_cpu_time(west).await?;

    first_read(&sites).await.context("first read")?;
    idle_polls(&sites, unpolled_cpu).await.context("idle polls")?;
    for (node, before) in readers.iter().zip(memory_before) {
        let resident = node.resident_memory()?.saturating_sub(before) / 1_000_000;
        let peak = node.peak_memory()?.saturating_sub(before) / 1_000_000;
        report(
            "reader's memory",
            &format!("{resident} MB more, peak {peak} MB"),
            "60 MB more",
        );
    }
    let added = &thread_names(&readers[0])? - &threads_before;
    report(
        "threads without sites",
        &format!("{threads_before:?}"),
        &format!("none for sites, which add {added:?}"),
    );

    east.operate("fallbacks set -n prod --to prod@west").await?;
    let callers = try_join_all((0..readers.len()).map(|node| east.client(node))).await?;
    let first: Vec<String> = instances(0, FIRST_PORT).iter().map(Instance::address).collect();
    east.lists(&service(0), &first).await?;
    changes(&providers, &callers).await.context("changes")?;
    try_join_all(callers.iter().map(gets_every_list)).await?;
    Ok(())
}

/// An application has 100 pods and 30 Dubbo interfaces. Each second, one pod starts or stops.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn three_nodes_follow_a_deployment() -> Result<()> {
    const N_PODS: u32 = 100;
    const N_REPLACED: u32 = 15;
    let sites = Box::pin(TwoSites::start(&["prod"], None)).await?;
    let TwoSites { east, west, .. } = &sites;
    west.proxies[0].set_rate(BITS_PER_SECOND);
    let mut pods = Vec::new();
    for number in 0..N_PODS {
        pods.push(dubbo_pod(west, number).await?);
    }
    east.set_site(west, &["prod"]).await?;
    east.reaches_state("current").await?;

    let polls_before = metric(east, POLLS).await?;
    let bytes_before = bytes_on_link(west);
    let began = Instant::now();
    let mut pace = interval(Duration::from_secs(1));
    for (pod, number) in pods.iter_mut().zip(0..N_REPLACED) {
        pace.tick().await;
        for interface in 0..N_INTERFACES {
            pod.deregister(&service(interface), &dubbo_instance(number, interface))
                .await?;
        }
        pace.tick().await;
        *pod = dubbo_pod(west, N_PODS + number).await?;
    }
    pace.tick().await;
    let seconds = began.elapsed().as_secs_f64();
    let megabits = (bytes_on_link(west) - bytes_before) * 8.0 / 1e6;
    let n_polls = metric(east, POLLS).await? - polls_before;
    report(
        "a deployment, on the link",
        &format!("{:.1} Mbit/s", megabits / seconds),
        "6 Mbit/s",
    );
    // A busy machine polls less often, which must not pass for a saving.
    let at_full_pace = megabits / n_polls * east.cluster.nodes().len() as f64;
    println!(
        "  {n_polls} polls in {seconds:.0} s; {at_full_pace:.1} Mbit/s at one poll of each reader a second"
    );
    ensure!(at_full_pace <= 6.0, "the polls take {at_full_pace:.1} Mbit/s");

    east.operate("fallbacks set -n prod --to prod@west").await?;
    let mut live =
        Vec::from_iter((N_REPLACED..N_PODS + N_REPLACED).map(|pod| dubbo_instance(pod, 0).address()));
    live.sort();
    east.lists(&service(0), &live).await
}

async fn dubbo_pod(west: &DataCentre, number: u32) -> Result<Client> {
    let pod = west.client(number as usize % west.cluster.nodes().len()).await?;
    for interface in 0..N_INTERFACES {
        pod.register(&service(interface), &dubbo_instance(number, interface))
            .await?;
    }
    Ok(pod)
}

/// Addresses, process ids and times differ, so that the lists compress no better than real ones.
fn dubbo_instance(pod: u32, interface: usize) -> Instance {
    let scattered = pod * 40_503 % 65_536;
    let name = format!("com.example.shop.order.api.Order{interface}QueryService");
    let methods = [
        "cancel", "count", "create", "export", "find", "list", "refund", "update",
    ];
    let parameters = format!(
        "anyhost=true&application=order-center&background=false&category=providers&deprecated=false&dubbo=2.0.2&dynamic=true\
         &generic=false&interface={name}&path={name}&methods={}&pid={}&prefer.serialization=hessian2,fastjson2&protocol=dubbo\
         &release=3.3.4&revision=1.42.0&service-name-mapping=true&side=provider&timeout=3000&version=1.0.0&timestamp={}",
        methods.map(|verb| format!("{verb}Order{interface}")).join(","),
        scattered % 9_973,
        1_800_000_000_000 + u64::from(scattered) * 977 + interface as u64 * 37,
    );
    let bare = Instance::at(&Ipv4Addr::from_bits(0x7f40_0000 + scattered).to_string(), 20880);
    let pairs = parameters.split('&').filter_map(|pair| pair.split_once('='));
    pairs.fold(bare, |instance, (key, value)| instance.meta(key, value))
}

async fn provider(west: &DataCentre, first: usize) -> Result<Client> {
    let client = west.client(first % west.cluster.nodes().len()).await?;
    for number in (first..N_SERVICES).step_by(N_PROVIDERS) {
        client
            .batch(&service(number), &instances(number, FIRST_PORT))
            .await?;
    }
    Ok(client)
}

fn thread_names(node: &Node) -> Result<BTreeSet<String>> {
    let tasks = fs::read_dir(format!(
        "/proc/{}/task",
        node.pid().context("the node does not run")?
    ))?;
    let names = tasks
        .flatten()
        .filter_map(|task| fs::read_to_string(task.path().join("comm")).ok());
    Ok(names.map(|name| name.trim_end().to_owned()).collect())
}

/// The CPU time of all nodes of a site in the next [`IDLE_WINDOW`].
async fn idle_cpu_time(site: &DataCentre) -> Result<Duration> {
    let total = || {
        site.cluster
            .nodes()
            .iter()
            .map(Node::cpu_time)
            .sum::<Result<Duration>>()
    };
    let before = total()?;
    sleep(IDLE_WINDOW).await;
    Ok(total()? - before)
}

/// The sum over the nodes of a site.
async fn metric(site: &DataCentre, name: &str) -> Result<f64> {
    let mut sum = 0.0;
    for node in site.cluster.nodes() {
        sum += node.operator().metric(name).await?;
    }
    Ok(sum)
}

/// In both directions, with the overhead of HTTP and TLS.
fn bytes_on_link(sender: &DataCentre) -> f64 {
    let proxy = &sender.proxies[0];
    (proxy.bytes_sent() + proxy.bytes_received()) as f64
}

/// From the start of `sites set`, and so with its probe, until all readers are current.
async fn first_read(sites: &TwoSites) -> Result<()> {
    let TwoSites { east, west, .. } = sites;
    let n_readers = east.cluster.nodes().len();
    let bytes_before = bytes_on_link(west);
    let began = Instant::now();
    east.set_site(west, &["prod"]).await?;
    east.reaches_state("current").await?;
    let megabytes = (bytes_on_link(west) - bytes_before) / 1e6 / n_readers as f64;
    let figure = format!("{:.1?}, {megabytes:.1} MB each", began.elapsed());
    report("first read at 100 Mbit/s, three readers at once", &figure, "8 s");
    let n_read = metric(east, "rollcall_site_instances").await? as usize;
    ensure!(
        n_read == n_readers * N_SERVICES * INSTANCES_PER_SERVICE,
        "the readers have {n_read} instances"
    );
    Ok(())
}

async fn idle_polls(sites: &TwoSites, unpolled_cpu: Duration) -> Result<()> {
    let TwoSites { east, west, .. } = sites;
    let polls_before = metric(east, POLLS).await?;
    let bytes_before = bytes_on_link(west);
    let polled_cpu = idle_cpu_time(west).await?;
    let n_polls = metric(east, POLLS).await? - polls_before;
    ensure!(n_polls > 0.0, "no node has polled");
    let kilobytes = (bytes_on_link(west) - bytes_before) / 1e3 / n_polls;
    report("idle poll, on the link", &format!("{kilobytes:.1} KB"), "25 KB");
    let cpu = polled_cpu.saturating_sub(unpolled_cpu).div_f64(n_polls);
    report("idle poll, sender's CPU", &format!("{cpu:.1?}"), "10 ms");
    println!("  west used {polled_cpu:.2?} with {n_polls} polls, and {unpolled_cpu:.2?} without");
    Ok(())
}

/// Replaces the instances of the first services. Each caller subscribes to all of them.
async fn changes(providers: &[Client], callers: &[Client]) -> Result<()> {
    for caller in callers {
        for number in 0..N_CHANGES {
            caller.subscribe(&service(number), "").await?;
        }
    }
    subscriptions_settled().await;
    // By the sorted addresses of the new list, which no other list has.
    let mut changed_at = BTreeMap::new();
    let mut pace = interval(CHANGE_INTERVAL);
    for number in 0..N_CHANGES {
        pace.tick().await;
        let changed = instances(number, CHANGED_PORT);
        let mut addresses: Vec<String> = changed.iter().map(Instance::address).collect();
        addresses.sort();
        changed_at.insert(addresses, Instant::now());
        providers[number % N_PROVIDERS]
            .batch(&service(number), &changed)
            .await?;
    }
    let mut delays = Times::default();
    for caller in callers {
        let mut awaited = changed_at.clone();
        let began = Instant::now();
        while !awaited.is_empty() {
            let push = caller.next_push((6 * SOON).saturating_sub(began.elapsed())).await;
            let push = push.with_context(|| format!("{} changes were not pushed", awaited.len()))?;
            let Ok(list) = push.list() else { continue };
            ensure!(!list.hosts.is_empty(), "an empty list was pushed: {}", list.json);
            if let Some(changed) = awaited.remove(&list.addresses()) {
                delays.note(push.at - changed);
            }
        }
    }
    let median = delays.quantile(0.5).context("no delays")?;
    let slow = delays.quantile(0.99).context("no delays")?;
    report(
        "remote change to subscriber, 99th percentile",
        &format!("{slow:.2?}, median {median:.2?}"),
        "2 s",
    );
    Ok(())
}

async fn gets_every_list(caller: &Client) -> Result<()> {
    for number in 0..N_SERVICES {
        let port = if number < N_CHANGES {
            CHANGED_PORT
        } else {
            FIRST_PORT
        };
        let wanted = instances(number, port);
        let hosts = caller.query(&service(number)).await?.hosts;
        let is_right = hosts.len() == wanted.len() && wanted.iter().all(|instance| hosts.contains(instance));
        ensure!(is_right, "service {number} has {hosts:?}, want {wanted:?}");
    }
    Ok(())
}
