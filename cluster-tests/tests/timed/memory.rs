//! A node with little memory, and callers that want more. The node stays below `memory_limit`, says so to those who want
//! more, and serves its clients as before.

use std::time::Duration;

use anyhow::{Result, bail, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::connection::payload;
use cluster_tests::{Client, ClientOptions, Cluster, Connection, Instance, Node, Service, eventually};
use futures_util::future::try_join_all;
use reqwest::Method;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const MIB: u64 = 1 << 20;
/// The code that makes clients try again or elsewhere.
const NO_SERVER: i64 = 300;

async fn node_with(limit: u64) -> Cluster {
    Cluster::builder(1)
        .flag("--memory-limit", &format!("{}MiB", limit / MIB))
        .start()
        .await
}

/// Instances whose texts take about 1 KB each and are all different, because the node keeps equal texts once.
fn heavy(n_instances: u16, service: &Service) -> Vec<Instance> {
    let padding = "a text that needs much memory ".repeat(30);
    let text = |port| format!("{} {port} {padding}", service.name);
    let instances = (1..=n_instances).map(|port| Instance::at("10.19.1.1", port).meta("text", &text(port)));
    instances.collect()
}

/// Ten clients, each with an instance.
async fn providers(node: &Node, service: &Service) -> Result<Vec<Client>> {
    let clients = try_join_all((0..10).map(|_| node.client())).await?;
    for (port, client) in (1..).zip(&clients) {
        client.register(service, &Instance::at("10.19.1.2", port)).await?;
    }
    Ok(clients)
}

async fn check_all(clients: &[Client]) -> Result<()> {
    for client in clients {
        client.send("HealthCheckRequest", &json!({})).await?.accepted()?;
    }
    Ok(())
}

/// One client registers instances until the node is full. Then everybody is refused who wants more memory, and nobody
/// else. When the client has gone, its memory serves others.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_node_refuses_data_and_keeps_its_clients() -> Result<()> {
    const LIMIT: u64 = 160 * MIB;
    let cluster = node_with(LIMIT).await;
    let (node, service) = (cluster.node(0), Service::unique("kept"));
    let (http, kept) = (node.http(), providers(node, &service).await?);
    let greedy = node.client().await?;
    let (instance, mut n_services) = (Instance::at("10.19.1.3", 1), 0);
    loop {
        let more = Service::unique("greedy");
        let hosts: Vec<_> = heavy(500, &more).iter().map(Instance::to_json).collect();
        let hosts = json!({"type": "batchRegisterInstance", "instances": hosts});
        let answer = greedy.send_on("BatchInstanceRequest", &more, hosts).await?;
        if answer.error_code() != 0 {
            answer.refused(NO_SERVER)?;
            // The allocator may give memory back at any moment. Then the node has room again.
            if http.register(&more, &instance).await?.status == 503 {
                break;
            }
        }
        n_services += 1;
        ensure!(n_services < 1_000, "nothing is refused");
        check_all(&kept).await?;
    }
    println!(
        "refused after {n_services} services of half a megabyte, {} MiB at most",
        node.peak_memory()? / MIB
    );
    let newcomer = Connection::open(node.grpc_address()).await?;
    newcomer
        .send("ServerCheckRequest", &json!({}))
        .await?
        .refused(NO_SERVER)?;
    check_all(&kept).await?;
    ensure!(kept[0].query(&service).await?.hosts.len() == 10);
    ensure!(http.is_ready().await? && http.is_live().await?);
    kept[9]
        .deregister(&service, &Instance::at("10.19.1.2", 10))
        .await?;
    ensure!(http.list(&service).await?.hosts.len() == 9);
    ensure!(http.metric("rollcall_memory_refused_total").await? >= 3.0);
    ensure!(node.peak_memory()? < LIMIT, "{} bytes", node.peak_memory()?);

    drop(greedy);
    eventually("the memory serves others", 2 * SOON, || async {
        http.register(&service, &instance).await?.ok()
    })
    .await;
    ensure!(!kept.iter().any(Client::is_closed), "a client was closed");
    Ok(())
}

/// Many connections, each within its own limits: some ask for long lists and do not read them, some send the beginning
/// of a large body and wait.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn what_all_connections_hold_together_is_limited() -> Result<()> {
    const LIMIT: u64 = 200 * MIB;
    let cluster = node_with(LIMIT).await;
    let (node, service) = (cluster.node(0), Service::unique("kept"));
    let (http, kept) = (node.http(), providers(node, &service).await?);
    let long = Service::unique("long");
    kept[0].batch(&long, &heavy(300, &long)).await?;
    let question = payload("ServiceQueryRequest", &long.to_json());
    let unreading = ClientOptions::default().unreading();
    let ask = async || -> Result<()> {
        loop {
            // The node closes such connections when others need the memory.
            let Ok(client) = node.client_with(unreading.clone()).await else {
                tokio::time::sleep(Duration::from_millis(50)).await;
                continue;
            };
            let mut answers = Vec::new();
            while let Ok(answer) = client.connection().call_unread(question.clone()).await {
                answers.push(answer);
                if answers.len() == 250 {
                    tokio::time::sleep(SOON).await;
                }
            }
        }
    };
    let send = async || -> Result<()> {
        loop {
            let mut socket = TcpStream::connect(node.http_address()).await?;
            let head = "POST /nacos/v1/ns/instance HTTP/1.1\r\nhost: a\r\ncontent-length: 9000000\r\n\r\n";
            let _ = socket.write_all(head.as_bytes()).await;
            let _ = socket.write_all(&[b'a'; 4 << 20]).await;
            let _ = socket.read_to_end(&mut Vec::new()).await;
        }
    };
    let honest = async {
        let mut slowest = Duration::ZERO;
        for change in 0..40 {
            let began = tokio::time::Instant::now();
            check_all(&kept).await?;
            let instance = Instance::at("10.19.1.2", 1).meta("change", &change.to_string());
            kept[0].register(&service, &instance).await?;
            ensure!(kept[1].query(&service).await?.hosts.len() == 10);
            ensure!(http.is_live().await?);
            slowest = slowest.max(began.elapsed());
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        anyhow::Ok(slowest)
    };
    let slowest = tokio::select! {
        slowest = honest => slowest?,
        ended = try_join_all((0..20).map(|_| ask())) => bail!("the load ended too early: {ended:?}"),
        ended = try_join_all((0..40).map(|_| send())) => bail!("the load ended too early: {ended:?}"),
    };
    let n_closed = http.metric("rollcall_slow_connections_closed_total").await?;
    let n_refused = http.metric("rollcall_in_flight_refused_total").await?;
    println!(
        "{} MiB at most; slowest round {slowest:?}; {n_closed} connections closed, {n_refused} requests refused",
        node.peak_memory()? / MIB
    );
    ensure!(n_closed + n_refused > 0.0, "the load has reached no limit");
    ensure!(node.peak_memory()? < LIMIT, "{} bytes", node.peak_memory()?);
    ensure!(!kept.iter().any(Client::is_closed), "a client was closed");
    Ok(())
}

/// Long lists are written while they are sent, so many readers need little more memory than one.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn long_lists_for_many_readers_need_little_memory() -> Result<()> {
    const LIMIT: u64 = 128 * MIB;
    let cluster = node_with(LIMIT).await;
    let (node, long) = (cluster.node(0), Service::unique("long"));
    let (http, providers) = (node.http(), try_join_all((0..8).map(|_| node.client())).await?);
    // They connect first: with its program and the list, the node is near the share at which it refuses new clients.
    let readers = try_join_all((0..12).map(|_| node.client())).await?;
    for (at, provider) in providers.iter().enumerate() {
        // With this limit, a request may have 4 MiB.
        let mut hosts = heavy(2_000, &long);
        for host in &mut hosts {
            host.ip = format!("10.19.2.{at}");
        }
        provider.batch(&long, &hosts).await?;
    }
    let before = node.peak_memory()?;
    // Twelve readers share one thread of this test, so an answer of 16 MB may take long.
    let length_of = async |path: &str| {
        let request = http.request(Method::GET, path).timeout(12 * SOON);
        anyhow::Ok(http.send(request).await?.text.len())
    };
    let list = format!("/nacos/v1/ns/instance/list?serviceName={}", long.name);
    let length = length_of(&list).await?;
    ensure!(length > 15 << 20, "{length} bytes");
    let read = async |at: usize| -> Result<()> {
        let client = &readers[at];
        let ask = async |kind: &str| -> Result<usize> {
            let answer = client
                .connection()
                .call_raw(payload(kind, &long.to_json()))
                .await?;
            Ok(answer.body.map_or(0, |body| body.value.len()))
        };
        for round in 0..4 {
            let n_bytes = match (at + round) % 4 {
                0 => length_of(&list).await?,
                1 => ask("ServiceQueryRequest").await?,
                2 => length_of("/nacos/prometheus").await?,
                _ => ask("SubscribeServiceRequest").await?,
            };
            ensure!(
                n_bytes > length / 2,
                "{n_bytes} bytes for reader {at} in round {round}"
            );
        }
        Ok(())
    };
    try_join_all((0..12).map(read)).await?;
    let peak = node.peak_memory()?;
    println!("{} MiB before, {} MiB at most", before / MIB, peak / MIB);
    ensure!(peak < LIMIT, "{peak} bytes");
    ensure!(http.metric("rollcall_in_flight_refused_total").await? == 0.0);
    Ok(())
}

/// Clients in some languages end their stream when a message is longer than 4 MiB.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn a_list_that_is_too_long_for_a_subscriber_does_not_end_its_stream() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let (node, long, other) = (cluster.node(0), Service::unique("long"), Service::unique("other"));
    let mut options = ClientOptions::default();
    options.setup["clientVersion"] = json!("Nacos-Python-Client:v3.2.0");
    let (python, java) = (node.client_with(options).await?, node.client().await?);
    for subscriber in [&python, &java] {
        subscriber.subscribe(&long, "").await?;
        subscriber.subscribe(&other, "").await?;
    }
    let provider = node.client().await?;
    provider.batch(&long, &heavy(5_000, &long)).await?;
    eventually("the client in Java has the long list", 2 * SOON, || async {
        let n_bytes = java.next_push(SOON).await?.body.len();
        ensure!(n_bytes > 4 << 20, "{n_bytes} bytes");
        Ok(())
    })
    .await;
    provider.register(&other, &Instance::at("10.19.1.4", 1)).await?;
    eventually(
        "the client in Python hears of the other service",
        2 * SOON,
        || async {
            let push = python.next_push(SOON).await?;
            ensure!(push.body.len() < 4 << 20, "a message that is too long");
            ensure!(push.list()?.hosts.len() == 1, "another list");
            Ok(())
        },
    )
    .await;
    ensure!(!python.is_closed());
    ensure!(node.http().metric("rollcall_pushes_failed_total").await? >= 1.0);
    Ok(())
}
