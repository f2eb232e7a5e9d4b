//! `initial_configurations`, and the line for scripts that wait for Nacos.

use anyhow::Result;
use cluster_tests::Cluster;
use serde_json::json;

use super::{Shell, applies, get, write, write_many};
use crate::api::Api;

#[cfg(feature = "extended")]
#[tokio::test]
async fn members_serve_the_folder_from_their_first_moment_and_read_it_once() -> Result<()> {
    let shell = Shell::new()?;
    write_many(&shell, 20)?;
    let folder = shell.home().join("conf");
    let builder = Cluster::builder(3).flag("--initial-configurations", &folder.to_string_lossy());
    let cluster = builder.flag("--history-size", "1KiB").start().await;
    for node in cluster.nodes() {
        assert_eq!(Api::of(node).all("configurations").await?.len(), 20);
    }
    let logs: String = cluster.nodes().iter().map(|node| node.log()).collect();
    assert_eq!(
        logs.matches("published the initial configurations").count(),
        1,
        "{logs}"
    );
    assert!(!logs.contains("Nacos started"));
    let (shell, api) = (
        shell.with("ROLLCALL_NODE", &cluster.node(0).address()),
        Api::of(cluster.node(0)),
    );
    assert_eq!(get(&api, "service-00007.yaml").await?["type"], "yaml");

    // An empty store is not a new one.
    cluster.all_vote().await;
    shell
        .ok("mkdir -p only/public/G; echo 1 >only/public/G/a; rollcall config apply only --prune")
        .await?;
    shell.ok("rollcall config remove -g G a").await?;
    cluster.nodes().iter().for_each(|node| node.kill());
    cluster.nodes().iter().for_each(|node| node.start());
    cluster.ready().await;
    cluster.all_vote().await;
    assert!(api.all("configurations").await?.is_empty());
    Ok(())
}

#[tokio::test]
async fn a_bad_folder_ends_the_start_and_the_next_start_publishes_the_mended_one() -> Result<()> {
    let shell = Shell::new()?;
    let node = "rollcall --port 0 --initial-configurations conf";
    shell
        .fails(&format!("{node} --data-dir none"), 64, "give it a directory")
        .await?;
    write(&shell, "conf/public/G/a.yaml", "a: 1\nb: [\n")?;
    let printed = shell.run(node).await?;
    assert!(printed.code == 1 && printed.output.is_empty(), "{printed:?}");
    assert!(
        printed
            .error
            .contains("initial_configurations: conf/public/G/a.yaml: line"),
        "{printed:?}"
    );

    write(&shell, "conf/public/G/a.yaml", "a: 1\n")?;
    let job = shell.start(&format!(
        "env MODE=standalone {node} --nacos-home . --bind 127.0.0.1"
    ))?;
    job.prints("Nacos started successfully in stand alone mode")
        .await?;
    job.prints("grpcPort").await?;
    let output = job.output();
    let line = output
        .lines()
        .find(|line| line.starts_with('{'))
        .unwrap_or_default();
    let port = serde_json::from_str::<serde_json::Value>(line)?["port"].take();
    write(&shell, "conf/public/G/a.yaml", "a: 2\n")?;
    applies(
        &shell,
        &format!("--node 127.0.0.1:{port}"),
        0,
        json!({"a.yaml": "updated"}),
    )
    .await?;
    assert_eq!(job.output().matches("Nacos started").count(), 1);
    Ok(())
}
