//! `rollcall backup` and `rollcall restore` with real nodes.
//!
//! | file | what it tests |
//! |---|---|
//! | `copies.rs` | that a drill and a staging cluster reach nothing of production |
//! | `credentials.rs` | that applications log in as before, and that a merge revives no revoked right |
//! | `each_api.rs` | that a restore takes whatever an API has stored |
//! | `predecessors.rs` | which files a backup replaces |
//! | `previous_release.rs` | the command line of the previous release at a node of today, and the reverse |
//! | `recipes.rs` | the commands in the documents, and what both commands say about what is left out |
//! | `saved_files.rs` | backups as editors, shells and pipes pass them on |
//! | `round_trip.rs` | that any accepted data come back the same |

mod copies;
mod credentials;
mod each_api;
pub(crate) mod manual;
mod predecessors;
#[cfg(feature = "all")]
mod previous_release;
#[cfg(feature = "full")]
mod recipes;
#[cfg(feature = "full")]
mod round_trip;
#[cfg(feature = "full")]
mod saved_files;

use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU16, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::ClusterBuilder;
use cluster_tests::command_line::{TOKEN, rollcall, rollcall_with};
use cluster_tests::http::{Params, joined};
use cluster_tests::{Cluster, Http, Instance, Node, Reply, Service, eventually};
use reqwest::Method;
use serde_json::{Value, json};

/// Time in which a new cluster takes its first write.
const FOUNDED: Duration = Duration::from_mins(1);

fn settings(n_nodes: usize) -> ClusterBuilder {
    Cluster::builder(n_nodes)
        .flag("--operator-token-file", TOKEN)
        .flag("--cluster-secret", "a secret that all members of this test share")
}

async fn cluster(n_nodes: usize) -> Cluster {
    settings(n_nodes).start().await
}

/// All lines but the first and the last one, which depend on the time.
fn items(backup: &str) -> Vec<&str> {
    let lines: Vec<_> = backup.lines().collect();
    lines[1..lines.len() - 1].to_vec()
}

async fn backup_of(node: &Node) -> Result<String> {
    rollcall(node, &["backup", "-"]).await?.ok()
}

fn params(pairs: &[(&str, &str)]) -> Params {
    let pairs = pairs.iter();
    pairs
        .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()))
        .collect()
}

async fn register(http: &Http, service: &Service, ip: &str) -> Result<Reply> {
    let mut all = service.to_params();
    all.extend(params(&[("ip", ip), ("port", "80"), ("ephemeral", "false")]));
    http.query(Method::POST, "/nacos/v1/ns/instance", &all).await
}

/// Sends a request with the token of operators.
async fn operate(node: &Node, method: Method, path: &str, params: Params) -> Result<()> {
    let token = fs::read_to_string(node.dir().join(TOKEN))?;
    let http = node.http();
    let request = http
        .request(method, path)
        .query(&params)
        .bearer_auth(token.trim());
    let reply = http.send(request).await?;
    ensure!(reply.status == 200, "{path}: {reply:?}");
    Ok(())
}

/// Sets one of each kind of setting. Nobody probes the instances of `service`.
async fn set_everything(node: &Node, service: &Service) -> Result<()> {
    let of = |pairs: &[(&str, &str)]| joined(service, params(pairs));
    let namespace = params(&[
        ("customNamespaceId", "dev"),
        ("namespaceName", "Development"),
        ("namespaceDesc", "größer"),
    ]);
    operate(node, Method::POST, "/nacos/v1/console/namespaces", namespace).await?;
    let settings = of(&[("protectThreshold", "0.5"), ("metadata", r#"{"owner":"sales"}"#)]);
    operate(node, Method::POST, "/nacos/v1/ns/service", settings).await?;
    let cluster = of(&[
        ("clusterName", "DEFAULT"),
        ("checkPort", "80"),
        ("useInstancePort4Check", "true"),
        ("healthChecker", r#"{"type":"NONE"}"#),
    ]);
    operate(node, Method::PUT, "/nacos/v1/ns/cluster", cluster).await?;
    let hidden = of(&[("ip", "10.60.255.1"), ("port", "80"), ("reason", "sick")]);
    operate(node, Method::POST, "/rollcall/quarantine", hidden).await?;
    operate(
        node,
        Method::PUT,
        "/rollcall/emptyPushGuard",
        of(&[("seconds", "30")]),
    )
    .await?;
    let all = params(&[("namespaceId", "dev"), ("seconds", "20")]);
    operate(node, Method::PUT, "/rollcall/emptyPushGuard", all).await?;
    let switch = params(&[("entry", "pushCacheMillis"), ("value", "20000")]);
    operate(node, Method::PUT, "/nacos/v1/ns/operator/switches", switch).await?;
    let other = Service::unique("changed");
    let mut instance = Instance::at("10.61.0.1", 80).patient();
    node.http().register(&other, &instance).await?.ok()?;
    instance.weight = 3.0;
    node.http().update(&other, &instance).await?.ok()
}

/// The last number in the address of each instance in a backup.
fn saved(backup: &str) -> Result<Vec<u16>> {
    let mut saved = Vec::new();
    for line in items(backup) {
        let item: Value = serde_json::from_str(line)?;
        if let Some(ip) = item["instance"]["ip"].as_str() {
            let mut parts = ip.rsplit('.').map(str::parse::<u16>);
            let (low, high) = (parts.next().context("no ip")??, parts.next().context("no ip")??);
            saved.push(high * 250 + low);
        }
    }
    saved.sort_unstable();
    Ok(saved)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_of_a_busy_cluster_comes_back_in_a_new_one() -> Result<()> {
    let old = cluster(3).await;
    let (service, http) = (Service::unique("saved"), old.node(0).http());
    set_everything(old.node(1), &service).await?;
    eventually("the store takes a write", FOUNDED, || async {
        register(&http, &service, "10.60.0.0").await?.ok()
    })
    .await;
    let (n_written, is_over) = (AtomicU16::new(0), AtomicBool::new(false));
    let write = async {
        while !is_over.load(Ordering::Relaxed) {
            let next = n_written.load(Ordering::Relaxed) + 1;
            let ip = format!("10.60.{}.{}", next / 250, next % 250);
            eventually("a write", FOUNDED, || async {
                register(&http, &service, &ip).await?.ok()
            })
            .await;
            n_written.store(next, Ordering::Relaxed);
        }
    };
    let written = |at_least: u16| {
        let n_written = &n_written;
        eventually("writes go on", FOUNDED, move || async move {
            let n_written = n_written.load(Ordering::Relaxed);
            ensure!(n_written >= at_least, "{n_written}");
            Ok(n_written)
        })
    };
    let back_up = async {
        let before = written(20).await;
        let busy = backup_of(old.node(0)).await;
        written(before + 20).await;
        is_over.store(true, Ordering::Relaxed);
        anyhow::Ok((before, busy?))
    };
    let ((), saved_while_busy) = tokio::join!(write, back_up);
    let (before, busy) = saved_while_busy?;
    let numbers = saved(&busy)?;
    let is_one_moment = numbers.iter().copied().eq(0..numbers.len() as u16);
    ensure!(
        is_one_moment && numbers.len() > usize::from(before),
        "{before}: {numbers:?}"
    );

    old.equal(FOUNDED).await;
    let printed = rollcall(old.node(2), &["backup", "all.jsonl"]).await?.ok()?;
    let file = old.node(2).dir().join("all.jsonl");
    let backup = fs::read_to_string(&file)?;
    let n_items = items(&backup).len();
    ensure!(
        printed == format!("saved {n_items} items in all.jsonl\n"),
        "{printed}"
    );
    for kind in [
        "instance",
        "namespace",
        "service",
        "cluster",
        "override",
        "quarantine",
        "namespaceGuard",
    ] {
        ensure!(
            backup.contains(&format!("\n{{\"{kind}\":")),
            "no {kind} in {backup}"
        );
    }
    for node in old.nodes() {
        node.kill();
    }

    let new = cluster(3).await;
    let path = file.to_str().context("no path")?;
    let printed = rollcall(new.node(1), &["restore", path]).await?.ok()?;
    ensure!(
        printed.starts_with(&format!("restored {n_items} items")),
        "{printed}"
    );
    eventually("every node has all that was saved", FOUNDED, || async {
        for node in new.nodes() {
            let restored = backup_of(node).await?;
            ensure!(items(&restored) == items(&backup), "{restored}\nis not\n{backup}");
        }
        Ok(())
    })
    .await;
    let listed = new.node(0).http().list(&service).await?;
    ensure!(listed.hosts.len() == saved(&backup)?.len());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_cannot_be_restored_is_refused_in_one_line_and_changes_nothing() -> Result<()> {
    let cluster = cluster(1).await;
    let (node, service) = (cluster.node(0), Service::new("kept"));
    let empty = eventually("the node gives a backup", FOUNDED, || backup_of(node)).await;
    ensure!(items(&empty).is_empty(), "{empty}");
    set_everything(node, &service).await?;
    register(&node.http(), &service, "10.62.0.1").await?.ok()?;
    let backup = backup_of(node).await?;
    let write = |name: &str, text: &[u8]| fs::write(node.dir().join(name), text);
    write("whole", backup.as_bytes())?;
    write("cut", &backup.as_bytes()[..backup.len() / 2])?;
    write("flipped", backup.replace("10.62.0.1", "10.62.0.3").as_bytes())?;
    write("wrong.token", b"a-token-that-is-not-the-right-one")?;

    let refused = async |arguments: &[&str], text: &str| rollcall(node, arguments).await?.refused(text);
    refused(&["restore", "cut", "--merge"], "cut: the backup is incomplete").await?;
    refused(&["restore", "flipped", "--merge"], "its checksum is wrong").await?;
    refused(&["restore", "none"], "cannot read none").await?;
    refused(&["restore", "whole"], "the cluster has data already").await?;
    refused(&["backup", "none/backup"], "cannot write none/backup").await?;
    for arguments in [&["restore", "whole", "--merge"][..], &["backup", "new"]] {
        let printed = rollcall_with(node, "wrong.token", arguments).await?;
        printed.refused("this call needs the token of an administrator")?;
    }
    ensure!(!Path::new(&node.dir().join("new")).exists());
    let bad = json!({"switch": {"name": "pushCacheMillis", "value": "1"}}).to_string();
    let good = json!({"switch": {"name": "check", "value": "false"}}).to_string();
    let token = fs::read_to_string(node.dir().join(TOKEN))?;
    let http = node.http();
    let request = http
        .request(Method::POST, "/rollcall/backup")
        .bearer_auth(token.trim());
    let reply = http
        .send(request.form(&[("lines", format!("{good}\n{bad}"))]))
        .await?;
    ensure!(
        reply.status == 400 && reply.text.contains("too small"),
        "{reply:?}"
    );
    let after = backup_of(node).await?;
    ensure!(items(&after) == items(&backup), "{after}\nis not\n{backup}");

    // What came after the backup stays, and what it has comes back, however often.
    register(&node.http(), &service, "10.62.0.2").await?.ok()?;
    operate(
        node,
        Method::PUT,
        "/rollcall/emptyPushGuard",
        joined(&service, params(&[("seconds", "1")])),
    )
    .await?;
    for _ in 0..2 {
        rollcall(node, &["restore", "whole", "--merge"]).await?.ok()?;
        let merged = backup_of(node).await?;
        let (merged, before) = (items(&merged), items(&backup));
        ensure!(
            merged.len() == before.len() + 1 && before.iter().all(|line| merged.contains(line)),
            "{merged:?}"
        );
    }
    Ok(())
}

/// The way out that `docs/operate/recovery.md` describes, step by step as the messages say.
#[cfg(feature = "full")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_store_that_has_lost_most_disks_begins_anew_with_the_data_of_one_node() -> Result<()> {
    let cluster = settings(3).flag("--awaits-import", "true").start().await;
    let (service, survivor) = (Service::unique("kept"), cluster.node(0));
    let ips: Vec<String> = (1..=20).map(|last| format!("10.63.0.{last}")).collect();
    for ip in &ips {
        eventually("the store takes a write", FOUNDED, || async {
            register(&survivor.http(), &service, ip).await?.ok()
        })
        .await;
    }
    publish(survivor, "kept", "text").await;
    cluster.all_vote().await;
    cluster.equal(FOUNDED).await;
    for lost in &cluster.nodes()[1..] {
        lost.kill();
        fs::remove_dir_all(lost.dir().join("data"))?;
    }
    eventually("the survivor has no leader", FOUNDED, || async {
        let operator = survivor.operator();
        ensure!(operator.metric("rollcall_replicated_has_leader").await? == 0.0);
        Ok(())
    })
    .await;
    for lost in &cluster.nodes()[1..] {
        lost.start();
    }
    for lost in &cluster.nodes()[1..] {
        crate::readiness::says_why(lost, "emptyStore").await;
    }

    eventually("the survivor says what to do", FOUNDED, || async {
        let printed = rollcall(survivor, &["store"]).await?.ok()?;
        let steps = "FILE` here, restart all nodes with awaits_import = true, stop";
        ensure!(printed.contains(steps), "{printed}");
        Ok(())
    })
    .await;
    rollcall(survivor, &["backup", "saved.jsonl"]).await?.ok()?;
    for node in cluster.nodes() {
        let printed = rollcall(node, &["store"]).await?.ok()?;
        if !printed.contains("can never change again") {
            continue;
        }
        node.terminate();
        node.wait_exit(FOUNDED).await;
        let folders = fs::read_dir(node.dir().join("data"))?.flatten();
        let mut stores = folders.filter(|folder| folder.file_name().to_string_lossy().starts_with("store-"));
        let store = stores.next().context("no folder store-...")?;
        fs::rename(store.path(), node.dir().join("former-store"))?;
        node.start();
        cluster.ready().await;
    }
    cluster.all_vote().await;
    read(survivor, "kept").await?.with_status(503)?;
    rollcall(survivor, &["restore", "--merge", "saved.jsonl"])
        .await?
        .ok()?;
    rollcall(survivor, &["config", "complete"]).await?.ok()?;

    eventually(
        "all nodes are in one store and have all instances",
        FOUNDED,
        || async {
            for node in cluster.nodes() {
                let printed = rollcall(node, &["store"]).await?.ok()?;
                let n_members = printed.lines().filter(|line| line.starts_with("member ")).count();
                ensure!(n_members == 3 && printed.ends_with("all is well\n"), "{printed}");
                node.http().list(&service).await?.expect(&addresses(&ips))?;
                read(node, "kept").await?.with_status(200)?;
                read(node, "never").await?.with_status(404)?;
            }
            Ok(())
        },
    )
    .await;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn the_longest_texts_come_back_however_long_their_lines_are() -> Result<()> {
    const LONGEST: usize = 1 << 20;
    let start = || settings(1).flag("--message-limit", "1MiB").start();
    let (old, new) = tokio::join!(start(), start());
    // The last pattern is the worst one that is written without Base64.
    let patterns = ["x", "\"", "x\u{1}", "\"\"\"\"\"\"\"\u{1}"];
    let texts = patterns.map(|pattern| pattern.repeat((LONGEST - 1024) / pattern.len()));
    for (n, text) in texts.iter().enumerate() {
        publish(old.node(0), &format!("text-{n}"), text).await;
    }
    fs::write(new.node(0).dir().join("saved"), backup_of(old.node(0)).await?)?;
    rollcall(new.node(0), &["restore", "saved"]).await?.ok()?;
    for (n, text) in texts.iter().enumerate() {
        let restored = read(new.node(0), &format!("text-{n}")).await?;
        ensure!(restored.text == *text, "text {n} differs");
    }
    Ok(())
}

async fn publish(node: &Node, data_id: &str, text: &str) {
    node.http().eventually_publish("g", data_id, text).await;
}

async fn read(node: &Node, data_id: &str) -> Result<Reply> {
    let request = format!("GET /nacos/v1/cs/configs?group=g&dataId={data_id}");
    node.http().call(&request).await
}

fn addresses(ips: &[String]) -> Vec<String> {
    ips.iter().map(|ip| format!("{ip}:80")).collect()
}
