//! Members that are dead, hang, start again, or run a former release.

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::earlier_release::EarlierRelease;
use cluster_tests::{Cluster, Instance, Service, binary, eventually};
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

/// Three members, of which only the first runs this release.
async fn with_two_former_members() -> Result<Cluster> {
    let former = EarlierRelease::Former.program()?;
    let cluster = Cluster::builder(3).hold_back(1).hold_back(2).launch();
    for node in &cluster.nodes()[1..] {
        node.use_program(&former);
        node.start();
    }
    cluster.ready().await;
    Ok(cluster)
}

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn members_of_a_former_release_are_named_and_carry_the_notes_of_overrides() -> Result<()> {
    let cluster = with_two_former_members().await?;
    let (api, old) = (Api::of(cluster.node(0)), cluster.node(1));
    let mut older: Vec<_> = cluster.nodes()[1..]
        .iter()
        .map(|node| format!("{} older", node.address()))
        .collect();
    older.sort();
    for path in ASKING_ALL {
        check_missing(&api, path, &older).await?;
    }
    let (service, instance) = (
        Service::unique("orders"),
        Instance::at("10.28.13.1", 80).patient(),
    );
    old.http().register(&service, &instance).await?.ok()?;
    cluster.eventually_listed(&service, &["10.28.13.1:80"]).await;
    let at = format!("instances?{}&ip=10.28.13.1", named(&service));
    patch(
        &api,
        &at,
        json!({"action": "weight", "weight": 5, "reason": "canary"}),
    )
    .await?;
    patch(&api, &at, json!({"action": "disable", "duration": "3s"})).await?;
    cluster.eventually_listed(&service, &[] as &[&str]).await;
    cluster.eventually_listed(&service, &["10.28.13.1:80"]).await;
    cluster.equal(SOON).await;

    // The former release restores its own backup, with the note in it.
    let http = old.operator();
    cluster.all_vote().await;
    let backup = http.call("GET /rollcall/backup").await?.with_status(200)?.text;
    let note = backup
        .lines()
        .find(|line| line.contains("canary"))
        .context("no note in the backup")?;
    http.send(
        http.request(Method::POST, "/rollcall/backup")
            .form(&[("lines", note)]),
    )
    .await?
    .ok()?;
    cluster.equal(SOON).await;
    for node in cluster.nodes() {
        node.terminate();
        node.wait_exit(6 * SOON).await;
    }
    // Only a disk that the former release has written is left.
    std::fs::remove_dir_all(cluster.node(0).dir().join("data"))?;
    for node in cluster.nodes() {
        node.use_program(binary::rollcall());
        node.start();
    }
    cluster.ready().await;
    all_list(&cluster, "overrides", &["/kind", "/reason"], &["weight canary"]).await;
    Ok(())
}

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn members_of_a_former_release_follow_removals_with_causes_that_they_do_not_know() -> Result<()> {
    let cluster = with_two_former_members().await?;
    let (api, client) = (Api::of(cluster.node(0)), cluster.node(0).client().await?);
    let service = cluster.service_owned_by(1, "orders").await?;
    let beating = Instance::at("10.28.14.1", 80).patient();
    cluster.node(1).http().register(&service, &beating).await?.ok()?;
    for port in [1, 2] {
        client
            .register(&service, &Instance::at("10.28.14.2", port))
            .await?;
    }
    cluster
        .eventually_listed(&service, &["10.28.14.1:80", "10.28.14.2:2"])
        .await;
    let name = named(&service);
    api.delete(&format!("instance?{name}&ip=10.28.14.1&port=80"))
        .await?;
    drop(client);
    cluster.eventually_listed(&service, &[] as &[&str]).await;
    eventually("the causes", SOON, || async {
        let mut causes = lines(&api.get(&format!("why?{name}")).await?["items"], &["/cause"]);
        causes.sort();
        ensure!(
            causes == ["connectionClosed", "operator", "replaced"],
            "{causes:?}"
        );
        Ok(())
    })
    .await;
    api.delete(&format!("overview/problem?{name}")).await?;
    cluster.equal(SOON).await;
    Ok(())
}
