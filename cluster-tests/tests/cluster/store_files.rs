//! Paths that no longer lead to the files of the store: replaced and deleted files, and another port in the folder's name.

use std::fs;
use std::process::Command;

use anyhow::{Result, ensure};
use cluster_tests::command_line::{operate, rollcall};
use cluster_tests::ports::{Block, Place};
use cluster_tests::{Cluster, Node, eventually};

use crate::readiness::says_why;
use crate::store::{AGREED, operator_file, settled, store, store_folder};
use crate::store_accidents::prints;

const READ: &str = "GET /nacos/v1/cs/configs?group=g&dataId=a";
const WRITE: &str = "POST /nacos/v1/cs/configs?group=g&dataId=b&content=lost";

async fn serves_production(node: &Node) {
    eventually("the node has the data", AGREED, || async {
        let reply = node.http().call(READ).await?;
        ensure!(reply.text == "prod", "{reply:?}");
        Ok(())
    })
    .await;
}

/// Runs `accident` in a shell with the store's folder of each node, and follows the manual.
async fn recovers_from(accident: &str, n_nodes: usize) -> Result<()> {
    let cluster = Cluster::start(n_nodes).await;
    let first = cluster.node(0);
    first.http().eventually_publish("g", "a", "prod").await;
    for node in cluster.nodes() {
        ensure!(
            Command::new("sh")
                .args(["-ec", accident])
                .arg(store_folder(node)?)
                .status()?
                .success()
        );
    }
    let cause = "was deleted or moved while this node runs";
    for node in cluster.nodes() {
        prints(node, "status", &[cause]).await;
        prints(node, "store", &[cause, "leader: none"]).await;
    }
    first.http().call(WRITE).await?.refused(503, cause)?;
    let saved = rollcall(first, &["backup", "saved"]).await?;
    ensure!(saved.code == 0, "{saved:?}");
    cluster.nodes().iter().for_each(Node::kill);
    for node in cluster.nodes() {
        fs::rename(store_folder(node)?, node.dir().join("away"))?;
        node.start();
    }
    settled(&cluster, &Vec::from_iter(0..n_nodes)).await;
    cluster.ready().await;
    let restored = rollcall(first, &["restore", "--merge", "saved"]).await?;
    ensure!(restored.code == 0, "{restored:?}");
    serves_production(first).await;
    Ok(())
}

/// Between file systems, `mv` copies and deletes.
#[tokio::test]
async fn a_folder_that_comes_back_as_a_copy_is_still_reported() -> Result<()> {
    recovers_from(r#"cp -Rp "$0" "$0.copy"; rm -r "$0"; mv "$0.copy" "$0""#, 1).await
}

#[tokio::test]
async fn raft_logs_that_a_cleaning_job_has_deleted_are_reported() -> Result<()> {
    recovers_from(r#"find "$0" -name '*.log' -delete"#, 3).await
}

#[tokio::test]
async fn nodes_with_a_new_port_create_no_store_beside_their_old_one() -> Result<()> {
    let (block, dir) = (Block::claim(3), tempfile::tempdir()?);
    let hosts = [0, 1, 2].map(|n| block.ip(n).to_string());
    let start = |n: usize, port: u16| {
        let flags = format!(
            "--bind {} --port {port} --members {} --expected-members 3 --gate-limit 2s --busy-after 0s",
            hosts[n],
            hosts.join(",")
        );
        let place = Place {
            port,
            ..block.place(n).clone()
        };
        let node = Node::new(
            place,
            flags.split(' ').map(String::from).collect(),
            dir.path().join(&hosts[n]),
        );
        node.start();
        node
    };
    let old = [0, 1, 2].map(|n| start(n, 8848));
    old[0].http().eventually_publish("g", "a", "prod").await;
    for node in &old {
        prints(node, "store", &["all is well"]).await;
        serves_production(node).await;
    }
    // An operator who waits for readiness stops at the first node. This one goes on.
    let mut new = Vec::new();
    for (n, node) in old.iter().enumerate() {
        node.kill();
        new.push(start(n, 8858));
        prints(
            &new[n],
            "store",
            &["creates no store", "_8848 has one that no member reads"],
        )
        .await;
        says_why(&new[n], "unreadStore").await;
    }
    for node in &new {
        node.http().call(READ).await?.with_status(503)?;
        node.kill();
    }
    for (node, host) in new.iter().zip(&hosts) {
        let folder = |port: u16| node.dir().join(format!("data/store-{host}_{port}"));
        fs::rename(folder(8858), node.dir().join("away"))?;
        fs::rename(folder(8848), folder(8858))?;
        node.start();
    }
    for node in &new {
        serves_production(node).await;
        node.http().eventually_publish("g", "b", &node.address()).await;
    }
    Ok(())
}

#[tokio::test]
async fn a_node_with_an_unread_store_joins_that_of_its_cluster() -> Result<()> {
    let cluster = Cluster::start(3).await;
    cluster.all_vote().await;
    let node = cluster.node(2);
    node.http().eventually_publish("g", "a", "prod").await;
    node.kill();
    fs::rename(store_folder(node)?, node.dir().join("data/store-8838"))?;
    node.start();
    serves_production(node).await;
    Ok(())
}

#[tokio::test]
async fn members_that_are_listed_by_name_create_a_store_in_one_directory() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let builder = Cluster::builder(3).on_host("localhost");
    let builder = builder.flag("--data-dir", &dir.path().display().to_string());
    let cluster = builder.hold_back(1).hold_back(2).launch();
    eventually("the first node has its folder", AGREED, || async {
        ensure!(store(cluster.node(0)).await?["id"] != "");
        Ok(())
    })
    .await;
    cluster.nodes()[1..].iter().for_each(Node::start);
    cluster.node(2).http().eventually_publish("g", "a", "prod").await;
    for node in cluster.nodes() {
        serves_production(node).await;
        ensure!(!node.log().contains("no member reads"));
    }
    Ok(())
}

#[tokio::test]
async fn a_deleted_file_of_operator_settings_is_reported_and_the_remedy_keeps_them() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    fs::remove_file(operator_file(node))?;
    operate(node, "namespaces add east").await?;
    prints(
        node,
        "status",
        &[".redb was deleted or moved while this node runs"],
    )
    .await;
    operate(node, "backup saved").await?;
    node.restart();
    node.ready().await;
    operate(node, "restore --merge saved").await?;
    prints(node, "namespaces", &["east"]).await;
    prints(node, "store", &["all is well"]).await;
    Ok(())
}
