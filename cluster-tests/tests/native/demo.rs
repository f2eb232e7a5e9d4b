//! `scripts/run-cluster.sh --demo`: what its shop has, that it ends with the script, and that it can run twice.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::Service;
use cluster_tests::http::Http;
use cluster_tests::ports::Block;
use cluster_tests::wait::try_eventually;
use rustix::process::{Pid, test_kill_process};
use serde_json::Value;

use crate::run_cluster::Script;

const PATIENCE: Duration = Duration::from_mins(2);
const GROUP: &str = "DEMO";
const STAGING: &str = "demo-staging";
const DOCUMENTATION_NETWORKS: [&str; 3] = ["192.0.2.", "198.51.100.", "203.0.113."];

async fn hosts(http: &Http, namespace: &str, name: &str) -> Result<Vec<Value>> {
    let list = http
        .list(&Service::new(name).group(GROUP).namespace(namespace))
        .await?;
    list.json["hosts"].as_array().cloned().context("no hosts")
}

/// The instances of all services of the demo in one namespace.
async fn all_hosts(http: &Http, namespace: &str) -> Result<Vec<Value>> {
    let mut all = Vec::new();
    for name in http.services(namespace, GROUP, 1, 100).await?.1 {
        all.extend(hosts(http, namespace, &name).await?);
    }
    Ok(all)
}

fn distinct<'a>(values: &'a [Value], pointer: &str) -> BTreeSet<&'a str> {
    values
        .iter()
        .filter_map(|value| value.pointer(pointer)?.as_str())
        .collect()
}

async fn configurations(http: &Http, namespace: &str) -> Result<Vec<Value>> {
    let path = format!(
        "/nacos/v1/cs/configs?search=accurate&dataId=&group={GROUP}&tenant={namespace}&pageNo=1&pageSize=99"
    );
    http.get_json(&path).await?["pageItems"]
        .as_array()
        .cloned()
        .context("no page")
}

async fn orders_yaml(http: &Http, namespace: &str) -> Result<Value> {
    let mut all = configurations(http, namespace).await?.into_iter();
    let found = all
        .find(|item| item["dataId"] == "orders.yaml")
        .context("no orders.yaml")?;
    Ok(found["content"].clone())
}

async fn n_versions(http: &Http) -> Result<Value> {
    let path = format!("/nacos/v1/cs/history?search=accurate&dataId=orders.yaml&group={GROUP}");
    Ok(http.get_json(&path).await?["totalCount"].clone())
}

async fn rollout_ends(http: &Http, name: &str, state: &str) -> Result<()> {
    try_eventually(PATIENCE, || async {
        let rollout = http
            .get_json(&format!("/rollcall/v1/rollout?group={GROUP}&name={name}"))
            .await?;
        ensure!(rollout["state"] == state, "{rollout}");
        Ok(())
    })
    .await
}

async fn check_first_rollout(http: &Http) -> Result<()> {
    rollout_ends(http, "payments.properties", "withdrawn").await?;
    try_eventually(PATIENCE, || async {
        let hosts = hosts(http, "public", "payments").await?;
        ensure!(hosts.iter().all(|host| host["healthy"] == true), "{hosts:?}");
        Ok(())
    })
    .await
}

async fn check_services(http: &Http) -> Result<()> {
    let (production, staging) = (all_hosts(http, "public").await?, all_hosts(http, STAGING).await?);
    assert_eq!(distinct(&production, "/serviceName").len(), 12);
    assert_eq!(distinct(&production, "/clusterName"), ["east", "west"].into());
    assert_eq!(
        production.iter().filter(|host| host["healthy"] == false).count(),
        1
    );
    let versions = |hosts| distinct(hosts, "/metadata/version");
    assert!(!versions(&staging).is_subset(&versions(&production)));
    for host in production.iter().chain(&staging) {
        let ip = host["ip"].as_str().context("no ip")?;
        assert!(
            DOCUMENTATION_NETWORKS
                .iter()
                .any(|network| ip.starts_with(network)),
            "{host}"
        );
        assert!(
            host["ephemeral"] == true && host["metadata"]["demo"] == "true",
            "{host}"
        );
    }
    for (name, ip) in [("catalog", "203.0.113.200"), ("inventory", "203.0.113.13")] {
        let on_laptop = hosts(http, "demo-laptop", name).await?;
        assert_eq!(distinct(&on_laptop, "/ip"), [ip].into());
    }
    let path = format!("/nacos/v1/ns/service/subscribers?serviceName={GROUP}@@inventory");
    let response = http.get_json(&path).await?;
    let subscribers = response["subscribers"].as_array().context("no subscribers")?;
    assert_eq!(
        distinct(subscribers, "/app"),
        ["cart", "catalog", "orders", "shipping"].into()
    );
    Ok(())
}

async fn check_configurations(http: &Http) -> Result<()> {
    let all = configurations(http, "public").await?;
    assert!(
        distinct(&all, "/type").is_superset(&["html", "json", "properties", "text", "xml", "yaml"].into())
    );
    assert!(
        distinct(&all, "/content")
            .iter()
            .all(|content| content.to_lowercase().contains("demo data"))
    );
    assert_ne!(
        orders_yaml(http, "public").await?,
        orders_yaml(http, STAGING).await?
    );
    assert_eq!(n_versions(http).await?, 4);
    assert_eq!(http.metric("rollcall_configurations_malformed_total").await?, 0.0);
    try_eventually(PATIENCE, || async {
        // Eight in production and five in staging.
        let n_listened = http.metric("rollcall_configurations_listened").await?;
        ensure!(n_listened == 13.0, "{n_listened} configurations have listeners");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn the_demo_shop_lives_as_long_as_the_script_and_a_second_run_keeps_edits() -> Result<()> {
    let (block, dir) = (Block::claim_on("127.0.0.1", 1), tempfile::tempdir()?);
    let (place, http) = (block.place(0), Http::new(block.place(0).http()));
    let script = Script::start(place, 1, dir.path()).await?;
    let url = format!("console: http://127.0.0.1:{}/nacos/\n", place.port);
    assert!(script.output.contains(&url), "{}", script.output);
    check_first_rollout(&http).await?;
    check_services(&http).await?;
    check_configurations(&http).await?;
    for expected in [1, 2] {
        try_eventually(PATIENCE, || async {
            let n_hosts = hosts(&http, "public", "recommendations").await?.len();
            ensure!(n_hosts == expected, "{n_hosts} instances instead of {expected}");
            Ok(())
        })
        .await?;
    }
    rollout_ends(&http, "cart.properties", "promoted").await?;
    http.eventually_publish(GROUP, "orders.yaml", "edited: true")
        .await;

    let children = script.children();
    assert_eq!(children.len(), 2, "a node and the demo: {}", script.output);
    drop(script);
    for child in children {
        let pid = Pid::from_raw(child.try_into()?).context("no pid")?;
        assert!(test_kill_process(pid).is_err(), "{child} still runs");
    }

    let _again = Script::start(place, 1, dir.path()).await?;
    check_services(&http).await?;
    assert_eq!(orders_yaml(&http, "public").await?, "edited: true");
    assert_eq!(n_versions(&http).await?, 5);
    Ok(())
}
