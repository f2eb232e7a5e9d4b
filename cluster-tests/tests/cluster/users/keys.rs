//! The way from generated keys to `token_keys`, and secrets that anybody knows.

use anyhow::{Result, ensure};
use cluster_tests::Cluster;
use cluster_tests::command_line::{operate, rollcall_with};
use cluster_tests::users::{TOKEN_FILE, signed_token};

use crate::users::{READ, TOKEN_KEY, gets, registration, send};

/// PR-10
#[tokio::test]
async fn the_stored_keys_count_only_while_the_setting_names_them() -> Result<()> {
    let builder = Cluster::builder(1)
        .flag("--auth", "on")
        .flag("--config", "settings.toml");
    let cluster = builder.hold_back(0).launch();
    let node = cluster.node(0);
    let start_with = async |settings: &str| {
        if node.is_started() {
            node.kill();
        }
        std::fs::create_dir_all(node.dir())?;
        std::fs::write(
            node.dir().join("settings.toml"),
            settings.replace("NEW", TOKEN_KEY),
        )?;
        node.start();
        node.ready().await;
        cluster.all_vote().await;
        anyhow::Ok(())
    };
    let reads = async |token: &str, status| gets(&node.http().with_token(token), READ, status).await;
    start_with("").await?;
    let before = node.operator().add_user("app", &[("dev:*:*", "rw")]).await?;

    start_with("token_keys = 'generated,NEW'").await?;
    operate(node, "tokens rotate-key").await?;
    let first = node.http().token_of("app").await?;
    reads(&before, 200).await;
    reads(&signed_token(TOKEN_KEY, "app", u32::MAX.into())?, 200).await;
    reads(&signed_token("", "app", u32::MAX.into())?, 403).await;

    start_with("token_keys = 'NEW, Generated'").await?;
    let second = node.http().token_of("app").await?;
    reads(&first, 200).await;
    send(&node.client().await?, &before, "InstanceRequest", registration())
        .await?
        .accepted()?;
    let rotation = rollcall_with(node, TOKEN_FILE, &["tokens", "rotate-key"]).await?;
    ensure!(rotation.code != 0, "{rotation:?}");

    start_with("token_keys = 'NEW'").await?;
    reads(&second, 200).await;
    reads(&first, 403).await;
    reads(&before, 403).await;
    Ok(())
}

/// RP-3
#[tokio::test]
async fn a_well_known_cluster_secret_works_and_is_named() -> Result<()> {
    let builder = Cluster::builder(2).with_login();
    let cluster = builder
        .flag("--cluster-secret", "your_identity_value")
        .start()
        .await;
    let node = cluster.node(0);
    let status = rollcall_with(node, TOKEN_FILE, &["status"]).await?.ok()?;
    // The fixture writes the flags into the first line.
    let log = node.log().lines().skip(1).collect();
    for text in [status, log] {
        ensure!(
            text.contains("is a well-known sample") && text.contains("#change-the-cluster-secret"),
            "{text}"
        );
        ensure!(!text.contains("your_identity_value"), "{text}");
    }
    let status = rollcall_with(node, TOKEN_FILE, &["status", "--json"])
        .await?
        .ok()?;
    let status: serde_json::Value = serde_json::from_str(&status)?;
    let is_named =
        |note: &serde_json::Value| note["code"] == "clusterSecretWellKnown" && note["kind"] == "peerPortOpen";
    ensure!(
        status["notes"]
            .as_array()
            .is_some_and(|notes| notes.iter().any(is_named)),
        "{status}"
    );
    Ok(())
}
