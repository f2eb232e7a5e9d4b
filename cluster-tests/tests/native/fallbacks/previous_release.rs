//! Fallback rules beside a member of 0.3.0.

use anyhow::Result;
use cluster_tests::earlier_release::EarlierRelease;
use cluster_tests::{Cluster, binary};

use crate::cli::shell::{PATIENCE, Shell};

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_rule_is_refused_until_the_last_member_is_upgraded() -> Result<()> {
    let cluster = Cluster::builder(2).hold_back(1).launch();
    let old = cluster.node(1);
    old.use_program(&EarlierRelease::V0_3.program()?.canonicalize()?);
    old.start();
    cluster.ready().await;
    cluster.all_vote().await;
    let shell = Shell::new()?.with("ROLLCALL_NODE", &cluster.node(0).address());
    let set = "rollcall fallbacks set --to public/SHOP";
    let cause = format!("{} runs an older version", old.address());
    shell.fails(set, 1, &cause).await?;
    shell.fails(&format!("{set} --dry-run"), 1, &cause).await?;
    shell
        .fails(&format!("{set} --node {}", old.address()), 1, "older")
        .await?;
    shell.shows("rollcall verify", &[]).await?;
    old.replace_program(binary::rollcall(), PATIENCE).await;
    shell.shows(set, &["set the rule"]).await?;
    shell
        .shows(
            &format!("rollcall fallbacks list --node {}", old.address()),
            &["public/SHOP"],
        )
        .await
}
