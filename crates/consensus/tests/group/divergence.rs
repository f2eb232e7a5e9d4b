//! Restored disks, and the comparison of replicas.

use std::time::Duration;

use rollcall_consensus::StoreProblem;
use rollcall_consensus::parts::Part;
use tokio::time::{Instant, sleep};

use crate::net::{Cluster, Head, put, put_once, read, refusal, request_kind};

/// Numbers of requests.
const APPEND: u8 = 4;
const REPLICA: u8 = 12;

async fn three_nodes(seed: u64) -> Cluster {
    let mut cluster = Cluster::stopped_in_memory(3, seed);
    cluster.log_growth = 2_000;
    for node in 0..3 {
        cluster.run(node).await;
    }
    cluster.settled(&[0, 1, 2]).await;
    assert_eq!(cluster.leader(), Some(0));
    cluster
}

/// Three stopped nodes, of which node 0 has led. Those in `restored` have `a` = `night`, the others `day`.
async fn after_restore(seed: u64, restored: &[usize]) -> Cluster {
    let cluster = three_nodes(seed).await;
    let write = async |value: &[u8]| {
        put(&cluster.store(0), "a", value).await;
        sleep(Duration::from_millis(500)).await;
    };
    write(b"night").await;
    let volumes = [0, 1, 2].map(|node| cluster.volume_snapshot(node));
    write(b"day").await;
    for node in 0..3 {
        cluster.kill(node).await;
    }
    for &node in restored {
        cluster.restore(node, &volumes[node]);
    }
    cluster
}

fn n_equal(cluster: &Cluster, node: usize) -> usize {
    let members = cluster.status(node).members;
    members.iter().filter(|member| member.equal == Some(true)).count()
}

#[tokio::test(start_paused = true)]
async fn nodes_that_start_together_continue_with_the_newest_disk() {
    for (seed, restored) in (1..).zip([&[0][..], &[1, 2], &[0, 1], &[0, 2]]) {
        let mut cluster = after_restore(seed, restored).await;
        for node in 0..3 {
            cluster.run(node).await;
        }
        put(&cluster.store(0), "b", b"new").await;
        for node in 0..3 {
            cluster.until(|| n_equal(&cluster, node) == 2).await;
            let values = Vec::from_iter(read(&cluster.store(node)).await.into_values());
            assert_eq!(values, [b"day", b"new"], "{restored:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_keeps_writes_that_the_leader_lacks_also_after_a_restart_and_against_a_snapshot() {
    let mut cluster = after_restore(1, &[1, 2]).await;
    cluster.run(1).await;
    cluster.run(2).await;
    // After the second number of writes, the leader has compacted the conflict away.
    for n_writes in [1, 300] {
        for _ in 0..n_writes {
            put(&cluster.store(1), "b", b"new").await;
        }
        sleep(Duration::from_secs(3)).await;
        cluster.run(0).await;
        cluster.reports(0, "has writes that the leader lacks").await;
        assert!(put_once(&cluster.store(0), "c", b"").await.is_err());
        assert!(cluster.status(0).behind);
        assert_eq!(
            Vec::from_iter(read(&cluster.store(0)).await.into_values()),
            [b"day"]
        );
        cluster.kill(0).await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "run by scripts/test.sh sim"]
async fn a_difference_is_found_under_steady_writes_and_ends_with_the_replica() {
    static VICTIM: std::sync::OnceLock<u64> = std::sync::OnceLock::new();
    let mut cluster = three_nodes(1).await;
    cluster.until(|| n_equal(&cluster, 0) == 2).await;
    VICTIM
        .set(u64::from_str_radix(&cluster.status(2).id, 16).unwrap())
        .unwrap();
    *cluster.net.forger.lock() = Some(|message| {
        let (_, _, to, _, request_kind) = postcard::from_bytes::<Head>(message).unwrap();
        let at = message.windows(5).position(|bytes| bytes == b"right")?;
        if request_kind == APPEND && to.as_ref() == VICTIM.get() {
            *message = [&message[..at], b"wrong", &message[at + 5..]].concat().into();
        }
        None
    });
    put(&cluster.store(0), "a", b"right").await;
    *cluster.net.random.lock() = Some(fastrand::Rng::with_seed(1));
    let began = Instant::now();
    while !(0..3).all(|node| cluster.reports_divergence(node)) {
        assert!(began.elapsed() < Duration::from_secs(150));
        put(&cluster.store(1), "b", b"").await;
        sleep(Duration::from_millis(300)).await;
    }
    let expected = StoreProblem::ReplicasDiffer {
        member: "node2:1".into(),
        own: "node0:1".into(),
        parts: [Part::Instances].into(),
    };
    assert_eq!(cluster.status(0).typed_problems, [expected]);
    assert_eq!(
        read(&cluster.store(2)).await["a"],
        b"wrong",
        "nothing is repaired"
    );

    cluster.kill(2).await;
    cluster.wipe(2);
    cluster.run(2).await;
    cluster
        .until(|| (0..3).all(|node| n_equal(&cluster, node) == 2 && cluster.status(node).problems.is_empty()))
        .await;
    let applied = cluster.status(0).applied;
    sleep(Duration::from_secs(250)).await;
    assert!(
        cluster.status(0).applied <= applied + 1,
        "an idle store gets no further checkpoints"
    );
}

#[tokio::test(start_paused = true)]
async fn members_that_do_not_know_the_request_count_as_not_compared() {
    let cluster = three_nodes(1).await;
    *cluster.net.forger.lock() =
        Some(|message| (request_kind(message) == REPLICA).then(|| refusal("unknown")));
    sleep(Duration::from_secs(20)).await;
    let status = cluster.status(0);
    assert!(
        status.problems.is_empty() && status.members.iter().all(|member| member.equal.is_none()),
        "{status:?}"
    );
}
