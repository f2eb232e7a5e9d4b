//! Today's program serves the secrets and reviews that `record/guarded.py` has put in.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::ClusterBuilder;
use cluster_tests::command_line::rollcall_with;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::wall_clock::WallClock;
use cluster_tests::{Cluster, Http, Node};
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::released::stored_data::{expect, is_since, unpacked};
use crate::released::{WITH_LEVEL_7, WITH_SECRETS, level_7, recorded, since};

const BACKUP: &str = "guarded/backup.jsonl";

/// Proposals expire, so the node runs a minute after the recording.
fn settings(release: &str) -> Result<ClusterBuilder> {
    settings_after(&recorded(release, "guarded"), 60, 1)
}

/// A clock that stands so many seconds after the backup in `folder` was saved.
pub(super) fn clock_after(folder: &Path, seconds: i64) -> Result<WallClock> {
    let backup = fs::read_to_string(folder.join("backup.jsonl"))?;
    let head: Value = serde_json::from_str(backup.lines().next().context("no line")?)?;
    let saved: Timestamp = head["time"].as_str().context("no time")?.parse()?;
    let clock = WallClock::prepare()?;
    clock.set_ahead(saved.as_second() + seconds - Timestamp::now().as_second())?;
    Ok(clock)
}

/// Settings with the keys in `folder`, for nodes that run so many seconds after the backup there was saved.
pub(super) fn settings_after(folder: &Path, seconds: i64, n_nodes: usize) -> Result<ClusterBuilder> {
    let clock = clock_after(folder, seconds)?;
    let nodes = (0..n_nodes).fold(Cluster::builder(n_nodes), |nodes, node| nodes.clock(node, &clock));
    Ok(nodes
        .flag("--auth", "on")
        .flag("--encryption-keys-file", &folder.join("keys").to_string_lossy()))
}

fn application(node: &Node, release: &str) -> Result<Http> {
    let token = fs::read_to_string(recorded(release, "guarded/machine.token"))?;
    Ok(node.http().with_token(token.trim()))
}

async fn has_secrets(node: &Node, release: &str) -> Result<()> {
    const READ: &str = "GET /nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId=orders";
    // The first one is destroyed.
    let mut versions = vec![json!({"version": 2, "secret": "db", "state": "usable", "class": "verbatim"})];
    if is_since(WITH_LEVEL_7, release) {
        versions.extend(level_7::secret_versions());
    }
    expect(
        &node.operator(),
        "/rollcall/v1/secrets",
        json!({"items": versions}),
    )
    .await;
    let read = application(node, release)?.call(READ).await?;
    ensure!(read.text == "password: hunter2", "{read:?}");
    node.operator().call(READ).await?.with_status(403)?;
    Ok(())
}

/// The rule, the open proposal and the rollout each have the whole plan.
async fn has_plans(node: &Node) {
    let plan = json!({"steps": ["1", "50%"], "wait": "1h", "timed": true, "services": ["dev##SHOP@@orders"]});
    for (path, wanted) in [
        (
            "rules",
            json!({"items": [{"review": true, "enforcePlan": true, "rollout": plan}]}),
        ),
        (
            "proposals",
            json!({"items": [{"name": "open", "author": "author", "plan": plan}]}),
        ),
        ("rollout?group=RULED&name=approved", json!({"plan": plan})),
        (
            "rollout/content?group=RULED&name=approved",
            json!({"content": "approved: 1"}),
        ),
    ] {
        expect(&node.operator(), &format!("/rollcall/v1/{path}"), wanted).await;
    }
}

#[tokio::test]
async fn each_data_dir_keeps_its_secrets_plans_and_closed_proposals() -> Result<()> {
    for release in since(WITH_SECRETS) {
        let cluster = unpacked(&recorded(release, "guarded/data_dir.zip"), settings(release)?).await?;
        let node = cluster.node(0);
        has_plans(node).await;
        has_secrets(node, release).await?;
        if is_since(WITH_LEVEL_7, release) {
            level_7::has_state(node, &application(node, release)?).await?;
            level_7::has_logs(node).await?;
        }
        let proposals = json!({"items": [
            {"name": "open", "closed": null},
            {"name": "rejected", "closed": {"outcome": "rejected", "by": "nacos", "remark": "不行"}},
            {"name": "approved", "closed": {"outcome": "approved", "by": "nacos"}},
        ]});
        expect(
            &node.operator(),
            "/rollcall/v1/proposals?includeClosed=true",
            proposals,
        )
        .await;
    }
    Ok(())
}

#[tokio::test]
async fn each_backup_brings_back_its_secrets_and_plans() -> Result<()> {
    for release in since(WITH_SECRETS) {
        let cluster = settings(release)?.start().await;
        let node = cluster.node(0);
        let backup = recorded(release, BACKUP);
        rollcall_with(node, TOKEN_FILE, &["restore", &backup.to_string_lossy()])
            .await?
            .ok()?;
        has_plans(node).await;
        has_secrets(node, release).await?;
        if is_since(WITH_LEVEL_7, release) {
            level_7::has_state(node, &application(node, release)?).await?;
        }
    }
    Ok(())
}
