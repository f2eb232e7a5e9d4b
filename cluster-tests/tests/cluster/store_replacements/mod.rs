//! Machines behind an address server are replaced by empty ones at new addresses, as an autoscaler does.

#[cfg(feature = "all")]
mod previous_release;

use std::sync::Arc;

use anyhow::{Result, ensure};
use cluster_tests::{AddressServer, Cluster, Node};

use crate::readiness::says_why;
use crate::store::AGREED;
use crate::store_accidents::prints;

/// DE-3
#[tokio::test]
async fn only_an_empty_node_needs_the_expected_number_of_members() -> Result<()> {
    let server = AddressServer::start().await?;
    let settings = tempfile::NamedTempFile::new()?;
    let builder = Cluster::builder(1).address_server(&server);
    let cluster = builder
        .flag("--config", &settings.path().to_string_lossy())
        .launch();
    let node = cluster.node(0);
    ensure!(node.wait_exit(AGREED).await.code() == Some(1));
    ensure!(node.log().contains("`expected_members = 3`"), "{}", node.log());

    std::fs::write(&settings, "expected_members = 1")?;
    node.start();
    node.http().eventually_publish("g", "a", "first").await;
    node.kill();
    std::fs::write(&settings, "")?;
    node.start();
    node.http().eventually_publish("g", "a", "second").await;
    Ok(())
}

const READ: &str = "GET /nacos/v1/cs/configs?group=g&dataId=a";

/// `size` nodes behind an address server, and as many that do not run yet.
async fn with_successors(server: &Arc<AddressServer>, size: usize) -> Cluster {
    let builder = Cluster::builder(2 * size).address_server(server);
    let builder = builder.flag("--expected-members", &size.to_string());
    let builder = builder.flag("--address-server-interval", "500ms");
    let cluster = (size..2 * size).fold(builder, |builder, new| builder.hold_back(new));
    let cluster = cluster.start().await;
    cluster.node(0).http().eventually_publish("g", "a", "old").await;
    cluster
}

async fn stop(node: &Node) -> Result<()> {
    node.terminate();
    ensure!(node.wait_exit(AGREED).await.success());
    Ok(())
}

/// DE-15, DE-12
#[tokio::test]
async fn a_single_node_is_replaced_although_the_list_has_first_lacked_it() -> Result<()> {
    let server = AddressServer::start().await?;
    let cluster = with_successors(&server, 1).await;
    let (old, new) = (cluster.node(0), cluster.node(1));
    server.tell(&cluster.member_text(&[1]));
    new.start();
    prints(
        new,
        "store",
        &[&format!("{} has one", old.address()), "another cluster_name"],
    )
    .await;
    says_why(new, "awaitsMemberList").await;

    server.tell(&cluster.member_text(&[0, 1]));
    new.ready().await;
    prints(old, "status", &["has no vote", "raise expected_members"]).await;
    let backup = new.http().call("GET /rollcall/backup").await?;
    ensure!(backup.status == 200 && backup.text.contains("old"), "{backup:?}");
    stop(old).await?;
    new.http().eventually_publish("g", "b", "new").await;
    ensure!(new.http().call(READ).await?.text == "old");
    Ok(())
}

/// DE-15
#[tokio::test]
async fn a_node_that_runs_alone_keeps_its_successors_from_creating_a_store() -> Result<()> {
    let builder = Cluster::builder(3).settings_file("node.toml");
    let cluster = (0..3)
        .fold(builder, |builder, node| builder.hold_back(node))
        .launch();
    let start = |node: &Node, members: &[Node]| {
        let (own, members) = (
            node.http_address(),
            Vec::from_iter(members.iter().map(Node::address)),
        );
        let settings = format!(
            "bind = \"{}\"\nport = {}\nmembers = {members:?}",
            own.ip(),
            own.port()
        );
        std::fs::create_dir_all(node.dir())?;
        std::fs::write(node.dir().join("node.toml"), settings).map(|()| node.start())
    };
    let (old, new) = cluster.nodes().split_at(1);
    start(&old[0], old)?;
    old[0].http().eventually_publish("g", "a", "old").await;
    for node in new {
        start(node, cluster.nodes())?;
    }
    for node in new {
        prints(node, "store", &["while its peer port is closed"]).await;
    }
    stop(&old[0]).await?;
    start(&old[0], cluster.nodes())?;
    cluster.all_vote().await;
    new[1].ready().await;
    ensure!(new[1].http().call(READ).await?.text == "old");
    Ok(())
}

/// DE-25
#[cfg(feature = "extended")]
#[tokio::test]
async fn a_dropped_node_serves_when_it_is_listed_anew_and_those_that_dropped_it_are_gone() -> Result<()> {
    let server = AddressServer::start().await?;
    let cluster = with_successors(&server, 2).await;
    server.tell(&cluster.member_text(&[0]));
    says_why(cluster.node(1), "unlisted").await;
    cluster.node(0).kill();
    server.tell(&cluster.member_text(&[0, 1]));
    cluster.node(1).ready().await;
    Ok(())
}

#[cfg(feature = "full")]
mod under_writes {
    use std::cell::RefCell;
    use std::time::Duration;

    use cluster_tests::eventually;
    use futures_util::future::try_join_all;

    use super::*;
    use crate::store::settled;

    /// Publishes one configuration after the other, at the running nodes in turn. Notes those that are acknowledged.
    async fn write(cluster: &Cluster, acknowledged: &RefCell<Vec<usize>>) {
        for number in 0..usize::MAX {
            let node = cluster.node(number % cluster.nodes().len());
            if node.is_started() {
                let (http, name) = (node.http(), number.to_string());
                let reply = http.send(http.publication("g", &name, &name)).await;
                if reply.is_ok_and(|reply| reply.status == 200 && reply.text == "true") {
                    acknowledged.borrow_mut().push(number);
                }
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }

    /// In which order the operator replaces the machines.
    #[derive(Clone, Copy, PartialEq)]
    enum Order {
        /// Each old machine dies, and the list keeps it.
        OldDiesFirst,
        /// Each old machine stops, and leaves the list.
        OldStopsFirst,
        /// Each old machine dies when its successor is ready.
        NewFirst,
        /// All old machines stop together when all new ones are ready.
        AllAtOnce,
    }

    /// Replaces `size` nodes. Waits for nothing but the readiness of each new node, and for some writes after old ones have ended.
    async fn replace_all(size: usize, order: Order) -> Result<()> {
        let server = AddressServer::start().await?;
        let cluster = with_successors(&server, size).await;
        let (old, new) = (Vec::from_iter(0..size), Vec::from_iter(size..2 * size));
        settled(&cluster, &old).await;
        let acknowledged = RefCell::new(Vec::new());
        let list =
            |first: usize, last: usize| server.tell(&cluster.member_text(&Vec::from_iter(first..=last)));
        let writes_go_on = async || {
            let before = acknowledged.borrow().len();
            eventually("writes go on", AGREED, || async {
                ensure!(acknowledged.borrow().len() > before + 20);
                Ok(())
            })
            .await;
        };
        let replacing = async {
            for (&old, &new) in old.iter().zip(&new) {
                match order {
                    Order::OldDiesFirst => cluster.node(old).kill(),
                    Order::OldStopsFirst => stop(cluster.node(old)).await?,
                    Order::NewFirst | Order::AllAtOnce => {}
                }
                let first = match order {
                    Order::OldDiesFirst | Order::AllAtOnce => 0,
                    Order::OldStopsFirst => old + 1,
                    Order::NewFirst => old,
                };
                list(first, new);
                writes_go_on().await;
                cluster.node(new).start();
                cluster.node(new).ready().await;
                if order == Order::NewFirst {
                    cluster.node(old).kill();
                }
            }
            if order == Order::AllAtOnce {
                try_join_all(old.iter().map(|old| stop(cluster.node(*old)))).await?;
            }
            writes_go_on().await;
            list(size, 2 * size - 1);
            settled(&cluster, &new).await;
            anyhow::Ok(())
        };
        tokio::select! {
            replaced = replacing => replaced?,
            () = write(&cluster, &acknowledged) => {}
        }
        let acknowledged = acknowledged.into_inner();
        for node in cluster.running() {
            // After its own write, a node has all earlier ones.
            let http = node.http();
            http.eventually_publish("g", "last", &node.address()).await;
            for number in &acknowledged {
                let read = format!("GET /nacos/v1/cs/configs?group=g&dataId={number}");
                let reply = http.call(&read).await?;
                ensure!(reply.text == number.to_string(), "{number} is lost: {reply:?}");
            }
        }
        println!("each new node has all {} acknowledged writes", acknowledged.len());
        Ok(())
    }

    /// DE-3
    #[tokio::test]
    async fn nothing_is_lost_when_each_machine_stops_before_its_successor_starts() -> Result<()> {
        replace_all(3, Order::OldStopsFirst).await
    }

    /// DE-12
    #[tokio::test]
    async fn nothing_is_lost_when_the_list_keeps_each_dead_machine() -> Result<()> {
        replace_all(3, Order::OldDiesFirst).await
    }

    /// DE-3
    #[tokio::test]
    async fn nothing_is_lost_when_each_machine_dies_after_its_successor_is_ready() -> Result<()> {
        replace_all(3, Order::NewFirst).await
    }

    /// DE-12
    #[tokio::test]
    async fn nothing_is_lost_when_all_old_machines_stop_together() -> Result<()> {
        replace_all(3, Order::AllAtOnce).await
    }

    /// DE-12
    #[tokio::test]
    async fn nothing_is_lost_when_a_single_node_is_replaced() -> Result<()> {
        replace_all(1, Order::AllAtOnce).await
    }
}
