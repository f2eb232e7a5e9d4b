//! A node that can know that its copy of the store is old does not serve it, and no other node refuses anything.

#[cfg(feature = "all")]
mod previous_release;

use std::fs;
use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::command_line::rollcall;
use cluster_tests::{Client, Cluster, Instance, LinkState, Node, SdkClient, Service, eventually};
use serde_json::json;

use crate::empty_store::{GROUP, is_told, md5_of, path_of};
use crate::store::{AGREED, settled};

/// Longer than a node may lack an entry, together with the time to notice that.
const BEYOND_THE_LIMIT: Duration = Duration::from_secs(16);
const WARNING: &str = "other members have newer data";

async fn serves(node: &Node, content: &str) -> Result<()> {
    let reply = node.http().call(&format!("GET {}", path_of("a"))).await?;
    ensure!(reply.text == content, "{reply:?}");
    Ok(())
}

async fn publish_to_all(cluster: &Cluster, content: &str) {
    cluster
        .node(0)
        .http()
        .eventually_publish(GROUP, "a", content)
        .await;
    for node in cluster.nodes() {
        eventually("the node has the content", AGREED, || serves(node, content)).await;
    }
}

async fn fetches(client: &Client, content: &str) -> Result<()> {
    let query = json!({"dataId": "a", "group": GROUP, "tenant": ""});
    let answer = client.send("ConfigQueryRequest", &query).await?.accepted()?;
    ensure!(answer.body["content"] == content, "{}", answer.body);
    Ok(())
}

/// Listens with a content. True when the response names a change.
async fn listens(client: &Client, content: &str) -> Result<bool> {
    let context = json!({"dataId": "a", "group": GROUP, "tenant": "", "md5": md5_of(content)});
    Ok(client.listen(&[context]).await? != json!([]))
}

#[tokio::test]
async fn a_node_that_is_off_the_lists_serves_no_configurations_over_http() -> Result<()> {
    let cluster = Cluster::builder(3).member_file().start().await;
    publish_to_all(&cluster, "old").await;
    let (dropped, http) = (cluster.node(2), cluster.node(2).http());
    for node in [0, 1] {
        fs::write(cluster.member_file(node), cluster.member_text(&[0, 1]))?;
    }
    eventually("the node knows of its removal", AGREED, || {
        http.unready_for("unlisted")
    })
    .await;
    for path in [&path_of("a"), "/nacos/v3/client/ai/prompt?promptKey=p"] {
        http.call(&format!("GET {path}"))
            .await?
            .refused(503, "ISOLATION")?;
    }
    ensure!(is_told(&http, "a", "old").await.is_err());
    let printed = rollcall(dropped, &["store"]).await?;
    ensure!(printed.code == 0, "{printed:?}");
    let printed = rollcall(dropped, &["status"]).await?;
    ensure!(printed.output.contains("problem: "), "{printed:?}");
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_without_its_leader_refuses_while_it_reaches_a_current_member() -> Result<()> {
    let cluster = Cluster::builder(3).proxied().start().await;
    let first = settled(&cluster, &[0, 1, 2]).await;
    let [leader, cut, third] = [0, 1, 2].map(|n| (first + n) % 3);
    let (node, http) = (cluster.node(cut), cluster.node(cut).http());
    publish_to_all(&cluster, "old").await;
    let staying = node.client().await?;
    let moving = SdkClient::start(cluster.nodes().iter().map(Node::grpc_address).collect(), cut).await;
    cluster.links().set_pair(leader, cut, LinkState::Paused);
    cluster
        .node(leader)
        .http()
        .eventually_publish(GROUP, "a", "new")
        .await;
    eventually("the node refuses", AGREED, || http.unready_for("storeOutdated")).await;

    http.call(&format!("GET {}", path_of("a")))
        .await?
        .refused(503, "OUTDATED")?;
    ensure!(is_told(&http, "a", "old").await.is_err());
    ensure!(node.client().await.is_err());
    fetches(&staying, "old").await?;
    eventually("the client has moved", AGREED, || async {
        ensure!(
            moving
                .server()
                .is_some_and(|server| server != node.grpc_address())
        );
        Ok(())
    })
    .await;
    let (service, instance) = (Service::unique("orders"), Instance::at("10.0.0.1", 80).patient());
    eventually("discovery works", AGREED, || async {
        http.register(&service, &instance).await?.ok()?;
        http.list(&service).await?.expect(&["10.0.0.1:80"])
    })
    .await;
    let printed = rollcall(node, &["store"]).await?;
    ensure!(printed.code == 0, "{printed:?}");
    // DE-13: its backup says that it is old, and replaces none of the leader.
    let printed = rollcall(node, &["backup", "saved"]).await?.ok()?;
    ensure!(printed.contains("the backup has old data"), "{printed}");
    let nightly = node.dir().join("nightly").display().to_string();
    rollcall(cluster.node(leader), &["backup", &nightly])
        .await?
        .ok()?;
    rollcall(node, &["backup", &nightly])
        .await?
        .refused("it has later writes")?;
    ensure!(fs::read_to_string(&nightly)?.contains(r#""content":"new""#));
    let printed = rollcall(node, &["status"]).await?;
    ensure!(printed.output.contains("nodes up"), "{printed:?}");
    for other in [leader, third] {
        serves(cluster.node(other), "new").await?;
    }

    cluster.links().set_pair(third, cut, LinkState::Paused);
    eventually("a node that hears nobody serves", AGREED, || serves(node, "old")).await;
    fetches(&node.client().await?, "old").await?;
    cluster.links().heal();
    eventually("the node has caught up", AGREED, || serves(node, "new")).await;
    node.ready().await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_is_cut_off_takes_no_listener_back_and_tells_it_later() -> Result<()> {
    let cluster = Cluster::builder(3).proxied().start().await;
    let leader = settled(&cluster, &[0, 1, 2]).await;
    let cut = (leader + 1) % 3;
    let (node, writer) = (cluster.node(cut), cluster.node(leader).http());
    for content in ["first", "second"] {
        publish_to_all(&cluster, content).await;
    }
    cluster.links().set_around(cut, LinkState::Paused);
    writer.eventually_publish(GROUP, "a", "third").await;
    ensure!(!is_told(&node.http(), "a", "third").await?);
    ensure!(is_told(&node.http(), "a", "first").await?);
    serves(node, "second").await?;
    let client = node.client().await?;
    ensure!(listens(&client, "first").await?);
    ensure!(!listens(&client, "third").await?);

    // No change follows the second cut, so only the new contact shows that the listener's content is a wrong one.
    cluster.links().heal();
    publish_to_all(&cluster, "fourth").await;
    cluster.links().set_around(cut, LinkState::Paused);
    let stranger = node.client().await?;
    ensure!(!listens(&stranger, "from another environment").await?);
    cluster.links().heal();
    while stranger.next_push(AGREED).await?.kind != "ConfigChangeNotifyRequest" {}
    fetches(&stranger, "fourth").await
}

/// Runs `fault` under steady writes. Meanwhile the `observed` nodes must serve each read and connection, and none may refuse.
async fn refuses_nothing(
    cluster: &Cluster,
    observed: &[usize],
    fault: impl Future<Output = ()>,
) -> Result<()> {
    let write = async |writer: usize| {
        for number in 0..usize::MAX {
            let http = cluster.node(observed[number % observed.len()]).http();
            // A write may fail during an election.
            let _ = http
                .send(http.publication(GROUP, &format!("busy-{writer}"), &number.to_string()))
                .await;
        }
    };
    let read = async {
        loop {
            for node in observed.iter().map(|node| cluster.node(*node)) {
                ensure!(node.http().is_ready().await?, "{} is unready", node.address());
                serves(node, "steady").await?;
                fetches(&node.client().await?, "steady").await?;
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    tokio::select! {
        () = fault => {}
        _ = futures_util::future::join_all((0..4).map(write)) => {}
        refusal = read => return refusal,
    }
    for node in cluster.nodes() {
        ensure!(!node.log().contains(WARNING), "{} has refused", node.address());
    }
    Ok(())
}

/// Restarts each node in turn with `restart`, and then keeps the leader away for longer than a node may lack an entry.
async fn restarts_and_elections_refuse_nothing(
    cluster: &Cluster,
    restart: impl AsyncFn(&Node),
) -> Result<()> {
    publish_to_all(cluster, "steady").await;
    let others = |of: usize| [(of + 1) % 3, (of + 2) % 3];
    for (number, node) in cluster.nodes().iter().enumerate() {
        settled(cluster, &[0, 1, 2]).await;
        refuses_nothing(cluster, &others(number), restart(node)).await?;
    }
    let leader = settled(cluster, &[0, 1, 2]).await;
    let outage = async {
        cluster.node(leader).kill();
        tokio::time::sleep(BEYOND_THE_LIMIT).await;
        cluster.node(leader).start();
        cluster.node(leader).ready().await;
    };
    refuses_nothing(cluster, &others(leader), outage).await
}

async fn restart_gracefully(node: &Node) {
    node.terminate();
    node.wait_exit(AGREED).await;
    node.start();
    node.ready().await;
}

#[cfg(feature = "full")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rolling_restart_and_an_election_refuse_nothing() -> Result<()> {
    restarts_and_elections_refuse_nothing(&Cluster::start(3).await, restart_gracefully).await
}

#[cfg(feature = "full")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_that_trails_under_steady_writes_refuses_nothing() -> Result<()> {
    let cluster = Cluster::builder(5).proxied().start().await;
    let leader = settled(&cluster, &[0, 1, 2, 3, 4]).await;
    publish_to_all(&cluster, "steady").await;
    let [slow, dead, quick] = [1, 2, 3].map(|n| (leader + n) % 5);
    // Beside a dead member, all others keep comparing their positions.
    cluster.node(dead).kill();
    cluster
        .links()
        .set_round_trip(leader, slow, Duration::from_millis(200));
    refuses_nothing(
        &cluster,
        &[leader, slow, quick],
        tokio::time::sleep(BEYOND_THE_LIMIT),
    )
    .await
}
