//! Runs official, unmodified clients against three nodes. The programs under `clients/` do what applications do, as
//! scenarios. A program prints one line for each scenario and asks for nodes to be killed and started again. This file
//! starts the nodes, does what the program asks, and fails with the first failed scenario.
//!
//! `scripts/clients.sh` builds and installs the programs. If a client cannot be installed, its test fails.
//! `scripts/test.sh` runs the Python client over gRPC, and its tier `interop` all clients.

// Tests of other tiers use the rest. `scripts/check` lints with all features.
#![cfg_attr(not(feature = "all"), allow(dead_code, unused_imports))]

#[cfg(feature = "all")]
mod ai;
#[cfg(feature = "all")]
mod dns;
#[cfg(feature = "all")]
mod drills;
#[cfg(feature = "all")]
mod fallbacks;
#[cfg(feature = "all")]
mod login;
#[cfg(feature = "all")]
mod long_lists;
#[cfg(feature = "all")]
mod races;
#[cfg(feature = "all")]
mod rolling_restart;
#[cfg(feature = "all")]
mod secrets;
#[cfg(feature = "all")]
mod single_address;
#[cfg(feature = "all")]
mod tls;

use std::collections::BTreeSet;
use std::io::Write;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use cluster_tests::client_program::{ANSWER_WITHIN, Program, command_of};
use cluster_tests::{Cluster, Node, eventually};
use serde_json::Value;

/// Longest time of one scenario program.
const PATIENCE: Duration = Duration::from_secs(400);

/// The scenarios of every client. `clients/README.md` describes them.
const SCENARIOS: [&str; 27] = [
    "register",
    "select_healthy",
    "weight",
    "subscribe",
    "unsubscribe",
    "deregister",
    "batch",
    "batch_replacement",
    "group",
    "cluster",
    "namespace",
    "metadata",
    "dubbo_names",
    "service_pages",
    "hundred_instances",
    "abrupt_death",
    "no_beat_expiry",
    "redo",
    "udp_push",
    "two_publishers",
    "persistent",
    "config_publish",
    "config_listen",
    "config_many",
    "config_compare_and_swap",
    "config_namespace",
    "config_restart",
];

/// Scenarios that gRPC clients do not have, because these belong to 1.x: a gRPC connection replaces beats.
const GRPC: [&str; 2] = ["no_beat_expiry", "udp_push"];
/// Scenarios for which 1.x clients have no call.
const HTTP: [&str; 3] = ["batch", "batch_replacement", "config_compare_and_swap"];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn the_rust_sdk_finds_its_way() {
    run("rust", &GRPC).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_python_sdk_finds_its_way_over_grpc() {
    run("python-grpc", &GRPC).await;
}

#[cfg(feature = "all")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_python_sdk_finds_its_way_over_http() {
    let without = [&HTTP[..], &["service_pages", "udp_push"]].concat();
    run("python-http", &without).await;
}

#[cfg(feature = "all")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_python_sdk_of_the_second_generation_finds_its_way() {
    run("python-2", &GRPC).await;
}

#[cfg(feature = "all")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn parsers_of_others_read_metrics_and_the_description() {
    pass(
        "formats",
        &[
            "a parser reads the text format",
            "a parser reads OpenMetrics",
            "the OpenAPI document is valid",
        ],
    )
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn the_go_sdk_finds_its_way() {
    run("go", &GRPC).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn the_node_sdk_finds_its_way() {
    run("node", &[&HTTP[..], &["persistent"]].concat()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdk_1_finds_its_way() {
    run("java-1", &HTTP).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdk_2_finds_its_way() {
    run("java-2", &GRPC).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdk_3_finds_its_way() {
    run_with("java-3", &GRPC, &["fuzzy_watch", "config_fuzzy_watch"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn the_admin_sdk_manages_the_cluster() {
    let scenarios = [
        "namespaces",
        "configurations",
        "gray_release",
        "history",
        "services",
        "instances",
        "connections",
        "server",
    ];
    pass("java-admin", &scenarios).await;
}

/// Runs the scenarios of one client on a new cluster, except those in `without`, for which the client has no call.
async fn run(name: &'static str, without: &[&str]) {
    run_with(name, without, &[]).await;
}

/// As [`run`], with the scenarios in `more`, for which only this client has a call.
async fn run_with(name: &'static str, without: &[&str], more: &[&str]) {
    let wanted = SCENARIOS.iter().filter(|scenario| !without.contains(scenario));
    pass(name, &wanted.chain(more).copied().collect::<Vec<_>>()).await;
}

/// Runs a program on a new cluster. Exactly these scenarios must pass.
async fn pass(name: &'static str, wanted: &[&str]) {
    let command = match tokio::task::spawn_blocking(|| command_of(name)).await {
        Ok(Ok(command)) => command,
        Ok(Err(error)) => panic!("cannot install the client {name}: {error:#}"),
        Err(error) => panic!("{error}"),
    };
    let cluster = Cluster::start(3).await;
    cluster.all_vote().await;
    match scenarios(name, &command, &cluster).await {
        Ok(passed) => {
            println!("{name}: {} scenarios passed", passed.len());
            let wanted: BTreeSet<String> = wanted.iter().map(|&scenario| scenario.to_owned()).collect();
            assert_eq!(passed, wanted, "{name}: other scenarios ran than expected");
        }
        Err(error) => panic!("{name}: {error:#}"),
    }
}

/// Returns the names of the passed scenarios, if none failed.
async fn scenarios(name: &str, command: &[String], cluster: &Cluster) -> Result<BTreeSet<String>> {
    let mut program = Program::start(command, cluster)?;
    let deadline = Instant::now() + PATIENCE;
    let (mut passed, mut failed, mut killed) = (BTreeSet::new(), Vec::new(), None);
    let mut clients = Vec::new();
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        let line = match tokio::time::timeout(left, program.lines.recv()).await {
            Ok(Some(line)) => line,
            Ok(None) => break,
            Err(_) => bail!("not done within {PATIENCE:?}; passed {passed:?}, failed {failed:?}"),
        };
        println!("{name}: {line}");
        if let Some(scenario) = line.strip_prefix("ok ") {
            passed.insert(scenario.to_owned());
        } else if line.starts_with("FAILED ") {
            failed.push(line);
        } else if let Some(service) = line.strip_prefix("? kill the publisher of ") {
            killed = Some(kill(publisher(cluster, service).await?));
            writeln!(program.input, "done")?;
        } else if let Some(number) = line.strip_prefix("? kill node ") {
            let node = cluster.nodes().get(number.parse::<usize>()?);
            killed = Some(kill(node.with_context(|| format!("there is no node {number}"))?));
            writeln!(program.input, "done")?;
        } else if line == "? start it again" {
            killed
                .take()
                .context("asked to start a node, but none was killed")?
                .start();
            cluster.ready().await;
            writeln!(program.input, "done")?;
        } else if line == "? connect a client to node 0" {
            clients.push(cluster.node(0).client().await?);
            writeln!(program.input, "done")?;
        } else if line.starts_with("? ") {
            bail!("asked for something unknown: {line}");
        }
    }
    let status = program.child.wait()?;
    if !failed.is_empty() {
        cluster.print_logs();
        bail!(
            "{} of {} scenarios failed:\n{}",
            failed.len(),
            failed.len() + passed.len(),
            failed.join("\n")
        );
    }
    ensure!(
        status.success(),
        "ended with {status} after {} scenarios",
        passed.len()
    );
    for node in cluster.nodes() {
        ensure!(
            !node.log().contains("a proxy seems"),
            "a direct client is taken for a proxy: {}",
            node.log()
        );
    }
    Ok(passed)
}

/// Kills a node, and returns it.
fn kill(node: &Node) -> &Node {
    node.kill();
    node
}

/// Returns the node that is responsible for the only instance of a service: the node of its connection, or the owner of
/// its beats.
async fn publisher<'a>(cluster: &'a Cluster, service: &str) -> Result<&'a Node> {
    let (group, name) = service
        .split_once("@@")
        .context("no group in the name of the service")?;
    let url = format!("http://{}/rollcall/rows", cluster.node(0).address());
    let client = reqwest::Client::builder().no_proxy().build()?;
    let query = [
        ("namespaceId", "public"),
        ("groupName", group),
        ("serviceName", name),
    ];
    let member = eventually(
        "the instance has a publisher",
        Duration::from_secs(10),
        || async {
            let rows: Value = client.get(&url).query(&query).send().await?.json().await?;
            let member = rows.pointer("/0/publishers/0/member").and_then(Value::as_str);
            member
                .map(str::to_owned)
                .with_context(|| format!("no publisher in {rows}"))
        },
    )
    .await;
    let node = cluster.nodes().iter().find(|node| node.address() == member);
    node.with_context(|| format!("no node is called {member}"))
}
