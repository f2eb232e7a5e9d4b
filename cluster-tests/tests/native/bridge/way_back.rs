//! What the end of a bridge takes over, and a new bridge after it.

use anyhow::{Result, ensure};
use cluster_tests::Node;
use cluster_tests::client::merged;
use cluster_tests::command_line::rollcall;
use serde_json::{Value, json};

use super::fake_nacos::persistent_row;
use super::{
    all_callers_get, becomes, both_sides, finds, path_of, publish, read, start, try_start, with_login,
    write_persistent,
};

async fn set_threshold(node: &Node, method: &str, service: &str, threshold: f64) -> Result<()> {
    let request = format!("{method} /nacos/v1/ns/service?serviceName={service}&protectThreshold={threshold}");
    node.http().call(&request).await?.ok()
}

async fn settings(node: &Node, service: &str) -> Result<Value> {
    node.http()
        .get_json(&format!("/nacos/v1/ns/service?serviceName={service}"))
        .await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_setting_follows_nacos_unless_it_was_changed_here() -> Result<()> {
    let (nacos, cluster) = both_sides(1).await?;
    let (node, services) = (cluster.node(0), ["follows", "stays"]);
    for service in services {
        // As an import does.
        set_threshold(node, "POST", service, 0.25).await?;
        nacos.data().stored.thresholds.insert(service.into(), 0.25);
    }
    start(node, &nacos).await?;
    finds(node, &[]).await;
    for service in services {
        nacos.data().stored.thresholds.insert(service.into(), 0.75);
    }
    set_threshold(node, "PUT", "stays", 0.5).await?;
    assert_eq!(finds(node, &["settingsDiffer"]).await["findings"][0]["count"], 2);
    let printed = rollcall(node, &["bridge", "finish"]).await?;
    ensure!(
        printed.code == 0 && printed.error.contains("stays differs") && !printed.error.contains("follows"),
        "{printed:?}"
    );
    for (service, threshold) in services.into_iter().zip([0.75, 0.5]) {
        assert_eq!(settings(node, service).await?["protectThreshold"], threshold);
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn the_way_back_undoes_nothing_here() -> Result<()> {
    let (nacos, cluster) = both_sides(1).await?;
    let (node, url) = (cluster.node(0), nacos.url(0));
    for name in ["changed", "removed"] {
        nacos.data().publish(name, "first");
    }
    nacos
        .data()
        .stored
        .persistent
        .insert("database".into(), [1, 2, 3].map(persistent_row).into());
    nacos
        .data()
        .stored
        .checks
        .insert("database".into(), json!({"type": "NONE"}));
    start(node, &nacos).await?;
    rollcall(node, &["bridge", "finish"]).await?.ok()?;

    let is_refused = async |reason: &str| try_start(node, &[&url]).await?.refused(reason);
    node.http()
        .call(&format!("DELETE {}", path_of("removed")))
        .await?
        .with_status(200)?;
    is_refused("configurations that were removed here would come back").await?;
    write_persistent(node, "DELETE", 3, "").await?;
    is_refused("127.0.0.1:3").await?;
    write_persistent(node, "POST", 1, "&weight=9").await?;
    write_persistent(node, "POST", 2, "&enabled=false").await?;
    is_refused("differ from those of Nacos (2 in all)").await?;
    publish(node, "changed", "second").await?.with_status(200)?;
    nacos.data().publish("only-there", "stays");

    let preview = with_login(node, "push", &[&url]).await?.ok()?;
    let counts = ["replace ", "remove "].map(|action| preview.matches(action).count());
    ensure!(
        counts == [3, 2] && nacos.data().content("removed").is_some(),
        "{preview}"
    );
    with_login(node, "push", &[&url, "--apply"]).await?.ok()?;
    finds(node, &["disabledInstances"]).await;
    all_callers_get(node, &nacos, "database", &[(1, 9.0)]).await;
    for (name, content) in [
        ("changed", Some("second")),
        ("removed", None),
        ("only-there", Some("stays")),
    ] {
        let here = read(node, name).await?;
        assert_eq!((here.status == 200).then_some(here.text.as_str()), content);
        assert_eq!(nacos.data().content(name).as_deref(), content);
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_push_leaves_an_override_only_where_nacos_has_one() -> Result<()> {
    let (nacos, cluster) = both_sides(1).await?;
    let node = cluster.node(0);
    nacos
        .data()
        .stored
        .checks
        .insert("database".into(), json!({"type": "NONE"}));
    for port in [1, 2] {
        nacos
            .data()
            .write_persistent("database", port, Some(persistent_row(port)));
    }
    start(node, &nacos).await?;
    rollcall(node, &["bridge", "finish"]).await?.ok()?;
    nacos.data().set("database", 2, json!({"weight": 7.0}));
    for port in [1, 2] {
        write_persistent(node, "POST", port, "&weight=4&metadata=role%3Dprimary").await?;
    }
    let printed = with_login(node, "push", &[&nacos.url(0), "--apply"])
        .await?
        .ok()?;
    all_callers_get(node, &nacos, "database", &[(1, 4.0), (2, 4.0)]).await;

    for port in [1, 2] {
        let row = merged(
            persistent_row(port),
            json!({"weight": 5.0, "metadata": {"role": "replica"}}),
        );
        nacos.data().write_persistent("database", port, Some(row));
    }
    let rows = nacos.data().rows("database");
    ensure!(
        rows.iter().all(|row| row["metadata"]["role"] == "replica"),
        "{rows:?}"
    );
    all_callers_get(node, &nacos, "database", &[(1, 5.0), (2, 4.0)]).await;
    write_persistent(node, "POST", 1, "&weight=6").await?;
    all_callers_get(node, &nacos, "database", &[(1, 6.0), (2, 4.0)]).await;
    let (_, named) = printed.split_once("got an override").unwrap_or_default();
    ensure!(
        named.contains("127.0.0.1:2") && !named.contains("127.0.0.1:1"),
        "{printed}"
    );
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn attributes_that_nacos_3_does_not_return_neither_differ_nor_vanish() -> Result<()> {
    let (nacos, cluster) = both_sides(1).await?;
    let node = cluster.node(0);
    let url = nacos.url(0);
    let request = format!(
        "POST {}&content=first&type=text&use=u&effect=e&schema=s",
        path_of("a")
    );
    node.http().call(&request).await?.with_status(200)?;
    nacos.data().publish("a", "first");
    for (version, differs) in [("2.5.1", true), ("3.0.3", false)] {
        nacos.data().version = version;
        let preview = with_login(node, "push", &[&url]).await?.ok()?;
        ensure!(preview.contains("replace ") == differs, "{version}: {preview}");
    }
    start(node, &nacos).await?;
    nacos.data().publish("a", "second");
    becomes(node, "a", "second").await;
    let here = node
        .http()
        .get_json(&format!("{}&show=all", path_of("a")))
        .await?;
    assert_eq!(
        ["use", "effect", "schema"].map(|name| &here[name]),
        ["u", "e", "s"]
    );
    Ok(())
}
