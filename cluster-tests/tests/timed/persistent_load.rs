//! Many persistent instances: how fast the store takes them, how long a cluster with them needs to start, and what their
//! health checks cost. `scripts/test.sh soak` prints the figures for docs/reference/performance.md.

use std::fs::File;
use std::io::Write;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::{Duration, Instant as Clock};

use anyhow::{Context, Result, ensure};
use cluster_tests::{Cluster, Http, Instance, LinkState, Service, Times, eventually};
use futures_util::future::try_join_all;
use reqwest::Method;
use tokio::net::TcpListener;

const PATIENCE: Duration = Duration::from_mins(2);

/// Registers a persistent instance.
async fn register(http: &Http, service: &Service, instance: &Instance) -> Result<()> {
    let mut params = service.to_params();
    params.extend(instance.to_params());
    params.retain(|(name, _)| name != "ephemeral");
    params.push(("ephemeral".into(), "false".into()));
    http.query(Method::POST, "/nacos/v1/ns/instance", &params)
        .await?
        .ok()
}

/// Registers 300 instances one after the other, through all nodes. Syncs a file of its own in turn, so that both meet the same
/// load of the machine. A sync of the nodes takes `slower` longer.
async fn one_writer(cluster: &Cluster, slower: Duration) -> Result<()> {
    let mut file = File::create(cluster.node(0).dir().join("sync-time"))?;
    let (service, mut writes, mut syncs) = (Service::unique("one"), Times::default(), Times::default());
    let nodes: Vec<Http> = cluster.nodes().iter().map(|node| node.http()).collect();
    for (port, http) in (1..=300).zip(nodes.iter().cycle()) {
        let (began, instance) = (Clock::now(), Instance::at("10.41.0.1", port));
        eventually("the store takes a write", PATIENCE, || {
            register(http, &service, &instance)
        })
        .await;
        writes.note(began.elapsed());
        let began = Clock::now();
        file.write_all(&[7; 512])?;
        file.sync_data()?;
        syncs.note(began.elapsed() + slower);
    }
    let [write, sync] = [writes, syncs].map(|times| times.quantile(0.5).unwrap_or_default());
    let ratio = write.div_duration_f64(sync);
    println!("one writer: median {write:?}, {ratio:.1} times that of a sync ({sync:?})");
    ensure!(
        write > slower,
        "a write is faster than its fsync; LD_PRELOAD cannot slow a static program down"
    );
    Ok(())
}

/// `n_writers` register instances through all nodes, until there are `n_instances` more. Returns the number of writes in
/// a second.
async fn rate(cluster: &Cluster, stem: &str, n_writers: usize, n_instances: u16) -> Result<f64> {
    let (service, next, began) = (Service::unique(stem), AtomicU16::new(1), Clock::now());
    let write = async |writer: usize| -> Result<()> {
        let http = cluster.node(writer % 3).http();
        loop {
            let port = next.fetch_add(1, Ordering::Relaxed);
            if port > n_instances {
                return Ok(());
            }
            // On a busy machine another member may take over the lead.
            eventually("the store takes a write", PATIENCE, || async {
                register(&http, &service, &Instance::at("10.41.0.1", port)).await
            })
            .await;
        }
    };
    try_join_all((0..n_writers).map(write)).await?;
    Ok(f64::from(n_instances) / began.elapsed().as_secs_f64())
}

async fn many_writes(n_rounds: usize, n_instances: u16) -> Result<()> {
    let cluster = Cluster::start(3).await;
    eventually("the store takes writes", PATIENCE, || async {
        register(
            &cluster.node(0).http(),
            &Service::unique("first"),
            &Instance::at("10.41.0.1", 1),
        )
        .await
    })
    .await;
    one_writer(&cluster, Duration::ZERO).await?;
    for round in 0..n_rounds {
        let many = rate(&cluster, &format!("many{round}"), 256, n_instances).await?;
        println!("256 writers: {many:.0} writes a second");
    }
    let n_all = 1 + 300 + n_rounds as u64 * u64::from(n_instances);
    cluster.nodes().iter().for_each(|node| node.kill());
    let began = Clock::now();
    cluster.nodes().iter().for_each(|node| node.start());
    eventually("all nodes have all instances", PATIENCE, || async {
        for node in cluster.nodes() {
            let http = node.http();
            ensure!(http.is_ready().await?, "not ready");
            let instances = http.state().await?.instances;
            ensure!(instances == n_all, "{instances} of {n_all}");
        }
        Ok(())
    })
    .await;
    println!("start of all nodes with {n_all} instances: {:?}", began.elapsed());
    cluster.check()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_instances_are_there_after_many_writes_and_a_restart() -> Result<()> {
    many_writes(1, 2_000).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn a_hundred_thousand_instances_are_there_after_a_restart() -> Result<()> {
    many_writes(2, 50_000).await
}

/// On a slow disk, the number of syncs for a write shows. On a fast one, the time for messages hides it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn writers_share_the_syncs_of_slow_disks() -> Result<()> {
    let cluster = Cluster::builder(3).disk(0).disk(1).disk(2).start().await;
    cluster
        .nodes()
        .iter()
        .try_for_each(|node| node.disk().slow_down())?;
    one_writer(&cluster, Duration::from_millis(10)).await?;
    println!(
        "256 writers: {:.0} writes a second",
        rate(&cluster, "many", 256, 10_000).await?
    );
    cluster.check()
}

/// One node checks 5,000 instances of which half take connections.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn one_node_checks_5000_instances() -> Result<()> {
    const N_EACH: usize = 2_500;
    let cluster = Cluster::start(1).await;
    let (node, service) = (cluster.node(0), Service::unique("checked"));
    let http = node.http();
    let listeners = try_join_all((0..N_EACH).map(|_| TcpListener::bind("127.0.0.1:0"))).await?;
    let open: Vec<SocketAddr> = listeners
        .iter()
        .map(TcpListener::local_addr)
        .collect::<Result<_, _>>()?;
    eventually("the store takes writes", PATIENCE, || async {
        register(&http, &service, &Instance::at("127.0.0.2", 9)).await
    })
    .await;
    for some in open.chunks(250) {
        let register = async |address: &SocketAddr| {
            register(&http, &service, &Instance::at("127.0.0.1", address.port())).await?;
            // Nobody listens at this address.
            register(&http, &service, &Instance::at("127.0.0.3", address.port())).await
        };
        try_join_all(some.iter().map(register)).await?;
    }
    eventually("the health of all is known", PATIENCE, || async {
        let hosts = http.list(&service).await?.hosts;
        let n_healthy = hosts.iter().filter(|host| host.healthy).count();
        ensure!(n_healthy == N_EACH, "{n_healthy} of {} are healthy", hosts.len());
        Ok(())
    })
    .await;
    let (began, before, mut most) = (Clock::now(), node.cpu_time()?, 0);
    while began.elapsed() < Duration::from_secs(30) {
        most = most.max(node.open_files()?);
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let share = (node.cpu_time()? - before).as_secs_f64() / began.elapsed().as_secs_f64();
    println!(
        "5,000 checked instances: {:.1} % of a core, at most {most} open files",
        share * 100.0
    );
    cluster.check()
}

/// Waits until all three members vote and answer. Returns the number of the leader.
async fn leader(cluster: &Cluster) -> usize {
    eventually("the store is whole", PATIENCE, || async {
        let mut leaders = Vec::new();
        for node in cluster.nodes() {
            let state = node.http().get_json("/rollcall/store").await?;
            let members = state["members"].as_array().context("no members")?;
            let are_well = members
                .iter()
                .all(|member| member["votes"] == true && member["answers"] == true);
            ensure!(members.len() == 3 && are_well, "{state}");
            register(
                &node.http(),
                &Service::unique("whole"),
                &Instance::at("10.41.0.1", 1),
            )
            .await?;
            leaders.push(state["role"] == "leader");
        }
        ensure!(leaders.iter().filter(|leads| **leads).count() == 1, "{leaders:?}");
        leaders.iter().position(|leads| *leads).context("no leader")
    })
    .await
}

/// Writes for three seconds or more. Returns the longest time without an acknowledged write, from `began` on.
async fn longest_pause(http: &Http, began: Clock) -> Duration {
    let (service, instance) = (Service::unique("pause"), Instance::at("10.41.0.1", 1));
    let (mut last, mut longest) = (began, Duration::ZERO);
    while began.elapsed() < Duration::from_secs(3) {
        eventually("the store takes a write", PATIENCE, || {
            register(http, &service, &instance)
        })
        .await;
        longest = longest.max(std::mem::replace(&mut last, Clock::now()).elapsed());
    }
    longest
}

/// Measures the time without writes, for a client at a member that does not lead.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn writes_go_on_after_each_fault() -> Result<()> {
    let cluster = Cluster::builder(3).proxied().start().await;
    for fault in [
        "none",
        "kill another",
        "kill",
        "stop",
        "freeze",
        "cut",
        "wipe",
        "restart two",
        "restart all",
    ] {
        let mut pauses = Vec::new();
        for _ in 0..3 {
            let at = leader(&cluster).await;
            let [leader, other, asked] = [0, 1, 2].map(|n| cluster.node((at + n) % 3));
            let began = Clock::now();
            match fault {
                "none" => {}
                "kill another" => other.kill(),
                "kill" => leader.kill(),
                "stop" => leader.terminate(),
                "freeze" => leader.freeze(),
                "cut" => cluster.links().set_around(at, LinkState::Paused),
                "wipe" => {
                    leader.kill();
                    std::fs::remove_dir_all(leader.dir().join("data"))?;
                    leader.start();
                }
                _ => {
                    let nodes = &[leader, other, asked][..if fault == "restart two" { 2 } else { 3 }];
                    nodes.iter().for_each(|node| node.kill());
                    nodes.iter().for_each(|node| node.start());
                }
            }
            pauses.push(longest_pause(&asked.http(), began).await);
            match fault {
                "kill another" => other.start(),
                "kill" => leader.start(),
                "stop" => {
                    leader.wait_exit(PATIENCE).await;
                    leader.start();
                }
                "freeze" => leader.thaw(),
                _ => cluster.links().heal(),
            }
        }
        println!("{fault}: no writes for {pauses:.2?}");
    }
    cluster.check()
}
