//! The steps of the manual that take the secrets out again, so that Nacos can serve the contents.

use anyhow::{Context, Result, ensure};

use super::{SERVED, STORED, VALUE, World};
use crate::bridge::fake_nacos::{FakeNacos, PASSWORD};
use crate::cli::manual::blocks;

#[tokio::test]
async fn nacos_gets_the_values_after_the_steps_of_the_manual() -> Result<()> {
    let world = World::empty(1, |builder| builder).await?;
    let nacos = FakeNacos::start().await?;
    let shell = &world.shell;
    std::fs::write(shell.home().join("password"), PASSWORD)?;
    shell
        .ok(&format!(
            "echo {VALUE} | rollcall secrets set orders.yaml db --value-file -"
        ))
        .await?;
    shell
        .ok(&format!("printf '{STORED}' | rollcall config put orders.yaml -"))
        .await?;
    let push = format!(
        "rollcall bridge push {} --user nacos --password-file password --apply",
        nacos.url(0)
    );
    shell.fails(&push, 1, "Go back to Nacos").await?;
    shell
        .fails(
            "rollcall config export before.zip",
            0,
            "orders.yaml is exported without the values",
        )
        .await?;

    let steps = blocks("docs/use/secrets.md", "sh")?
        .into_iter()
        .find(|block| block.contains("way-back"));
    let steps = steps
        .context("the page lacks the steps")?
        .replace("127.0.0.1:8848", &world.node().address());
    let printed = shell.run(&format!("set -e\n{steps}{push}")).await?;
    ensure!(printed.code == 0, "{printed:?}");
    assert_eq!(nacos.data().content("orders.yaml").as_deref(), Some(SERVED));
    shell.ok("rollcall config export after.zip").await.map(drop)
}
