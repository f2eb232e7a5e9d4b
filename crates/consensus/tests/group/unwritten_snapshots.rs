//! Leaders that cannot write the snapshot that a new member needs.

use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::net::{Cluster, put};
use crate::snapshots::{outrun_the_log, with_snapshot};

/// Lets each attempt of this node to write a snapshot fail.
fn obstruct(cluster: &Cluster, node: usize) {
    std::fs::create_dir(cluster.dir(node).join("snapshot.new")).unwrap();
}

/// Two voters with compacted logs. The third one is stopped, and has lost its disk.
async fn with_a_lost_disk() -> Cluster {
    let mut cluster = Cluster::stopped(3, 1, tempfile::tempdir().unwrap());
    cluster.log_growth = 100_000;
    for node in 0..3 {
        cluster.run(node).await;
    }
    cluster.settled(&[0, 1, 2]).await;
    cluster.kill(2).await;
    cluster.wipe(2);
    // Until then, the leader would write a whole snapshot for it.
    for node in [0, 1] {
        cluster.reports(node, "does not answer").await;
    }
    outrun_the_log(&cluster, 0, 1).await;
    sleep(Duration::from_secs(3)).await;
    cluster
}

#[tokio::test(start_paused = true)]
async fn another_voter_takes_over_at_the_first_attempt_although_writes_go_on() {
    let mut cluster = with_a_lost_disk().await;
    let leader = cluster.leader().unwrap();
    obstruct(&cluster, leader);
    *cluster.net.slowness.lock() = Duration::from_millis(40);
    let mut writers = JoinSet::new();
    for node in [0, 1] {
        let store = cluster.store(node);
        writers.spawn(async move {
            for _ in 0..1_000 {
                put(&store, "a", &[0; 1_024]).await;
            }
        });
    }
    cluster.run(2).await;
    let handover = cluster.until(|| cluster.leader() == Some(1 - leader));
    timeout(Duration::from_secs(10), handover).await.unwrap();
    writers.shutdown().await;
    *cluster.net.slowness.lock() = Duration::ZERO;
    cluster.settled(&[0, 1, 2]).await;
}

#[tokio::test(start_paused = true)]
async fn if_no_voter_can_write_it_the_lead_moves_once_a_minute() {
    let mut cluster = with_a_lost_disk().await;
    obstruct(&cluster, 0);
    obstruct(&cluster, 1);
    let term = cluster.status(0).term;
    cluster.run(2).await;
    // A member that has just stepped down does not take the lead back.
    for n_elections in [1, 2] {
        sleep(Duration::from_secs(55)).await;
        assert_eq!(cluster.status(0).term, term + n_elections);
        put(&cluster.store(0), "a", b"1").await;
    }
}

#[tokio::test(start_paused = true)]
async fn without_another_voter_no_write_waits_for_a_successor() {
    let mut cluster = with_snapshot().await;
    obstruct(&cluster, 0);
    cluster.list(&[0, 1]);
    cluster.run(1).await;
    cluster.reports(0, "cannot write a snapshot").await;
    timeout(Duration::from_millis(500), put(&cluster.store(0), "a", b"1"))
        .await
        .unwrap();
}
