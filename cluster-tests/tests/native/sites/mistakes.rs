//! What operators are told after ordinary mistakes.

use anyhow::{Result, ensure};
use serde_json::json;

use super::pair::{Pair, url_of};
use super::site::{AT_EAST, Site, quick};

#[tokio::test]
async fn a_dry_run_of_a_drain_names_the_services_that_the_other_site_lacks() -> Result<()> {
    let pair = Pair::start().await?;
    let east = &pair.east;
    east.register("orders", AT_EAST).await?;
    east.register("only-east", AT_EAST).await?;
    let output = east
        .run("rollcall quarantine 10.1.0.1 -n prod --for 4h --dry-run")
        .await?;
    let warnings = Vec::from_iter(
        output
            .lines()
            .filter(|line| line.contains("@west has no usable instance")),
    );
    ensure!(
        warnings.len() == 1 && warnings[0].contains("only-east"),
        "{output}"
    );
    Ok(())
}

#[tokio::test]
async fn a_forgotten_or_misspelled_rule_gets_the_right_source() -> Result<()> {
    const RULE: &str = "rollcall fallbacks set -n prod --to prod@west";
    let pair = Pair::start().await?;
    let east = &pair.east;
    ensure!(!east.run("rollcall sites list").await?.contains(RULE));
    east.run("rollcall fallbacks remove -n prod").await?;
    ensure!(east.run("rollcall sites list").await?.contains(RULE));
    for source in ["west", "west@prod"] {
        let command = format!("rollcall fallbacks set -n prod --to {source}");
        east.shell.fails(&command, 1, "written as prod@west").await?;
    }
    Ok(())
}

#[tokio::test]
async fn commas_separate_urls_too() -> Result<()> {
    let Pair { east, west, link } = Pair::start().await?;
    let urls = [west.url(), url_of(&link)];
    east.run(&format!("rollcall sites set west {} -n prod", urls.join(",")))
        .await?;
    assert_eq!(east.stored().await?[0]["urls"], json!(urls));
    Ok(())
}

#[tokio::test]
async fn a_member_that_asks_for_a_login_is_refused_as_this_cluster() -> Result<()> {
    let east = Site::start(quick(1).with_login()).await?;
    let west = Site::start(quick(1)).await?;
    let body = json!({"urls": [west.url(), east.url()], "namespaces": ["prod"]});
    east.refuses("west", body, "this cluster").await.map(drop)
}
