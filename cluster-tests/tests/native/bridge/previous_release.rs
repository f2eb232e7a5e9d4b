//! A bridge that the previous release has started.

use anyhow::{Result, ensure};
use cluster_tests::{Cluster, Service, binary, earlier_release, eventually};

use super::fake_nacos::{Database, FakeNacos, persistent_row};
use super::{PATIENCE, becomes, finds, publish, read, start};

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
