//! Damage and slow links while the nodes run: the store heals, or it stops and says why.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use rollcall_consensus::{Failure, Role, Store};
use tokio::time::{Instant, sleep, timeout};

use crate::damaged_files::flip;
use crate::net::{Cluster, put, put_once, read, refusal, request_kind};
use crate::snapshots::with_snapshot;

/// Numbers of requests. `src/formats.txt` has the bytes of the messages.
const APPEND: u8 = 4;
const SNAPSHOT: u8 = 5;

fn has_problem(cluster: &Cluster, node: usize, text: &str) -> bool {
    let problems = cluster.status(node).problems;
    problems.iter().any(|problem| problem.contains(text))
}

async fn failure(store: &Store) -> Failure {
    let failed = timeout(Duration::from_mins(1), store.failed()).await;
    failed.unwrap_or_else(|_| panic!("the store goes on: {:#?}", store.status()))
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_cannot_read_its_log_stops_and_names_the_file() {
    let mut cluster = Cluster::start(1).await;
    for name in ["a", "b", "c"] {
        put(&cluster.store(0), name, &[7; 2_000]).await;
    }
    // After a start, entries come from the disk.
    cluster.kill(0).await;
    cluster.run(0).await;
    put(&cluster.store(0), "d", b"1").await;
    let log = cluster.dir(0).join("log/0000000000000001.log");
    flip(&log, 3_000);
    cluster.list(&[0, 1]);
    cluster.run(1).await;

    let text = failure(&cluster.store(0)).await.to_string();
    let way_out = format!("move the directory {} away", cluster.dir(0).display());
    assert!(
        text.contains(log.to_str().unwrap()) && text.contains(&way_out),
        "{text}"
    );
    let status = cluster.status(0);
    assert!(status.leader.is_none() && status.behind, "{status:?}");
    assert!(has_problem(&cluster, 0, "the store has stopped on this node"));
    let error = put_once(&cluster.store(0), "e", b"1").await.unwrap_err();
    assert!(error.to_string().contains(&way_out), "{error}");
}

#[tokio::test(start_paused = true)]
async fn a_member_that_cannot_apply_an_entry_stops_and_the_leader_reports_it() {
    let mut cluster = Cluster::start(1).await;
    put(&cluster.store(0), "before", b"1").await;
    // The member gets a command of a kind that it does not know: the first byte of the command is changed.
    *cluster.net.forger.lock() = Some(|message| {
        let at = message.windows(9).position(|bytes| bytes == b"\0\0\x06public")?;
        let mut bytes = message.to_vec();
        bytes[at] = 99;
        *message = bytes.into();
        None
    });
    cluster.list(&[0, 1]);
    cluster.run(1).await;
    std::assert_matches!(failure(&cluster.store(1)).await, Failure::Storage { .. });
    cluster
        .until(|| has_problem(&cluster, 0, "node1:1 does not answer"))
        .await;
    // It has no vote, so the leader goes on alone.
    put_once(&cluster.store(0), "after", b"1").await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_damaged_snapshot_of_the_leader_is_written_anew() {
    type Damage = fn(&std::path::Path);
    let damages: [Damage; 5] = [
        // It has no rows until the first member needs them.
        |path| flip(path, 13),
        |path| flip(path, path.metadata().unwrap().len() / 2),
        // The position in the head.
        |path| flip(path, 13),
        |path| {
            let bytes = std::fs::read(path).unwrap();
            std::fs::write(path, &bytes[..bytes.len() / 2]).unwrap();
        },
        |path| std::fs::remove_file(path).unwrap(),
    ];
    let mut cluster = with_snapshot().await;
    for (damage, new) in damages.into_iter().zip(1..) {
        damage(&cluster.dir(0).join("snapshot"));
        let nodes: Vec<usize> = (0..=new).collect();
        cluster.list(&nodes);
        cluster.run(new).await;
        cluster.settled(&nodes).await;
        assert!(read(&cluster.store(new)).await == read(&cluster.store(0)).await);
        cluster.until(|| cluster.status(0).problems.is_empty()).await;
        assert_eq!(cluster.leader(), Some(0));
    }
}

#[tokio::test(start_paused = true)]
async fn the_leader_says_why_a_member_does_not_take_the_snapshot() {
    let mut cluster = with_snapshot().await;
    *cluster.net.forger.lock() =
        Some(|message| (request_kind(message) == SNAPSHOT).then(|| refusal("no room")));
    cluster.list(&[0, 1]);
    cluster.run(1).await;
    let problem = "node1:1 answers, but makes no progress: no room";
    cluster.until(|| has_problem(&cluster, 0, problem)).await;
    let members = cluster.status(0).members;
    let member = members.iter().find(|member| member.address == "node1:1").unwrap();
    assert!(member.stalled && !member.votes, "{member:?}");
    assert!(has_problem(&cluster, 1, "this node is behind") && cluster.status(1).behind);

    *cluster.net.forger.lock() = None;
    cluster.settled(&[0, 1]).await;
    cluster
        .until(|| (0..2).all(|node| cluster.status(node).problems.is_empty()))
        .await;
}

#[tokio::test(start_paused = true)]
async fn a_member_that_takes_the_log_and_then_refuses_gets_no_vote() {
    static HAS_ENTRIES: AtomicBool = AtomicBool::new(false);
    let mut cluster = Cluster::start(1).await;
    put(&cluster.store(0), "a", b"1").await;
    *cluster.net.forger.lock() = Some(|message| {
        (request_kind(message) == APPEND && HAS_ENTRIES.load(Ordering::Relaxed))
            .then(|| refusal("it is dead"))
    });
    cluster.list(&[0, 1]);
    cluster.run(1).await;
    cluster.until(|| cluster.status(1).applied > 1).await;
    HAS_ENTRIES.store(true, Ordering::Relaxed);
    cluster
        .until(|| has_problem(&cluster, 0, "makes no progress: it is dead"))
        .await;
    let voters = cluster
        .status(0)
        .members
        .into_iter()
        .filter(|member| member.votes);
    assert_eq!(voters.count(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_node_whose_reader_hangs_says_that_it_is_behind() {
    let cluster = Cluster::start(3).await;
    cluster.settled(&[0, 1, 2]).await;
    let mut reader = cluster.store(0).changes();
    reader.next().await;
    put(&cluster.store(1), "a", b"1").await;
    cluster.until(|| cluster.status(0).behind).await;
    drop(reader);
    cluster.until(|| !cluster.status(0).behind).await;
}

#[tokio::test(start_paused = true)]
async fn a_member_behind_a_slow_link_catches_up_under_the_same_leader() {
    // 4 Mbit/s, 1 Mbit/s, and 400 kbit/s.
    for per_kib in [2, 8, 20].map(Duration::from_millis) {
        let mut cluster = Cluster::start(3).await;
        cluster.settled(&[0, 1, 2]).await;
        let leader = cluster.leader().unwrap();
        let (slow, term) = ((leader + 1) % 3, cluster.status(leader).term);
        cluster.kill(slow).await;
        put(&cluster.store(leader), "large", &vec![7; 1 << 20]).await;
        *cluster.net.slowness.lock() = per_kib;
        cluster.run(slow).await;
        cluster
            .until(|| cluster.status(slow).applied == cluster.status(leader).applied)
            .await;
        let status = cluster.status(leader);
        assert_eq!((status.role, status.term), (Role::Leader, term));
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_leader_takes_writes_without_sending_the_log_again() {
    let cluster = Cluster::seeded(3, 1).await;
    cluster.settled(&[0, 1, 2]).await;
    let leader = cluster.leader().unwrap();
    for round in 0..60 {
        put(&cluster.store(leader), "large", &vec![round; 200 << 10]).await;
    }
    let other = cluster.store((leader + 1) % 3);
    cluster
        .until(|| (0..3).all(|node| cluster.status(node).applied == cluster.status(leader).applied))
        .await;
    // At 8 Mbit/s, half of the log takes 6 s.
    *cluster.net.slowness.lock() = Duration::from_millis(1);
    cluster.kill(leader).await;
    let killed = Instant::now();
    put(&other, "small", b"").await;
    assert!(
        killed.elapsed() < Duration::from_secs(4),
        "{:?}",
        killed.elapsed()
    );
}

/// Each query for something that is missing asks the leader, which then asks a majority whether it still leads.
#[tokio::test(start_paused = true)]
async fn a_leader_that_leaves_under_queries_is_replaced_sooner_than_a_dead_one() {
    for seed in 1..=3 {
        let mut pauses = Vec::new();
        for dies in [true, false] {
            let cluster = Cluster::seeded(3, seed).await;
            cluster.settled(&[0, 1, 2]).await;
            let leader = cluster.leader().unwrap();
            let (leaving, other) = (cluster.store(leader), cluster.store((leader + 1) % 3));
            put(&other, "a", b"1").await;
            let queries = async {
                loop {
                    let _ = other.catch_up().await;
                    sleep(Duration::from_millis(20)).await;
                }
            };
            let began = Instant::now();
            let replaced = async {
                if !dies {
                    leaving.hand_over().await;
                }
                cluster.kill(leader).await;
                put(&other, "a", b"2").await;
            };
            tokio::select! {
                () = queries => {}
                () = replaced => pauses.push(began.elapsed()),
            }
        }
        assert!(pauses[1] <= pauses[0], "seed {seed}: {pauses:?}");
    }
}
