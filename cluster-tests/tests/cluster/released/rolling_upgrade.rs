//! Members of the previous release work beside members of today's program.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{
    Cluster, Instance, SdkClient, Service, Watch, binary, earlier_release, eventually, replicas, skills,
};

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
        skills::release(&http, &data_id, b"data").await?;
        // Each release adds to the manifest that the other has written.
        skills::release(&http, "shared", data_id.as_bytes()).await?;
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
    let shared = "/nacos/v3/admin/ai/skills?skillName=shared";
    let shared = cluster.node(0).http().get_json(shared).await?;
    ensure!(shared["data"]["onlineCnt"] == 3 * (step + 1), "{shared}");
    cluster.equal(SOON).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_cluster_is_upgraded_node_by_node_and_taken_back() -> Result<()> {
    let previous = earlier_release::program()?;
    let cluster = Cluster::builder(3).program(&previous).start().await;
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
    let programs = [binary::rollcall(), &previous].into_iter();
    let steps = programs.flat_map(|program| cluster.nodes().iter().map(move |node| (node, program)));
    for (step, (node, program)) in steps.enumerate() {
        node.replace_program(program, 6 * SOON).await;
        cluster.ready().await;
        all_members_work_together(&cluster, step + 1).await?;
        if step == 2 {
            // Each node has applied other writes with the previous release.
            replicas::found_equal(&cluster).await;
        }
    }
    let seen = watch.seen();
    ensure!(seen.answers > 0 && seen.gaps.is_empty(), "{seen:?}");
    Ok(())
}
