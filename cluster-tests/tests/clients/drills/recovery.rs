//! The procedures of `recovery.md` that restore a backup.

use anyhow::{Result, ensure};
use cluster_tests::always;
use tokio::time::sleep;

use super::fleet::{Fleet, GRPC_SDKS, is_listed};
use super::site::{Site, shell};
use super::{OPERATOR_DELAY, POLL_INTERVAL, TOKEN_KEYS};

async fn lose_all_disks(site: &mut Site) -> Result<()> {
    site.run("backup saved").await?;
    site.stop_nodes().await;
    for node in site.cluster.nodes() {
        shell(node, "rm -r data").await?;
    }
    restore_into_new_store(site, "restore --enable-webhooks saved").await
}

async fn lose_most_disks(site: &mut Site) -> Result<()> {
    for node in &site.cluster.nodes()[1..] {
        node.kill();
        shell(node, "rm -r data").await?;
    }
    sleep(OPERATOR_DELAY).await;
    site.run("backup saved").await?;
    site.stop_nodes().await;
    shell(site.cluster.node(0), "mv data/store-* .").await?;
    restore_into_new_store(site, "restore --merge --with-credentials --enable-webhooks saved").await
}

async fn restore_into_new_store(site: &mut Site, command: &str) -> Result<()> {
    site.configure("awaits_import = true")?;
    site.start_nodes().await;
    sleep(OPERATOR_DELAY).await;
    println!("{}", site.run(command).await?);
    site.run("config complete").await.map(drop)
}

async fn all_survive(settings: &str, procedure: impl AsyncFn(&mut Site) -> Result<()>) -> Result<()> {
    let mut site = Site::start(3, settings).await?;
    let user = site.add_user("orders").await?;
    let token = site.add_machine_token("robot").await?;
    let mut fleet = Fleet::start(&site, &[&user, &token]).await?;
    procedure(&mut site).await?;
    fleet.works(&site, "after the restore").await;
    site.has_no_problems().await;
    Ok(())
}

/// AC-1, AC-2
#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn applications_survive_the_loss_of_all_disks() -> Result<()> {
    all_survive("", lose_all_disks).await
}

/// PR-2, PR-3
#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn applications_survive_the_loss_of_most_disks() -> Result<()> {
    all_survive(TOKEN_KEYS, lose_most_disks).await
}

/// AC-5
#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn a_merge_interrupts_no_application() -> Result<()> {
    let site = Site::start(1, "").await?;
    let user = site.add_user("orders").await?;
    let token = site.add_machine_token("robot").await?;
    let mut fleet = Fleet::start(&site, &[&user, &token]).await?;
    site.run("backup saved").await?;
    site.run("restore --merge saved").await?;
    let node = site.cluster.node(0).operator();
    always("machine tokens keep their instances", POLL_INTERVAL, || async {
        for sdk in GRPC_SDKS {
            ensure!(
                is_listed(&node, &format!("{sdk}-robot")).await?,
                "{sdk} is not listed"
            );
        }
        Ok(())
    })
    .await;
    fleet.works(&site, "after the merge").await;
    Ok(())
}
