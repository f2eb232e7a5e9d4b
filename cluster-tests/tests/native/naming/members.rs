//! Members that are dead, hang, or start again.

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, Instance, Service, eventually};
use reqwest::Method;
use serde_json::json;

use super::tools::{all_list, lines, named, patch, subscriber};
use crate::api::Api;

const ASKING_ALL: [&str; 5] = [
    "subscribers",
    "clients",
    "graph",
    "search?q=web",
    "overview?minutes=0",
];

async fn check_missing(api: &Api, path: &str, wanted: &[String]) -> Result<()> {
    let missing = lines(&api.get(path).await?["missing"], &["/node", "/reason"]);
    ensure!(missing == wanted, "{path}: {missing:?}");
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_hanging_or_dead_member_is_named_and_overrides_outlive_every_process() -> Result<()> {
    let (cluster, service) = (Cluster::start(3).await, Service::unique("orders"));
    let (api, instance) = (Api::of(cluster.node(0)), Instance::at("10.28.12.1", 80).patient());
    let mut clients = Vec::new();
    for node in cluster.nodes() {
        clients.push(subscriber(node, "web", &service).await?);
    }
    let silent = [format!("{} silent", cluster.node(2).address())];
    cluster.node(2).freeze();
    check_missing(&api, "subscribers", &silent).await?;
    cluster.node(2).kill();
    for path in ASKING_ALL {
        check_missing(&api, path, &silent).await?;
    }
    ensure!(api.get("subscribers").await?["total"] == 2);
    eventually("a problem", SOON, || async {
        let problems = lines(&api.get("overview").await?["problems"], &["/kind", "/node"]);
        ensure!(
            problems.contains(&format!("nodeAway {}", cluster.node(2).address())),
            "{problems:?}"
        );
        Ok(())
    })
    .await;

    cluster.node(0).http().register(&service, &instance).await?.ok()?;
    let change = json!({"action": "disable", "reason": "new kernel", "duration": "1h"});
    let done = patch(&api, "instances?ip=10.28.12.1", change).await?;
    let wanted = format!(
        "disabled new kernel {}",
        done["until"].as_str().context("no end")?
    );
    let fields = ["/kind", "/reason", "/until"];
    all_list(&cluster, "overrides", &fields, &[&wanted]).await;
    drop(clients);
    for node in &cluster.nodes()[..2] {
        node.terminate();
    }
    for node in &cluster.nodes()[..2] {
        node.wait_exit(6 * SOON).await;
    }
    for node in cluster.nodes() {
        node.start();
    }
    cluster.ready().await;
    all_list(&cluster, "overrides", &fields, &[&wanted]).await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_timed_override_ends_although_its_note_is_restored_before_it() -> Result<()> {
    let cluster = Cluster::builder(1).launch();
    cluster.ready().await;
    let (api, http) = (Api::of(cluster.node(0)), cluster.node(0).operator());
    let service = Service::unique("orders");
    let instance = Instance::at("10.28.14.1", 80).patient();
    http.register(&service, &instance).await?.ok()?;
    let at = format!("instances?{}&ip=10.28.14.1", named(&service));
    patch(&api, &at, json!({"action": "disable", "duration": "11s"})).await?;
    let backup = eventually("a backup", SOON, || async {
        Ok(http.call("GET /rollcall/backup").await?.with_status(200)?.text)
    })
    .await;
    let is_listed = || async { http.list(&service).await?.expect(&["10.28.14.1:80"]) };
    ensure!(is_listed().await.is_err());
    eventually("the end", 6 * SOON, is_listed).await;

    let (notes, overrides): (Vec<_>, Vec<_>) = backup
        .lines()
        .filter(|line| line.contains("10.28.14.1"))
        .partition(|line| line.contains("until"));
    ensure!((notes.len(), overrides.len()) == (1, 1), "{backup}");
    let restore = async |line: &str| {
        let request = http.request(Method::POST, "/rollcall/backup");
        http.send(request.form(&[("lines", line)])).await?.ok()
    };
    restore(notes[0]).await?;
    // The parts of a large backup come with such pauses.
    tokio::time::sleep(std::time::Duration::from_secs(2)).await;
    restore(overrides[0]).await?;
    eventually("the second end", 2 * SOON, is_listed).await;
    Ok(())
}
