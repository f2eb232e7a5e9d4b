//! Copied disks and wrong member lists: what the nodes say, and that their advice works. `simulation/accidents.rs` has the
//! same in random variations.

use std::time::Duration;

use rollcall_consensus::{Readiness, Role};
use tokio::time::{Instant, sleep};

use crate::net::{Cluster, copy, put, put_once};

async fn production(n_nodes: usize) -> Cluster {
    let cluster = Cluster::start(n_nodes).await;
    cluster.settled(&Vec::from_iter(0..n_nodes)).await;
    put(&cluster.store(0), "a", b"prod").await;
    cluster
}

/// UR-51
#[tokio::test(start_paused = true)]
async fn copies_of_a_prepared_node_refuse_writes_until_one_is_left() {
    let prepared = production(1).await;
    prepared.kill(0).await;
    let mut cluster = prepared.neighbour("production", &["a:1", "b:1", "c:1"].map(String::from));
    for node in 0..3 {
        copy(&prepared.dir(0), &cluster.dir(node));
        cluster.run(node).await;
    }
    for node in 0..3 {
        cluster.reports(node, "run on copies of one data directory").await;
    }
    for node in [2, 1] {
        cluster.kill(node).await;
        sleep(Duration::from_secs(5)).await;
        let refused = put_once(&cluster.store(0), "a", b"own").await.unwrap_err();
        assert!(refused.to_string().contains("a:1 and b:1"), "{refused}");
        cluster.wipe(node);
        cluster.run(node).await;
    }
    cluster.settled(&[0, 1, 2]).await;
    cluster.until_equal(2, &[("a", b"prod")]).await;
}

#[tokio::test(start_paused = true)]
async fn copies_of_an_empty_node_bootstrap_one_store() {
    let mut cluster = Cluster::stopped_in_memory(3, 1);
    cluster.run(0).await;
    cluster.kill(0).await;
    for node in [1, 2] {
        copy(&cluster.dir(0), &cluster.dir(node));
        cluster.run(node).await;
    }
    cluster.run(0).await;
    cluster.settled(&[0, 1, 2]).await;
}

#[tokio::test(start_paused = true)]
async fn a_copy_that_starts_without_its_original_counts_as_moved_and_the_original_is_told() {
    let mut cluster = production(3).await;
    cluster.kill(2).await;
    copy(&cluster.dir(2), &cluster.dir(3));
    cluster.run(3).await;
    cluster.reports(3, "expects the id of node3:1 at node2:1").await;
    cluster.list(&[0, 1, 3]);
    cluster.settled(&[0, 1, 3]).await;
    sleep(Duration::from_secs(3)).await;

    cluster.list_at(2, &[0, 1, 2], true);
    cluster.run(2).await;
    cluster.reports(2, "expects the id of node2:1 at node3:1").await;
    put_once(&cluster.store(2), "a", b"old").await.unwrap_err();
    put(&cluster.store(3), "b", b"new").await;
    cluster.until_equal(0, &[("a", b"prod"), ("b", b"new")]).await;
    assert_eq!(cluster.status(0).problems, [""; 0]);
    assert!(cluster.status(0).rejected_messages > 0);
}

#[tokio::test(start_paused = true)]
async fn a_leader_whose_directory_is_moved_away_stores_nothing_until_it_is_back() {
    let cluster = production(3).await;
    let leader = cluster.leader().unwrap();
    std::fs::rename(cluster.dir(leader), cluster.dir(3)).unwrap();
    cluster.reports(leader, "was deleted or moved").await;
    cluster
        .until(|| cluster.leader().is_some_and(|now| now != leader))
        .await;
    put(&cluster.store((leader + 1) % 3), "a", b"new").await;
    cluster.reports(leader, "is behind").await;
    std::fs::rename(cluster.dir(3), cluster.dir(leader)).unwrap();
    cluster.until_equal(leader, &[("a", b"new")]).await;
}

#[tokio::test(start_paused = true)]
async fn a_copy_in_the_place_of_an_open_file_is_reported() {
    let cluster = production(3).await;
    for (node, name) in ["state.redb", "log/0000000000000001.log"].into_iter().enumerate() {
        let (file, copy) = (cluster.dir(node).join(name), cluster.dir(node).join("copy"));
        std::fs::copy(&file, &copy).unwrap();
        std::fs::rename(&copy, &file).unwrap();
        cluster
            .reports(node, &format!("{name} was deleted or moved"))
            .await;
    }
}

/// UR-50
#[tokio::test(start_paused = true)]
async fn a_node_that_lists_another_cluster_changes_no_answer_there_and_forgets_it() {
    for (name, problem) in [
        ("staging", "belongs to the cluster \"production\""),
        ("production", "another group"),
    ] {
        let cluster = production(3).await;
        let mut other = cluster.neighbour(name, &["other:1".into()]);
        other.run(0).await;
        other.settled(&[0]).await;
        other.list_addresses(vec!["node0:1".into()]);
        other.reports(0, problem).await;
        assert_eq!(cluster.store(0).member_of_other_group(), None);
        assert_eq!(cluster.status(0).problems, [""; 0]);
        other.list_addresses(Vec::new());
        other.until(|| other.status(0).problems.is_empty()).await;
    }
}

/// GF-2
#[tokio::test(start_paused = true)]
async fn five_nodes_shrink_to_any_one_when_most_have_read_its_list() {
    for stays in [0, 4] {
        let mut cluster = production(5).await;
        let term = cluster.status(0).term;
        cluster.list_at(stays, &[stays], true);
        cluster
            .reports(2, &format!("the member list of node{stays}:1 lacks node1:1"))
            .await;
        cluster.reports(stays, "node2:1 and").await;
        sleep(Duration::from_secs(20)).await;
        cluster.settled(&[0, 1, 2, 3, 4]).await;
        assert_eq!(cluster.status(0).term, term);
        for node in 0..5 {
            cluster.list_at(node, &[stays], true);
        }
        cluster.settled(&[stays]).await;
        cluster.until(|| cluster.status(stays).problems.is_empty()).await;
        cluster.until_equal(stays, &[("a", b"prod")]).await;
    }
}

/// GF-1
#[tokio::test(start_paused = true)]
async fn a_node_that_finds_only_itself_by_dns_bootstraps_only_as_expected() {
    for (expected, unready, role) in [(Some(1), 0, Role::Leader), (Some(3), 30, Role::Waiting)] {
        let mut cluster = Cluster::stopped_in_memory(1, 1);
        cluster.expected_members = expected;
        cluster.list_at(0, &[0], false);
        let began = Instant::now();
        cluster.run(0).await;
        cluster
            .until(|| cluster.store(0).readiness() != Readiness::Withheld)
            .await;
        assert_eq!(began.elapsed().as_secs(), unready);
        sleep(Duration::from_secs(2)).await;
        assert_eq!(cluster.status(0).role, role);
    }
}

#[tokio::test(start_paused = true)]
async fn a_member_that_moves_with_an_old_copy_of_its_disk_catches_up() {
    let mut cluster = production(3).await;
    let leader = cluster.leader().unwrap();
    let moving = (leader + 1) % 3;
    cluster.kill(moving).await;
    copy(&cluster.dir(moving), &cluster.dir(3));
    cluster.run(moving).await;
    put(&cluster.store(moving), "a", b"new").await;
    cluster.kill(moving).await;
    let members = [leader, (leader + 2) % 3, 3];
    cluster.list(&members);
    cluster.run(3).await;
    cluster.settled(&members).await;
    cluster.until_equal(3, &[("a", b"new")]).await;
    put(&cluster.store(leader), "a", b"newer").await;
}
