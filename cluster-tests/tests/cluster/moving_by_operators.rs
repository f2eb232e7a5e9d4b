//! Operators move clients to other members. Also, a node that ends moves its clients.

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Client, Cluster, Http, Instance, SdkClient, Service, Watch, eventually};
use futures_util::future::try_join_all;
use parking_lot::Mutex;
use reqwest::Method;
use serde_json::Value;

const V2: &str = "/nacos/v2/core/loader";
const V3: &str = "/nacos/v3/admin/core/loader";

async fn get(http: &Http, path: &str, params: &[(&str, &str)]) -> Result<cluster_tests::Reply> {
    let params = params.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned()));
    http.query(Method::GET, &format!("{V2}/{path}"), &params.collect())
        .await
}

/// The addresses to which clients were asked to move.
async fn asked(clients: &[Client]) -> Result<Vec<String>> {
    let mut asked = Vec::new();
    for client in clients {
        for push in client.take_pushes().await {
            if push.kind == "ConnectResetRequest" {
                let body = push.json()?;
                asked.push(format!(
                    "{}:{}",
                    body["serverIp"].as_str().unwrap_or_default(),
                    body["serverPort"].as_str().unwrap_or_default()
                ));
            }
        }
    }
    Ok(asked)
}

/// Waits until `n` clients were asked to move.
async fn eventually_asked(clients: &[Client], n: usize) -> Vec<String> {
    let all = Mutex::new(Vec::new());
    eventually("clients are asked to move", SOON, || async {
        let more = asked(clients).await?;
        let mut all = all.lock();
        all.extend(more);
        ensure!(all.len() == n, "{all:?}");
        Ok(())
    })
    .await;
    all.into_inner()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn operators_see_the_load_and_even_it_out() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let (full, http) = (cluster.node(0), cluster.node(0).http());
    let clients = try_join_all((0..20).map(|_| full.client())).await?;
    let seen = cluster.node(1).http();
    eventually("another member knows the load", SOON, || async {
        let load = get(&seen, "cluster", &[]).await?.json()?;
        ensure!(
            load["total"] == 20 && load["max"] == 20 && load["avg"] == 6,
            "{load}"
        );
        ensure!(load["memberCount"] == 3 && load["completed"] == true, "{load}");
        Ok(())
    })
    .await;
    let current = get(&http, "current", &[]).await?.json()?;
    ensure!(current.as_object().map(|all| all.len()) == Some(20), "{current}");
    let one = &current[clients[3].id()];
    ensure!(one["metaInfo"]["sdkSource"] == true && one["metaInfo"]["appName"] == "cluster-tests");

    // A tenth of the clients moves at a time, to the other two members in turn, whichever member gets the request.
    let reply = get(&seen, "smartReloadCluster", &[]).await?;
    ensure!(reply.status == 200 && reply.text == "Ok", "{reply:?}");
    let others = [cluster.node(1).address(), cluster.node(2).address()];
    let mut moved = eventually_asked(&clients, 2).await;
    moved.sort();
    ensure!(moved == others, "{moved:?} is not {others:?}");
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn in_v3_changes_are_posted_and_answered_in_a_result() -> Result<()> {
    let cluster = Cluster::start(2).await;
    let http = cluster.node(0).http();
    let clients = vec![cluster.node(0).client().await?, cluster.node(0).client().await?];
    let params = |pairs: &[(&str, &str)]| -> Vec<(String, String)> {
        pairs
            .iter()
            .map(|(k, v)| ((*k).to_owned(), (*v).to_owned()))
            .collect()
    };
    let load: Value = http
        .query(Method::GET, &format!("{V3}/cluster"), &params(&[]))
        .await?
        .json()?;
    ensure!(
        load["code"] == 0 && load["data"]["detail"][0]["sdkConCount"] == 2,
        "{load}"
    );
    let path = format!("{V3}/reloadCurrent");
    // Clients are sent only to members.
    let foreign = params(&[("count", "1"), ("redirectAddress", "203.0.113.9:8848")]);
    http.form(Method::POST, &path, &foreign)
        .await?
        .refused(400, "must be the address of a member")?;
    let other = cluster.node(1).address();
    let wish = params(&[("count", "1"), ("redirectAddress", &other)]);
    http.query(Method::GET, &path, &wish).await?.with_status(405)?;
    let reply = http.form(Method::POST, &path, &wish).await?.json()?;
    ensure!(reply["code"] == 0 && reply["data"].is_null(), "{reply}");
    ensure!(eventually_asked(&clients, 1).await == [other]);
    Ok(())
}

/// KF-061: two members have all connections and one has just started. An operator balances them, and no instance is
/// missing from any list.
#[cfg(feature = "full")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn kf_061_connections_even_out_and_no_instance_is_missing_meanwhile() -> Result<()> {
    const CLIENTS: u16 = 60;
    let cluster = Cluster::start(3).await;
    cluster.node(2).restart();
    cluster.ready().await;
    let servers: Vec<_> = cluster.nodes().iter().map(|node| node.grpc_address()).collect();
    let services: Vec<Service> = (0..6).map(|_| Service::unique("evened")).collect();
    let clients = try_join_all((0..CLIENTS).map(|n| {
        let (servers, service) = (servers.clone(), &services[usize::from(n) % 6]);
        async move {
            // Clients connect to the first two members only.
            let client = SdkClient::patient(servers, usize::from(n) % 2).await;
            client
                .register(service, &Instance::at("10.16.0.61", n + 1))
                .await?;
            client.subscribe(service).await?;
            anyhow::Ok(client)
        }
    }))
    .await?;
    cluster_tests::wait::subscriptions_settled().await;
    let live: Vec<(Service, Vec<String>)> = (0..6)
        .map(|at| {
            let ports = (0..CLIENTS).filter(|n| usize::from(*n) % 6 == at);
            let addresses = ports.map(|n| format!("10.16.0.61:{}", n + 1)).collect();
            (services[at].clone(), addresses)
        })
        .collect();
    for (service, addresses) in &live {
        cluster.eventually_listed(service, addresses).await;
    }
    let https: Vec<Http> = cluster.nodes().iter().map(|node| node.http()).collect();
    let watch = Watch::start(https.clone(), live.clone());

    let connections = async || -> Result<Vec<u64>> {
        let states = try_join_all(https.iter().map(Http::state)).await?;
        Ok(states.iter().map(|state| state.connections).collect())
    };
    // With this factor no member keeps more than 21, so none is left with fewer than 18.
    eventually("connections even out", SOON * 3, || async {
        for http in &https {
            get(http, "smartReloadCluster", &[("loaderFactor", "0.04")])
                .await?
                .with_status(200)?;
        }
        let counts = connections().await?;
        ensure!(counts.iter().all(|n| (18..=22).contains(n)), "{counts:?}");
        Ok(())
    })
    .await;

    for (service, addresses) in &live {
        cluster.eventually_listed(service, addresses).await;
    }
    eventually("the watch has enough answers", SOON, || async {
        ensure!(watch.seen().answers > 100);
        Ok(())
    })
    .await;
    let seen = watch.seen();
    ensure!(
        seen.answers > 100 && seen.gaps.is_empty() && seen.failures.is_empty(),
        "{seen:?}"
    );
    for (n, client) in clients.iter().enumerate() {
        let (service, addresses) = &live[n % 6];
        eventually("each subscriber knows all", SOON, || async {
            client.latest(service).context("no list")?.expect(addresses)
        })
        .await;
        let lost = client.lost();
        ensure!(lost.is_empty(), "client {n} got lists without {lost:?}");
    }
    Ok(())
}

/// A member that hangs does not count as dead for some seconds. Still no client is sent to it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_ends_sends_its_clients_to_members_that_answer() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let clients = try_join_all((0..8).map(|_| cluster.node(0).client())).await?;
    cluster.node(1).freeze();
    cluster.node(0).terminate();
    let named = eventually_asked(&clients, clients.len()).await;
    let lives = cluster.node(2).address();
    ensure!(named.iter().all(|address| *address == lives), "{named:?}");
    cluster.node(1).thaw();
    Ok(())
}

/// A request that cannot be followed makes the Java client reconnect twice.
#[cfg(feature = "extended")]
#[tokio::test]
async fn a_single_node_ends_without_asking_its_clients_to_move() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let client = node.client().await?;
    let service = Service::new("stays");
    let instance = Instance::at("10.16.0.1", 80);
    client.register(&service, &instance).await?;
    node.terminate();
    ensure!(node.wait_exit(SOON).await.success());
    assert_eq!(asked(&[client]).await?, [""; 0]);
    node.start();
    node.ready().await;
    node.http().list(&service).await?.expect_only(&instance)
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn no_further_client_is_asked_to_move_once_all_members_stop() -> Result<()> {
    // The first node asks one of its clients every second.
    let cluster = Cluster::builder(2).flag("--drain-time", "40s").start().await;
    let of_first = try_join_all((0..20).map(|_| cluster.node(0).client())).await?;
    let of_last = [cluster.node(1).client().await?];
    cluster.node(0).terminate();
    let n_early = eventually("the first client is asked", SOON, || async {
        let named = asked(&of_first).await?;
        ensure!(!named.is_empty());
        Ok(named.len())
    })
    .await;
    cluster.node(1).terminate();
    for node in cluster.nodes() {
        ensure!(node.wait_exit(6 * SOON).await.success());
    }
    let n_asked = n_early + asked(&of_first).await?.len();
    ensure!(n_asked < of_first.len(), "all were sent to a member that stops");
    assert_eq!(asked(&of_last).await?, [""; 0]);
    Ok(())
}
