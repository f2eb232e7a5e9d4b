//! Persistent instances: they are in the replicated store, and stay listed until a client deregisters them.

use std::time::{Duration, Instant as Clock};

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::speed::ensure_within;
use cluster_tests::{Cluster, Http, Instance, LinkState, Reply, Service, SharedCluster, eventually};
use reqwest::Method;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

static CLUSTER: SharedCluster = SharedCluster::while_used(3);

/// Time in which nodes find out that an instance has become healthy or unhealthy.
const JUDGED: Duration = Duration::from_mins(1);

/// Registers (`POST`) or deregisters (`DELETE`) a persistent instance.
async fn send(http: &Http, method: Method, service: &Service, instance: &Instance) -> Result<Reply> {
    let mut params = service.to_params();
    params.extend(instance.to_params());
    params.retain(|(name, _)| name != "ephemeral");
    params.push(("ephemeral".into(), "false".into()));
    http.query(method, "/nacos/v1/ns/instance", &params).await
}

/// Waits until the store takes writes, and registers an instance.
async fn register(http: &Http, service: &Service, instance: &Instance) {
    eventually("the store takes a write", JUDGED, || async {
        send(http, Method::POST, service, instance).await?.ok()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_instance_outlives_its_client_until_somebody_deregisters_it() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let service = Service::unique("stays");
    let subscriber = cluster.node(2).client().await?;
    subscriber.subscribe(&service, "").await?;
    let (over_http, over_grpc) = (Instance::at("10.40.0.1", 80), Instance::at("10.40.0.2", 80));
    let http = cluster.node(0).http();
    register(&http, &service, &over_http).await;
    ensure!(
        http.list(&service).await?.hosts.len() == 1,
        "the node that was asked does not show the instance"
    );
    let client = cluster.node(1).client().await?;
    let more = json!({"type": "registerInstance", "instance": over_grpc.to_json()});
    client
        .send_on("PersistentInstanceRequest", &service, more)
        .await?
        .accepted()?;
    drop(client);
    let addresses = ["10.40.0.1:80", "10.40.0.2:80"];
    cluster.eventually_listed(&service, &addresses).await;
    eventually("the subscriber hears of both", SOON, || async {
        let list = subscriber.next_push(SOON).await?.list()?;
        ensure!(list.hosts.len() == 2, "{list:?}");
        Ok(())
    })
    .await;
    // A request for an ephemeral instance does not remove it.
    http.deregister(&service, &over_http).await?.ok()?;
    cluster.eventually_listed(&service, &addresses).await;
    for instance in [&over_http, &over_grpc] {
        send(&cluster.node(2).http(), Method::DELETE, &service, instance)
            .await?
            .ok()?;
    }
    cluster.eventually_listed(&service, &[] as &[&str]).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_instance_that_is_registered_again_moves_to_its_new_cluster() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let service = Service::unique("moves");
    let mut instance = Instance::at("10.40.0.3", 80);
    register(&cluster.node(0).http(), &service, &instance).await;
    instance.cluster = "other".into();
    register(&cluster.node(1).http(), &service, &instance).await;
    eventually("one row is left, in the other cluster", SOON, || async {
        for node in cluster.nodes() {
            let list = node.http().list(&service).await?;
            ensure!(
                list.hosts.len() == 1 && list.hosts[0].cluster == "other",
                "{list:?}"
            );
        }
        Ok(())
    })
    .await;
    Ok(())
}

/// KF-087.
#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn health_follows_the_port_of_the_instance_and_stays_when_its_judge_dies() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let service = cluster.service_owned_by(0, "probed").await?;
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?;
    register(
        &cluster.node(1).http(),
        &service,
        &Instance::at("127.0.0.1", address.port()),
    )
    .await;
    let becomes = async |is_healthy: bool, nodes: &[usize]| {
        eventually("all nodes know its health", JUDGED, || async {
            for n in nodes {
                let list = cluster.node(*n).http().list(&service).await?;
                ensure!(
                    list.hosts.len() == 1 && list.hosts[0].healthy == is_healthy,
                    "{list:?}"
                );
            }
            Ok(())
        })
        .await;
    };
    becomes(true, &[0, 1, 2]).await;
    drop(listener);
    becomes(false, &[0, 1, 2]).await;

    let others = [1, 2];
    cluster.node(0).kill();
    let (http, end) = (cluster.node(1).http(), Clock::now() + Duration::from_secs(8));
    while Clock::now() < end {
        let list = http.list(&service).await?;
        ensure!(!list.hosts[0].healthy, "healthy again, although nobody listens");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    let _listener = TcpListener::bind(address).await?;
    becomes(true, &others).await;
    Ok(())
}

/// KF-086.
#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_list_is_short_after_all_nodes_were_killed() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let service = Service::unique("kept");
    for n in 0..20 {
        register(
            &cluster.node(n % 3).http(),
            &service,
            &Instance::at("10.40.1.1", 1 + n as u16),
        )
        .await;
    }
    for node in cluster.nodes() {
        node.kill();
    }
    for node in cluster.nodes() {
        node.start();
    }
    eventually("all nodes serve, and each list is whole", JUDGED, || async {
        let mut n_whole = 0;
        for node in cluster.nodes() {
            let Ok(reply) = node.http().list_reply(&service, &[]).await else {
                continue;
            };
            if reply.status == 200 {
                let hosts = reply.json()?["hosts"].as_array().map_or(0, Vec::len);
                assert_eq!(hosts, 20, "a short list of {}", node.address());
                n_whole += 1;
            }
        }
        ensure!(n_whole == 3, "{n_whole} nodes serve");
        Ok(())
    })
    .await;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_an_empty_disk_serves_no_list_without_persistent_instances() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let (service, instance) = (Service::unique("complete"), Instance::at("10.40.0.9", 80));
    register(&cluster.node(0).http(), &service, &instance).await;
    cluster.all_vote().await;
    let node = cluster.node(2);
    for _ in 0..3 {
        node.kill();
        std::fs::remove_dir_all(node.dir().join("data"))?;
        node.start();
        node.ready().await;
        node.http().list(&service).await?.expect(&["10.40.0.9:80"])?;
        cluster.ready().await;
        cluster.all_vote().await;
    }
    Ok(())
}

/// KF-088.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_majority_only_changes_of_persistent_instances_fail_in_time() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let (stored, other) = (Service::unique("stored"), Service::unique("other"));
    let http = cluster.node(0).http();
    register(&http, &stored, &Instance::at("10.40.2.1", 1)).await;
    cluster.all_vote().await;
    cluster.node(1).kill();
    cluster.node(2).kill();
    for method in [Method::POST, Method::DELETE] {
        let asked = Clock::now();
        send(&http, method, &stored, &Instance::at("10.40.2.1", 2))
            .await?
            .refused(500, "did not find the Leader node")?;
        ensure_within("the refusal", asked.elapsed(), Duration::from_secs(4))?;
    }
    http.register(&other, &Instance::at("10.40.2.2", 1)).await?.ok()?;
    ensure!(http.list(&other).await?.hosts.len() == 1);
    ensure!(http.list(&stored).await?.hosts.len() == 1);
    cluster.node(1).start();
    register(&http, &stored, &Instance::at("10.40.2.1", 2)).await;
    ensure!(http.list(&stored).await?.hosts.len() == 2);
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn both_kinds_from_two_sides_of_a_cut_stay_and_the_younger_one_gets_no_more() -> Result<()> {
    let cluster = Cluster::builder(3).proxied().start().await;
    let (service, at) = (Service::unique("mixed"), |port| Instance::at("10.40.3.1", port));
    let (http, client) = (cluster.node(0).http(), cluster.node(2).client().await?);
    for node in cluster.nodes() {
        register(&node.http(), &Service::unique("first"), &at(1)).await;
    }
    cluster.all_vote().await;
    cluster.links().set_around(2, LinkState::Paused);
    register(&http, &service, &at(1)).await;
    client.register(&service, &at(2)).await?;
    cluster.links().heal();
    cluster
        .eventually_listed(&service, &["10.40.3.1:1", "10.40.3.1:2"])
        .await;
    for node in cluster.nodes() {
        ensure!(node.http().metric("rollcall_mixed_service").await? == 1.0);
        node.http()
            .register(&service, &at(3))
            .await?
            .refused(400, "is persistent service")?;
    }
    register(&cluster.node(2).http(), &service, &at(4)).await;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn health_follows_the_status_that_an_instance_answers() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let (service, http) = (Service::unique("status"), cluster.node(0).http());
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    register(
        &http,
        &service,
        &Instance::at("127.0.0.1", listener.local_addr()?.port()),
    )
    .await;
    let mut params = service.to_params();
    for (name, value) in [
        ("clusterName", "DEFAULT"),
        ("checkPort", "80"),
        ("useInstancePort4Check", "true"),
        ("healthChecker", r#"{"type":"HTTP","path":"/up"}"#),
    ] {
        params.push((name.into(), value.into()));
    }
    http.query(Method::PUT, "/nacos/v1/ns/cluster", &params)
        .await?
        .ok()?;
    let instances = format!("/rollcall/v1/instances?name={}", service.name);
    for status in [404, 200] {
        let answer = format!("HTTP/1.1 {status} x\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
        let serve = async {
            while let Ok((mut socket, _)) = listener.accept().await {
                let _ = socket.read(&mut [0; 1_024]).await;
                let _ = socket.write_all(answer.as_bytes()).await;
            }
        };
        let judged = eventually("all nodes know its health", JUDGED, || async {
            for node in cluster.nodes() {
                let (http, is_healthy) = (node.http(), status == 200);
                let found = http.get_json(&instances).await?;
                ensure!(
                    found["total"] == 1 && found["items"][0]["healthy"] == is_healthy,
                    "{found}"
                );
                // The settings of a cluster bring the protection threshold 0, so clients still get the only instance.
                let list = http.list(&service).await?;
                ensure!(
                    list.hosts.len() == 1 && list.json["reachProtectionThreshold"] == !is_healthy,
                    "{list:?}"
                );
            }
            Ok(())
        });
        tokio::select! {
            () = serve => anyhow::bail!("the instance takes no connections"),
            () = judged => {}
        }
    }
    Ok(())
}
