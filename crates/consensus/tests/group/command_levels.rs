//! A new command is written only when every member has said that it can apply it. Members of old releases are refused.

use rollcall_consensus::parts::restores::{self, StorePosition};
use rollcall_consensus::{MemberStatus, OldRelease, Role, StoreError, StoreProblem};

use crate::net::{Cluster, put};

/// The levels of the previous release and of this one.
const OLD: u8 = 12;
const NEW: u8 = 13;

/// Waits until node 0 has heard these levels of the others, and has saved them.
async fn knows(cluster: &Cluster, levels: &[u8]) {
    cluster.until(|| cluster.store(0).saved_levels() == levels).await;
}

/// Writes a command of the newest level at node 0, once it knows these levels and has a leader.
async fn write_newest(cluster: &Cluster, levels: &[u8]) -> Result<(), StoreError> {
    knows(cluster, levels).await;
    put(&cluster.store(0), "older levels are always written", b"").await;
    assert_eq!(cluster.store(0).check_level(OLD), Ok(()));
    let (store, position) = (1, 1);
    let command = restores::Command::Note(StorePosition { store, position });
    cluster.store(0).execute(command).await.map(drop)
}

fn refused() -> Result<(), StoreError> {
    Err(StoreError::OlderMembers(vec!["node2:1".into()]))
}

#[tokio::test(start_paused = true)]
async fn an_older_member_holds_new_commands_back_also_while_it_is_down() {
    let mut cluster = Cluster::stopped(3, 1, tempfile::tempdir().unwrap());
    cluster.net.levels.lock().insert("node2:1".into(), OLD);
    for node in 0..3 {
        cluster.run(node).await;
    }
    cluster.settled(&[0, 1, 2]).await;
    assert_eq!(write_newest(&cluster, &[OLD, NEW]).await, refused());
    cluster.kill(2).await;
    let is_silent = |member: &MemberStatus| member.address == "node2:1" && !member.answers;
    cluster
        .until(|| cluster.store(0).status().members.iter().any(is_silent))
        .await;
    assert_eq!(write_newest(&cluster, &[OLD, NEW]).await, refused());
    cluster.net.levels.lock().clear();
    cluster.run(2).await;
    assert_eq!(write_newest(&cluster, &[NEW, NEW]).await, Ok(()));
    cluster.net.levels.lock().insert("node2:1".into(), OLD);
    assert_eq!(write_newest(&cluster, &[OLD, NEW]).await, refused());
}

#[tokio::test(start_paused = true)]
async fn the_level_of_a_member_that_is_down_outlasts_a_restart() {
    let mut cluster = Cluster::start(3).await;
    cluster.settled(&[0, 1, 2]).await;
    knows(&cluster, &[NEW, NEW]).await;
    cluster.kill(2).await;
    cluster.kill(0).await;
    cluster.run(0).await;
    assert_eq!(write_newest(&cluster, &[NEW, NEW]).await, Ok(()));
    cluster.kill(0).await;
    std::fs::write(cluster.dir(0).join("levels"), "damaged").unwrap();
    cluster.run(0).await;
    assert_eq!(write_newest(&cluster, &[NEW]).await, refused());
}

#[tokio::test(start_paused = true)]
async fn a_member_before_the_previous_release_makes_no_quorum_until_it_is_upgraded() {
    let mut cluster = Cluster::start(3).await;
    cluster.settled(&[0, 1, 2]).await;
    for node in 0..3 {
        cluster.kill(node).await;
    }
    cluster.net.levels.lock().insert("node2:1".into(), OLD - 1);
    cluster.run(0).await;
    cluster.run(2).await;
    let problem = StoreProblem::OldRelease(OldRelease("node2:1".into()));
    cluster
        .until(|| cluster.store(0).status().typed_problems.contains(&problem))
        .await;
    for _ in 0..300 {
        assert!(
            [0, 2]
                .iter()
                .all(|node| cluster.store(*node).status().role != Role::Leader)
        );
        tokio::time::sleep(std::time::Duration::from_millis(100)).await;
    }
    cluster.net.levels.lock().clear();
    put(&cluster.store(0), "upgraded", b"").await;
    assert!(!cluster.store(0).status().typed_problems.contains(&problem));
}
