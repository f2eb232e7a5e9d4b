//! Today's program serves what `record/level_11.py` has put in, and completes the changes that it has left under way.

use anyhow::{Context, Result, ensure};
use cluster_tests::command_line::rollcall_with;
use cluster_tests::skills::{DOWNLOAD, data_in, skill, upload};
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Cluster, Http, Node};
use reqwest::Method;
use serde_json::{Value, json};

use crate::released::guarded_data::settings_after;
use crate::released::stored_data::{expect, unpacked};
use crate::released::{WITH_LEVEL_11, recorded, since};

/// Proposals expire, so the node runs this many seconds after the recording.
pub(super) const A_MINUTE: i64 = 60;

pub(super) async fn send(http: &Http, method: Method, path: &str, body: Value) -> Result<Value> {
    let request = http.request(method, &format!("/rollcall/v1/{path}"));
    http.send(request.json(&body)).await?.json()
}

async fn has_prompts(http: &Http) -> Result<()> {
    let variables = json!([{"name": "name", "defaultValue": "世界"}]);
    for (query, version, template) in [
        ("&label=stable", "0.0.1", "Greet {{name}}."),
        ("", "0.0.2", "问候 {{name}}"),
    ] {
        let path = format!("/nacos/v3/client/ai/prompt?promptKey=greeting{query}");
        let prompt = json!({"version": version, "template": template, "variables": variables});
        expect(http, &path, json!({"data": prompt})).await;
    }
    let metadata = "/nacos/v3/admin/ai/prompt/metadata?promptKey=greeting";
    expect(http, metadata, json!({"data": {"description": "Opens a chat"}})).await;
    // The number of the removed version stays taken.
    let next = send(
        http,
        Method::POST,
        "ai/prompt?name=greeting",
        json!({"template": "next"}),
    )
    .await?;
    ensure!(next["version"] == "0.0.4", "{next}");
    Ok(())
}

async fn has_skills(http: &Http) -> Result<()> {
    let number_in = async |query: &str| {
        let request = http.request(Method::GET, &format!("{DOWNLOAD}?name=pdf{query}"));
        let zip = request.send().await?.error_for_status()?.bytes().await?;
        match data_in("pdf", &zip)?[..] {
            [0xFF, 0, number] => Ok(number),
            ref other => anyhow::bail!("{other:?}"),
        }
    };
    assert_eq!([number_in("&label=stable").await?, number_in("").await?], [1, 2]);
    // Only the files of the stored draft pass without `overwrite`.
    http.send(upload(http, "", &skill("pdf", &[0xFF, 0, 4])?))
        .await?
        .json()?;
    for (version, number, step) in [("0.0.3", 3, "online"), ("0.0.4", 4, "submit")] {
        let hidden = format!("GET {DOWNLOAD}?name=pdf&version={version}");
        http.call(&hidden).await?.with_status(404)?;
        let step = format!("POST /nacos/v3/admin/ai/skills/{step}?skillName=pdf&version={version}");
        http.call(&step).await?.json()?;
        assert_eq!(number_in(&format!("&version={version}")).await?, number);
    }
    Ok(())
}

async fn completes_open_changes(http: &Http) -> Result<()> {
    let proposals = http.get_json("/rollcall/v1/proposals").await?;
    for proposal in proposals["items"].as_array().context("no proposals")? {
        let [name, id] = ["name", "id"].map(|field| proposal[field].as_str().unwrap_or_default());
        let path = format!("proposal/approve?name={name}&id={id}");
        send(http, Method::POST, &path, json!({"digest": proposal["digest"]})).await?;
    }
    let removed = "GET /rollcall/v1/configuration?name=removed";
    http.call(removed).await?.with_status(404)?;

    let rollout = http.get_json("/rollcall/v1/rollout?name=stepwise").await?;
    let promotion = json!({"id": rollout["id"], "action": "promote"});
    send(http, Method::PUT, "rollout?name=stepwise", promotion).await?;
    for name in ["edited", "stepwise"] {
        let published = json!({
            "content": "a: 2", "type": "yaml", "application": "shop", "description": "价格", "tags": ["a", "b"], "note": "größer",
        });
        expect(
            http,
            &format!("/rollcall/v1/configuration?name={name}"),
            published,
        )
        .await;
    }
    Ok(())
}

/// What both a `data_dir` and a backup have.
async fn has_state(node: &Node) -> Result<()> {
    let http = node.http().with_token(&node.http().token_of("nacos").await?);
    has_prompts(&http).await?;
    has_skills(&http).await?;
    completes_open_changes(&http).await
}

#[tokio::test]
async fn each_data_dir_keeps_its_prompts_skills_and_open_changes() -> Result<()> {
    for release in since(WITH_LEVEL_11) {
        let folder = recorded(release, "level_11");
        let cluster = unpacked(
            &folder.join("data_dir.zip"),
            settings_after(&folder, A_MINUTE, 1)?,
        )
        .await?;
        cluster.all_vote().await;
        let rollout = json!({"state": "running", "chosen": 1, "author": "author"});
        expect(
            &cluster.node(0).operator(),
            "/rollcall/v1/rollout?name=stepwise",
            rollout,
        )
        .await;
        has_state(cluster.node(0)).await?;
    }
    Ok(())
}

#[tokio::test]
async fn each_backup_brings_back_its_prompts_skills_and_open_changes() -> Result<()> {
    for release in since(WITH_LEVEL_11) {
        let folder = recorded(release, "level_11");
        let cluster = settings_after(&folder, A_MINUTE, 1)?.start().await;
        let backup = folder.join("backup.jsonl");
        rollcall_with(
            cluster.node(0),
            TOKEN_FILE,
            &["restore", &backup.to_string_lossy()],
        )
        .await?
        .ok()?;
        has_state(cluster.node(0)).await?;
    }
    Ok(())
}

#[tokio::test]
async fn each_disk_snapshot_keeps_the_further_entries_of_a_batch() -> Result<()> {
    for release in since(WITH_LEVEL_11) {
        let cluster = unpacked(&recorded(release, "level_11/data_dir.zip"), Cluster::builder(1)).await?;
        let entries = ["first-protocol", "second-protocol"]
            .map(|protocol| json!({"ip": "10.0.0.9", "port": 20880, "metadata": {"protocol": protocol}}));
        let path = "/nacos/v1/ns/instance/list?namespaceId=dev&serviceName=greeter";
        expect(&cluster.node(0).operator(), path, json!({"hosts": entries})).await;
    }
    Ok(())
}
