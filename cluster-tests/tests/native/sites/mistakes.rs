//! What operators are told after ordinary mistakes.

use std::fs;

use anyhow::{Context, Result, ensure};
use cluster_tests::authority::Authority;
use cluster_tests::client::merged;
use serde_json::json;

use super::pair::{Pair, url_of};
use super::site::{AT_EAST, Site, quick};

#[tokio::test]
async fn a_dry_run_of_a_quarantine_names_the_services_that_the_other_site_lacks() -> Result<()> {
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

#[tokio::test]
async fn commands_at_the_sender_name_its_readers() -> Result<()> {
    let pair = Pair::start().await?;
    for command in [
        "subscribers orders",
        "why orders",
        "quarantine orders 10.2.0.1:80 --dry-run",
    ] {
        let output = pair.west.run(&format!("rollcall {command} -n prod")).await?;
        ensure!(output.contains("prod is read by another site (127."), "{output}");
    }
    Ok(())
}

#[tokio::test]
async fn only_the_certificates_of_a_ca_file_are_stored_and_a_wrong_file_or_path_is_named() -> Result<()> {
    let pair = Pair::start().await?;
    let Pair { east, west, .. } = &pair;
    let authority = Authority::new()?;
    let key = fs::read_to_string(authority.issue("west", &["127.0.0.1".parse()?])?.key)?;
    let certificate = fs::read_to_string(authority.file())?;
    let both = format!("{key}{certificate}{key}");
    east.set("west", merged(west.read_at(&[0]), json!({"ca": both})))
        .await?;
    for (pem, is_stored) in [(certificate, true), (key, false)] {
        let line = pem.lines().nth(2).context("a short PEM text")?;
        let search = format!("grep -rqF '{line}' {}", east.data_dir().display());
        assert_eq!(east.shell.run(&search).await?.code == 0, is_stored);
    }

    let set = format!("rollcall sites set west -n prod {}", west.url());
    fs::write(
        east.shell.home().join("ca.cer"),
        [0x30, 0x82, 0x01, 0xa0, 0x00, 0xff],
    )?;
    east.shell
        .fails(&format!("{set} --ca-file ca.cer"), 64, "converts DER")
        .await?;
    east.shell
        .fails(&format!("{set}/rollcall/v1"), 1, "the path of the URL")
        .await
}

#[tokio::test]
async fn a_restore_of_the_other_sites_backup_warns_of_its_rules() -> Result<()> {
    let pair = Pair::start().await?;
    pair.east.run("rollcall backup saved").await?;
    let restore = format!(
        "rollcall restore --merge {}/saved",
        pair.east.shell.home().display()
    );
    pair.west
        .shell
        .shows(&restore, &["warning: no site provides prod@west"])
        .await
}
