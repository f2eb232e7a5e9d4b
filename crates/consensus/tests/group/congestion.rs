//! Members that are short of CPU time get the leader's heartbeats late.

use std::time::Duration;

use futures_util::FutureExt;
use rollcall_consensus::Role;
use tokio::time::{Instant, sleep};

use crate::net::put_once;
use crate::unreached_leader::group_of;

#[tokio::test(start_paused = true)]
async fn congested_members_keep_a_late_leader_and_replace_a_dead_one() {
    let (cluster, leader, others) = group_of(3, 1).await;
    cluster.net.congested.lock().extend(cluster.addresses.clone());
    let term = cluster.status(leader).term;
    cluster.cut(leader, true);
    sleep(Duration::from_millis(1_800)).await;
    cluster.cut(leader, false);
    sleep(Duration::from_secs(5)).await;
    assert_eq!(cluster.status(others[0]).term, term);

    cluster.kill(leader).await;
    let killed = Instant::now();
    cluster.until(|| cluster.leader().is_some()).await;
    assert!(
        killed.elapsed() < Duration::from_secs(4),
        "{:?}",
        killed.elapsed()
    );
}

#[tokio::test(start_paused = true)]
async fn an_idle_member_takes_the_lead_before_a_congested_one() {
    for idle in 0..2 {
        let (cluster, leader, others) = group_of(3, 1).await;
        let congested = cluster.addresses[others[1 - idle]].clone();
        cluster.net.congested.lock().insert(congested);
        cluster.kill(leader).await;
        sleep(Duration::from_secs(2)).await;
        assert_eq!(cluster.status(others[idle]).role, Role::Leader);
    }
}

#[tokio::test(start_paused = true)]
async fn idle_members_wait_longer_only_for_a_leader_that_keeps_being_late() {
    for (n_delays, calm_seconds, stays) in [(1, 0, false), (2, 0, true), (2, 20, false)] {
        let (cluster, leader, others) = group_of(3, 1).await;
        let term = cluster.status(leader).term;
        let silence = async |millis| {
            cluster.cut(leader, true);
            sleep(Duration::from_millis(millis)).await;
            cluster.cut(leader, false);
            sleep(Duration::from_secs(3)).await;
        };
        for _ in 0..n_delays {
            silence(210).await;
        }
        sleep(Duration::from_secs(calm_seconds)).await;
        assert_eq!(cluster.status(others[0]).term, term);
        silence(1_800).await;
        assert_eq!(
            cluster.status(others[0]).term == term,
            stays,
            "{n_delays} delays, {calm_seconds} s ago"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_write_outlasts_the_death_of_a_leader_that_was_late() {
    for is_congested in [false, true] {
        let (cluster, leader, others) = group_of(3, 1).await;
        for _ in 0..2 {
            cluster.cut(leader, true);
            sleep(Duration::from_millis(210)).await;
            cluster.cut(leader, false);
            sleep(Duration::from_secs(3)).await;
        }
        if is_congested {
            cluster.net.congested.lock().extend(cluster.addresses.clone());
        }
        cluster.kill(leader).await;
        let written = put_once(&cluster.store(others[0]), "a", b"1").await;
        assert!(written.is_ok(), "congested: {is_congested}, {written:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn readers_on_busy_workers_catch_up_in_one_pass_of_the_queue() {
    let (cluster, leader, others) = group_of(3, 1).await;
    for store in [leader, others[0]].map(|node| cluster.store(node)) {
        let mut readers: Vec<_> = (0..50).map(|_| store.catch_up()).collect();
        for reader in &mut readers {
            assert!(tokio::task::unconstrained(reader).now_or_never().is_none());
        }
        sleep(Duration::from_millis(500)).await;
        for reader in readers.into_iter().rev() {
            std::assert_matches!(tokio::task::unconstrained(reader).now_or_never(), Some(Ok(())));
        }
    }
}
