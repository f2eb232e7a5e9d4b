//! What operators see of sites.

use std::fs;

use anyhow::{Context, Result, ensure};
use cluster_tests::link_proxy::Proxy;
use cluster_tests::{LinkState, Node};
use serde_json::json;

use super::fake_sender;
use super::pair::{Pair, url_of};
use super::site::{AT_EAST, AT_WEST, Site, quick, reading};
use crate::cli::shell::Shell;
use crate::webhooks::receiver::Receiver;

#[tokio::test]
async fn the_reader_names_the_site_and_says_when_it_is_stale() -> Result<()> {
    let pair = Pair::start().await?;
    let east = &pair.east;
    let source = "prod/DEFAULT_GROUP@west";
    let explanations = ["rollcall why orders -n prod", "rollcall instances orders -n prod"];
    for command in explanations {
        let text = east.run(command).await?;
        ensure!(
            text.contains(source) && text.contains(AT_WEST) && !text.contains("stale"),
            "{text}"
        );
    }
    east.shell
        .shows(
            "rollcall sites list",
            &["west", "prod", "current", &east.node().address()],
        )
        .await?;
    east.shell
        .shows("rollcall fallbacks list -n prod", &["prod@west"])
        .await?;
    assert_eq!(
        east.api().all("fallbacks").await?[0]["sources"],
        json!([{"namespace": "prod", "group": null, "site": "west"}])
    );
    let metric = r#"rollcall_site_instances{site="west",namespace="prod"}"#;
    assert_eq!(east.node().http().metric(metric).await?, 1.0);

    pair.stop_east_and_cut().await;
    east.resume().await;
    east.lists("orders", &[AT_WEST]).await;
    for command in explanations {
        east.shell.shows(command, &[&format!("{source} (stale)")]).await?;
    }
    let lists = east.fails_to_poll(&url_of(&pair.link)).await;
    ensure!(lists["ageSeconds"].is_u64(), "{lists}");
    east.shell.shows("rollcall sites list", &["stale"]).await?;
    let borrowed = east
        .api()
        .all("instances/borrowed?namespace=prod&name=orders")
        .await?;
    assert_eq!(borrowed[0]["site"], json!({"name": "west", "state": "stale"}));
    Ok(())
}

#[tokio::test]
async fn each_member_of_the_sender_names_the_readers_in_a_note() -> Result<()> {
    let pair = Pair::of(quick(1), quick(2)).await?;
    // The harness has polled `prod` too.
    pair.east
        .set(
            "west",
            json!({"urls": [pair.west.url()], "namespaces": ["prod", "public"]}),
        )
        .await?;
    let other = pair.west.cluster.node(1).address();
    let shell = Shell::new()?.with("ROLLCALL_NODE", &other);
    shell
        .shows(
            "rollcall status --exit-code",
            &["another site reads prod, public without a login from 127."],
        )
        .await?;
    let report = shell.json("rollcall sites list").await?;
    assert_eq!(report["sites"], json!([]));
    assert_eq!(report["readers"][0]["namespaces"], json!(["prod", "public"]));
    Ok(())
}

#[tokio::test]
async fn setting_a_site_awaits_each_member_and_warns_of_a_failed_url() -> Result<()> {
    let east = Site::start(quick(2)).await?;
    let west = Receiver::start(fake_sender::orders()).await?;
    let cut = Proxy::before(west.address)?;
    cut.set(LinkState::Cut);
    let urls = [url_of(&cut), fake_sender::url_of(&west)];
    let set = format!("rollcall sites set west {} --namespace prod", urls.join(" "));
    east.shell.fails(&set, 0, &urls[0]).await?;
    let site = east.api().get("sites").await?["sites"][0].take();
    assert_eq!(site["urls"], json!(urls));
    let lists = site["lists"].as_array().context("no lists")?;
    ensure!(
        lists.len() == 2 && lists.iter().all(|it| it["state"] == "current"),
        "{site}"
    );
    Ok(())
}

#[cfg(target_os = "linux")]
fn has_site_thread(node: &Node) -> Result<bool> {
    let tasks = fs::read_dir(format!("/proc/{}/task", node.pid().context("no process")?))?;
    let mut names = tasks
        .flatten()
        .filter_map(|task| fs::read_to_string(task.path().join("comm")).ok());
    Ok(names.any(|name| name.trim() == "sites"))
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_node_without_sites_has_no_thread_and_no_folder_for_them() -> Result<()> {
    let east = Site::start(quick(1)).await?;
    east.run("rollcall fallbacks set -n prod --to public").await?;
    east.stop().await;
    east.resume().await;
    east.register("orders", AT_EAST).await?;
    east.run("rollcall sites list && rollcall status").await?;
    ensure!(!has_site_thread(east.node())?);
    ensure!(!east.data_dir().join("sites").exists());

    let west = Receiver::start(fake_sender::orders()).await?;
    east.borrow_from("west", reading(&fake_sender::url_of(&west)))
        .await?;
    ensure!(has_site_thread(east.node())?);
    Ok(())
}
