//! Revocations, in virtual time.

use std::time::Duration;

use rollcall_consensus::parts::users::{self, Edit, Key, Row, User};
use rollcall_consensus::{Change, Command, Store, Update};
use tokio::time::{advance, timeout};

use crate::net::{Cluster, put};

const REVOKED_AT: u64 = 1_000;

async fn write(store: &Store, command: users::Command) {
    store.write(Command::Users(command)).await.unwrap();
}

/// Three nodes that all know the users `revoked` and `removed`.
async fn start() -> Cluster {
    let mut cluster = Cluster::stopped(3, 1, tempfile::tempdir().unwrap());
    cluster.log_growth = 40_000;
    for node in 0..3 {
        cluster.run(node).await;
    }
    cluster.settled(&[0, 1, 2]).await;
    for name in ["revoked", "removed"] {
        let user = User {
            name: name.into(),
            ..User::default()
        };
        write(&cluster.store(2), users::Command::Add(Row::User(user))).await;
    }
    cluster
}

async fn revoke(store: &Store) {
    let edit = Edit::RevokeTokens {
        time: REVOKED_AT,
        spared: None,
    };
    write(store, users::Command::Edit("revoked".into(), vec![edit])).await;
}

fn is_revoked(row: &Row) -> bool {
    matches!(row, Row::User(user) if user.not_before == REVOKED_AT)
}

/// True for rows that have the revocation, and no other user.
fn has_both_changes(rows: &[Row]) -> bool {
    rows.iter()
        .filter(|row| matches!(row, Row::User(_)))
        .map(is_revoked)
        .eq([true])
}

/// The rows that a store tells its readers, until `is_last` is true for an update and the rows so far.
async fn told(store: &Store, is_last: fn(&Update, &[Row]) -> bool) -> Vec<Row> {
    let (mut updates, mut rows) = (store.changes(), Vec::new());
    loop {
        let update = updates.next().await.unwrap();
        if let Update::Changes(changes) = &update {
            rows.extend(changes.iter().filter_map(|change| match change {
                Change::Users(change) => change.now.clone(),
                _ => None,
            }));
        }
        if is_last(&update, &rows) {
            return rows;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_revocation_reaches_each_node_within_a_second() {
    let cluster = start().await;
    let reached = timeout(Duration::from_secs(1), async {
        revoke(&cluster.store(0)).await;
        for node in 0..3 {
            told(&cluster.store(node), |_, rows| rows.iter().any(is_revoked)).await;
        }
    });
    reached.await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_node_that_was_away_for_a_week_brings_no_right_back() {
    let mut cluster = start().await;
    cluster.kill(2).await;
    put(&cluster.store(0), "wait for a leader", b"").await;
    revoke(&cluster.store(0)).await;
    write(
        &cluster.store(0),
        users::Command::Remove(Key::User("removed".into())),
    )
    .await;
    // The logs forget both changes meanwhile.
    for _ in 0..7 {
        advance(Duration::from_hours(24)).await;
        for number in 0..45 {
            put(&cluster.store(0), "other", &[number; 1_000]).await;
        }
    }
    cluster.run(2).await;
    cluster.settled(&[0, 1, 2]).await;
    for node in 0..3 {
        let store = cluster.store(node);
        store.catch_up().await.unwrap();
        let rows = told(&store, |update, _| matches!(update, Update::Complete)).await;
        assert!(has_both_changes(&rows), "node {node}: {rows:?}");
    }
    assert!(has_both_changes(&cluster.store(2).newer_users(0).await.unwrap()));
}
