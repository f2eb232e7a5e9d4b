//! Today's program has every route, parameter, command, flag, setting and metric in the `surface.txt` of the newest release.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, Instance, Service, SharedCluster, binary, eventually};

use crate::monitoring::label_names;
use crate::released::stored_data::upgraded;
use crate::released::{NEWEST, WITH_STORE, recorded};

/// The lines of one kind, as words without the kind.
fn lines(kind: &str) -> Result<Vec<Vec<String>>> {
    let text = fs::read_to_string(recorded(NEWEST, "surface.txt"))?;
    let of_kind = text
        .lines()
        .filter_map(|line| line.strip_prefix(kind)?.strip_prefix(' '));
    let lines: Vec<Vec<_>> = of_kind
        .map(|line| line.split(' ').map(String::from).collect())
        .collect();
    ensure!(!lines.is_empty(), "{NEWEST} has no {kind}");
    Ok(lines)
}

fn nothing_is(missing: &[String]) -> Result<()> {
    ensure!(
        missing.is_empty(),
        "released, and missing now:\n{}",
        missing.join("\n")
    );
    Ok(())
}

async fn run(arguments: &[String]) -> Result<std::process::Output> {
    // Some flags read their file at once, and the example for any value is `1`.
    let dir = tempfile::tempdir()?;
    fs::write(dir.path().join("1"), "a-token-of-thirty-two-characters")?;
    let mut command = binary::command();
    command.args(arguments).current_dir(dir.path());
    binary::output(command).await
}

/// The node makes its OpenAPI document from its route table.
#[tokio::test]
async fn all_routes_and_their_parameters_exist() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let document = cluster.node(0).http().get_json("/nacos/openapi.json").await?;
    let mut missing = Vec::new();
    for route in lines("route")? {
        let (method, path, wanted) = (&route[0], &route[1], &route[2..]);
        let operation = &document["paths"][path][method];
        if operation.is_null() {
            missing.push(format!("{method} {path}"));
            continue;
        }
        let parameters = operation["parameters"].as_array().map_or(&[][..], Vec::as_slice);
        let lacks = |name: &&String| !parameters.iter().any(|parameter| parameter["name"] == **name);
        missing.extend(
            wanted
                .iter()
                .filter(lacks)
                .map(|name| format!("{method} {path} {name}")),
        );
    }
    nothing_is(&missing)
}

/// Arguments are read from left to right, so a command prints its help only if it knows all before `--help`.
#[tokio::test]
async fn all_commands_take_their_flags() -> Result<()> {
    let commands = lines("command")?;
    let calls = commands.iter().map(|command| {
        let expanded = command.iter().flat_map(|word| match word.as_str() {
            "+node" => commands[0].clone(),
            _ => vec![word.clone()],
        });
        Vec::from_iter(expanded.chain(["--help".to_owned()]))
    });
    let mut missing = Vec::new();
    for call in calls {
        let output = run(&call).await?;
        if !output.status.success() {
            missing.push(format!(
                "{}: {}",
                call[0],
                String::from_utf8_lossy(&output.stderr)
            ));
        }
    }
    nothing_is(&missing)
}

#[tokio::test]
async fn all_settings_exist() -> Result<()> {
    let listed = String::from_utf8(run(&["settings".to_owned()]).await?.stdout)?;
    let keys = listed
        .lines()
        .filter_map(|line| line.trim_start_matches("# ").split([' ', ':']).next());
    let keys: BTreeSet<_> = keys.collect();
    let released = lines("setting")?.into_iter().flatten();
    nothing_is(
        &released
            .filter(|key| !keys.contains(key.as_str()))
            .collect::<Vec<_>>(),
    )
}

#[tokio::test]
async fn exit_codes_keep_their_meaning() -> Result<()> {
    let stopped = Cluster::builder(1).hold_back(0).launch();
    let (address, ip) = (stopped.node(0).address(), stopped.node(0).http_address().ip());
    for (arguments, code) in [
        ("--version".to_owned(), 0),
        (format!("health --bind {ip}"), 1),
        (format!("verify {address} {ip}:1"), 2),
        ("--port none".to_owned(), 64),
        ("--no-such-flag".to_owned(), 64),
    ] {
        let output = run(&arguments.split(' ').map(String::from).collect::<Vec<_>>()).await?;
        ensure!(output.status.code() == Some(code), "{arguments}: {output:?}");
    }
    Ok(())
}

/// The labels of each metric of a page.
fn labels_by_metric(page: &str) -> BTreeMap<&str, BTreeSet<&str>> {
    let mut metrics = BTreeMap::<_, BTreeSet<_>>::new();
    for line in page.lines().filter(|line| !line.starts_with('#')) {
        let name = line.split(['{', ' ']).next().unwrap_or_default();
        metrics.entry(name).or_default().extend(label_names(line));
    }
    metrics
}

#[tokio::test]
async fn all_metrics_are_served_with_their_labels() -> Result<()> {
    let cluster = upgraded(WITH_STORE, Cluster::builder(1)).await?;
    let (node, released) = (cluster.node(0), lines("metric")?);
    let client = node.client().await?;
    client
        .register(&Service::new("counted"), &Instance::at("10.0.0.1", 80))
        .await?;
    node.operator()
        .eventually_publish("SHOP", "counted", "some metrics count changes")
        .await;
    eventually("all released metrics", 3 * SOON, || async {
        let page = node.http().call("GET /nacos/actuator/prometheus").await?.text;
        let served = labels_by_metric(&page);
        let is_missing = |line: &&Vec<String>| {
            let labels = served.get(line[0].as_str());
            labels.is_none_or(|labels| line[1..].iter().any(|label| !labels.contains(label.as_str())))
        };
        nothing_is(
            &released
                .iter()
                .filter(is_missing)
                .map(|line| line.join(" "))
                .collect::<Vec<_>>(),
        )
    })
    .await;
    Ok(())
}

/// Only some nodes have these metrics. `scripts/tidy` checks that each metric of the manual exists.
#[test]
fn all_other_metrics_are_still_in_the_manual() -> Result<()> {
    let manual =
        fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/metrics.md"))?;
    let words: BTreeSet<_> = manual.split(|c: char| !c.is_alphanumeric() && c != '_').collect();
    let released = lines("documented-metric")?.into_iter().flatten();
    nothing_is(
        &released
            .filter(|name| !words.contains(name.as_str()))
            .collect::<Vec<_>>(),
    )
}

#[tokio::test]
async fn a_shared_cluster_of_the_library_outlives_its_guards() -> Result<()> {
    static CLUSTER: SharedCluster = SharedCluster::of(1);
    let http = CLUSTER.get().await.node(0).http();
    ensure!(http.is_ready().await?);
    Ok(())
}
