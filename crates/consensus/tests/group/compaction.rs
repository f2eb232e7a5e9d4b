//! What the log and snapshots take of the disk.

use std::time::Duration;

use crate::net::{Cluster, put};
use crate::snapshots::outrun_the_log;

#[tokio::test(start_paused = true)]
async fn the_growth_of_the_log_counts_across_restarts() {
    let mut cluster = Cluster::stopped(1, 1, tempfile::tempdir().unwrap());
    cluster.log_growth = 100_000;
    for is_due in [false, false, true] {
        cluster.run(0).await;
        put(&cluster.store(0), "a", &[1; 40_000]).await;
        tokio::time::sleep(Duration::from_secs(5)).await;
        assert_eq!(cluster.dir(0).join("snapshot").exists(), is_due);
        cluster.kill(0).await;
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_leader_with_a_member_that_waits_has_a_second_copy_of_the_data() {
    let mut cluster = Cluster::stopped(3, 1, tempfile::tempdir().unwrap());
    cluster.log_growth = 100_000;
    for node in 0..3 {
        cluster.run(node).await;
    }
    cluster.settled(&[0, 1, 2]).await;
    let leader = cluster.leader().unwrap();
    let behind = (leader + 1) % 3;
    let files = [leader, behind].map(|node| cluster.dir(node).join("snapshot"));
    let have_rows = || {
        files
            .each_ref()
            .map(|file| file.metadata().is_ok_and(|file| file.len() > 1_000))
    };
    cluster.kill(behind).await;
    cluster
        .until(|| {
            cluster
                .status(leader)
                .members
                .iter()
                .any(|member| !member.answers)
        })
        .await;
    outrun_the_log(&cluster, leader, 1).await;
    assert_eq!(have_rows(), [false, false]);
    cluster.run(behind).await;
    cluster
        .until(|| cluster.status(behind).applied == cluster.status(leader).applied)
        .await;
    assert_eq!(have_rows(), [true, false]);
    outrun_the_log(&cluster, leader, 2).await;
    assert_eq!(have_rows(), [false, false]);
}
