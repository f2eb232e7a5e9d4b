//! Tests of several minutes: default timeouts with real clocks, and memory, open files and processor time over many
//! rounds.
//!
//! Only `scripts/test.sh soak` runs these tests. They take about ten minutes. Other files test the same behaviour
//! with shorter times, and `crates/node/tests` in virtual time.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{
    Acks, BeatingInstance, Client, ClientOptions, Cluster, Http, Instance, LinkState, List, Node, SdkClient,
    Service, Watch, always, eventually,
};
use futures_util::future::try_join_all;
use tokio::time::{Instant as Clock, interval, sleep_until};

const NOBODY: [&str; 0] = [];

const SECOND: Duration = Duration::from_secs(1);

/// The default interval of beats.
const BEAT: Duration = Duration::from_secs(5);

/// Memory that a node may use more after many rounds than after the first, because allocators and caches need some
/// rounds to settle.
const SETTLING: u64 = 24 << 20;

fn https(cluster: &Cluster) -> Vec<Http> {
    cluster.running().map(Node::http).collect()
}

/// Waits at every node until it shows an instance as unhealthy, and then until the instance is removed. Both must
/// happen at the default times after the last beat.
async fn declines_on_schedule(
    cluster: &Cluster,
    service: &Service,
    address: &str,
    last_beat: Clock,
) -> Result<()> {
    let watches = https(cluster).into_iter().map(|http| async move {
        let mut unhealthy = None;
        loop {
            let list = http.list(service).await?;
            let after = last_beat.elapsed();
            match list.at(address) {
                Ok(instance) if instance.healthy => ensure!(unhealthy.is_none(), "healthy again"),
                Ok(_) => _ = unhealthy.get_or_insert(after),
                Err(_) => break anyhow::Ok((unhealthy, after)),
            }
            ensure!(after < 60 * SECOND, "{address} is still listed");
            tokio::time::sleep(SECOND / 5).await;
        }
    });
    for (unhealthy, gone) in try_join_all(watches).await? {
        let unhealthy = unhealthy.context("the instance was removed without being unhealthy first")?;
        // The clock here takes the time when a beat is sent, and the node when it arrives.
        let slack = SECOND / 2;
        ensure!(
            unhealthy > 15 * SECOND - slack && unhealthy < 20 * SECOND + slack,
            "unhealthy after {unhealthy:?}"
        );
        ensure!(
            gone > 30 * SECOND - slack && gone < 36 * SECOND + slack,
            "gone after {gone:?}"
        );
    }
    Ok(())
}

/// KF-004, KF-042, KF-043: instances with an address and with a host name, of one service and of two, are removed in
/// time, one after the other.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn instances_decline_by_the_default_times_on_every_node() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let (pair, elsewhere) = (Service::unique("pair"), Service::unique("elsewhere"));
    let (named, plain) = (
        Instance::at("node-1.example.test", 8091),
        Instance::at("192.0.2.70", 8080),
    );
    let start = async |service: &Service, instance: &Instance| {
        BeatingInstance::start(https(&cluster), service.clone(), instance.clone(), BEAT).await
    };
    let beats = [start(&pair, &named).await?, start(&pair, &plain).await?];
    cluster
        .eventually_listed(&pair, &[named.address(), plain.address()])
        .await;

    for (beat, instance) in beats.into_iter().zip([&named, &plain]) {
        let n_beats = beat.beats();
        eventually("the beat arrives", 2 * BEAT, || async {
            ensure!(beat.beats() > n_beats, "none yet");
            Ok(())
        })
        .await;
        drop(beat);
        let last_beat = Clock::now();
        // The same address still beats for another service.
        let _other = start(&elsewhere, instance).await?;
        declines_on_schedule(&cluster, &pair, &instance.address(), last_beat).await?;
        ensure!(
            cluster
                .node(0)
                .http()
                .list(&elsewhere)
                .await?
                .at(&instance.address())?
                .healthy,
            "the other service still lists the address"
        );
    }
    cluster.eventually_listed(&pair, &NOBODY).await;
    Ok(())
}

/// KF-096: empty services stay listed for a minute and have disappeared from all lists after three.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn empty_services_are_cleaned_up_after_a_minute() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let client = cluster.node(0).client().await?;
    let instance = Instance::at("10.17.0.96", 80);
    for _ in 0..300 {
        let (over_grpc, over_http) = (Service::unique("emptied"), Service::unique("emptied"));
        client.register(&over_grpc, &instance).await?;
        client.deregister(&over_grpc, &instance).await?;
        let http = cluster.node(1).http();
        http.register(&over_http, &instance).await?.ok()?;
        http.deregister(&over_http, &instance).await?.ok()?;
    }
    let emptied = Clock::now();
    for http in https(&cluster) {
        eventually("all services are listed at first", SOON, || async {
            let (count, _) = http.services("public", "DEFAULT_GROUP", 1, 1).await?;
            ensure!(count == 600, "{count} services");
            Ok(())
        })
        .await;
    }
    sleep_until(emptied + 40 * SECOND).await;
    for http in https(&cluster) {
        let (count, _) = http.services("public", "DEFAULT_GROUP", 1, 1).await?;
        ensure!(count == 600, "{count} services after 40 s");
    }
    for http in https(&cluster) {
        eventually("no service is listed", 140 * SECOND, || async {
            let (count, _) = http.services("public", "DEFAULT_GROUP", 1, 1).await?;
            ensure!(
                count == 0 && http.state().await?.services == 0,
                "{count} services"
            );
            Ok(())
        })
        .await;
    }
    Ok(())
}

/// KF-092: settings of operators are kept after their instance has gone, for the configured time and not longer, also
/// when the owner restarts.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn an_override_ends_so_long_after_its_row_was_seen() -> Result<()> {
    let cluster = Cluster::builder(3).flag("--override-life", "60s").start().await;
    let (kept, ended) = (Service::unique("override"), Service::unique("override"));
    let instance = Instance::at("10.17.0.92", 80);
    let mut off = instance.clone();
    off.enabled = false;
    let client = cluster.node(0).client().await?;
    for service in [&kept, &ended] {
        client.register(service, &instance).await?;
        cluster.eventually_listed(service, &["10.17.0.92:80"]).await;
        cluster.node(1).http().update(service, &off).await?.ok()?;
        cluster.eventually_listed(service, &NOBODY).await;
    }
    drop(client);
    let gone = Clock::now();
    cluster.node(1).restart();
    cluster.ready().await;

    sleep_until(gone + 40 * SECOND).await;
    let client = cluster.node(2).client().await?;
    client.register(&kept, &instance).await?;
    always("the setting of the operator is kept", 10 * SECOND, || async {
        cluster.node(0).http().list(&kept).await?.expect(&NOBODY)
    })
    .await;
    sleep_until(gone + 130 * SECOND).await;
    client.register(&ended, &instance).await?;
    cluster.eventually_listed(&ended, &["10.17.0.92:80"]).await;
    cluster.node(0).http().list(&kept).await?.expect(&NOBODY)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn a_disabled_instance_stays_disabled_through_outages_and_its_successor_does_not() -> Result<()> {
    let cluster = Cluster::builder(3).proxied().start().await;
    let service = cluster.service_owned_by(0, "drained").await?;
    let instance = Instance::at("10.17.0.64", 80);
    // It knows one node only, so the others lose it in the partition.
    let provider = SdkClient::start(vec![cluster.node(2).grpc_address()], 0).await;
    provider.register(&service, &instance).await?;
    cluster.eventually_listed(&service, &[instance.address()]).await;
    let disabled = Instance {
        enabled: false,
        ..instance.clone()
    };
    cluster.node(0).http().update(&service, &disabled).await?.ok()?;
    let is_still_disabled = async || {
        cluster.ready().await;
        provider.register(&service, &instance).await?;
        cluster.equal(60 * SECOND).await;
        for http in cluster.nodes().iter().map(Node::http) {
            ensure!(
                !http.rows(&service).await?.is_empty(),
                "the instance is not registered"
            );
            http.list(&service).await?.expect(&NOBODY)?;
        }
        Ok(())
    };
    for node in cluster.nodes() {
        node.terminate();
        node.wait_exit(60 * SECOND).await;
        node.start();
        cluster.ready().await;
    }
    is_still_disabled().await.context("after a rolling restart")?;
    cluster.nodes().iter().for_each(Node::kill);
    sleep_until(Clock::now() + 300 * SECOND).await;
    cluster.nodes().iter().for_each(Node::start);
    is_still_disabled()
        .await
        .context("after five minutes without a node")?;
    cluster.links().set_around(2, LinkState::Paused);
    sleep_until(Clock::now() + 120 * SECOND).await;
    cluster.links().set_around(2, LinkState::Open);
    is_still_disabled().await.context("after a partition")?;

    drop(provider);
    sleep_until(Clock::now() + 90 * SECOND).await;
    let successor = cluster.node(1).client().await?;
    successor.register(&service, &instance).await?;
    cluster.eventually_listed(&service, &[instance.address()]).await;
    Ok(())
}

/// KF-104, and the default timeouts of idle connections: clients that answer stay for as long as they like. Clients
/// that do not answer are disconnected within 20 s. An idle node uses almost no processor time.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn idle_clients_stay_silent_ones_go_and_neither_costs_processor_time() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let node = cluster.node(0);
    let service = Service::unique("idle");
    let idle = try_join_all((0..100).map(|_| node.client())).await?;
    for (port, client) in (1..).zip(&idle) {
        client
            .register(&service, &Instance::at("10.17.0.104", port))
            .await?;
    }
    let all: Vec<String> = (1..=100).map(|port| format!("10.17.0.104:{port}")).collect();
    cluster.eventually_listed(&service, &all).await;

    let mute = Service::unique("mute");
    let silent = node
        .client_with(ClientOptions::default().acks(Acks::None))
        .await?;
    silent.register(&mute, &Instance::at("10.17.0.105", 80)).await?;
    silent.stream_end(20 * SECOND).await?;
    cluster.eventually_listed(&mute, &NOBODY).await;

    let (start, used) = (Clock::now(), node.cpu_time()?);
    sleep_until(start + 120 * SECOND).await;
    let used = node.cpu_time()?.saturating_sub(used);
    // 2 % of one processor, with questions to 100 clients and digests of two members.
    ensure!(used < start.elapsed() / 50, "{used:?} of {:?}", start.elapsed());
    ensure!(
        !idle.iter().any(Client::is_closed),
        "a client that answers was disconnected"
    );
    cluster.eventually_listed(&service, &all).await;
    Ok(())
}

/// The number of instances of a node, and its number of open files.
async fn use_of(node: &Node) -> Result<(u64, usize)> {
    Ok((node.resident_memory()?, node.open_files()?))
}

/// KF-103: thousands of clients with instances and services come and go. Afterwards memory, open files and counts are
/// as they were after the first clients.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn clients_that_come_and_go_leave_no_memory_behind() -> Result<()> {
    const ROUNDS: u16 = 120;
    const CLIENTS: u16 = 50;
    let cluster = Cluster::builder(3)
        .flag("--empty-service-life", "5s")
        .start()
        .await;
    let visit = async |round: u16, n: u16| {
        let node = cluster.node(usize::from(n) % 3);
        let client = node.client().await?;
        let http = cluster.node(usize::from(n + 1) % 3).http();
        let port = round * CLIENTS + n;
        let service = Service::unique("visited");
        let instance = Instance::at("10.17.0.103", port).meta("k", &"v".repeat(200));
        client.register(&service, &instance).await?;
        client.subscribe(&service, "").await?;
        let beating = Instance::at("10.17.1.103", port).beat_times(1_000, 2_000, 4_000);
        http.register(&service, &beating).await?.ok()?;
        client.query(&service).await?;
        anyhow::Ok(())
    };
    let mut first = Vec::new();
    for round in 0..ROUNDS {
        try_join_all((0..CLIENTS).map(|n| visit(round, n))).await?;
        if round == ROUNDS / 6 {
            for node in cluster.nodes() {
                first.push(use_of(node).await?);
            }
        }
    }
    for (node, (memory, files)) in cluster.nodes().iter().zip(first) {
        let http = node.http();
        eventually("all instances are gone", 60 * SECOND, || async {
            let state = http.state().await?;
            let left = (state.connections, state.services, state.instances);
            ensure!(left == (0, 0, 0), "{left:?}");
            Ok(())
        })
        .await;
        eventually("memory and files are given back", 60 * SECOND, || async {
            let (last, open) = use_of(node).await?;
            ensure!(
                last < memory + SETTLING,
                "{memory} bytes at first, {last} at last"
            );
            ensure!(open <= files + 20, "{files} files at first, {open} at last");
            Ok(())
        })
        .await;
    }
    Ok(())
}

/// KF-054: subscribers that never acknowledge use no growing memory over minutes of changes, and delay no push to
/// others.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn subscribers_that_never_acknowledge_cost_nothing_over_minutes() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let service = Service::unique("unacknowledged");
    let options = ClientOptions::default().acks(Acks::DetectionOnly);
    let silent = try_join_all((0..100).map(|_| node.client_with(options.clone()))).await?;
    for client in &silent {
        client.subscribe(&service, "").await?;
    }
    let (good, provider) = (node.client().await?, node.client().await?);
    good.subscribe(&service, "").await?;
    let (start, mut pace, mut first) = (Clock::now(), interval(SECOND / 10), None);
    let mut change = 0;
    while start.elapsed() < 150 * SECOND {
        pace.tick().await;
        change += 1;
        let instance = Instance::at("10.17.0.54", change).meta("blob", &"x".repeat(900));
        provider.register(&service, &instance).await?;
        good.pushed_exactly(&service, &[&instance.address()], 2 * SECOND)
            .await?;
        if start.elapsed() > 30 * SECOND && first.is_none() {
            first = Some(node.resident_memory()?);
        }
    }
    let (first, last) = (first.context("too short")?, node.resident_memory()?);
    ensure!(last < first + SETTLING, "{first} bytes at first, {last} at last");
    ensure!(
        !silent.iter().any(Client::is_closed),
        "a living client was disconnected"
    );
    Ok(())
}

/// KF-041, KF-085: instances that beat only at one node are healthy at all nodes for minutes, while others of their
/// service come and go ten times a second.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn instances_that_beat_at_one_node_are_healthy_everywhere() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let service = cluster.service_owned_by(1, "steady").await?;
    let one = vec![cluster.node(0).http()];
    let beats = try_join_all((1..=100).map(|port| {
        let instance = Instance::at("10.17.0.41", port);
        BeatingInstance::start(one.clone(), service.clone(), instance, BEAT)
    }))
    .await?;
    let all: Vec<String> = (1..=100).map(|port| format!("10.17.0.41:{port}")).collect();
    cluster.eventually_listed(&service, &all).await;
    let watch = Watch::start(https(&cluster), vec![(service.clone(), all)]);
    let (start, mut pace) = (Clock::now(), interval(SECOND / 10));
    let (passing, http) = (Instance::at("10.17.1.41", 80), cluster.node(2).http());
    while start.elapsed() < 120 * SECOND {
        pace.tick().await;
        http.register(&service, &passing).await?.ok()?;
        http.deregister(&service, &passing).await?.ok()?;
    }
    let seen = watch.seen();
    ensure!(
        seen.answers > 1000 && seen.gaps.is_empty(),
        "{:?}",
        seen.gaps.first()
    );
    ensure!(
        beats.iter().all(|beat| beat.unknown() == 0),
        "a node did not know the instance of a beat"
    );
    Ok(())
}

/// KF-065: one of three nodes is killed. With the default timeouts no living instance becomes unhealthy or disappears
/// in the next 90 s.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn a_killed_node_takes_no_beating_instance_along_within_ninety_seconds() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let nodes = https(&cluster);
    let services: Vec<Service> = (0..60).map(|_| Service::unique("survivor")).collect();
    let beats = try_join_all(services.iter().zip(1..).flat_map(|(service, port)| {
        [1, 2].map(|ip| {
            // Each instance begins at another node.
            let mut nodes = nodes.clone();
            nodes.rotate_left(usize::from(port + ip) % 3);
            let instance = Instance::at(&format!("10.17.2.{ip}"), port);
            BeatingInstance::start(nodes, service.clone(), instance, BEAT)
        })
    }))
    .await?;
    let live: Vec<(Service, Vec<String>)> = services
        .iter()
        .zip(1..)
        .map(|(service, port): (_, u16)| {
            let addresses = [1, 2].map(|ip| format!("10.17.2.{ip}:{port}"));
            (service.clone(), addresses.into())
        })
        .collect();
    for (service, addresses) in &live {
        cluster.eventually_listed(service, addresses).await;
    }
    cluster.node(0).kill();
    let killed = Clock::now();
    let watch = Watch::start(https(&cluster), live);
    sleep_until(killed + 90 * SECOND).await;
    let seen = watch.seen();
    ensure!(
        seen.answers > 1000 && seen.gaps.is_empty(),
        "{:?}",
        seen.gaps.first()
    );
    ensure!(seen.failures.is_empty(), "{:?}", seen.failures.first());
    ensure!(
        beats.iter().all(|beat| beat.unknown() == 0),
        "a node did not know the instance of a beat"
    );
    Ok(())
}

/// KF-068, KF-040: one node is frozen for a minute with its ports open. The others answer quickly, no write waits
/// longer than 5 s, and after 15 s all writes are quick. When the node continues, no instance is removed or unhealthy
/// because of the pause.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn a_node_that_stands_still_for_a_minute_holds_up_nobody_and_blames_nobody() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let services: Vec<Service> = (0..60).map(|_| Service::unique("held-up")).collect();
    // The instances beat at the two running nodes, because a client that waits for the frozen node does not beat.
    let others = [cluster.node(0).http(), cluster.node(1).http()];
    let beats = try_join_all(services.iter().map(|service| {
        let instance = Instance::at("10.17.0.68", 80);
        BeatingInstance::start(others.to_vec(), service.clone(), instance, BEAT)
    }))
    .await?;
    for service in &services {
        cluster.eventually_listed(service, &["10.17.0.68:80"]).await;
    }
    cluster.node(2).freeze();
    let frozen = Clock::now();
    let live: Vec<(Service, Vec<String>)> = services
        .iter()
        .map(|service| (service.clone(), vec!["10.17.0.68:80".to_owned()]))
        .collect();
    let watch = Watch::start(others.to_vec(), live);
    let mut pace = interval(SECOND / 10);
    for (service, http) in services.iter().cycle().zip(others.iter().cycle()) {
        pace.tick().await;
        let at = Clock::now();
        http.register(service, &Instance::at("10.17.1.68", 80).patient())
            .await?
            .ok()?;
        let write = at.elapsed();
        ensure!(write < 5 * SECOND, "a write took {write:?}");
        ensure!(
            frozen.elapsed() < 15 * SECOND || write < SECOND,
            "a write took {write:?} {:?} after the freeze",
            frozen.elapsed()
        );
        let at = Clock::now();
        http.list(service).await?;
        ensure!(at.elapsed() < SECOND, "a list took {:?}", at.elapsed());
        if frozen.elapsed() > 60 * SECOND {
            break;
        }
    }
    cluster.node(2).thaw();
    cluster.ready().await;
    cluster.equal(SOON).await;
    let thawed = Clock::now();
    sleep_until(thawed + 40 * SECOND).await;
    let seen = watch.seen();
    ensure!(
        seen.gaps.is_empty() && seen.failures.is_empty(),
        "{:?} {:?}",
        seen.gaps.first(),
        seen.failures.first()
    );
    let healthy = |list: &List| {
        ensure!(list.at("10.17.0.68:80")?.healthy, "unhealthy");
        Ok(())
    };
    for service in &services {
        cluster.eventually_list(service, SOON, healthy).await;
    }
    ensure!(
        beats.iter().all(|beat| beat.unknown() == 0),
        "a node did not know the instance of a beat"
    );
    Ok(())
}

/// Writes at two nodes without a pause until it is dropped.
struct Load {
    stop: Arc<AtomicBool>,
    writes: Arc<AtomicU64>,
    tasks: Vec<tokio::task::JoinHandle<Result<()>>>,
}

impl Load {
    /// Starts `per_node` writers at each node. Each writes several times a second.
    fn start(nodes: &[&Node], per_node: u16) -> Self {
        let (stop, writes) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU64::new(0)));
        let tasks = nodes
            .iter()
            .flat_map(|node| (0..per_node).map(move |n| (node.http(), n)));
        let tasks = tasks
            .map(|(http, n)| {
                let (stop, writes) = (Arc::clone(&stop), Arc::clone(&writes));
                tokio::spawn(async move {
                    let service = Service::unique("loaded");
                    let mut pace = interval(SECOND / 50);
                    let instance = |port| Instance::at(&format!("10.17.3.{n}"), port).patient();
                    for port in (1..=50).cycle() {
                        pace.tick().await;
                        http.register(&service, &instance(port)).await?.ok()?;
                        http.deregister(&service, &instance(port % 50 + 1)).await?.ok()?;
                        writes.fetch_add(2, Ordering::Relaxed);
                        if stop.load(Ordering::Relaxed) {
                            break;
                        }
                    }
                    Ok(())
                })
            })
            .collect();
        Load { stop, writes, tasks }
    }

    /// Stops, and returns the number of writes.
    async fn stop(self) -> Result<u64> {
        self.stop.store(true, Ordering::Relaxed);
        for task in self.tasks {
            task.await??;
        }
        Ok(self.writes.load(Ordering::Relaxed))
    }
}

/// The first two nodes cannot write to the third for two minutes. Their memory and open files must stay limited, and
/// all three must have the same data soon after the fault.
async fn a_member_that_takes_nothing_costs_nothing(
    cluster: &Cluster,
    is_away: impl Fn(),
    is_back: impl AsyncFn(),
) -> Result<()> {
    let nodes = [cluster.node(0), cluster.node(1)];
    is_away();
    let start = Clock::now();
    let load = Load::start(&nodes, 4);
    sleep_until(start + 30 * SECOND).await;
    let mut first = Vec::new();
    for node in nodes {
        first.push((use_of(node).await?, node.log().len()));
    }
    sleep_until(start + 120 * SECOND).await;
    for (node, ((memory, files), logged)) in nodes.iter().zip(first) {
        let (last, open) = use_of(node).await?;
        ensure!(
            last < memory + SETTLING,
            "{memory} bytes at first, {last} at last"
        );
        ensure!(open <= files + 20, "{files} files at first, {open} at last");
        let more = node.log().len() - logged;
        ensure!(more < 64 << 10, "{more} bytes were logged in 90 s");
    }
    is_back().await;
    let writes = load.stop().await?;
    ensure!(writes > 5_000, "only {writes} writes");
    cluster.ready().await;
    cluster.equal(30 * SECOND).await;
    Ok(())
}

/// KF-081: under steady writes a member that is down costs the others neither memory nor a growing log.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn a_member_that_is_down_costs_the_others_nothing() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let node = cluster.node(2);
    a_member_that_takes_nothing_costs_nothing(
        &cluster,
        || node.kill(),
        async || {
            node.start();
            node.ready().await;
        },
    )
    .await
}

/// KF-102: a member that accepts data and never answers costs the others nothing either.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn a_member_that_swallows_everything_costs_the_others_nothing() -> Result<()> {
    let cluster = Cluster::builder(3).proxied().start().await;
    let links = cluster.links();
    a_member_that_takes_nothing_costs_nothing(
        &cluster,
        || links.set_around(2, LinkState::Paused),
        async || links.heal(),
    )
    .await
}

/// Fifty clients of each protocol end together with their node. Instances of gRPC clients must stay for at least
/// `least` and at most `most`, and instances that beat for the default 30 s. Instances at the other nodes stay.
async fn who_ends_with_a_node_is_gone_after_the_grace(
    cluster: &Cluster,
    end: impl Fn(),
    least: Duration,
    most: Duration,
) -> Result<()> {
    let over_grpc = Service::unique("doomed");
    let over_http = cluster.service_owned_by(0, "doomed").await?;
    let doomed = try_join_all((0..50).map(|_| cluster.node(0).client())).await?;
    for (port, client) in (1..).zip(&doomed) {
        client
            .register(&over_grpc, &Instance::at("10.17.0.79", port))
            .await?;
    }
    let survivor = cluster.node(1).client().await?;
    survivor
        .register(&over_grpc, &Instance::at("10.17.1.79", 1))
        .await?;
    let start = |node: usize, instance| {
        BeatingInstance::start(vec![cluster.node(node).http()], over_http.clone(), instance, BEAT)
    };
    let beats = try_join_all((1..=50).map(|port| start(0, Instance::at("10.17.0.79", port)))).await?;
    let _surviving = start(1, Instance::at("10.17.1.79", 1)).await?;
    let mut all: Vec<String> = (1..=50).map(|port| format!("10.17.0.79:{port}")).collect();
    all.push("10.17.1.79:1".to_owned());
    for service in [&over_grpc, &over_http] {
        cluster.eventually_listed(service, &all).await;
    }

    end();
    drop((doomed, beats));
    let ended = Clock::now();
    let survivors = [cluster.node(1).http(), cluster.node(2).http()];
    for (service, least, most) in [(&over_grpc, least, most), (&over_http, 24 * SECOND, 40 * SECOND)] {
        let listed = async |addresses: &[String]| {
            for http in &survivors {
                http.list(service).await?.expect(addresses)?;
            }
            Ok(())
        };
        let grace = (least - SECOND).saturating_sub(ended.elapsed());
        always("all instances are still listed", grace, || listed(&all)).await;
        let left = most.saturating_sub(ended.elapsed());
        eventually("the instances of the dead clients are gone", left, || {
            listed(&all[50..])
        })
        .await;
    }
    Ok(())
}

/// KF-079: clients die together with their node, whose address refuses connections. Their instances are removed after a
/// timeout.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn clients_of_both_protocols_that_die_with_their_node_are_gone_after_the_grace() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let end = || cluster.node(0).kill();
    who_ends_with_a_node_is_gone_after_the_grace(&cluster, end, 15 * SECOND, 25 * SECOND).await
}

/// KF-079, with a node whose address does not answer.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn clients_that_go_silent_with_their_node_are_gone_after_the_longer_grace() -> Result<()> {
    let cluster = Cluster::builder(3).proxied().start().await;
    let end = || {
        cluster.links().set_around(0, LinkState::Paused);
        cluster.node(0).kill();
    };
    who_ends_with_a_node_is_gone_after_the_grace(&cluster, end, 30 * SECOND, 40 * SECOND).await
}

/// KF-083, with long connections: clients at all nodes continue for minutes, through the restart of each node, and
/// every change reaches all of them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn long_lived_clients_follow_every_change_through_restarts() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let servers: Vec<_> = cluster.nodes().iter().map(Node::grpc_address).collect();
    let service = Service::unique("followed");
    let clients = try_join_all((0..60).map(|n| {
        let (servers, service) = (servers.clone(), &service);
        async move {
            let client = SdkClient::with_pause(servers, n, SECOND).await;
            client.subscribe(service).await?;
            anyhow::Ok(client)
        }
    }))
    .await?;
    for (round, node) in (1..).zip(cluster.nodes().iter().chain(cluster.nodes())) {
        let started = Clock::now();
        node.restart();
        cluster.ready().await;
        for change in 0..20 {
            sleep_until(started + (change + 1) * SECOND).await;
            let address = format!("10.17.0.83:{}", round * 100 + change);
            let instance = Instance::at("10.17.0.83", u16::try_from(round * 100 + change)?);
            let provider = cluster.node(round as usize % 3).client().await?;
            provider.register(&service, &instance).await?;
            for client in &clients {
                eventually("a change reaches every client", SOON, || async {
                    client.latest(&service).context("no list")?.expect(&[&address])
                })
                .await;
            }
            drop(provider);
            cluster.eventually_listed(&service, &NOBODY).await;
        }
        ensure!(
            clients.iter().all(|client| client.server().is_some()),
            "a client has no connection"
        );
    }
    Ok(())
}
