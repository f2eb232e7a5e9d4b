//! Members that are too far behind for the log.

use crate::net::{Cluster, put, read_versions};
use crate::publication::{publication, texts};

#[tokio::test(start_paused = true)]
async fn a_member_that_lacks_old_entries_gets_a_snapshot() {
    let mut cluster = Cluster::start(1).await;
    cluster.log_growth = 100_000;
    cluster.kill(0).await;
    cluster.run(0).await;
    cluster.settled(&[0]).await;
    cluster
        .store(0)
        .write(publication("a", vec![1; 20_000]))
        .await
        .unwrap();
    cluster.until(|| cluster.dir(0).join("texts.redb").exists()).await;
    // More entries than the log keeps.
    for number in 0..300_u32 {
        put(
            &cluster.store(0),
            &format!("{}", number % 50),
            &vec![number as u8; 1_000],
        )
        .await;
    }
    let snapshot = cluster.dir(0).join("snapshot");
    cluster.until(|| snapshot.exists()).await;
    cluster.log_growth = rollcall_consensus::LOG_GROWTH;
    cluster.list(&[0, 1, 2]);
    cluster.run(1).await;
    cluster.run(2).await;
    cluster.settled(&[0, 1, 2]).await;
    let expected = read_versions(&cluster.store(0)).await;
    assert_eq!(expected.len(), 50);
    cluster
        .until(|| (1..3).all(|node| cluster.status(node).applied == cluster.status(0).applied))
        .await;
    for node in 1..3 {
        assert!(texts(&cluster.store(node)).await["a"] == Ok(vec![1; 20_000]));
        assert!(
            read_versions(&cluster.store(node)).await == expected,
            "node {node} has other data"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_replaces_texts_that_have_moved() {
    let mut cluster = Cluster::stopped(3, 1, tempfile::tempdir().unwrap());
    cluster.log_growth = 40_000;
    for node in 0..3 {
        cluster.run(node).await;
    }
    cluster.settled(&[0, 1, 2]).await;
    let leader = cluster.leader().unwrap();
    let (store, behind) = (cluster.store(leader), (leader + 1) % 3);
    for name in ["stays", "changes"] {
        store.write(publication(name, vec![1; 6_000])).await.unwrap();
    }
    let has = |node, file| cluster.dir(node).join(file).exists();
    cluster.until(|| has(behind, "texts.redb")).await;
    cluster.cut(behind, true);
    store.write(publication("changes", vec![2; 6_000])).await.unwrap();
    for _ in 0..220 {
        put(&store, "a", &[0; 200]).await;
    }
    cluster.until(|| has(leader, "snapshot")).await;
    let file = || std::fs::read(cluster.dir(behind).join("texts.redb")).unwrap();
    let before = file();
    cluster.cut(behind, false);
    cluster
        .until(|| has(behind, "snapshot") && file() != before)
        .await;
    cluster.kill(behind).await;
    cluster.run(behind).await;
    let texts = texts(&cluster.store(behind)).await;
    assert!(texts["stays"] == Ok(vec![1; 6_000]) && texts["changes"] == Ok(vec![2; 6_000]));
}
