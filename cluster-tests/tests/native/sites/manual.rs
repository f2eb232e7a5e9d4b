//! Follows `docs/operate/sites.md`.

use anyhow::{Context, Result, ensure};
use cluster_tests::ports::Block;

use super::site::{AT_WEST, Site, quick};
use crate::cli::manual::{blocks, run_session};
use crate::cli::shell::Shell;

const PAGE: &str = "docs/operate/sites.md";

#[cfg(feature = "full")]
#[tokio::test]
async fn the_commands_for_two_nodes_on_a_laptop_print_what_the_page_shows() -> Result<()> {
    let block = Block::claim_on("127.0.0.1", 2);
    // The page gives east no port. The other variables shorten the 55 s of a new cluster.
    let shell = Shell::new()?
        .with("ROLLCALL_PORT", &block.place(0).port.to_string())
        .with("ROLLCALL_ORPHAN_GONE", "1s")
        .with("ROLLCALL_ORPHAN_UNREACHABLE", "1s")
        .with("ROLLCALL_ORPHAN_SLOW_EXTRA", "0s");
    let session = blocks(PAGE, "console")?
        .concat()
        .replace("8858", &block.place(1).port.to_string());
    let n_commands = run_session(&shell, &session).await?;
    ensure!(n_commands >= 10, "only {n_commands} commands were found");
    Ok(())
}

#[tokio::test]
async fn the_commands_for_production_connect_two_sites_with_logins() -> Result<()> {
    let east = Site::start(quick(1).with_login()).await?;
    let west = Site::start(quick(1).with_login()).await?;
    west.register("orders", AT_WEST).await?;
    let token_file = west.shell.home().join("west.token");
    let recipe = blocks(PAGE, "sh")?
        .concat()
        .replace("west.token", &token_file.to_string_lossy());
    let (at_west, at_east) = recipe.split_once("# at east").context("no steps for east")?;
    let (before_urls, after_urls) = at_east
        .split_once("https://w1:8848 https://w2:8848")
        .context("the page has other URLs")?;
    west.run(&format!("set -e\n{at_west}")).await?;
    east.run(&format!("set -e\n#{before_urls}{}{after_urls}", west.url()))
        .await?;
    east.lists("orders", &[AT_WEST]).await;
    Ok(())
}
