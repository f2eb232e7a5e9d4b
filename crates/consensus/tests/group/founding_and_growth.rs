//! Who belongs to the group.

use rollcall_consensus::Role;

use crate::net::{Cluster, put, read};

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
async fn five_nodes_found_one_group() {
    let cluster = Cluster::start(5).await;
    cluster.settled(&[0, 1, 2, 3, 4]).await;
    put(&cluster.store(4), "a", b"1").await;
    for node in 0..5 {
        cluster.until_equal(node, &[("a", b"1")]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn nothing_is_founded_without_a_majority() {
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
