//! A Nacos that loses its data, is set back, fails or refuses the login.

use anyhow::{Result, ensure};
use cluster_tests::command_line::rollcall;
use cluster_tests::{Node, eventually};
use serde_json::Value;

use super::fake_nacos::{Database, FakeNacos, Fault, persistent_row};
use super::{
    PATIENCE, all_callers_get, becomes, both_sides, finds, metric_becomes, publish, read, start,
    weights_here, write_persistent,
};

const STUCK: &str = "rollcall_bridge_stuck_configurations";
const HELD: &str = "rollcall_bridge_held_instances";
const BOTH: [(u64, f64); 2] = [(1, 1.0), (2, 1.0)];

/// Waits until `rollcall status` has exactly this problem, or none.
async fn has_problem(node: &Node, kind: Option<&str>) {
    eventually("the problem", PATIENCE, || async {
        let printed = rollcall(node, &["status", "--exit-code", "--json"]).await?;
        let kinds = ["bridgeFailing", "bridgeIncomplete"];
        let found = kinds.into_iter().find(|kind| printed.output.contains(kind));
        ensure!(
            found == kind && (kind.is_none() || printed.code == 1),
            "{printed:?}"
        );
        Ok(())
    })
    .await;
}

fn fill(nacos: &FakeNacos) {
    let mut data = nacos.data();
    for name in ["a", "b", "c"] {
        data.publish(name, "first");
    }
    data.stored
        .persistent
        .insert("database".into(), [1, 2].map(persistent_row).into());
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_nacos_that_has_lost_its_data_erases_nothing_and_a_push_repairs_it() -> Result<()> {
    let (mut nacos, cluster) = both_sides(1).await?;
    let node = cluster.node(0);
    fill(&nacos);
    let namespaces = [("dev".to_owned(), "Development".to_owned())].into();
    nacos.data().stored.namespaces.clone_from(&namespaces);
    nacos.data().stored.thresholds.insert("database".into(), 0.5);
    start(node, &nacos).await?;
    nacos.restart_with(Database::default()).await?;
    metric_becomes(node, STUCK, 3.0).await;
    metric_becomes(node, HELD, 2.0).await;
    has_problem(node, Some("bridgeIncomplete")).await;

    // The last one stays held when the others return.
    for name in ["a", "b"] {
        nacos.data().publish(name, "first");
    }
    metric_becomes(node, STUCK, 1.0).await;
    let status = finds(node, &["heldRemovals", "settingsDiffer"]).await;
    ensure!(
        status["verdict"] == "no" && status["findings"][0]["count"] == 3,
        "{status}"
    );
    assert_eq!(read(node, "c").await?.text, "first");
    assert_eq!(weights_here(node, "database").await?, BOTH);

    let preview = rollcall(node, &["bridge", "push"]).await?.ok()?;
    ensure!(
        preview.matches("create ").count() == 5 && nacos.data().content("c").is_none(),
        "{preview}"
    );
    rollcall(node, &["bridge", "push", "--apply"]).await?.ok()?;
    assert_eq!(nacos.data().content("c").as_deref(), Some("first"));
    assert_eq!(nacos.data().stored.namespaces, namespaces);
    assert_eq!(nacos.data().stored.thresholds["database"], 0.5);
    all_callers_get(node, &nacos, "database", &BOTH).await;
    finds(node, &[]).await;
    has_problem(node, None).await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_nacos_that_is_set_back_takes_nothing_back_until_an_operator_decides() -> Result<()> {
    let (mut nacos, cluster) = both_sides(1).await?;
    let node = cluster.node(0);
    fill(&nacos);
    start(node, &nacos).await?;
    let backup = nacos.data().stored.clone();
    for name in ["a", "new"] {
        publish(node, name, "second").await?.with_status(200)?;
    }
    let changes_are_held = async || {
        metric_becomes(node, STUCK, 2.0).await;
        finds(node, &["heldRemovals", "heldChanges"]).await;
        for name in ["a", "new"] {
            ensure!(read(node, name).await?.text == "second", "{name}");
        }
        anyhow::Ok(())
    };
    nacos.restart_with(backup.clone()).await?;
    changes_are_held().await?;
    rollcall(node, &["bridge", "push", "--apply"]).await?.ok()?;
    assert_eq!(
        ["a", "new"].map(|name| nacos.data().content(name).unwrap_or_default()),
        ["second"; 2]
    );
    metric_becomes(node, STUCK, 0.0).await;

    nacos.restart_with(backup).await?;
    changes_are_held().await?;
    rollcall(node, &["bridge", "prune"]).await?.ok()?;
    assert_eq!(read(node, "a").await?.text, "first");
    assert_eq!(read(node, "new").await?.status, 404);
    // A rollback by an operator is a change like any other.
    for content in ["second", "first"] {
        nacos.data().publish("a", content);
        becomes(node, "a", content).await;
    }
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn one_persistent_instance_may_go_and_the_next_ones_wait() -> Result<()> {
    let (nacos, cluster) = both_sides(1).await?;
    let node = cluster.node(0);
    fill(&nacos);
    start(node, &nacos).await?;
    nacos.data().write_persistent("database", 2, None);
    all_callers_get(node, &nacos, "database", &BOTH[..1]).await;
    nacos.data().write_persistent("database", 1, None);
    metric_becomes(node, HELD, 1.0).await;
    let pruned = rollcall(node, &["bridge", "prune", "--json"]).await?.ok()?;
    assert_eq!(serde_json::from_str::<Value>(&pruned)?["instances"], 1);
    all_callers_get(node, &nacos, "database", &[]).await;
    Ok(())
}

#[tokio::test]
async fn a_refused_login_is_a_problem_and_is_seldom_repeated() -> Result<()> {
    let (nacos, cluster) = both_sides(1).await?;
    let node = cluster.node(0);
    start(node, &nacos).await?;
    has_problem(node, None).await;
    let before = nacos.data().n_logins;
    nacos.data().refuses_login = true;
    for n in 0..30 {
        assert_eq!(read(node, &format!("unknown-{n}")).await?.status, 503);
    }
    has_problem(node, Some("bridgeFailing")).await;
    let n_logins = nacos.data().n_logins - before;
    ensure!(n_logins <= 8, "{n_logins} logins");
    nacos.data().refuses_login = false;
    has_problem(node, None).await;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_node_of_nacos_that_hangs_stops_no_write() -> Result<()> {
    let (nacos, cluster) = both_sides(1).await?;
    let node = cluster.node(0);
    start(node, &nacos).await?;
    // Whichever node is in use at first, one of these rounds hangs it.
    for (hung, port) in [(0, 1), (1, 2)] {
        nacos.data().fault = Some(Fault::Hung(hung));
        write_persistent(node, "POST", port, "").await?;
        publish(node, "a", &format!("text {port}"))
            .await?
            .with_status(200)?;
    }
    all_callers_get(node, &nacos, "database", &BOTH).await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_backup_has_what_the_bridge_has_brought_and_can_be_restored() -> Result<()> {
    let (nacos, cluster) = both_sides(1).await?;
    let node = cluster.node(0);
    fill(&nacos);
    nacos
        .data()
        .stored
        .namespaces
        .insert("research".into(), "R&D".into());
    start(node, &nacos).await?;
    rollcall(node, &["bridge", "finish"]).await?.ok()?;
    assert_eq!(rollcall(node, &["backup", "saved"]).await?.code, 0);
    let (saved, empty) = (node.dir().join("saved"), both_sides(1).await?.1);
    let printed = rollcall(empty.node(0), &["restore", &saved.to_string_lossy()]).await?;
    ensure!(printed.code == 0, "{printed:?}");
    let namespaces = empty
        .node(0)
        .http()
        .get_json("/nacos/v1/console/namespaces")
        .await?;
    ensure!(namespaces.to_string().contains("R_D"), "{namespaces}");
    Ok(())
}
