//! Members that are too far behind for the log.

use std::path::Path;
use std::time::Duration;

use crate::damaged_files::open;
use crate::net::{Cluster, copy, put, read, read_versions};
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

/// One running node whose log lacks its first entries.
pub(crate) async fn with_snapshot() -> Cluster {
    let mut cluster = Cluster::stopped(1, 1, tempfile::tempdir().unwrap());
    cluster.log_growth = 100_000;
    cluster.run(0).await;
    outrun_the_log(&cluster, 0, 1).await;
    cluster.log_growth = rollcall_consensus::LOG_GROWTH;
    cluster
}

/// Writes more entries than the log keeps, and waits for the next snapshot.
pub(crate) async fn outrun_the_log(cluster: &Cluster, node: usize, byte: u8) {
    let snapshot = || std::fs::read(cluster.dir(node).join("snapshot")).ok();
    let store = cluster.store(node);
    for number in 0..220_u32 {
        put(&store, &format!("{}", number % 50), &[byte; 1_000]).await;
    }
    let before = snapshot();
    while snapshot() == before {
        put(&store, "0", &vec![byte; 20_000]).await;
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    put(&store, "0", &[byte]).await;
    // The log keeps entries that are under way to a member, until that attempt has failed.
    tokio::time::sleep(Duration::from_secs(1)).await;
}

/// The files of a node, each from before or after it has installed a snapshot.
#[tokio::test(start_paused = true)]
async fn each_mix_of_files_that_an_interrupted_installation_leaves_heals_or_names_the_way_out() {
    let mut cluster = Cluster::stopped(3, 1, tempfile::tempdir().unwrap());
    cluster.log_growth = 100_000;
    for node in 0..3 {
        cluster.run(node).await;
    }
    cluster.settled(&[0, 1, 2]).await;
    let leader = cluster.leader().unwrap();
    let behind = (leader + 1) % 3;
    let (before, after) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (before, after) = (before.path(), after.path());
    outrun_the_log(&cluster, leader, 1).await;
    cluster
        .until(|| cluster.dir(behind).join("snapshot").exists())
        .await;
    cluster.kill(behind).await;
    copy(&cluster.dir(behind), before);
    outrun_the_log(&cluster, leader, 2).await;
    cluster.run(behind).await;
    cluster
        .until(|| cluster.status(behind).applied == cluster.status(leader).applied)
        .await;
    cluster.kill(behind).await;
    copy(&cluster.dir(behind), after);
    let expected = read(&cluster.store(leader)).await;
    let file = |dir: &Path, name| std::fs::read(dir.join(name)).unwrap();
    assert!(
        file(before, "snapshot") != file(after, "snapshot"),
        "no snapshot came"
    );

    for (log, state, has_received) in [
        (before, after, true),
        (after, before, true),
        (after, before, false),
    ] {
        let crashed = Cluster::stopped(3, 1, tempfile::tempdir().unwrap());
        let dir = crashed.dir(0);
        copy(before, &dir);
        copy(&log.join("log"), &dir.join("log"));
        std::fs::write(dir.join("state.redb"), file(state, "state.redb")).unwrap();
        if has_received {
            std::fs::write(
                dir.join("snapshot.received"),
                file(&cluster.dir(leader), "snapshot"),
            )
            .unwrap();
        }
        match open(&crashed).await {
            Ok(store) => {
                assert!(has_received && read(&store).await == expected);
                // As a leader, the node could not bring anybody up to its log with the former snapshot.
                assert!(file(&dir, "snapshot") != file(before, "snapshot"));
                store.stop().await;
            }
            Err(error) => {
                let way_out = format!("move the directory {} away", dir.display());
                assert!(!has_received && error.to_string().contains(&way_out), "{error}");
            }
        }
    }
}
