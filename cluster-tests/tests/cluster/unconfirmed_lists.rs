//! A node that is cut off from the majority keeps its lists, and says that they are unconfirmed.

use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::rollcall;
use cluster_tests::http::joined;
use cluster_tests::{Client, Cluster, Instance, LinkState, Node, Service, always, eventually};
use reqwest::Method;

const UNCONFIRMED: &str = "rollcall_lists_unconfirmed";
const JAVA: &str = "Nacos-Java-Client:v1.4.7";
/// The instances whose clients are at node 0, and at node 2.
const FAR: &str = "192.0.2.1:1";
const NEAR: &str = "192.0.2.1:2";
/// Longer than the grace of orphans in these tests.
const BEYOND_THE_GRACE: Duration = Duration::from_secs(4);

/// Three nodes, of which node 2 is cut off. `both` has a client on each side, and `far` only one on the larger side.
struct Cut {
    cluster: Cluster,
    both: Service,
    far: Service,
    _clients: [Client; 2],
}

async fn cut(unconfirmed_limit: &str) -> Result<Cut> {
    let builder = Cluster::builder(3).proxied().flag("--orphan-unreachable", "2s");
    let builder = builder
        .flag("--orphan-gone", "2s")
        .flag("--orphan-slow-extra", "0s");
    let cluster = builder
        .flag("--unconfirmed-limit", unconfirmed_limit)
        .start()
        .await;
    let (both, far) = (Service::unique("both"), Service::unique("far"));
    let (far_client, near_client) = (cluster.node(0).client().await?, cluster.node(2).client().await?);
    for service in [&both, &far] {
        far_client
            .register(service, &Instance::at("192.0.2.1", 1))
            .await?;
    }
    near_client.register(&both, &Instance::at("192.0.2.1", 2)).await?;
    cluster.eventually_listed(&both, &[FAR, NEAR]).await;
    cluster.eventually_listed(&far, &[FAR]).await;
    cluster.links().set_around(2, LinkState::Paused);
    Ok(Cut {
        cluster,
        both,
        far,
        _clients: [far_client, near_client],
    })
}

async fn lists(node: &Node, service: &Service, addresses: &[&str]) {
    eventually("the list", 3 * SOON, || async {
        node.http().list(service).await?.expect(addresses)
    })
    .await;
}

async fn says(node: &Node, arguments: &[&str], text: &str) {
    eventually(text, 3 * SOON, || async {
        let printed = rollcall(node, arguments).await?;
        ensure!(printed.output.contains(text), "{printed:?}");
        Ok(())
    })
    .await;
}

async fn confirms(node: &Node) {
    eventually("the lists are confirmed", 3 * SOON, || async {
        ensure!(node.http().metric(UNCONFIRMED).await? == 0.0);
        Ok(())
    })
    .await;
}

#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread")]
async fn only_the_majority_expires_instances_and_the_other_node_says_so() -> Result<()> {
    let cut = cut("1h").await?;
    let (cluster, node) = (&cut.cluster, cut.cluster.node(2));
    lists(cluster.node(0), &cut.both, &[FAR]).await;
    let http = node.http();
    always("no instance expires", BEYOND_THE_GRACE, || async {
        http.list(&cut.both).await?.expect(&[FAR, NEAR])?;
        http.list(&cut.far).await?.expect(&[FAR])
    })
    .await;
    let new = Service::unique("new");
    // A new client gets the abilities of the node, and may register.
    let newcomer = node.client().await?;
    newcomer.register(&new, &Instance::at("192.0.2.1", 2)).await?;
    http.list(&new).await?.expect(&[NEAR])?;

    let unheard = format!("{}, {}", cluster.node(0).address(), cluster.node(1).address());
    let cause = format!("no data arrive from {unheard}, so it keeps silent instances");
    let problem = format!("has not confirmed the lists of {}", node.address());
    says(node, &["members"], &cause).await;
    says(node, &["why", &cut.far.name], &cause).await;
    says(node, &["why", &cut.far.name], "Its client may be well").await;
    says(node, &["status"], &problem).await;
    ensure!(http.is_ready().await? && http.metric(UNCONFIRMED).await? == 1.0);
    confirms(cluster.node(0)).await;

    cluster.links().heal();
    confirms(node).await;
    cluster.eventually_listed(&cut.both, &[FAR, NEAR]).await;
    cluster.eventually_listed(&new, &[NEAR]).await;
    ensure!(!rollcall(node, &["status"]).await?.output.contains(&problem));
    ensure!(
        !rollcall(node, &["why", &cut.far.name])
            .await?
            .output
            .contains("unconfirmed")
    );
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread")]
async fn after_its_limit_the_node_hides_silent_instances_but_empties_no_list() -> Result<()> {
    let cut = cut("3s").await?;
    let node = cut.cluster.node(2);
    lists(node, &cut.both, &[NEAR]).await;
    says(node, &["members"], "so it hides silent instances").await;
    let http = node.http().with_agent(JAVA);
    let heartbeat = http
        .full_beat(&Service::unique("late"), &Instance::at("192.0.2.1", 3))
        .await?;
    ensure!(heartbeat.code == 10200, "heartbeats are acknowledged again");
    always("the last list stays", BEYOND_THE_GRACE, || async {
        http.list(&cut.far).await?.expect(&[FAR])
    })
    .await;

    cut.cluster.links().heal();
    lists(node, &cut.both, &[FAR, NEAR]).await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread")]
async fn the_node_counts_heartbeats_and_refuses_those_of_clients_that_fail_over() -> Result<()> {
    let cut = cut("1h").await?;
    let node = cut.cluster.node(2);
    says(node, &["members"], "no data arrive from").await;
    let java = node.http().with_agent(JAVA);
    let instance = Instance {
        healthy: false,
        ..Instance::at("192.0.2.1", 3).patient()
    };
    ensure!(java.light_beat(&cut.far, &instance).await?.code == 20404);
    java.register(&cut.far, &instance).await?.ok()?;
    let is_healthy = async || anyhow::Ok(java.list(&cut.far).await?.at(&instance.address())?.healthy);
    ensure!(!is_healthy().await?);

    let params = joined(&cut.far, instance.row_params());
    for client in [&java, &java.with_agent("Nacos-Go-Client:v1.0.1")] {
        let response = client
            .query(Method::PUT, "/nacos/v1/ns/instance/beat", &params)
            .await?;
        response.refused(503, "cut off from most members")?;
    }
    ensure!(is_healthy().await?);
    for client in [node.http(), java.with_agent("Nacos-Python-Client:v1.0.0")] {
        ensure!(client.light_beat(&cut.far, &instance).await?.code == 10200);
    }
    ensure!(java.metric("rollcall_heartbeats_refused_total").await? == 2.0);

    cut.cluster.links().heal();
    confirms(node).await;
    ensure!(java.light_beat(&cut.far, &instance).await?.code == 10200);
    Ok(())
}
