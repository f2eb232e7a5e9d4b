//! Counts the instructions that a node needs for each frequent request, and compares them with `baseline.json`.
//!
//! `scripts/test.sh renew-instructions` writes the baseline anew. `bench/README.md` says what is counted.

mod callgrind;
mod raw_clients;
mod whole_process;

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::node::READY_WITHIN;
use cluster_tests::wait::try_eventually;
use cluster_tests::{Cluster, Http, binary};
use reqwest::Method;
use serde_json::{Value, json};

use self::callgrind::{Callgrind, Scope};
use self::raw_clients::{Grpc, Http1};
use self::whole_process::{IDLE_SECOND, PUBLICATION, count_idle_second, count_publication};

const BASELINE: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/tests/timed/instructions/baseline.json"
);
/// Largest allowed growth of a count, in percent.
const TOLERANCE: u64 = 5;
/// The same for the idle second, which depends on when timers run.
const IDLE_TOLERANCE: u64 = 30;
/// Number of requests, or of pushes, whose mean is the count of a path.
const N_COUNTED: usize = 100;
/// Number of counts of a path. The least one is taken, because a table may grow or a timer run meanwhile.
const N_ROUNDS: usize = 3;
/// Number of requests before the first count. They fill tables and caches.
const N_WARMING: usize = 20;
const N_SUBSCRIBERS: usize = 20;
/// Metadata with which an instance outlives the test.
const NEVER_SILENT: &str = "%7B%22preserved.heart.beat.timeout%22%3A%22600000%22%2C%22preserved.ip.delete.timeout%22%3A%22600000%22%7D";

/// Instructions by the name of a path.
type Counts = BTreeMap<String, u64>;

#[derive(Clone, Copy)]
enum Path {
    GrpcQuery(usize),
    GrpcRegister,
    HttpList(usize),
    /// The 250 healthy hosts of a service that also has an unhealthy one.
    HttpHealthyList,
    /// The 250 hosts in one of two clusters.
    GrpcClusterQuery,
    HttpRegister,
    HttpBeat,
    /// A read of the configuration with this number of bytes.
    GrpcRead(usize),
    HttpRead(usize),
    /// A push of a list with this number of hosts.
    Push(usize),
}

const WITHOUT_LOGIN: &[(&str, Path)] = &[
    ("gRPC query, 10 hosts", Path::GrpcQuery(10)),
    ("gRPC query, 250 hosts", Path::GrpcQuery(250)),
    ("gRPC register", Path::GrpcRegister),
    ("HTTP list, 10 hosts", Path::HttpList(10)),
    ("HTTP list, 250 hosts", Path::HttpList(250)),
    ("HTTP register", Path::HttpRegister),
    ("HTTP light heartbeat", Path::HttpBeat),
    ("push, 10 hosts", Path::Push(10)),
];
const LONG_PUSH: &[(&str, Path)] = &[("push, 250 hosts", Path::Push(250))];
const WITH_GZIP: &[(&str, Path)] = &[
    ("gRPC query, 10 hosts, gzip announced", Path::GrpcQuery(10)),
    ("gRPC query, 250 hosts, compressed", Path::GrpcQuery(250)),
    ("HTTP list, 10 hosts, gzip announced", Path::HttpList(10)),
    ("push, 10 hosts, gzip announced", Path::Push(10)),
];
const COMPRESSED_PUSH: &[(&str, Path)] = &[("push, 250 hosts, compressed", Path::Push(250))];
const FILTERED: &[(&str, Path)] = &[
    ("gRPC query, 250 hosts of one cluster", Path::GrpcClusterQuery),
    ("HTTP list, 250 healthy hosts", Path::HttpHealthyList),
];
const READS: &[(&str, Path)] = &[
    ("gRPC configuration, 1 KB", Path::GrpcRead(1_000)),
    ("gRPC configuration, 10 KB", Path::GrpcRead(10_000)),
    ("gRPC configuration, 100 KB", Path::GrpcRead(100_000)),
    ("HTTP configuration, 1 KB", Path::HttpRead(1_000)),
    ("HTTP configuration, 10 KB", Path::HttpRead(10_000)),
    ("HTTP configuration, 100 KB", Path::HttpRead(100_000)),
];
const WITH_LOGIN: &[(&str, Path)] = &[
    ("gRPC query, 10 hosts, with a token", Path::GrpcQuery(10)),
    ("HTTP list, 10 hosts, with a token", Path::HttpList(10)),
];
const WITH_ACCESS_LOG: &[(&str, Path)] = &[
    ("gRPC query, 10 hosts, with the access log", Path::GrpcQuery(10)),
    ("HTTP list, 10 hosts, with the access log", Path::HttpList(10)),
];
const BORROWED: &[(&str, Path)] = &[
    ("gRPC query, 10 borrowed hosts", Path::GrpcQuery(10)),
    ("HTTP list, 10 borrowed hosts", Path::HttpList(10)),
];

/// How the node differs from one with default settings, or its clients from those that announce nothing.
#[derive(Clone, Copy, PartialEq)]
enum Setup {
    Plain,
    Login,
    AccessLog,
    Fallback,
    Gzip,
}

fn ip(number: usize) -> String {
    format!("10.0.{}.{}", 100 + number / 100, 100 + number % 100)
}

fn instance(number: usize) -> Value {
    json!({
        "ip": ip(number), "port": 8080, "weight": 1.0, "healthy": true, "enabled": true, "ephemeral": true,
        "clusterName": "DEFAULT", "metadata": {"preserved.register.source": "SPRING_CLOUD"},
    })
}

/// A request about a service, with further fields.
fn about(service: &str, mut fields: Value) -> Value {
    fields["namespace"] = "public".into();
    fields["groupName"] = "DEFAULT_GROUP".into();
    fields["serviceName"] = service.into();
    fields["module"] = "naming".into();
    fields
}

async fn fill(provider: &mut Grpc, group: &str, service: &str, instances: Vec<Value>) -> Result<()> {
    let mut batch = about(
        service,
        json!({"type": "batchRegisterInstance", "instances": instances}),
    );
    batch["groupName"] = group.into();
    provider.call("BatchInstanceRequest", &batch).await.map(drop)
}

/// Publishes the configurations that these paths read. Their line breaks need escapes in JSON.
async fn publish(http: &Http, paths: &[(&str, Path)]) {
    const LINE: &str = "orders.pool.option=value\n";
    for (_, path) in paths {
        if let Path::GrpcRead(n_bytes) | Path::HttpRead(n_bytes) = *path {
            let content = LINE.repeat(n_bytes / LINE.len());
            http.eventually_publish("DEFAULT_GROUP", &format!("of-{n_bytes}"), &content)
                .await;
        }
    }
}

struct Clients {
    grpc: Grpc,
    http: Http1,
    subscribers: Vec<Grpc>,
}

impl Clients {
    /// Takes a path for the time with this number. Checks the response.
    async fn take(&mut self, path: Path, number: usize) -> Result<()> {
        let has_hosts = |list: String, n_hosts: usize| {
            ensure!(list.matches("\"ip\"").count() == n_hosts, "{list}");
            Ok(())
        };
        let (service, ip) = (100 + number % N_WARMING, ip(number));
        let row = format!(
            "serviceName=DEFAULT_GROUP%40%40beats-{service}&namespaceId=public&clusterName=DEFAULT&ip={ip}&port=8080"
        );
        match path {
            Path::GrpcQuery(n_hosts) => {
                let query = about(
                    &format!("of-{n_hosts}"),
                    json!({"cluster": "", "healthyOnly": false, "udpPort": 0}),
                );
                has_hosts(self.grpc.call("ServiceQueryRequest", &query).await?, n_hosts)
            }
            Path::GrpcRegister => {
                let fields = json!({"type": "registerInstance", "instance": instance(number)});
                let request = about(&format!("new-{}", 100 + number), fields);
                self.grpc.call("InstanceRequest", &request).await.map(drop)
            }
            Path::HttpList(n_hosts) => {
                let query = format!(
                    "serviceName=DEFAULT_GROUP%40%40of-{n_hosts}&namespaceId=public&healthyOnly=false"
                );
                has_hosts(
                    self.http
                        .call(&format!("GET /nacos/v1/ns/instance/list?{query}"), "")
                        .await?,
                    n_hosts,
                )
            }
            Path::HttpHealthyList => {
                let query = "serviceName=DEFAULT_GROUP%40%40mixed&namespaceId=public&healthyOnly=true";
                let request = format!("GET /nacos/v1/ns/instance/list?{query}");
                has_hosts(self.http.call(&request, "").await?, 250)
            }
            Path::GrpcClusterQuery => {
                let query = about(
                    "mixed",
                    json!({"cluster": "DEFAULT", "healthyOnly": false, "udpPort": 0}),
                );
                has_hosts(self.grpc.call("ServiceQueryRequest", &query).await?, 250)
            }
            Path::HttpRegister => {
                let form = format!("{row}&weight=1.0&ephemeral=true&metadata={NEVER_SILENT}");
                self.http
                    .call("POST /nacos/v1/ns/instance", &form)
                    .await
                    .map(drop)
            }
            Path::HttpBeat => {
                let answer = self
                    .http
                    .call(&format!("PUT /nacos/v1/ns/instance/beat?{row}"), "")
                    .await?;
                ensure!(answer.contains("10200"), "{answer}");
                Ok(())
            }
            Path::GrpcRead(n_bytes) => {
                let query =
                    json!({"dataId": format!("of-{n_bytes}"), "group": "DEFAULT_GROUP", "tenant": ""});
                ensure!(self.grpc.call("ConfigQueryRequest", &query).await?.len() > n_bytes);
                Ok(())
            }
            Path::HttpRead(n_bytes) => {
                let request = format!("GET /nacos/v1/cs/configs?dataId=of-{n_bytes}&group=DEFAULT_GROUP");
                ensure!(self.http.call(&request, "").await?.len() == n_bytes);
                Ok(())
            }
            Path::Push(n_hosts) if number.is_multiple_of(N_SUBSCRIBERS) => {
                let mut changed = instance(n_hosts - 1);
                changed["weight"] = (2 + number).into();
                let request = about("pushed", json!({"type": "registerInstance", "instance": changed}));
                self.grpc.call("InstanceRequest", &request).await?;
                let wanted = format!("\"weight\":{}.0", 2 + number);
                for subscriber in &mut self.subscribers {
                    has_hosts(subscriber.take_push(&wanted).await?, n_hosts)?;
                }
                Ok(())
            }
            Path::Push(_) => Ok(()), // One change makes a push for each subscriber.
        }
    }
}

/// One node, which does not run yet.
fn cluster(has_login: bool) -> Cluster {
    // One thread sees the events of its sockets only between two polls, so each request takes the same way.
    let builder = Cluster::builder(1)
        .hold_back(0)
        .flag("--worker-threads", "1")
        .flag("--busy-after", "0s");
    // On a slow machine, clients are silent for long while others take their paths.
    let builder = builder
        .flag("--detect-after", "10m")
        .flag("--drop-after", "11m")
        .flag("--push-timeout", "1m");
    if has_login { builder.with_login() } else { builder }.launch()
}

async fn count(paths: &[(&str, Path)], setup: Setup) -> Result<Counts> {
    let has_login = setup == Setup::Login;
    let cluster = cluster(has_login);
    let node = cluster.node(0);
    let callgrind = Callgrind::start(node, Scope::Requests)?;
    node.ready().await;
    let mut token = None;
    if has_login {
        let operator = node.operator();
        try_eventually(READY_WITHIN, || operator.token_of("nacos")).await?;
        token = Some(operator.add_user("orders", &[("public:*:*", "rw")]).await?);
    }
    let operator = node.operator();
    let put = async |path: &str, body: Value| {
        operator
            .send(operator.request(Method::PUT, path).json(&body))
            .await?
            .with_status(200)
    };
    let mut group = "DEFAULT_GROUP";
    if setup == Setup::AccessLog {
        put("/rollcall/v1/switch?name=accessLog", json!({"value": "all"})).await?;
    } else if setup == Setup::Fallback {
        group = "LENDER";
        let rule = json!({"sources": [{"namespace": "public", "group": group}]});
        try_eventually(READY_WITHIN, || {
            put(
                "/rollcall/v1/fallback?namespace=public&group=DEFAULT_GROUP",
                rule.clone(),
            )
        })
        .await?;
    }
    publish(&operator, paths).await;
    let connect = || Grpc::connect(node.grpc_address(), token.clone(), setup == Setup::Gzip);
    let mut clients = Clients {
        grpc: connect().await?,
        http: Http1::connect(node.http_address(), token.clone(), setup == Setup::Gzip).await?,
        subscribers: Vec::new(),
    };
    let mut provider = connect().await?;
    let n_pushed = if matches!(paths, [(_, Path::Push(250))]) {
        250
    } else {
        10
    };
    // The last instance is the one that changes.
    for (service, n_instances) in [("of-10", 10), ("of-250", 250), ("pushed", n_pushed - 1)] {
        fill(
            &mut provider,
            group,
            service,
            (0..n_instances).map(instance).collect(),
        )
        .await?;
    }
    let mut mixed: Vec<_> = (0..251).map(instance).collect();
    mixed[100]["healthy"] = false.into();
    mixed[100]["clusterName"] = "OTHER".into();
    fill(&mut provider, group, "mixed", mixed).await?;
    for _ in 0..N_SUBSCRIBERS {
        let mut subscriber = connect().await?;
        let request = about("pushed", json!({"subscribe": true, "clusters": ""}));
        subscriber.call("SubscribeServiceRequest", &request).await?;
        clients.subscribers.push(subscriber);
    }
    for (_, path) in paths {
        for number in 0..N_WARMING {
            clients.take(*path, number).await?;
        }
    }
    callgrind.begin().await?;
    let mut counts = Counts::new();
    for (at, (name, path)) in paths.iter().enumerate() {
        let (is_push, mut least) = (matches!(path, Path::Push(_)), u64::MAX);
        for round in 0..N_ROUNDS {
            let first = N_WARMING + round * N_COUNTED;
            for number in first..first + N_COUNTED {
                clients.take(*path, number).await?;
            }
            least = least.min(callgrind.take_count(at * N_ROUNDS + round + 1, is_push).await?);
        }
        counts.insert((*name).to_owned(), least / N_COUNTED as u64);
    }
    let n_compressed = operator.metric("rollcall_compressed_lists_total").await?;
    ensure!(
        (n_compressed > 0.0) == (setup == Setup::Gzip),
        "{n_compressed} compressed lists"
    );
    Ok(counts)
}

/// Why the counts of this run cannot be compared with the baseline.
fn obstacle() -> Option<&'static str> {
    // Valgrind shows one model of processor on all that have AVX2, so libraries choose the same code.
    let has_avx2 = std::fs::read_to_string("/proc/cpuinfo").is_ok_and(|text| text.contains(" avx2"));
    if !cfg!(target_arch = "x86_64") || !has_avx2 {
        Some("the baseline is for Linux on x86-64 with AVX2")
    } else if !binary::rollcall().ends_with("release/rollcall") {
        Some("the baseline is for the program of `scripts/test.sh build`")
    } else {
        None
    }
}

/// A line for each path that has no baseline, or is too far above it.
fn regressions(baseline: &Counts, counts: &Counts) -> Vec<String> {
    let tolerance = |path: &str| {
        if path == IDLE_SECOND {
            IDLE_TOLERANCE
        } else {
            TOLERANCE
        }
    };
    let regression = |(path, count): (&String, &u64)| match baseline.get(path) {
        None => Some(format!("{path}: no baseline")),
        Some(before) if count * 100 > before * (100 + tolerance(path)) => {
            Some(format!("{path}: {count} instructions instead of {before}"))
        }
        Some(_) => None,
    };
    counts.iter().filter_map(regression).collect()
}

#[tokio::test]
async fn no_hot_path_needs_more_instructions_than_its_baseline() -> Result<()> {
    let renews = std::env::var_os("RENEW_INSTRUCTIONS").is_some();
    if let Some(obstacle) = obstacle() {
        ensure!(!renews, obstacle);
        println!("skipped: {obstacle}");
        return Ok(());
    }
    let (mut counts, with_login) = tokio::try_join!(
        count(WITHOUT_LOGIN, Setup::Plain),
        count(WITH_LOGIN, Setup::Login)
    )?;
    counts.extend(with_login);
    counts.extend(count(FILTERED, Setup::Plain).await?);
    counts.extend(count(READS, Setup::Plain).await?);
    counts.extend(count(WITH_ACCESS_LOG, Setup::AccessLog).await?);
    counts.extend(count(BORROWED, Setup::Fallback).await?);
    counts.extend(count(LONG_PUSH, Setup::Plain).await?);
    counts.extend(count(WITH_GZIP, Setup::Gzip).await?);
    counts.extend(count(COMPRESSED_PUSH, Setup::Gzip).await?);
    counts.insert(IDLE_SECOND.into(), count_idle_second(cluster(false)).await?);
    counts.insert(
        PUBLICATION.into(),
        count_publication(cluster(false), Duration::ZERO).await?,
    );
    let text = serde_json::to_string_pretty(&counts)? + "\n";
    print!("{text}");
    if renews {
        return Ok(std::fs::write(BASELINE, text)?);
    }
    let regressions = regressions(&serde_json::from_slice(&std::fs::read(BASELINE)?)?, &counts);
    ensure!(
        regressions.is_empty(),
        "too far above the baseline:\n{}\nIf that is the price of a change, commit the result of \
         `scripts/test.sh renew-instructions`.",
        regressions.join("\n")
    );
    Ok(())
}

#[tokio::test]
async fn the_count_of_a_publication_does_not_depend_on_elapsed_time() -> Result<()> {
    if let Some(obstacle) = obstacle() {
        println!("skipped: {obstacle}");
        return Ok(());
    }
    let (quick, slow) = tokio::try_join!(
        count_publication(cluster(false), Duration::ZERO),
        count_publication(cluster(false), Duration::from_millis(50))
    )?;
    println!("a publication: {quick} instructions, and {slow} with pauses");
    ensure!(quick.abs_diff(slow) * 100 <= quick * TOLERANCE);
    Ok(())
}

#[test]
fn a_path_above_the_tolerance_or_without_a_baseline_is_named() {
    let counts = |pairs: &[(&str, u64)]| pairs.iter().map(|(path, n)| ((*path).to_owned(), *n)).collect();
    let baseline = counts(&[("a", 1_000), ("b", 1_000), ("c", 1_000)]);
    let now = counts(&[("a", 1_050), ("b", 1_051), ("c", 500), ("d", 1)]);
    assert_eq!(
        regressions(&baseline, &now),
        ["b: 1051 instructions instead of 1000", "d: no baseline"]
    );
}
