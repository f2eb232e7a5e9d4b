//! Generates the tables of `metrics.md` from what a node serves. The page only decides where each metric has its row.

mod generated_tables;
mod library;

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::tls_cluster::TlsCluster;
use cluster_tests::{Cluster, Instance, Service, eventually};
use reqwest::Method;
use serde_json::json;

use crate::monitoring::label_names;

/// The metrics of a node that has a peer, TLS, a DNS port, a site and a disk snapshot.
async fn scrape() -> Result<String> {
    let nodes = TlsCluster::start(2, &[("--tls", "optional"), ("--dns-port", "8600")]).await?;
    let http = nodes.node(0).http();
    let instance = Instance::at("10.0.0.1", 80).patient();
    http.register(&Service::new("saved"), &instance).await?.ok()?;
    let west = Cluster::start(1).await;
    let site = json!({"urls": [west.node(0).http().base()], "namespaces": ["public"]});
    eventually("a site", 6 * SOON, || async {
        let request = http.request(Method::PUT, "/rollcall/v1/site?name=west");
        http.send(request.json(&site)).await?.with_status(200)
    })
    .await;
    eventually("a disk snapshot", SOON, || {
        http.metric("rollcall_copy_age_seconds")
    })
    .await;
    Ok(http.call("GET /nacos/actuator/prometheus").await?.text)
}

/// The name and the row of a metric, from its lines behind `# HELP `.
fn row(family: &str) -> Option<(&str, String)> {
    let mut lines = family.lines();
    let (name, help) = lines.next()?.split_once(' ')?;
    let (_, kind) = lines.next()?.rsplit_once(' ')?;
    // The last sample of a histogram is no bucket, so it lacks `le`.
    let labels: Vec<_> = label_names(lines.next_back()?)
        .map(|label| format!("`{label}`"))
        .collect();
    Some((
        name,
        format!("| `{name}` | {kind} | {} | {help} |\n", labels.join(", ")),
    ))
}

#[tokio::test]
async fn the_tables_of_the_manual_are_those_of_the_metrics() -> Result<()> {
    let text = scrape().await?;
    let own = text
        .split("# HELP ")
        .filter(|family| family.starts_with("rollcall_"));
    let rows: Option<BTreeMap<_, _>> = own.map(row).collect();
    let mut rows = rows.context("a metric lacks its help, type or value")?;
    generated_tables::check("../docs/reference/metrics.md", |old| {
        let mut table = "\n| metric | type | labels | meaning |\n| --- | --- | --- | --- |\n".to_owned();
        let names = old.lines().filter_map(|line| line.split('`').nth(1));
        table.extend(names.filter_map(|name| rows.remove(name)));
        table
    })?;
    let missing: String = rows.into_values().collect();
    ensure!(
        missing.is_empty(),
        "add these rows to a table of metrics.md:\n{missing}"
    );
    Ok(())
}
