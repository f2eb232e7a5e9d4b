//! Who belongs to the group.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use rollcall_consensus::Role;
use tokio::time::{sleep, timeout};

use crate::net::{Cluster, HELLO, put, read, refusal, request_kind};

/// The number of the request for a promise.
const BOOTSTRAP: u8 = 1;

#[tokio::test(start_paused = true)]
async fn one_node_grows_to_three_and_back_and_loses_nothing() {
    let mut cluster = Cluster::start(1).await;
    cluster.settled(&[0]).await;
    put(&cluster.store(0), "a", b"1").await;

    cluster.list(&[0, 1, 2]);
    cluster.run(1).await;
    cluster.run(2).await;
    cluster.settled(&[0, 1, 2]).await;
    put(&cluster.store(2), "b", b"2").await;
    for node in 0..3 {
        cluster.until_equal(node, &[("a", b"1"), ("b", b"2")]).await;
    }

    cluster.list(&[0]);
    cluster
        .until(|| cluster.status(0).members.len() == 1 || cluster.status(1).members.len() == 1)
        .await;
    cluster.kill(1).await;
    cluster.kill(2).await;
    put(&cluster.store(0), "c", b"3").await;
    assert_eq!(read(&cluster.store(0)).await.len(), 3);
}

#[tokio::test(start_paused = true)]
async fn five_nodes_bootstrap_one_group() {
    let cluster = Cluster::start(5).await;
    cluster.settled(&[0, 1, 2, 3, 4]).await;
    put(&cluster.store(4), "a", b"1").await;
    for node in 0..5 {
        cluster.until_equal(node, &[("a", b"1")]).await;
    }
}

/// Starts three or five new nodes under the faults of `disturb`, and ends these after some time. All must be in one group then.
async fn bootstrap_under_faults(seed: u64, disturb: impl Fn(&Cluster, &mut fastrand::Rng, usize)) {
    let (mut random, n_nodes) = (fastrand::Rng::with_seed(seed), [5, 3][seed as usize % 2]);
    let mut cluster = Cluster::stopped_in_memory(n_nodes, seed);
    *cluster.net.random.lock() = Some(random.fork());
    println!("seed {seed}");
    disturb(&cluster, &mut random, n_nodes);
    let all = Vec::from_iter(0..n_nodes);
    for node in all.iter().rev() {
        cluster.run(*node).await;
    }
    sleep(Duration::from_secs(5)).await;
    cluster.net.heal();
    cluster.settled(&all).await;
    for node in all {
        cluster.kill(node).await;
    }
}

#[tokio::test(start_paused = true)]
async fn two_nodes_that_cannot_reach_each_other_bootstrap_one_group() {
    for seed in 0..8 {
        bootstrap_under_faults(seed, |cluster, _, _| {
            cluster.cut_one_way(0, 1, true);
            cluster.cut_one_way(1, 0, true);
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_promise_outlasts_a_restart_while_its_initiator_is_down() {
    static N_REQUESTS: AtomicUsize = AtomicUsize::new(0);
    let mut cluster = Cluster::stopped_in_memory(3, 1);
    // Without an election the log of node 2 stays empty, so only its promise binds it.
    *cluster.net.forger.lock() = Some(|message| match request_kind(message) {
        HELLO => None,
        BOOTSTRAP => {
            N_REQUESTS.fetch_add(1, Ordering::Relaxed);
            None
        }
        _ => Some(refusal("no election")),
    });
    cluster.run(0).await;
    cluster.run(2).await;
    cluster.until(|| cluster.status(0).members.len() == 2).await;
    cluster.kill(0).await;
    cluster.kill(2).await;

    N_REQUESTS.store(0, Ordering::Relaxed);
    cluster.run(1).await;
    cluster.run(2).await;
    let has_bootstrapped = || !cluster.status(1).members.is_empty();
    let has_asked_again = || N_REQUESTS.load(Ordering::Relaxed) > 1;
    cluster.until(|| has_bootstrapped() || has_asked_again()).await;
    assert!(!has_bootstrapped(), "a second group: {:#?}", cluster.status(1));

    *cluster.net.forger.lock() = None;
    cluster.run(0).await;
    cluster.settled(&[0, 1, 2]).await;
}

async fn bootstrap_in_a_bad_network(seed: u64) {
    bootstrap_under_faults(seed, |cluster, random, n_nodes| {
        *cluster.net.unlucky.lock() = random.u8(..15);
        for pair in (0..n_nodes * n_nodes).filter(|_| random.bool()) {
            cluster.block(pair / n_nodes, pair % n_nodes);
        }
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn one_group_is_bootstrapped_in_a_bad_network() {
    // In these networks two initiators ask the same node for its promise. Most others have one initiator.
    for seed in [17, 47, 53, 94, 95, 101, 128, 184] {
        bootstrap_in_a_bad_network(seed).await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "run by scripts/test.sh sim"]
async fn one_group_is_bootstrapped_in_a_thousand_bad_networks() {
    for seed in 0..1_000 {
        bootstrap_in_a_bad_network(seed).await;
    }
}

#[tokio::test(start_paused = true)]
async fn nothing_is_bootstrapped_without_a_majority() {
    let mut cluster = Cluster::start(3).await;
    cluster.kill(1).await;
    cluster.kill(2).await;
    // The first node may have been quicker than the kills. Begin with an empty disk.
    cluster.kill(0).await;
    for node in 0..3 {
        std::fs::remove_dir_all(cluster.dir(node)).unwrap();
    }
    cluster.run(0).await;
    cluster
        .until(|| {
            cluster
                .status(0)
                .problems
                .iter()
                .any(|problem| problem.contains("1 of 3 are here"))
        })
        .await;
    assert_eq!(cluster.status(0).role, Role::Waiting);
    assert!(!cluster.store(0).may_lack_data(), "nobody has data yet");
    cluster.run(1).await;
    cluster.settled(&[0, 1]).await;
}

#[tokio::test(start_paused = true)]
async fn a_wiped_disk_comes_back_as_a_new_member() {
    let mut cluster = Cluster::start(3).await;
    cluster.settled(&[0, 1, 2]).await;
    put(&cluster.store(0), "a", b"1").await;
    let before = cluster.status(1).id;
    cluster.kill(1).await;
    std::fs::remove_dir_all(cluster.dir(1)).unwrap();
    cluster.run(1).await;
    assert!(cluster.store(1).may_lack_data(), "before it has asked the others");
    cluster.until(|| cluster.status(1).problems.is_empty()).await;
    assert!(cluster.store(1).may_lack_data());
    assert_ne!(cluster.status(1).id, before);
    cluster.settled(&[0, 1, 2]).await;
    cluster.until_equal(1, &[("a", b"1")]).await;
}

#[tokio::test(start_paused = true)]
async fn when_most_disks_are_wiped_the_survivor_says_how_to_begin_anew() {
    let mut cluster = Cluster::start(3).await;
    cluster.settled(&[0, 1, 2]).await;
    for node in [1, 2] {
        cluster.kill(node).await;
        std::fs::remove_dir_all(cluster.dir(node)).unwrap();
    }
    for node in [1, 2] {
        cluster.run(node).await;
    }
    let is_over = |cluster: &Cluster, node| {
        let problems = cluster.status(node).problems;
        problems
            .iter()
            .any(|problem| problem.contains("can never change again"))
    };
    cluster.until(|| is_over(&cluster, 0)).await;
    for node in 0..3 {
        if is_over(&cluster, node) {
            cluster.kill(node).await;
            std::fs::remove_dir_all(cluster.dir(node)).unwrap();
            cluster.run(node).await;
        }
    }
    cluster.settled(&[0, 1, 2]).await;
}

#[tokio::test(start_paused = true)]
async fn all_nodes_may_come_back_with_other_addresses() {
    let mut cluster = Cluster::start(3).await;
    cluster.settled(&[0, 1, 2]).await;
    put(&cluster.store(0), "a", b"1").await;
    for node in 0..3 {
        cluster.kill(node).await;
    }
    // Two of them swap their addresses.
    cluster.rename(0, "node1:1");
    cluster.rename(1, "node0:1");
    cluster.rename(2, "other:9");
    for node in 0..3 {
        cluster.run(node).await;
    }
    cluster.settled(&[0, 1, 2]).await;
    put(&cluster.store(1), "b", b"2").await;
    for node in 0..3 {
        cluster.until_equal(node, &[("a", b"1"), ("b", b"2")]).await;
    }
}

/// Three voters behind a name server, of which the last is dead.
async fn with_a_dead_voter() -> (Cluster, u64) {
    let mut cluster = Cluster::stopped_in_memory(3, 1);
    (cluster.is_binding, cluster.expected_members) = (false, Some(3));
    for node in 0..3 {
        cluster.run(node).await;
    }
    cluster.settled(&[0, 1, 2]).await;
    let dead = id_of(&cluster, 2);
    cluster.kill(2).await;
    sleep(Duration::from_secs(3)).await;
    cluster.until(|| cluster.leader().is_some()).await;
    (cluster, dead)
}

fn id_of(cluster: &Cluster, node: usize) -> u64 {
    u64::from_str_radix(&cluster.status(node).id, 16).unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_removal_waits_for_the_change_that_is_under_way() {
    let (mut cluster, dead) = with_a_dead_voter().await;
    let leader = cluster.leader().unwrap();
    *cluster.net.latency.lock() = Duration::from_millis(100);
    cluster.list(&[0, 1, 2, 3]);
    cluster.run(3).await;
    cluster.until(|| cluster.status(leader).members.len() == 4).await;
    cluster.store(leader).remove(dead).await.unwrap();
    cluster.settled(&[0, 1, 3]).await;
}

#[tokio::test(start_paused = true)]
async fn a_removal_that_would_end_the_quorum_is_refused() {
    let (mut cluster, _) = with_a_dead_voter().await;
    let leader = cluster.leader().unwrap();
    cluster.list_at(leader, &[leader, 2], false);
    let store = cluster.store(leader);
    let refused = timeout(Duration::from_secs(30), store.remove(id_of(&cluster, 1 - leader))).await;
    assert!(refused.unwrap().unwrap_err().to_string().contains("no majority"));
    put(&cluster.store(leader), "a", b"1").await;
}

/// DE-12
#[tokio::test(start_paused = true)]
async fn a_new_member_takes_the_vote_of_a_dead_one_that_stays_listed() {
    let (mut cluster, _) = with_a_dead_voter().await;
    cluster.list(&[0, 1, 2, 3]);
    cluster.run(3).await;
    cluster.until_ready(3).await;
    assert_eq!(cluster.voters_at(3), ["node0:1", "node1:1", "node3:1"]);
    cluster.kill(1).await;
    put(&cluster.store(3), "a", b"1").await;
}

#[tokio::test(start_paused = true)]
async fn a_dead_member_stays_until_an_operator_removes_it() {
    let mut cluster = Cluster::start(3).await;
    cluster.settled(&[0, 1, 2]).await;
    let dead = cluster.status(2).id;
    let refused = cluster
        .store(0)
        .remove(u64::from_str_radix(&dead, 16).unwrap())
        .await;
    assert!(
        refused
            .unwrap_err()
            .to_string()
            .contains("take it off the list first")
    );
    cluster.kill(2).await;
    cluster
        .until(|| {
            cluster
                .status(0)
                .problems
                .iter()
                .any(|problem| problem == "node2:1 does not answer")
        })
        .await;
    cluster.until(|| cluster.leader().is_some()).await;
    assert_eq!(cluster.status(0).members.len(), 3);
    cluster
        .store(0)
        .remove(u64::from_str_radix(&dead, 16).unwrap())
        .await
        .unwrap();
    cluster.settled(&[0, 1]).await;
    // It comes back with its old files.
    cluster.run(2).await;
    cluster.settled(&[0, 1, 2]).await;
}
