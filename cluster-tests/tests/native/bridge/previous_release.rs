//! A bridge that the previous release has started, and the copy of the persistent instances beside its members.

use anyhow::{Result, ensure};
use cluster_tests::{Cluster, Node, Service, binary, earlier_release, eventually};

use super::fake_nacos::{Database, FakeNacos, persistent_row};
use super::outages::{has_copies, restart_all};
use super::{
    PATIENCE, all_callers_get, becomes, finds, publish, read, start, weights_here, write_persistent,
};

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_bridge_goes_on_after_the_upgrade_and_keeps_its_guards() -> Result<()> {
    let mut nacos = FakeNacos::start().await?;
    let cluster = Cluster::builder(1)
        .program(&earlier_release::program()?)
        .start()
        .await;
    let node = cluster.node(0);
    cluster.all_vote().await;
    for name in ["a", "b", "c"] {
        nacos.data().publish(name, "first");
    }
    nacos
        .data()
        .write_persistent("database", 1, Some(persistent_row(1)));
    start(node, &nacos).await?;
    nacos.data().has_auth = true;
    node.use_program(binary::rollcall());
    node.restart();
    node.ready().await;

    nacos.data().publish("a", "second");
    becomes(node, "a", "second").await;
    publish(node, "b", "second").await?.with_status(200)?;
    assert_eq!(nacos.data().content("b").as_deref(), Some("second"));
    assert_eq!(finds(node, &["openAccess"]).await["verdict"], "yes");
    nacos.restart_with(Database::default()).await?;
    eventually("the holds", PATIENCE, || async {
        let status = finds(node, &["heldRemovals", "openAccess"]).await;
        ensure!(status["findings"][0]["count"] == 4, "{status}");
        Ok(())
    })
    .await;
    cluster
        .eventually_listed(&Service::new("database"), &["127.0.0.1:1"])
        .await;
    assert_eq!(read(node, "c").await?.text, "first");
    Ok(())
}

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn both_releases_read_the_copy_of_the_other() -> Result<()> {
    let (old, new) = (earlier_release::program()?, binary::rollcall());
    let mut nacos = FakeNacos::start().await?;
    // Without disk snapshots, only the copy outlasts an outage.
    let builder = Cluster::builder(3).flag("--ephemeral-copy", "0s");
    let cluster = (0..3).fold(builder, |builder, n| builder.hold_back(n)).launch();
    let nodes = cluster.nodes();
    nodes.iter().for_each(|node| node.use_program(&old));
    nodes.iter().for_each(Node::start);
    cluster.ready().await;
    cluster.all_vote().await;
    let rows = (1..=4).map(persistent_row).collect();
    nacos.data().stored.persistent.insert("database".into(), rows);
    start(cluster.node(0), &nacos).await?;
    has_copies(&cluster, 4.0).await;

    cluster.node(0).replace_program(new, PATIENCE).await;
    cluster.ready().await;
    cluster.all_vote().await;
    write_persistent(cluster.node(0), "DELETE", 1, "").await?;
    write_persistent(cluster.node(1), "DELETE", 2, "").await?;
    write_persistent(cluster.node(0), "POST", 3, "&weight=5").await?;
    let wanted = [(3, 5.0), (4, 1.0)];
    for node in nodes {
        all_callers_get(node, &nacos, "database", &wanted).await;
    }
    has_copies(&cluster, 2.0).await;

    nodes.iter().for_each(|node| node.use_program(new));
    restart_all(&cluster).await;
    assert_eq!(weights_here(cluster.node(2), "database").await?, wanted);
    write_persistent(cluster.node(2), "POST", 5, "").await?;
    write_persistent(cluster.node(2), "DELETE", 4, "").await?;
    has_copies(&cluster, 2.0).await;

    nacos.kill(0).await;
    nacos.kill(1).await;
    nodes.iter().for_each(|node| node.use_program(&old));
    restart_all(&cluster).await;
    for node in nodes {
        assert_eq!(weights_here(node, "database").await?, [(3, 5.0), (5, 1.0)]);
    }
    Ok(())
}
