//! Follows the recipe for production of `docs/operate/sites.md`. `cli::task_pages` runs its transcripts.

use anyhow::{Context, Result};

use super::site::{AT_WEST, Site, quick};
use crate::cli::manual::blocks;

const PAGE: &str = "docs/operate/sites.md";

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
