//! Two sites of which one is upgraded first, and taken back.

use anyhow::Result;
use cluster_tests::{binary, earlier_release};

use super::drains::{DRAIN, LIST_BOTH, UNDO};
use super::site::{ALSO_AT_WEST, AT_EAST, AT_WEST, Site, quick};
use crate::cli::shell::PATIENCE;

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn sites_of_both_releases_read_each_other_and_obey_a_drain() -> Result<()> {
    let previous = earlier_release::program()?;
    let east = Site::start(quick(1).program(&previous)).await?;
    let west = Site::start(quick(1).program(&previous)).await?;
    let replace_west = async |program| {
        west.node().replace_program(program, PATIENCE).await;
        west.cluster.ready().await;
        west.cluster.all_vote().await;
    };
    for (site, address) in [(&east, AT_EAST), (&west, AT_WEST)] {
        site.register("orders", address).await?;
    }
    east.borrow_from("west", west.read_at(&[0])).await?;
    west.borrow_from("east", east.read_at(&[0])).await?;
    east.run(LIST_BOTH).await?;

    replace_west(binary::rollcall()).await;
    west.register("orders", ALSO_AT_WEST).await?;
    east.lists("orders", &[AT_EAST, AT_WEST, ALSO_AT_WEST]).await;
    west.reaches("current").await;
    west.run(DRAIN).await?;
    for site in [&east, &west] {
        site.lists("orders", &[AT_EAST]).await;
    }
    west.run(UNDO).await?;
    east.lists("orders", &[AT_EAST, AT_WEST, ALSO_AT_WEST]).await;

    // Only the lists that today's program has saved give the previous release those of the frozen site.
    east.node().freeze();
    replace_west(&previous).await;
    assert_eq!(west.reaches("stale").await["instances"], 1);
    Ok(())
}
