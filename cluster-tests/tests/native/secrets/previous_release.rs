//! Secrets beside a member of the previous release.

use anyhow::{Result, ensure};
use cluster_tests::wait::try_eventually;
use cluster_tests::{binary, earlier_release};

use super::{PATIENCE, World, key_file, operator_shell, query};

async fn of_previous_release() -> Result<World> {
    World::of_program(&earlier_release::program()?, 2, |builder| builder).await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn each_release_serves_the_secrets_that_the_other_has_encrypted() -> Result<()> {
    let world = of_previous_release().await?;
    let token = world.fill().await?;
    let old = world.cluster.node(1);
    let before = query(world.node(), &token).await?.with_status(200)?.text;
    world.node().replace_program(binary::rollcall(), PATIENCE).await;
    world.cluster.ready().await;
    let all_serve = async |wanted: &str| {
        for node in [world.node(), old] {
            let reply = query(node, &token).await?;
            ensure!(reply.text == wanted, "{reply:?}");
        }
        Ok(())
    };
    try_eventually(PATIENCE, || all_serve(&before)).await?;
    world.cluster.all_vote().await;
    world.set("0123").await?;
    world.publish("a: ${rollcall.secret.db.2}").await?;
    try_eventually(PATIENCE, || all_serve("a: \"0123\"")).await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn an_upgraded_member_without_the_key_leaves_its_clients_to_an_old_one() -> Result<()> {
    let world = of_previous_release().await?;
    world.fill().await?;
    let upgraded = world.cluster.node(1);
    std::fs::write(world.key_path(1), key_file(&[2]))?;
    upgraded.use_program(binary::rollcall());
    upgraded.restart();
    let shell = operator_shell(upgraded)?;
    let reason = format!("leaves its clients to {}", world.node().address());
    shell.shows("rollcall store", &[&reason]).await?;
    shell.fails("rollcall health", 1, "does not serve yet").await?;
    world.restart_with(1, &[1]).await
}
