//! A node that starts empty leaves the copies of clients alone, and creates no store where that would hide or lose data.

use std::fs;

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::rollcall;
use cluster_tests::ports::{Block, Place};
use cluster_tests::wall_clock::WallClock;
use cluster_tests::{Cluster, ConfigurationListener, Http, Node, eventually};
use md5::{Digest, Md5};
use reqwest::Method;
use serde_json::json;

use crate::store::{AGREED, store_folder};

pub(crate) const GROUP: &str = "DEFAULT_GROUP";
const MISSING: &str = "rollcall_configurations_missing";

pub(crate) fn path_of(data_id: &str) -> String {
    format!("/nacos/v1/cs/configs?group={GROUP}&dataId={data_id}")
}

pub(crate) fn md5_of(content: &str) -> String {
    format!("{:032x}", u128::from_be_bytes(Md5::digest(content).into()))
}

/// True when a long poll of a client with this content is told of a change at once.
pub(crate) async fn is_told(http: &Http, data_id: &str, content: &str) -> Result<bool> {
    let listening = format!("{data_id}\x02{GROUP}\x02{}\x01", md5_of(content));
    let request = http
        .request(Method::POST, "/nacos/v1/cs/configs/listener")
        .header("Long-Pulling-Timeout", "30000")
        .header("Long-Pulling-Timeout-No-Hangup", "true")
        .form(&[("Listening-Configs", listening)]);
    Ok(!http.send(request).await?.with_status(200)?.text.is_empty())
}

pub(crate) async fn answers(node: &Node, data_id: &str, status: u16) {
    eventually("the status of a query", AGREED, || async {
        let reply = node.http().call(&format!("GET {}", path_of(data_id))).await?;
        reply.with_status(status)
    })
    .await;
}

async fn remove(node: &Node, data_id: &str) -> Result<()> {
    let reply = node.http().call(&format!("DELETE {}", path_of(data_id))).await?;
    reply.with_status(200).map(drop)
}

async fn restart(node: &Node) {
    node.restart();
    node.ready().await;
}

#[tokio::test]
async fn de_18_a_stray_copy_stops_no_backup_and_a_removal_resolves_only_its_name() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    node.http().eventually_publish(GROUP, "a.yaml", "a: 1").await;
    rollcall(node, &["backup", "nightly"]).await?.ok()?;
    for name in ["mine.yaml", "yours.yaml", "lost.yaml"] {
        ensure!(!is_told(&node.http(), name, "stray").await?);
    }
    rollcall(node, &["backup", "nightly"]).await?.ok()?;

    let removed = rollcall(node, &["config", "remove", "mine.yaml"]).await?.ok()?;
    ensure!(removed.contains("mine.yaml, which was missing"), "{removed}");
    remove(node, "yours.yaml").await?;
    let again = rollcall(node, &["config", "remove", "mine.yaml"]).await?;
    ensure!(again.code == 1, "{again:?}");
    restart(node).await;
    ensure!(is_told(&node.http(), "mine.yaml", "stray").await?);
    for (name, status) in [("mine.yaml", 404), ("yours.yaml", 404), ("lost.yaml", 503)] {
        answers(node, name, status).await;
    }
    Ok(())
}

#[tokio::test]
async fn a_listener_keeps_its_copy_when_the_volume_is_lost() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    node.http().eventually_publish(GROUP, "a.yaml", "a: 1").await;
    let listener = ConfigurationListener::start(vec![node.grpc_address()], &["a.yaml".into()]);
    let has = async |content: &str| {
        listener.check()?;
        ensure!(listener.text("a.yaml").as_deref() == Some(content));
        Ok(())
    };
    eventually("the listener has the content", SOON, || has("a: 1")).await;
    node.kill();
    fs::remove_dir_all(node.dir().join("data"))?;
    node.start();
    node.ready().await;
    eventually("the listener is back", AGREED, || async {
        ensure!(listener.check().is_err() || node.http().metric(MISSING).await? == 1.0);
        Ok(())
    })
    .await;
    has("a: 1").await?;
    let query = json!({"dataId": "a.yaml", "group": GROUP, "tenant": ""});
    node.client()
        .await?
        .send("ConfigQueryRequest", &query)
        .await?
        .refused(503)?;
    answers(node, "a.yaml", 503).await;
    answers(node, "other.yaml", 404).await;
    let status = rollcall(node, &["status", "--exit-code"]).await?;
    ensure!(
        status.code == 1 && status.output.contains("a listener has a.yaml"),
        "{status:?}"
    );

    fs::write(node.dir().join("a.yaml"), "a: 2")?;
    let put = rollcall(node, &["config", "put", "a.yaml", "a.yaml"]).await?;
    ensure!(put.code == 0, "{put:?}");
    eventually("the listener has the new content", SOON, || has("a: 2")).await;
    ensure!(node.http().metric(MISSING).await? == 0.0);
    remove(node, "a.yaml").await?;
    answers(node, "a.yaml", 404).await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_mark_holds_at_all_members_and_after_the_first_day_until_it_is_resolved() -> Result<()> {
    let clock = WallClock::prepare()?;
    let builder = (0..3).fold(Cluster::builder(3), |builder, node| builder.clock(node, &clock));
    let cluster = builder.start().await;
    cluster.all_vote().await;
    let first = cluster.node(0);
    for name in ["a", "b"] {
        ensure!(!is_told(&first.http(), name, "last copy").await?);
        for node in cluster.nodes() {
            answers(node, name, 503).await;
        }
    }
    cluster.nodes().iter().for_each(Node::kill);
    clock.set_ahead(25 * 3600)?;
    cluster.nodes().iter().for_each(Node::start);
    cluster.ready().await;
    answers(cluster.node(1), "c", 404).await;
    ensure!(
        is_told(&cluster.node(1).http(), "c", "late").await?,
        "the store is established"
    );
    ensure!(!is_told(&cluster.node(1).http(), "a", "last copy").await?);
    first.http().eventually_publish(GROUP, "a", "back").await;
    remove(first, "a").await?;
    answers(cluster.node(2), "a", 404).await;
    answers(cluster.node(2), "b", 503).await;
    rollcall(first, &["config", "complete"]).await?.ok()?;
    answers(cluster.node(2), "b", 404).await;
    cluster_tests::replicas::found_equal(&cluster).await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_name_that_was_removed_is_not_missing_also_without_a_history() -> Result<()> {
    for history_size in ["1GiB", "0"] {
        let cluster = Cluster::builder(1)
            .flag("--history-size", history_size)
            .start()
            .await;
        let (node, http) = (cluster.node(0), cluster.node(0).http());
        http.eventually_publish(GROUP, "a", "1").await;
        remove(node, "a").await?;
        ensure!(is_told(&http, "a", "1").await?);
        http.eventually_publish(GROUP, "b", "1").await;
        // With a history, an ordinary first day needs no write that earlier releases lack.
        let n_writes = if history_size == "0" { 4 } else { 3 };
        eventually("the removal is noted", SOON, || async {
            let done = &crate::store::store(node).await?["writes"]["done"];
            ensure!(
                done.as_u64()
                    .is_some_and(|done| done == n_writes || (done > n_writes && history_size == "0")),
                "{done}"
            );
            Ok(())
        })
        .await;
        restart(node).await;
        ensure!(is_told(&http, "a", "from another environment").await?);
        answers(node, "a", 404).await;
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn only_a_listener_that_may_read_a_name_marks_it() -> Result<()> {
    let cluster = Cluster::builder(1).with_login().start().await;
    let (node, operator) = (cluster.node(0), cluster.node(0).operator());
    let resource = format!("public:{GROUP}:config/own");
    let token = operator.add_user("shop", &[(&resource, "r")]).await?;
    let shop = node.http().with_token(&token);
    ensure!(is_told(&shop, "foreign", "copy").await.is_err());
    ensure!(!is_told(&shop, "own", "copy").await?);
    for (name, status) in [("foreign", 404), ("own", 503)] {
        operator
            .call(&format!("GET {}", path_of(name)))
            .await?
            .with_status(status)?;
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_subscriber_keeps_a_prompt_that_a_new_store_has_never_had() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let query = "GET /nacos/v3/client/ai/prompt?promptKey=greeting";
    let http = cluster.node(0).http();
    eventually("nobody has the prompt", SOON, || async {
        http.call(query).await?.with_status(404)
    })
    .await;
    let with_copy = format!("{query}&md5={}", md5_of("Hello"));
    http.call(&with_copy).await?.refused(503, "has never had")
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_node_that_ran_alone_with_only_marks_still_joins_its_cluster() -> Result<()> {
    let cluster = Cluster::builder(3).member_file().hold_back(2).launch();
    cluster
        .node(0)
        .http()
        .eventually_publish(GROUP, "a", "prod")
        .await;
    let single = Cluster::start(1).await;
    let alone = single.node(0);
    ensure!(!is_told(&alone.http(), "a", "prod").await?);
    eventually("the mark is written", SOON, || async {
        ensure!(crate::store::store(alone).await?["writes"]["done"] == 1);
        Ok(())
    })
    .await;
    alone.kill();
    let member = cluster.node(2);
    let name = format!("data/store-{}", member.http_address()).replace(':', "_");
    fs::create_dir_all(member.dir().join("data"))?;
    fs::rename(store_folder(alone)?, member.dir().join(name))?;
    member.start();
    answers(member, "a", 200).await;
    Ok(())
}

/// A single node with these further flags, in `dir`.
fn start_single(place: &Place, dir: &std::path::Path, flags: &str) -> Node {
    let flags = format!(
        "--bind {} --port {} --busy-after 0s {flags}",
        place.host, place.port
    );
    let node = Node::new(
        place.clone(),
        flags.split_whitespace().map(String::from).collect(),
        dir.into(),
    );
    node.start();
    node
}

async fn is_refused(node: &Node, text: &str) -> Result<()> {
    let status = node.wait_exit(SOON).await;
    ensure!(
        status.code() == Some(64) && node.log().contains(text),
        "{status}: {}",
        node.log()
    );
    Ok(())
}

#[tokio::test]
async fn a_single_node_with_a_new_port_or_address_does_not_start_beside_its_store() -> Result<()> {
    let (block, dir) = (Block::claim(2), tempfile::tempdir()?);
    let data = dir.path().join("data");
    let start = |n: usize, port: u16, name: &str| {
        let place = Place {
            port,
            ..block.place(n).clone()
        };
        start_single(
            &place,
            &dir.path().join(name),
            &format!("--data-dir {}", data.display()),
        )
    };
    let folder = |n: usize, port: u16| data.join(format!("store-{}_{port}", block.ip(n)));
    let old = start(0, 8848, "old");
    old.http().eventually_publish(GROUP, "a", "prod").await;
    old.kill();
    for (n, port) in [(0, 8858), (1, 8848)] {
        let advice = format!("rename that folder to {}", folder(n, port).display());
        is_refused(&start(n, port, "refused"), &advice).await?;
        ensure!(!folder(n, port).exists());
    }
    fs::rename(folder(0, 8848), folder(0, 8858))?;
    let operator_data = |port: u16| data.join(format!("operator-{}_{port}.redb", block.ip(0)));
    fs::rename(operator_data(8848), operator_data(8858))?;
    let new = start(0, 8858, "new");
    answers(&new, "a", 200).await;
    // The store of a running node is not that of another one.
    answers(&start(1, 8848, "beside"), "a", 404).await;
    Ok(())
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn the_data_of_a_database_get_no_first_store_that_goes_with_the_container() -> Result<()> {
    let (block, dir) = (Block::claim(1), tempfile::tempdir()?);
    let home = tempfile::tempdir_in("/dev/shm")?;
    let properties = home.path().join("conf/application.properties");
    fs::create_dir(home.path().join("conf"))?;
    fs::write(
        &properties,
        "nacos.standalone=true\nspring.sql.init.platform=mysql\n",
    )?;
    let data = home.path().join("data/rollcall");
    let flags = format!("--nacos-home {} --console-port 0", home.path().display());
    let start = |more: &str| start_single(block.place(0), dir.path(), &format!("{flags} {more}"));
    is_refused(&start(""), "Mount a persistent volume").await?;
    ensure!(!data.exists());
    let named = start(&format!("--data-dir {}", data.display()));
    named.http().eventually_publish(GROUP, "a", "prod").await;
    named.kill();
    // Data that are there are served.
    answers(&start(""), "a", 200).await;
    Ok(())
}
