//! A member of 0.8.0 is refused, and loses nothing by that. `CLUSTER_TESTS_REFUSED_PROGRAM` names its program.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::rollcall_with;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Cluster, Node, binary, eventually, replicas};
use reqwest::Method;
use serde_json::json;

use crate::store::store_folder;

/// Three nodes of 0.8.0 with one configuration, and their program.
async fn old_cluster() -> Result<(Cluster, PathBuf)> {
    const VARIABLE: &str = "CLUSTER_TESTS_REFUSED_PROGRAM";
    let program = fs::canonicalize(std::env::var(VARIABLE).context(VARIABLE)?)?;
    let cluster = Cluster::builder(3).program(&program).start().await;
    cluster
        .node(0)
        .http()
        .eventually_publish("G", "before", "kept")
        .await;
    cluster.all_vote().await;
    Ok((cluster, program))
}

fn refusal_of(old: &Node) -> String {
    format!(
        "{} runs a release before 0.9.0. Upgrade all nodes to 0.9.0 first, or stop all nodes and start them with this release",
        old.address()
    )
}

async fn stop(node: &Node) -> Result<()> {
    node.terminate();
    ensure!(node.wait_exit(6 * SOON).await.success());
    Ok(())
}

fn files_below(folder: &Path) -> Result<BTreeMap<PathBuf, Vec<u8>>> {
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(folder)? {
        match entry?.path() {
            path if path.is_dir() => files.extend(files_below(&path)?),
            path => files.extend([(path.clone(), fs::read(path)?)]),
        }
    }
    Ok(files)
}

async fn content(node: &Node, data_id: &str) -> Result<String> {
    let request = format!("GET /nacos/v1/cs/configs?group=G&dataId={data_id}");
    Ok(node.http().call(&request).await?.text)
}

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_node_that_skips_a_release_ends_and_can_run_its_old_release_again() -> Result<()> {
    let (cluster, old) = old_cluster().await?;
    let node = cluster.node(0);
    stop(node).await?;
    let store = files_below(&store_folder(node)?)?;
    node.use_program(binary::rollcall());
    node.start();
    ensure!(node.wait_exit(6 * SOON).await.code() == Some(1));
    let log = node.log();
    let last_line = log.lines().last().context("no log")?;
    ensure!(
        [1, 2]
            .iter()
            .any(|old| last_line.contains(&refusal_of(cluster.node(*old)))),
        "{last_line}"
    );
    ensure!(
        files_below(&store_folder(node)?)? == store,
        "the store has changed"
    );

    // Without the others, it can serve only what its own disk has.
    stop(cluster.node(1)).await?;
    stop(cluster.node(2)).await?;
    node.use_program(&old);
    node.start();
    node.ready().await;
    ensure!(content(node, "before").await? == "kept");
    Ok(())
}

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_forgotten_node_is_named_and_gets_no_write_until_it_is_upgraded() -> Result<()> {
    let (cluster, _) = old_cluster().await?;
    let (new, old) = (cluster.node(0), cluster.node(2));
    for node in cluster.nodes() {
        stop(node).await?;
    }
    for node in &cluster.nodes()[..2] {
        node.use_program(binary::rollcall());
        node.start();
    }
    cluster.ready().await;
    old.start();
    let refusal = refusal_of(old);
    eventually("both sides name the old node", 6 * SOON, || async {
        let status = rollcall_with(new, TOKEN_FILE, &["status"]).await?.output;
        ensure!(status.contains(&refusal), "{status}");
        ensure!(new.log().contains(&refusal) && old.log().contains(&refusal));
        Ok(())
    })
    .await;
    // The old node keeps no other from restarting.
    new.replace_program(binary::rollcall(), 6 * SOON).await;
    new.ready().await;
    new.http().eventually_publish("G", "later", "new").await;
    // 0.8.0 would stop at this command.
    let items = ["a", "b"].map(|name| json!({"name": name, "baseVersion": "0", "content": "1"}));
    let set = new.http().request(Method::POST, "/rollcall/v1/changes");
    new.http()
        .send(set.json(&json!({"items": items})))
        .await?
        .json()?;
    eventually("the old node is unready", 6 * SOON, || async {
        old.check()?;
        ensure!(!old.http().is_ready().await?, "it is ready");
        Ok(())
    })
    .await;

    // Without the others, it can serve only what its own disk has.
    for node in cluster.nodes() {
        stop(node).await?;
    }
    old.start();
    old.ready().await;
    ensure!(content(old, "before").await? == "kept");
    ensure!(content(old, "later").await? != "new");

    stop(old).await?;
    old.use_program(binary::rollcall());
    cluster.nodes().iter().for_each(Node::start);
    cluster.ready().await;
    cluster.all_vote().await;
    replicas::found_equal(&cluster).await;
    ensure!(content(old, "later").await? == "new");
    Ok(())
}
