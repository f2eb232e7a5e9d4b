//! Today's program serves what `record/level_12.py` has put in, and completes the change sets that it has left under way.

use std::fs;

use anyhow::{Context, Result, ensure};
use cluster_tests::command_line::rollcall_with;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Http, Node};
use reqwest::Method;
use serde_json::{Value, json};

use crate::released::guarded_data::settings_after;
use crate::released::level_11::{A_MINUTE, send};
use crate::released::stored_data::{expect, unpacked};
use crate::released::{WITH_LEVEL_12, recorded, since};

/// The contents of the files of a topic before its second set.
const BEFORE: [Option<&str>; 3] = [Some("n: 1"), Some("n: 1"), None];
const AFTER: [Option<&str>; 3] = [Some("n: 2"), None, Some("n: 2")];

async fn has_files(http: &Http, topic: &str, contents: [Option<&str>; 3]) -> Result<()> {
    for (file, wanted) in ["a", "b", "c"].into_iter().zip(contents) {
        let query = format!("GET /nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId={topic}-{file}");
        let reply = http.call(&query).await?;
        match wanted {
            Some(content) => ensure!(reply.text == content, "{query}: {reply:?}"),
            None => ensure!(reply.status == 404, "{query}: {reply:?}"),
        }
    }
    Ok(())
}

async fn completes_open_sets(http: &Http) -> Result<()> {
    for (topic, contents) in [
        ("published", AFTER),
        ("approved", AFTER),
        ("open", BEFORE),
        ("stepwise", BEFORE),
    ] {
        has_files(http, topic, contents).await?;
    }
    let open = &http.get_json("/rollcall/v1/proposals").await?["items"][0];
    let id = open["id"].as_str().context("no proposal")?;
    let approval = format!("proposal/approve?name=open-a&id={id}");
    send(http, Method::POST, &approval, json!({"digest": open["digest"]})).await?;
    let rollout = http.get_json("/rollcall/v1/rollout?name=stepwise-a").await?;
    let promotion = json!({"id": rollout["id"], "action": "promote"});
    send(http, Method::PUT, "rollout?name=stepwise-a", promotion).await?;
    for topic in ["open", "stepwise"] {
        has_files(http, topic, AFTER).await?;
        let path = format!("/rollcall/v1/configuration?name={topic}-a");
        expect(http, &path, json!({"type": "yaml", "description": "价格"})).await;
    }
    Ok(())
}

async fn has_overrides(http: &Http) -> Result<()> {
    for number in 1..=6 {
        let instance = format!(
            "serviceName=stock&ip=10.0.1.{number}&port=80&enabled={}",
            number != 2
        );
        http.call(&format!("POST /nacos/v1/ns/instance?{instance}"))
            .await?
            .ok()?;
    }
    let overrides = json!({"items": [
        {"ip": "10.0.1.1", "kind": "disabled", "reason": "größer", "by": "nacos"},
        {"ip": "10.0.1.2", "kind": "enabled", "reason": "early"},
        {"ip": "10.0.1.3", "kind": "weight", "weight": 5.0, "reason": "faster"},
        {"ip": "10.0.1.4", "kind": "metadata", "metadata": {"track": "金丝雀"}, "reason": "canary"},
        {"ip": "10.0.1.5", "kind": "quarantine", "reason": "sick"},
        {"ip": "10.0.1.6", "kind": "weight", "weight": 7.0, "by": null},
        {"ip": "10.0.1.6", "kind": "metadata", "metadata": {"preserved.ip.delete.timeout": "600000"}},
        {"kind": "guard", "keepFor": "30s", "reason": "last-override"},
    ]});
    expect(http, "/rollcall/v1/overrides?name=stock", overrides).await;
    let timed = http.get_json("/rollcall/v1/overrides?kind=disabled").await?;
    ensure!(timed["items"][0]["until"].is_string(), "{timed}");
    let hosts = json!({"hosts": [
        {"ip": "10.0.1.2"},
        {"ip": "10.0.1.3", "weight": 5.0},
        {"ip": "10.0.1.4", "metadata": {"track": "金丝雀"}},
        {"ip": "10.0.1.6", "weight": 7.0},
    ]});
    expect(http, "/nacos/v1/ns/instance/list?serviceName=stock", hosts).await;
    Ok(())
}

/// Checks what both a `data_dir` and a backup have, and returns an administrator.
async fn has_state(node: &Node) -> Result<Http> {
    let http = node.http().with_token(&node.http().token_of("nacos").await?);
    has_overrides(&http).await?;
    completes_open_sets(&http).await?;
    Ok(http)
}

#[tokio::test]
async fn each_data_dir_keeps_its_sets_overrides_missing_names_and_sign_outs() -> Result<()> {
    for release in since(WITH_LEVEL_12) {
        let folder = recorded(release, "level_12");
        let settings = settings_after(&folder, A_MINUTE, 1)?;
        let cluster = unpacked(&folder.join("data_dir.zip"), settings).await?;
        cluster.all_vote().await;
        let node = cluster.node(0);
        let http = has_state(node).await?;

        let sets = http.get_json("/rollcall/v1/changes?limit=100").await?;
        let set = |field: &str, value: &str| {
            let mut all = sets["items"].as_array().into_iter().flatten();
            let found = all.find(|set| set[field] == value && set["files"][2].is_object());
            found.with_context(|| format!("{sets}"))
        };
        set("approver", "nacos")?;
        let id = set("note", "größer")?["id"].as_str().context("no id")?;
        send(&http, Method::POST, &format!("change/undo?id={id}"), json!({})).await?;
        has_files(&http, "published", BEFORE).await?;

        for (name, status) in [("lost", 503), ("found", 404)] {
            let query = format!("GET /nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId={name}");
            http.call(&query).await?.with_status(status)?;
        }

        let cookies: Value = serde_json::from_slice(&fs::read(folder.join("sessions.json"))?)?;
        for (state, status) in [("open", 200), ("ended", 401)] {
            let request = node.http().request(Method::GET, "/rollcall/v1/namespaces");
            let request = request
                .header("X-Rollcall-Request", "1")
                .header("Cookie", cookies[state].as_str().context("no cookie")?);
            node.http().send(request).await?.with_status(status)?;
        }
    }
    Ok(())
}

#[tokio::test]
async fn each_backup_brings_back_its_open_sets_and_overrides() -> Result<()> {
    for release in since(WITH_LEVEL_12) {
        let folder = recorded(release, "level_12");
        let cluster = settings_after(&folder, A_MINUTE, 1)?.start().await;
        let backup = folder.join("backup.jsonl");
        let restore = ["restore", &backup.to_string_lossy()];
        rollcall_with(cluster.node(0), TOKEN_FILE, &restore).await?.ok()?;
        has_state(cluster.node(0)).await?;
    }
    Ok(())
}
