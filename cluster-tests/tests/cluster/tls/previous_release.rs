//! Members with a secret beside those of the previous release, which have no TLS by default.

use anyhow::Result;
use cluster_tests::cluster::SOON;
use cluster_tests::{binary, earlier_release};

use crate::tls::by_default::{SECRET, has_no_clear_text};
use crate::tls::members::{held_back, start, works_together};

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn one_rolling_upgrade_encrypts_all_and_the_way_back_stays_open() -> Result<()> {
    let (previous, cluster) = (earlier_release::program()?, held_back(3));
    for node in cluster.nodes() {
        node.use_program(&previous);
        start(node, SECRET)?;
    }
    works_together(&cluster).await?;
    let roll = async |program| {
        for node in cluster.nodes() {
            node.replace_program(program, SOON).await;
            works_together(&cluster).await?;
        }
        anyhow::Ok(())
    };
    roll(binary::rollcall()).await?;
    has_no_clear_text(&cluster).await;
    roll(&previous).await
}
