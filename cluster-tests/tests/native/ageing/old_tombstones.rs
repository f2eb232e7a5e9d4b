//! The data directory in which `record/tombstones.py` has let 0.2.0 leave its tombstones.

use std::fs::File;
use std::time::SystemTime;

use anyhow::{Result, ensure};
use cluster_tests::recording::{recorded, unpack};
use cluster_tests::wall_clock::WallClock;
use cluster_tests::{Cluster, eventually};

use super::{DAY, PATIENCE, metric_becomes, operator_file, rows_loaded, stop};
use crate::api::Api;

const N_TOMBSTONES: u32 = 10_000;

#[tokio::test]
async fn it_opens_without_loading_them_keeps_its_settings_and_shrinks() -> Result<()> {
    let clock = WallClock::prepare()?;
    let cluster = Cluster::builder(1).clock(0, &clock).hold_back(0).launch();
    let node = cluster.node(0);
    unpack(&recorded("e44712b", "tombstones/data_dir.zip"), node)?;
    // The tombstones are at least a month old, and the node has run until now.
    let file = operator_file(node, ".redb")?;
    clock.set_ahead(30 * 86_400)?;
    File::open(&file)?.set_modified(SystemTime::now() + 30 * DAY)?;
    ensure!(file.metadata()?.len() > 3 << 20);
    let settings = async || {
        let api = Api::of(node);
        let namespaces = api
            .all("namespaces")
            .await?
            .into_iter()
            .map(|it| it["name"].clone());
        anyhow::Ok(Vec::from_iter(namespaces.chain(api.all("overrides").await?)))
    };
    node.start();
    node.ready().await;
    let (n_rows, before) = (rows_loaded(node)?, settings().await?);
    ensure!(n_rows < 10, "{n_rows} rows are loaded");
    // The namespaces `public` and `lasting`, a disabled instance and its quarantine.
    ensure!(before.len() == 4, "{before:?}");
    metric_becomes(node, "rollcall_operator_tombstones_indexed", N_TOMBSTONES).await;
    eventually("the clock settles", PATIENCE, || async {
        clock.skip(DAY / 1_440)?;
        ensure!(node.http().metric("rollcall_operator_tombstones_indexed").await? == 0.0);
        Ok(())
    })
    .await;
    metric_becomes(node, "rollcall_operator_tombstones_deleted_total", N_TOMBSTONES).await;
    eventually("the file shrinks", PATIENCE, || async {
        let size = file.metadata()?.len();
        ensure!(size <= 2 << 20, "{size} bytes");
        Ok(())
    })
    .await;
    stop(node).await;
    node.start();
    node.ready().await;
    assert_eq!((settings().await?, rows_loaded(node)?), (before, n_rows));
    Ok(())
}
