//! Votes move between members, with openraft and real timers. `src/policy/tests/search` tries all orders of these steps.

use std::time::Duration;

use futures_util::future::join_all;
use rollcall_consensus::{Readiness, Role, SeatSetting};
use tokio::time::{Instant, sleep};

use crate::net::{Cluster, put};

/// `n_old` voters with one write, and `n_new` further nodes that are ready.
async fn old_and_new(n_old: usize, n_new: usize, is_binding: bool) -> Cluster {
    let mut cluster = Cluster::stopped_in_memory(n_old, 1);
    (cluster.is_binding, cluster.expected_members) = (is_binding, Some(n_old));
    for node in 0..n_old {
        cluster.run(node).await;
    }
    cluster.settled(&Vec::from_iter(0..n_old)).await;
    put(&cluster.store(0), "a", b"1").await;
    cluster.list(&Vec::from_iter(0..n_old + n_new));
    for node in n_old..n_old + n_new {
        cluster.run(node).await;
        cluster.until_ready(node).await;
    }
    cluster
}

/// Stops these nodes gracefully at the same moment. Returns the time that it takes.
async fn stop(cluster: &Cluster, nodes: impl IntoIterator<Item = usize>) -> Duration {
    let began = Instant::now();
    join_all(nodes.into_iter().map(async |node| {
        cluster.store(node).hand_over().await;
        cluster.kill(node).await;
    }))
    .await;
    began.elapsed()
}

/// DE-12
#[tokio::test(start_paused = true)]
async fn all_voters_may_stop_together_or_in_turn_while_enough_successors_are_ready() {
    for (n_old, n_new) in [(1, 1), (2, 2), (3, 2), (3, 3), (5, 3)] {
        for (is_binding, is_in_turn) in [(false, false), (false, true), (true, false), (true, true)] {
            println!("{n_old} by {n_new}, binding {is_binding}, in turn {is_in_turn}");
            let cluster = old_and_new(n_old, n_new, is_binding).await;
            for nodes in Vec::from_iter(0..n_old).chunks(if is_in_turn { 1 } else { n_old }) {
                assert!(stop(&cluster, nodes.iter().copied()).await < Duration::from_secs(10));
            }
            put(&cluster.store(n_old), "b", b"2").await;
            cluster
                .until_equal(n_old + n_new - 1, &[("a", b"1"), ("b", b"2")])
                .await;
            for node in n_old..n_old + n_new {
                cluster.kill(node).await;
            }
        }
    }
}

/// The threads of the disks decide whether the first entry of the handover overtakes the responses to a stopping voter.
#[tokio::test(start_paused = true)]
async fn voters_that_stop_together_stay_for_the_handover_although_messages_overtake_each_other() {
    for round in crate::simulation::seeds(0..5) {
        println!("round {round}");
        let cluster = old_and_new(3, 2, false).await;
        stop(&cluster, 0..3).await;
        put(&cluster.store(3), "b", b"2").await;
        for node in [3, 4] {
            cluster.kill(node).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_further_member_stands_by_and_the_status_says_what_would_give_it_a_vote() {
    let cluster = old_and_new(3, 1, false).await;
    sleep(Duration::from_mins(1)).await;
    let status = cluster.status(3);
    assert_eq!((status.role, status.problems), (Role::Learner, Vec::new()));
    let needs = Vec::from_iter(cluster.status(0).members.iter().filter_map(|member| member.needs));
    assert_eq!(needs, [SeatSetting::ExpectedMembers]);
    put(&cluster.store(3), "b", b"2").await;
    cluster.kill(2).await;
    cluster
        .until(|| cluster.voters_at(0) == ["node0:1", "node1:1", "node3:1"])
        .await;
}

#[tokio::test(start_paused = true)]
async fn without_a_current_learner_a_follower_stops_at_once() {
    let mut cluster = old_and_new(3, 0, false).await;
    *cluster.net.wrong_mtu.lock() = Some("node3:1".into());
    put(&cluster.store(0), "large", &[0; 4_000]).await;
    cluster.list(&[0, 1, 2, 3]);
    cluster.run(3).await;
    let follower = (cluster.leader().unwrap() + 1) % 3;
    cluster
        .until(|| cluster.status(follower).members.len() == 4)
        .await;
    assert_eq!(cluster.store(3).readiness(), Readiness::Withheld);
    assert_eq!(stop(&cluster, [follower]).await, Duration::ZERO);
}

#[tokio::test(start_paused = true)]
async fn a_handover_that_does_not_come_about_ends_after_twenty_seconds() {
    let cluster = old_and_new(3, 1, false).await;
    let leader = cluster.leader().unwrap();
    cluster.cut_one_way(leader, 3, true);
    sleep(Duration::from_secs(3)).await;
    assert_eq!(stop(&cluster, [(leader + 1) % 3]).await.as_secs(), 20);
}

/// OA6-2
#[tokio::test(start_paused = true)]
async fn a_voter_that_alone_has_the_entry_of_its_removal_gets_it_committed() {
    let mut cluster = Cluster::start(4).await;
    cluster.settled(&[0, 1, 2, 3]).await;
    let leader = cluster.leader().unwrap();
    let [b, c, removed] = [1, 2, 3].map(|offset| (leader + offset) % 4);
    let id = u64::from_str_radix(&cluster.status(removed).id, 16).unwrap();
    cluster.list_at(leader, &[leader, b, c], true);
    cluster.cut_one_way(leader, b, true);
    cluster.cut_one_way(leader, c, true);
    let store = cluster.store(leader);
    let removal = tokio::spawn(async move { store.remove(id).await });
    cluster
        .until(|| cluster.status(removed).role == Role::Learner)
        .await;
    cluster.kill(leader).await;
    removal.abort();
    put(&cluster.store(b), "a", b"1").await;
}

/// DE-15
#[tokio::test(start_paused = true)]
async fn empty_nodes_create_no_store_while_members_of_one_have_their_list() {
    let mut cluster = old_and_new(3, 0, false).await;
    cluster.list_lag = Duration::from_secs(1);
    let new = [3, 4, 5].map(|node| cluster.add_machine(&format!("node{node}:1")));
    for node in 0..6 {
        cluster.list_at(node, &new, false);
    }
    for node in new {
        cluster.run(node).await;
    }
    sleep(Duration::from_mins(1)).await;
    for node in new {
        cluster.reports(node, "another cluster_name").await;
        assert_eq!(cluster.status(node).role, Role::Waiting);
        assert_eq!(cluster.store(node).readiness(), Readiness::Withheld);
    }
    cluster.list(&[0, 1, 2, 3, 4, 5]);
    for node in new {
        cluster.until_ready(node).await;
    }
    stop(&cluster, 0..3).await;
    put(&cluster.store(3), "b", b"2").await;
    cluster.until_equal(5, &[("a", b"1"), ("b", b"2")]).await;
}
