//! Members with a secret beside those of the previous release.

use anyhow::Result;
use cluster_tests::cluster::SOON;
use cluster_tests::{binary, earlier_release};

use crate::tls::by_default::{SECRET, has_no_clear_text};
use crate::tls::members::{held_back, start, works_together};

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn members_of_both_releases_encrypt_their_traffic() -> Result<()> {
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
            has_no_clear_text(&cluster).await;
        }
        anyhow::Ok(())
    };
    roll(binary::rollcall()).await?;
    roll(&previous).await
}
