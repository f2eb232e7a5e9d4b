//! The commands of 0.3.0 and of today take turns on one folder, before, during and after an upgrade.

use anyhow::Result;
use cluster_tests::Cluster;
use cluster_tests::binary;
use cluster_tests::earlier_release::EarlierRelease;
use serde_json::json;

use super::{Shell, get, write};
use crate::api::Api;
use crate::cli::shell::PATIENCE;

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_pipeline_of_0_3_0_works_with_each_command_at_each_node() -> Result<()> {
    let former = EarlierRelease::V0_3.program()?.canonicalize()?;
    let cluster = Cluster::builder(2).hold_back(0).hold_back(1).launch();
    for node in cluster.nodes() {
        node.use_program(&former);
        node.start();
    }
    cluster.ready().await;
    cluster.all_vote().await;
    Api::of(cluster.node(0))
        .post("namespace?namespace=7f3a", json!({"name": "stage"}))
        .await?;
    let shell = Shell::new()?.with("ROLLCALL_NODE", &cluster.node(0).address());
    let old = former.display().to_string();
    let mut n_runs = 0;
    let mut take_turns = async |has_source: bool| {
        for node in cluster.nodes() {
            let at = format!("--node {}", node.address());
            shell
                .shows(&format!("rollcall namespaces {at}"), &["7f3a"])
                .await?;
            for [publisher, checker] in [[old.as_str(), "rollcall"], ["rollcall", old.as_str()]] {
                n_runs += 1;
                shell.ok("rm -rf conf").await?;
                write(&shell, "conf/stage/G/a", n_runs.to_string())?;
                write(&shell, &format!("conf/stage/G/only-{n_runs}"), "1")?;
                let apply = format!("{publisher} config apply conf --prune {at}");
                match has_source && publisher == "rollcall" {
                    true => shell.fails(&apply, 0, "belongs to the source shop").await?,
                    false => drop(shell.ok(&apply).await?),
                }
                let drift = format!(
                    "{checker} config export --dir conf {at} >/dev/null && {checker} config apply conf --prune --dry-run --exit-code {at}"
                );
                assert_eq!(shell.ok(&drift).await?, "2 unchanged\n");
                assert_eq!(
                    get(&Api::of(node), "a&namespace=7f3a").await?["content"],
                    n_runs.to_string()
                );
            }
        }
        anyhow::Ok(())
    };
    let named = "rollcall config apply conf --source shop --revision";
    for node in cluster.nodes() {
        take_turns(false).await?;
        shell.fails(&format!("{named} 2"), 1, "older version").await?;
        node.replace_program(binary::rollcall(), PATIENCE).await;
        cluster.ready().await;
        cluster.all_vote().await;
    }
    for node in cluster.nodes() {
        shell
            .shows(&format!("{named} 2 --node {}", node.address()), &["2 unchanged"])
            .await?;
    }
    take_turns(true).await?;
    shell
        .fails(&format!("{named} 1"), 1, "older than revision 2")
        .await
}
