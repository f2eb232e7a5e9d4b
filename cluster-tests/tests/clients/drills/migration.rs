//! "Move all at once" of the migration guide. A node with another store stands in for Nacos.

use anyhow::Result;

use super::TOKEN_KEYS;
use super::fleet::Fleet;
use super::load_balancer::LoadBalancer;
use super::site::Site;

/// PR-4
#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn status_names_moved_applications_until_the_former_key_is_copied() -> Result<()> {
    // Unlike Nacos, the stand-in dates its tokens. So the user must exist here first.
    let mut site = Site::start(1, "awaits_import = true").await?;
    site.add_user("orders").await?;
    let former = Site::start(1, TOKEN_KEYS).await?;
    let user = former.add_user("orders").await?;
    let mut balancer = LoadBalancer::before(former.cluster.node(0)).await;
    let mut fleet = Fleet::at(&[balancer.address()])?
        .deploy(&former, &[&user])
        .await?;

    site.run("config complete").await?;
    balancer.switch_to(site.cluster.node(0)).await;
    drop(former);
    site.reports("tokenKeyUnknown", "127.0.0.1").await;

    site.configure(TOKEN_KEYS)?;
    site.restart_in_turn().await;
    fleet.works(&site, "with the former key").await;
    Ok(())
}
