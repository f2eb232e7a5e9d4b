//! A leader that reaches the others while they cannot dial it. Its signs of life arrive, and their writes do not.

use std::time::Duration;

use rollcall_consensus::Role;
use tokio::time::{Instant, sleep};

use crate::net::{Cluster, put, put_once, read};

/// Virtual time in which writes must resume.
const RESUMED: Duration = Duration::from_secs(10);

/// A settled group with its leader, and the other nodes.
pub(crate) async fn group_of(n_nodes: usize, seed: u64) -> (Cluster, usize, Vec<usize>) {
    let cluster = Cluster::seeded(n_nodes, seed).await;
    let mut nodes: Vec<usize> = (0..n_nodes).collect();
    cluster.settled(&nodes).await;
    let leader = cluster.leader().unwrap();
    nodes.retain(|node| *node != leader);
    (cluster, leader, nodes)
}

#[tokio::test(start_paused = true)]
async fn a_leader_stays_while_those_that_cannot_dial_it_could_elect_nobody() {
    for (n_nodes, n_blocked, n_dead) in [(2, 1, 0), (3, 1, 0), (3, 1, 1), (5, 2, 0), (5, 2, 2)] {
        let (cluster, leader, others) = group_of(n_nodes, 1).await;
        for from in &others[..n_blocked] {
            cluster.block(*from, leader);
        }
        for node in &others[n_blocked..n_blocked + n_dead] {
            cluster.kill(*node).await;
        }
        let began = Instant::now();
        while began.elapsed() < RESUMED {
            let asked = Instant::now();
            put_once(&cluster.store(leader), "a", b"1").await.unwrap();
            assert!(asked.elapsed() < Duration::from_secs(1), "it has stepped aside");
            sleep(Duration::from_millis(500)).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_leader_goes_on_when_nobody_can_take_its_place() {
    let (cluster, leader, others) = group_of(3, 1).await;
    for from in &others {
        (0..3).for_each(|to| cluster.block(*from, to));
    }
    sleep(Duration::from_secs(90)).await;
    let (began, mut waited) = (Instant::now(), Duration::ZERO);
    while began.elapsed() < Duration::from_mins(1) {
        let asked = Instant::now();
        put(&cluster.store(leader), "a", b"1").await;
        waited += asked.elapsed();
        sleep(Duration::from_secs(1)).await;
    }
    assert!(waited < Duration::from_secs(5), "{waited:?}");
    assert_eq!(cluster.status(leader).role, Role::Leader);
}

mod slow {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_leader_that_most_members_cannot_dial_gives_up_the_lead() {
        for (seed, (n_nodes, n_blocked)) in (1..).zip([(3, 2), (4, 3), (5, 3), (5, 4)]) {
            let (cluster, leader, others) = group_of(n_nodes, seed).await;
            for from in &others[..n_blocked] {
                cluster.block(*from, leader);
            }
            let began = Instant::now();
            for node in &others {
                put(&cluster.store(*node), "during", b"1").await;
            }
            let took = began.elapsed();
            assert!(took < RESUMED, "{n_blocked} of {n_nodes}: {took:?}");

            let term = cluster.status(others[0]).term;
            sleep(3 * RESUMED).await;
            assert_eq!(cluster.status(others[0]).term, term, "it takes the lead back");
            let problems = cluster.status(leader).problems.join("; ");
            assert!(
                problems.contains("answers, but cannot reach this node"),
                "{problems}"
            );

            cluster.net.heal();
            put(&cluster.store(leader), "after", b"1").await;
            assert_eq!(read(&cluster.store(leader)).await.len(), 2);
            cluster.until(|| cluster.status(leader).problems.is_empty()).await;
        }
    }

    /// GF-4: whether the large write waits at the leader, or never gets there.
    #[tokio::test(start_paused = true)]
    async fn a_leader_that_loses_large_messages_gives_up_the_lead() {
        for (n_nodes, is_at_leader) in [(3, true), (3, false), (5, true), (5, false)] {
            let (cluster, leader, others) = group_of(n_nodes, 1).await;
            *cluster.net.wrong_mtu.lock() = Some(cluster.addresses[leader].clone());
            let began = Instant::now();
            if is_at_leader {
                put_once(&cluster.store(leader), "stuck", &[0; 3_000])
                    .await
                    .unwrap_err();
                put(&cluster.store(others[0]), "small", b"1").await;
            }
            put(&cluster.store(others[0]), "large", &[0; 3_000]).await;
            assert!(began.elapsed() < 2 * RESUMED, "{:?}", began.elapsed());
            let problems = cluster.status(others[0]).problems.join("; ");
            assert!(
                !problems.contains("large messages to it are lost"),
                "the new leader is blamed: {problems}"
            );

            let term = cluster.status(others[0]).term;
            put_once(&cluster.store(leader), "lost", &[0; 3_000])
                .await
                .unwrap_err();
            cluster.reports(leader, "large messages to it are lost").await;
            sleep(3 * RESUMED).await;
            assert_eq!(
                cluster.status(others[0]).term,
                term,
                "a sick follower unseats the leader"
            );
            cluster.net.heal();
            cluster
                .until(|| (0..n_nodes).all(|node| cluster.status(node).problems.is_empty()))
                .await;
        }
    }
}
