//! Beside a member of 0.3.0, which neither counts nor logs.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::earlier_release::EarlierRelease;
use cluster_tests::{Cluster, binary};

use super::{READ, SUBJECT, lines_with, publish, rollcall, set_level};

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn an_older_member_is_named_as_missing_and_logs_after_its_upgrade() -> Result<()> {
    let cluster = Cluster::builder(2).hold_back(1).launch();
    let new = cluster.node(0);
    let old = cluster.node(1);
    old.use_program(&EarlierRelease::V0_3.program()?);
    old.start();
    cluster.ready().await;
    publish(&cluster).await;
    set_level(&cluster.nodes()[..1], "configurations").await?;
    cluster.equal(SOON).await;
    new.http().with_agent("curl").call(READ).await?;
    let missing = format!("{} runs an older release", old.address());
    for command in ["clients --busiest", "access-log"] {
        let printed = rollcall(new, command).await?;
        ensure!(
            printed.code == 2 && printed.output.contains(SUBJECT) && printed.error.contains(&missing),
            "{printed:?}"
        );
        rollcall(old, command).await?.refused("older release")?;
    }
    old.replace_program(binary::rollcall(), 3 * SOON).await;
    old.ready().await;
    old.http().call(READ).await?;
    lines_with(old, SUBJECT).await;
    Ok(())
}
