//! What is acknowledged stays, at every node, and once.

use std::collections::BTreeMap;
use std::time::Duration;

use rollcall_consensus::parts::conditions::Subject;
use rollcall_consensus::parts::instances::{Command as Instances, Outcome as Done};
use rollcall_consensus::{COMMAND_MAX, Command, Outcome, Role};
use tokio::time::{Instant, timeout};

use crate::net::{Cluster, copy, key, put, put_once, read};

impl Cluster {
    /// Waits until a node has exactly these instances.
    pub(crate) async fn until_equal(&self, node: usize, expected: &[(&str, &[u8])]) {
        let expected: BTreeMap<String, Vec<u8>> = expected
            .iter()
            .map(|(k, v)| (k.to_string(), v.to_vec()))
            .collect();
        let deadline = Instant::now() + Duration::from_mins(1);
        loop {
            let found = read(&self.store(node)).await;
            if found == expected {
                return;
            }
            assert!(
                Instant::now() < deadline,
                "node {node} has {found:?}: {:#?}",
                self.status(node)
            );
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_node_that_was_asked_shows_the_write_at_once() {
    let cluster = Cluster::start(3).await;
    cluster.settled(&[0, 1, 2]).await;
    for round in 0..10_u8 {
        for node in 0..3 {
            let name = format!("{node}");
            put(&cluster.store(node), &name, &[round]).await;
            assert_eq!(read(&cluster.store(node)).await[&name], [round]);
        }
    }
}

/// DE-23: a use case reads its subject before it writes, and fails if another member has just removed it.
#[tokio::test(start_paused = true)]
async fn a_failure_before_the_write_is_a_conflict_if_the_subject_has_changed() {
    let cluster = Cluster::start(3).await;
    cluster.settled(&[0, 1, 2]).await;
    let (store, failure) = (cluster.store(0), Err::<(), _>("not found"));
    let condition = async || {
        store
            .condition(Subject::Instance(key("a")))
            .await
            .unwrap()
            .unwrap()
    };
    put(&store, "a", b"1").await;
    assert_eq!(condition().await.guard(async { failure }).await, Some(failure));

    let outdated = condition().await;
    put(&cluster.store(1), "a", b"2").await;
    cluster.until_equal(0, &[("a", b"2")]).await;
    assert_eq!(outdated.guard(async { failure }).await, None);

    let fails_after_its_write = async {
        put(&store, "a", b"3").await;
        failure
    };
    assert_eq!(
        condition().await.guard(fails_after_its_write).await,
        Some(failure)
    );
}

#[tokio::test(start_paused = true)]
async fn writes_go_on_within_two_seconds_after_the_leader_dies_or_leaves_in_time() {
    let mut cluster = Cluster::start(3).await;
    cluster.settled(&[0, 1, 2]).await;
    for dies in [true, false] {
        let leader = cluster.leader().unwrap();
        let other = (leader + 1) % 3;
        put(&cluster.store(other), "a", b"1").await;
        let store = cluster.store(leader);
        let begin = Instant::now();
        match dies {
            true => cluster.kill(leader).await,
            false => store.hand_over().await,
        }
        put_once(&cluster.store(other), "a", b"2").await.unwrap();
        assert!(begin.elapsed() < Duration::from_secs(2), "{:?}", begin.elapsed());
        if dies {
            cluster.run(leader).await;
        }
        cluster.settled(&[0, 1, 2]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn without_a_majority_reads_go_on_and_a_write_fails_in_time() {
    let cluster = Cluster::start(3).await;
    cluster.settled(&[0, 1, 2]).await;
    put(&cluster.store(0), "a", b"1").await;
    cluster.until_equal(2, &[("a", b"1")]).await;
    cluster.kill(0).await;
    cluster.kill(1).await;
    let begin = Instant::now();
    let error = put_once(&cluster.store(2), "a", b"2").await.unwrap_err();
    assert!(
        begin.elapsed() < Duration::from_millis(2_500),
        "{:?}",
        begin.elapsed()
    );
    assert!(
        error.is_retryable() && error.to_string().contains("did not find the Leader node"),
        "{error}"
    );
    assert_eq!(read(&cluster.store(2)).await["a"], b"1");
    cluster.until(|| cluster.status(2).leader.is_none()).await;
    let error = put_once(&cluster.store(2), "a", b"2").await.unwrap_err();
    assert!(
        error
            .to_string()
            .contains("a majority of the members does not answer"),
        "{error}"
    );
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_is_cut_off_knows_that_it_leads_nobody() {
    let cluster = Cluster::start(3).await;
    cluster.settled(&[0, 1, 2]).await;
    let former = cluster.leader().unwrap();
    cluster.cut(former, true);
    cluster.until(|| cluster.status(former).leader.is_none()).await;
    assert_eq!(cluster.status(former).role, Role::Candidate);
    cluster
        .until(|| cluster.leader().is_some_and(|leader| leader != former))
        .await;
    cluster.cut(former, false);
    cluster.settled(&[0, 1, 2]).await;
}

#[tokio::test(start_paused = true)]
async fn a_node_that_was_cut_off_catches_up_and_disturbs_nobody() {
    let cluster = Cluster::start(3).await;
    cluster.settled(&[0, 1, 2]).await;
    let leader = cluster.leader().unwrap();
    let cut = (leader + 1) % 3;
    cluster.cut(cut, true);
    let term = cluster.status(leader).term;
    for number in 0..50_u8 {
        put(&cluster.store(leader), "a", &[number]).await;
    }
    cluster.until(|| cluster.status(cut).problems.len() > 1).await;
    cluster.cut(cut, false);
    cluster.until_equal(cut, &[("a", &[49])]).await;
    assert_eq!(
        (cluster.leader(), cluster.status(leader).term),
        (Some(leader), term)
    );
}

#[tokio::test(start_paused = true)]
async fn large_writes_travel_in_pieces() {
    let cluster = Cluster::start(3).await;
    cluster.settled(&[0, 1, 2]).await;
    let large: Vec<u8> = (0..1_000_000_u32).map(|number| (number / 7) as u8).collect();
    for node in 0..3 {
        put(&cluster.store(node), "large", &large).await;
        assert_eq!(read(&cluster.store(node)).await["large"], large);
    }
    let error = put_once(&cluster.store(0), "larger", &vec![0; COMMAND_MAX])
        .await
        .unwrap_err();
    assert!(
        error.to_string().contains(&format!("the limit is {COMMAND_MAX}")),
        "{error}"
    );
}

#[tokio::test(start_paused = true)]
async fn a_large_write_that_takes_long_is_acknowledged() {
    let cluster = Cluster::start(3).await;
    cluster.settled(&[0, 1, 2]).await;
    *cluster.net.slowness.lock() = Duration::from_micros(400);
    for node in 0..3 {
        let began = Instant::now();
        put_once(&cluster.store(node), "large", &vec![7; 8 << 20])
            .await
            .unwrap();
        assert!(
            began.elapsed() > Duration::from_millis(2_500),
            "the network is too fast for this test"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn of_two_conditional_writes_one_wins() {
    let cluster = Cluster::start(3).await;
    cluster.settled(&[0, 1, 2]).await;
    let Outcome::Instances(Done::Written { mut version }) = put(&cluster.store(0), "a", b"0").await else {
        panic!("a plain write has no condition");
    };
    for _ in 0..20 {
        let attempts = (0..3).map(|node| {
            let command = Command::Instances(Instances::PutIf {
                key: key("a"),
                value: vec![node],
                expected: Some(version),
            });
            let store = cluster.store(node.into());
            tokio::spawn(async move { store.write(command).await })
        });
        let mut winners = Vec::new();
        for attempt in attempts.collect::<Vec<_>>() {
            if let Outcome::Instances(Done::Written { version }) = attempt.await.unwrap().unwrap() {
                winners.push(version);
            }
        }
        assert_eq!(winners.len(), 1);
        version = winners[0];
    }
}

#[tokio::test(start_paused = true)]
async fn a_reader_gets_all_changes_in_order() {
    use rollcall_consensus::Update;
    let cluster = Cluster::start(1).await;
    cluster.settled(&[0]).await;
    put(&cluster.store(0), "a", b"0").await;
    let mut changes = cluster.store(0).changes();
    assert_eq!(changes.next().await, Some(Update::Reload));
    std::assert_matches!(changes.next().await, Some(Update::Changes(changes)) if changes.len() == 1);
    assert_eq!(changes.next().await, Some(Update::Complete));
    let store = cluster.store(0);
    let writing = tokio::spawn(async move { put_once(&store, "b", b"1").await });
    std::assert_matches!(changes.next().await, Some(Update::Changes(changes)) if changes.len() == 1);
    // The write waits until the reader has taken in the change.
    assert!(!writing.is_finished());
    assert!(timeout(Duration::from_millis(100), changes.next()).await.is_err());
    writing.await.unwrap().unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_node_that_asks_first_has_everything_that_was_acknowledged_before_in_time() {
    let cluster = Cluster::start(3).await;
    cluster.settled(&[0, 1, 2]).await;
    let leader = cluster.leader().unwrap();
    let other = (leader + 1) % 3;
    for number in 0..20_u8 {
        put(&cluster.store(leader), "a", &[number]).await;
        cluster.store(other).catch_up().await.unwrap();
        assert_eq!(read(&cluster.store(other)).await["a"], [number]);
    }
    // Neither a follower nor a leader knows what it lacks while nobody answers.
    for cut in [other, leader] {
        cluster.cut(cut, true);
        let begin = Instant::now();
        let error = cluster.store(cut).catch_up().await.unwrap_err();
        assert!(error.is_retryable(), "{error}");
        assert!(
            begin.elapsed() < Duration::from_millis(2_500),
            "{:?}",
            begin.elapsed()
        );
        cluster.cut(cut, false);
        cluster.settled(&[0, 1, 2]).await;
        cluster.store(cut).catch_up().await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn a_write_does_not_wait_for_a_silent_leader_when_another_member_leads_in_time() {
    let cluster = Cluster::start(3).await;
    cluster.settled(&[0, 1, 2]).await;
    let leader = cluster.leader().unwrap();
    let other = cluster.store((leader + 1) % 3);
    put(&other, "a", b"1").await;
    cluster.cut(leader, true);
    let begin = Instant::now();
    // The write begins shortly before the election.
    tokio::time::sleep(Duration::from_millis(500)).await;
    put_once(&other, "a", b"2").await.unwrap();
    assert!(
        begin.elapsed() < Duration::from_millis(1_200),
        "{:?}",
        begin.elapsed()
    );
}

#[tokio::test(start_paused = true)]
async fn a_restarted_leader_is_not_cut_off_before_the_others_could_answer() {
    let mut cluster = Cluster::start(3).await;
    cluster.settled(&[0, 1, 2]).await;
    let leader = cluster.leader().unwrap();
    cluster.kill(leader).await;
    *cluster.net.random.lock() = Some(fastrand::Rng::with_seed(1));
    cluster.run(leader).await;
    tokio::time::sleep(Duration::from_millis(1)).await;
    cluster.store(leader).catch_up().await.unwrap();
}

/// A power cut may take the newest state and the note of the committed position. The log stays.
#[tokio::test(start_paused = true)]
async fn a_leader_catches_up_with_its_own_log_after_a_power_cut() {
    for seed in 1..=8 {
        let mut cluster = Cluster::seeded(3, seed).await;
        cluster.settled(&[0, 1, 2]).await;
        let leader = cluster.leader().unwrap();
        let (dir, old) = (cluster.dir(leader), tempfile::tempdir().unwrap());
        put(&cluster.store(leader), "a", b"1").await;
        cluster.kill(leader).await;
        copy(&dir, old.path());
        cluster.run(leader).await;
        put(&cluster.store(leader), "a", b"2").await;
        cluster.kill(leader).await;
        for file in ["state.redb", "log/committed"] {
            std::fs::copy(old.path().join(file), dir.join(file)).unwrap();
        }
        *cluster.net.random.lock() = Some(fastrand::Rng::with_seed(seed));
        cluster.run(leader).await;
        tokio::time::sleep(Duration::from_millis(1)).await; // Lets the store begin, before any answer can arrive.
        cluster.store(leader).catch_up().await.unwrap();
        assert_eq!(read(&cluster.store(leader)).await["a"], b"2", "seed {seed}");
    }
}
