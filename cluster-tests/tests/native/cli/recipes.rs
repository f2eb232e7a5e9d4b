//! The recipes of the manual for a node in users' tests. `ecosystem/recipes` runs those for Java.

use std::fs;

use anyhow::{Result, ensure};

use super::manual::blocks;
use super::shell::Shell;

const PAGE: &str = "docs/use/testing.md";

/// A project with the folder of the page, and its recipe in this language.
async fn project(language: &str, file: &str) -> Result<Shell> {
    let shell = Shell::new()?;
    shell.ok(&blocks(PAGE, "sh")?[0]).await?;
    fs::write(shell.home().join(file), &blocks(PAGE, language)?[0])?;
    Ok(shell)
}

#[tokio::test]
async fn the_recipe_for_pytest_serves_a_configuration() -> Result<()> {
    let shell = project("python", "test_orders.py").await?;
    let output = shell
        .ok("PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 no_proxy='*' pytest -q")
        .await?;
    ensure!(output.contains("1 passed"), "{output}");
    Ok(())
}

#[tokio::test]
async fn the_recipe_for_go_serves_a_configuration() -> Result<()> {
    let shell = project("go", "orders_test.go").await?;
    let output = shell.ok("go test -v orders_test.go").await?;
    ensure!(output.contains("--- PASS: TestPool"), "{output}");
    Ok(())
}
