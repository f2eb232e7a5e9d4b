//! What the log and snapshots take of the disk.

use std::time::Duration;

use crate::net::{Cluster, put, read};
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

/// OA6-1
#[tokio::test(start_paused = true)]
async fn a_slow_member_does_not_hold_the_log_of_the_leader_and_catches_up_later() {
    const MIB: u64 = 1 << 20;
    let mut cluster = Cluster::stopped_in_memory(3, 1);
    cluster.log_growth = 4 * MIB;
    for node in 0..3 {
        cluster.run(node).await;
    }
    cluster.settled(&[0, 1, 2]).await;
    let leader = cluster.leader().unwrap();
    let slow = (leader + 1) % 3;
    *cluster.net.slow_receiver.lock() = Some(cluster.addresses[slow].clone());
    for number in 0..200_u8 {
        put(&cluster.store(leader), "a", &vec![number; 200_000]).await;
        tokio::time::sleep(Duration::from_millis(50)).await;
        // Only whole files of 16 MiB go.
        let size = cluster.status(leader).log_bytes;
        assert!(size < 28 * MIB, "{size} bytes after {number} writes");
    }
    cluster
        .until(|| cluster.status(slow).applied == cluster.status(leader).applied)
        .await;
    assert_eq!(cluster.leader(), Some(leader));
    assert!(read(&cluster.store(slow)).await["a"] == vec![199; 200_000]);
}
