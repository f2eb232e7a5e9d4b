//! The rotation of the audit log after one that has failed halfway.

use std::fs;

use anyhow::{Context, Result};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, eventually};

#[tokio::test]
async fn a_repeated_rotation_fills_the_free_number_and_deletes_no_archive() -> Result<()> {
    let logs = tempfile::tempdir()?;
    let cluster = Cluster::builder(1)
        .flag("--audit-log", &logs.path().display().to_string())
        .flag("--audit-size", "1MiB")
        .start()
        .await;
    let node = cluster.node(0);
    node.http().eventually_publish("G", "app", "first").await;
    let folder = eventually("the folder of the log", SOON, || async {
        Ok(fs::read_dir(logs.path())?.next().context("no folder")??.path())
    })
    .await;
    node.kill();

    // All archives are shifted, but the full file could not be renamed.
    let archive = |age: u32| folder.join(format!("changes.{age}.jsonl"));
    fs::write(folder.join("changes.jsonl"), "\n".repeat(64 << 10))?;
    for age in 2..=7 {
        fs::write(archive(age), age.to_string())?;
    }
    node.start();
    node.ready().await;
    node.http().eventually_publish("G", "app", "second").await;
    eventually("the rotation", SOON, || async { Ok(archive(1).metadata()?) }).await;
    for age in (2..=7).rev() {
        assert_eq!(fs::read_to_string(archive(age))?, age.to_string());
    }
    Ok(())
}
