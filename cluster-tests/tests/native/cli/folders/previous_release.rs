//! The commands of the previous release and of today take turns on one folder, before, during and after an upgrade.

use anyhow::Result;
use cluster_tests::{Cluster, binary, earlier_release};
use serde_json::json;

use super::{Shell, get, write};
use crate::api::Api;
use crate::cli::shell::PATIENCE;

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_pipeline_works_with_each_command_at_each_node() -> Result<()> {
    let previous = earlier_release::program()?;
    let cluster = Cluster::builder(2).program(&previous).start().await;
    cluster.all_vote().await;
    Api::of(cluster.node(0))
        .post("namespace?namespace=7f3a", json!({"name": "stage"}))
        .await?;
    let shell = Shell::new()?.with("ROLLCALL_NODE", &cluster.node(0).address());
    let old = previous.display().to_string();
    let mut n_runs = 0;
    let mut take_turns = async || {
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
                let source = format!("--source shop --revision {n_runs}");
                let apply = format!("{publisher} config apply conf --prune {source} {at}");
                shell.ok(&apply).await?;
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
    for node in cluster.nodes() {
        take_turns().await?;
        node.replace_program(binary::rollcall(), PATIENCE).await;
        cluster.ready().await;
        cluster.all_vote().await;
    }
    take_turns().await?;
    let outdated = "rollcall config apply conf --source shop --revision 1";
    shell.fails(outdated, 1, "older than revision 12").await
}
