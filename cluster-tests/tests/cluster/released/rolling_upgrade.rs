//! Members of earlier releases work beside members of today's program.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::earlier_release::{EarlierRelease, program_of};
use cluster_tests::{Cluster, Instance, SdkClient, Service, Watch, binary, eventually, replicas};
use reqwest::Method;
use serde_json::{Value, json};

/// Writes of each kind at each node arrive at all nodes, and so do removals.
async fn all_members_work_together(cluster: &Cluster, step: usize) -> Result<()> {
    cluster.all_vote().await;
    for (index, node) in cluster.nodes().iter().enumerate() {
        let (http, client) = (node.http(), node.client().await?);
        let (service, data_id) = (Service::unique("mixed"), format!("step-{step}-{index}"));
        let (beating, connected) = (
            Instance::at("10.0.0.1", 80).patient(),
            Instance::at("10.0.0.2", 80),
        );
        http.register(&service, &beating).await?.ok()?;
        client.register(&service, &connected).await?;
        cluster
            .eventually_listed(&service, &["10.0.0.1:80", "10.0.0.2:80"])
            .await;
        client.deregister(&service, &connected).await?;
        cluster.eventually_listed(&service, &["10.0.0.1:80"]).await;
        http.eventually_publish("G", &data_id, "content").await;
    }
    for node in cluster.nodes() {
        let path = "/nacos/v1/cs/configs?search=blur&dataId=&group=G&pageNo=1&pageSize=1";
        eventually("all configurations", SOON, || async {
            let page = node.http().get_json(path).await?;
            ensure!(page["totalCount"] == 3 * (step + 1), "{page}");
            Ok(())
        })
        .await;
    }
    cluster.equal(SOON).await;
    Ok(())
}

/// Writes with a base version and a note are refused until all members are new. Afterwards all members have the same
/// configuration and history, also those that are taken back. The first three steps upgrade a node each.
async fn edits_wait_for_all_members(cluster: &Cluster, step: usize) -> Result<()> {
    const PATH: &str = "/rollcall/v1/configuration?group=EDITED&name=a";
    let edit = async |node: usize, base: &Value| {
        let body = json!({"content": format!("after {base}"), "baseVersion": base, "note": "why"});
        let http = cluster.node(node).http();
        http.send(http.request(Method::PUT, PATH).json(&body)).await
    };
    match step {
        0 | 1 => edit(0, &json!("0"))
            .await?
            .refused(503, &cluster.node(2).address())?,
        2 => {
            let created = edit(0, &json!("0")).await?.json()?;
            edit(1, &created["version"]).await?.json()?;
        }
        3 | 4 => {
            let present = cluster.node(2).http().get_json(PATH).await?;
            ensure!(present["note"] == "why", "{present}");
            edit(2, &present["version"])
                .await?
                .refused(503, &cluster.node(0).address())?;
        }
        _ => {}
    }
    if step < 2 {
        return Ok(());
    }
    let history = "/nacos/v1/cs/history?search=accurate&group=EDITED&dataId=a";
    eventually("the same history at all members", SOON, || async {
        let first = cluster.node(0).http().get_json(history).await?;
        for node in cluster.nodes() {
            let own = node.http().get_json(history).await?;
            ensure!(own["totalCount"] == 2 && own == first, "{own} beside {first}");
        }
        Ok(())
    })
    .await;
    Ok(())
}

/// Nodes 0 and 1 are upgraded. They tell each other the cause of a removal, and node 2 tells none.
async fn causes_reach_upgraded_members(cluster: &Cluster) -> Result<()> {
    for (index, cause) in [(1, "connectionClosed"), (2, "unknown")] {
        let (service, client) = (Service::unique("cause"), cluster.node(index).client().await?);
        client.register(&service, &Instance::at("10.0.0.3", 80)).await?;
        drop(client);
        let path = format!("/rollcall/v1/why?name={}", service.name);
        eventually("the cause", SOON, || async {
            let why = cluster.node(0).http().get_json(&path).await?;
            ensure!(
                why["items"][0]["state"] == "gone" && why["items"][0]["cause"] == cause,
                "{why}"
            );
            ensure!(why["missing"][0]["reason"] == "older", "{why}");
            Ok(())
        })
        .await;
    }
    let downs = cluster
        .node(0)
        .http()
        .get_json("/rollcall/v1/events?ip=10.0.0.7&kind=down")
        .await?;
    ensure!(downs["items"] == json!([]), "{downs}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_cluster_is_upgraded_node_by_node_and_taken_back() -> Result<()> {
    upgrade_and_take_back(EarlierRelease::Former.program()?).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_cluster_of_the_previous_release_is_upgraded_and_taken_back() -> Result<()> {
    upgrade_and_take_back(EarlierRelease::Previous.program()?).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_cluster_of_0_2_is_upgraded_and_taken_back() -> Result<()> {
    upgrade_and_take_back(EarlierRelease::Last.program()?).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_cluster_of_0_3_is_upgraded_and_taken_back() -> Result<()> {
    upgrade_and_take_back(EarlierRelease::V0_3.program()?).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_cluster_of_0_4_is_upgraded_and_taken_back() -> Result<()> {
    upgrade_and_take_back(EarlierRelease::V0_4.program()?).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_cluster_of_0_5_is_upgraded_and_taken_back() -> Result<()> {
    upgrade_and_take_back(EarlierRelease::V0_5.program()?).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_cluster_of_0_6_is_upgraded_and_taken_back() -> Result<()> {
    upgrade_and_take_back(program_of("0_6")?).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_cluster_of_0_7_is_upgraded_and_taken_back() -> Result<()> {
    upgrade_and_take_back(program_of("0_7")?).await
}

/// The oldest release knows neither edits nor causes.
async fn upgrade_and_take_back(former: std::path::PathBuf) -> Result<()> {
    let is_oldest = EarlierRelease::Former
        .program()
        .is_ok_and(|oldest| oldest == former);
    let cluster = Cluster::builder(3)
        .hold_back(0)
        .hold_back(1)
        .hold_back(2)
        .launch();
    for node in cluster.nodes() {
        node.use_program(&former);
        node.start();
    }
    cluster.ready().await;
    let orders = Service::unique("orders");
    let provider = SdkClient::start(
        cluster.nodes().iter().map(|node| node.grpc_address()).collect(),
        0,
    )
    .await;
    provider.register(&orders, &Instance::at("10.0.0.7", 80)).await?;
    cluster.eventually_listed(&orders, &["10.0.0.7:80"]).await;
    let readers = cluster.nodes().iter().map(|node| node.http()).collect();
    let watch = Watch::start(readers, vec![(orders, vec!["10.0.0.7:80".to_owned()])]);

    all_members_work_together(&cluster, 0).await?;
    let programs = [binary::rollcall(), &former].into_iter();
    let steps = programs.flat_map(|program| cluster.nodes().iter().map(move |node| (node, program)));
    for (step, (node, program)) in steps.enumerate() {
        node.replace_program(program, 6 * SOON).await;
        cluster.ready().await;
        all_members_work_together(&cluster, step + 1).await?;
        if step == 2 {
            // Each node has applied other writes with the earlier release.
            replicas::found_equal(&cluster).await;
        }
        if is_oldest {
            edits_wait_for_all_members(&cluster, step).await?;
        }
        if is_oldest && step == 1 {
            causes_reach_upgraded_members(&cluster).await?;
        }
    }
    let seen = watch.seen();
    ensure!(seen.answers > 0 && seen.gaps.is_empty(), "{seen:?}");
    Ok(())
}
