//! Today's program serves what `record/level_8.py` has put in. The log of that node begins near a snapshot marker, and has a
//! checkpoint and evictions.

use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};
use cluster_tests::Node;
use cluster_tests::command_line::rollcall_with;
use cluster_tests::users::TOKEN_FILE;
use serde_json::{Value, json};

use crate::released::guarded_data::settings_after;
use crate::released::stored_data::{expect, unpacked};
use crate::released::{WITH_LEVEL_8, recorded, since};

/// Seconds after which the tenure has lapsed, and the history has not expired.
const TEN_DAYS: i64 = 10 * 86_400;

async fn has_content(node: &Node, folder: &Path, name: &str, wanted: &str) -> Result<()> {
    let token = fs::read_to_string(folder.join("machine.token"))?;
    let query = format!("GET /nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId={name}");
    let read = node.http().with_token(token.trim()).call(&query).await?;
    ensure!(read.text == wanted, "{name}: {read:?}");
    Ok(())
}

/// What both a `data_dir` and a backup have.
async fn has_state(node: &Node, folder: &Path) -> Result<()> {
    let namespaces = json!({"data": [{"namespace": ""}, {"namespace": "kept"}]});
    expect(&node.operator(), "/nacos/v1/console/namespaces", namespaces).await;
    has_content(node, folder, "busy", "last").await?;
    has_content(node, folder, "quiet", "bad").await?;
    has_content(node, folder, "comment.json", r#"/* " */ ["a]]>\"b"]"#).await?;
    has_content(node, folder, "section.xml", r#"<a>a]]&gt;"b</a>"#).await
}

/// The evictions have left the same versions as in the release, and the former content of the quiet configuration.
async fn has_history(node: &Node, folder: &Path) -> Result<()> {
    let versions: Vec<String> = serde_json::from_slice(&fs::read(folder.join("history.json"))?)?;
    let items: Vec<Value> = versions
        .iter()
        .map(|version| json!({"version": version}))
        .collect();
    expect(
        &node.operator(),
        "/rollcall/v1/configuration/versions?name=busy",
        json!({"items": items}),
    )
    .await;
    rollcall_with(node, TOKEN_FILE, &["config", "undo", "quiet"])
        .await?
        .ok()?;
    has_content(node, folder, "quiet", "good").await
}

#[tokio::test]
async fn each_data_dir_with_a_compacted_log_keeps_its_history_and_escapes() -> Result<()> {
    for release in since(WITH_LEVEL_8) {
        let folder = recorded(release, "level_8");
        let cluster = unpacked(
            &folder.join("data_dir.zip"),
            settings_after(&folder, TEN_DAYS, 1)?,
        )
        .await?;
        has_state(cluster.node(0), &folder).await?;
        has_history(cluster.node(0), &folder).await?;
    }
    Ok(())
}

#[tokio::test]
async fn each_backup_brings_back_the_escapes_of_its_secrets() -> Result<()> {
    for release in since(WITH_LEVEL_8) {
        let folder = recorded(release, "level_8");
        let cluster = settings_after(&folder, TEN_DAYS, 1)?.start().await;
        let backup = folder.join("backup.jsonl");
        let restored = rollcall_with(
            cluster.node(0),
            TOKEN_FILE,
            &["restore", &backup.to_string_lossy()],
        )
        .await?;
        ensure!(restored.code == 0, "{restored:?}");
        has_state(cluster.node(0), &folder).await?;
    }
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn each_tenure_shows_a_long_absence_and_each_marker_serves_a_new_member() -> Result<()> {
    use std::time::{Duration, SystemTime};

    use cluster_tests::recording::unpack;

    for release in since(WITH_LEVEL_8) {
        let folder = recorded(release, "level_8");
        let settings = settings_after(&folder, TEN_DAYS, 2)?.flag("--gate-limit", "2s");
        let cluster = settings.hold_back(0).hold_back(1).launch();
        let node = cluster.node(0);
        unpack(&folder.join("data_dir.zip"), node)?;
        // Without a stored tenure, the node would go by the time of the file, and find no absence.
        let name = format!("data/operator-{}.redb", node.address().replace(':', "_"));
        let later = SystemTime::now() + Duration::from_secs(TEN_DAYS.unsigned_abs());
        fs::File::open(node.dir().join(name))?.set_modified(later)?;
        node.start();
        node.ready().await;
        assert_eq!(node.operator().metric("rollcall_old_settings_kept").await?, 1.0);

        cluster.node(1).start();
        cluster.ready().await;
        cluster_tests::replicas::found_equal(&cluster).await;
        has_state(cluster.node(1), &folder).await?;
        has_history(cluster.node(1), &folder).await?;
    }
    Ok(())
}
