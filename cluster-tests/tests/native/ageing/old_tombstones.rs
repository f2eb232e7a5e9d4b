//! A data directory in which 0.4.0 has left 450,000 tombstones, or as many as `AGEING_TOMBSTONES` says.

use anyhow::{Result, ensure};
use cluster_tests::earlier_release::EarlierRelease;
use cluster_tests::wall_clock::WallClock;
use cluster_tests::{Cluster, Instance, Node, Service, binary, eventually};
use reqwest::Method;
use serde_json::json;

use super::{DAY, PATIENCE, chart, metric_becomes, operator_file, rows_loaded, stop, workload};
use crate::api::Api;

/// Gives ever new instances an override, and deregisters them.
async fn leave_tombstones(node: &Node, count: u32) -> Result<()> {
    const BATCH: u32 = 250;
    let (client, http) = (node.client().await?, node.http());
    for first in (0..count).step_by(BATCH as usize) {
        let service = Service::new(format!("application-{}", first / BATCH % 200));
        let pods = Vec::from_iter((first..count.min(first + BATCH)).map(workload::pod));
        client.batch(&service, &pods).await?;
        let query = format!("serviceName={}&metadata=draining%3Dtrue", service.grouped());
        http.call(&format!("PUT /nacos/v1/ns/instance/metadata/batch?{query}"))
            .await?
            .with_status(200)?;
        // An address that is not in the batch deregisters all of it.
        client.deregister(&service, &workload::pod(count)).await?;
    }
    Ok(())
}

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn it_opens_within_the_memory_of_the_chart_keeps_its_settings_and_shrinks() -> Result<()> {
    let (n_tombstones, clock) = (
        workload::size("AGEING_TOMBSTONES", 450_000)?,
        WallClock::prepare()?,
    );
    let cluster = Cluster::builder(1)
        .clock(0, &clock)
        .flag("--busy-after", "0s")
        .hold_back(0)
        .launch();
    let (node, earlier) = (cluster.node(0), EarlierRelease::V0_4.program()?);
    clock.set_ahead(-30 * 86_400)?;
    node.use_program(&earlier);
    node.start();
    node.ready().await;
    leave_tombstones(node, n_tombstones).await?;
    let (api, orders, instance) = (Api::of(node), Service::new("orders"), Instance::at("10.0.0.1", 1));
    api.post("namespace?namespace=lasting", json!({})).await?;
    node.http().create_service(&orders, true).await?;
    node.http().register(&orders, &instance).await?.ok()?;
    for action in ["disable", "quarantine"] {
        api.call(
            Method::PATCH,
            "instances?name=orders&ip=10.0.0.1",
            Some(json!({"action": action})),
        )
        .await?
        .json()?;
    }
    let settings = async || {
        let namespaces = api
            .all("namespaces")
            .await?
            .into_iter()
            .map(|it| it["name"].clone());
        anyhow::Ok(Vec::from_iter(namespaces.chain(api.all("overrides").await?)))
    };
    let before = settings().await?;
    ensure!(before.len() == 4, "{before:?}");
    stop(node).await;

    let file = operator_file(node, ".redb")?;
    let old_size = file.metadata()?.len();
    clock.set_ahead(0)?;
    node.use_program(binary::rollcall());
    node.start();
    node.ready().await;
    let (n_rows, memory_at_start) = (rows_loaded(node)?, node.peak_memory()?);
    ensure!(n_rows < 10, "{n_rows} rows are loaded");
    metric_becomes(node, "rollcall_operator_tombstones_indexed", n_tombstones).await;
    eventually("the clock settles", PATIENCE, || async {
        clock.skip(DAY / 1_440)?;
        ensure!(node.http().metric("rollcall_operator_tombstones_indexed").await? == 0.0);
        Ok(())
    })
    .await;
    metric_becomes(node, "rollcall_operator_tombstones_deleted_total", n_tombstones).await;
    let size = eventually("the file shrinks", PATIENCE, || async {
        let size = file.metadata()?.len();
        ensure!(size <= 2 << 20, "{size} bytes");
        Ok(size)
    })
    .await;
    let memory = node.peak_memory()?;
    println!(
        "{n_tombstones} tombstones: {} MiB of memory at the start, {} MiB at most; the file shrinks from {} to {} KiB",
        memory_at_start >> 20,
        memory >> 20,
        old_size >> 10,
        size >> 10
    );
    ensure!(memory < chart::memory_limit()? / 2);
    for program in [binary::rollcall(), &earlier] {
        node.replace_program(program, PATIENCE).await;
        node.ready().await;
        assert_eq!((&settings().await?, rows_loaded(node)?), (&before, n_rows));
    }
    Ok(())
}
