//! Without flags, a restore brings all credentials to a new cluster, and no revoked one to the saved cluster.

use anyhow::{Result, ensure};
use cluster_tests::users::ADMIN_PASSWORD;
use cluster_tests::{Cluster, Node};
use reqwest::Method;

use crate::backup::manual::shell;

const READ: &str = "GET /nacos/v1/ns/instance/list?serviceName=orders";

async fn with_login() -> Cluster {
    Cluster::builder(1).with_login().start().await
}

async fn run(node: &Node, line: &str) -> Result<String> {
    let printed = shell(node, line).await?;
    ensure!(printed.code == 0, "{line}: {printed:?}");
    Ok(printed.output.trim().to_owned())
}

async fn status_of(node: &Node, token: &str) -> Result<u16> {
    Ok(node.http().with_token(token).call(READ).await?.status)
}

/// DE-4. The new cluster has made its own `nacos`, and its own signing key.
#[tokio::test]
async fn passwords_machine_tokens_and_login_tokens_work_in_a_new_cluster() -> Result<()> {
    let clusters = tokio::join!(with_login(), with_login());
    let (old, new) = (clusters.0.node(0), clusters.1.node(0));
    let before_rotation = old.operator().add_user("app", &[("public:*:*", "r")]).await?;
    let revoked = old.operator().add_user("leaked", &[("public:*:*", "r")]).await?;
    run(old, "rollcall users revoke leaked; rollcall tokens rotate-key").await?;
    let tokens = [
        before_rotation,
        old.http().token_of("app").await?,
        old.http().token_of("nacos").await?,
        run(old, "rollcall tokens add robot --roles app").await?,
    ];
    let saved = run(old, "rollcall backup saved").await?;
    new.http().token_of("nacos").await?;
    let restored = run(new, &format!("rollcall restore {}/saved", old.dir().display())).await?;
    for token in &tokens {
        assert_eq!(status_of(new, token).await?, 200, "{restored}");
    }
    assert_eq!(status_of(new, &revoked).await?, 403);
    new.http().token_of("app").await?;
    new.http()
        .log_in("nacos", ADMIN_PASSWORD)
        .await?
        .with_status(200)?;
    for report in [saved, restored] {
        ensure!(
            !report.contains("left") && !report.contains("restart"),
            "{report}"
        );
    }
    Ok(())
}

/// DE-4. After the removal, this cluster has no account but its first administrator, as a new one has.
#[tokio::test]
async fn a_revoked_token_comes_back_only_on_request() -> Result<()> {
    let cluster = with_login().await;
    let node = cluster.node(0);
    let token = run(node, "rollcall tokens add robot --roles ROLE_VIEWER").await?;
    run(
        node,
        "rollcall backup --with-hashes saved; rollcall tokens remove robot",
    )
    .await?;
    for command in ["rollcall restore --merge saved", "rollcall restore saved"] {
        let report = run(node, command).await?;
        assert_eq!(status_of(node, &token).await?, 403, "{command}");
        ensure!(
            report.contains("left alone: accounts") && !report.contains("brought back"),
            "{report}"
        );
    }
    let saved = std::fs::read_to_string(node.dir().join("saved"))?;
    let request = node.operator().request(Method::POST, "/rollcall/backup");
    let request = request.form(&[("lines", super::items(&saved).join("\n"))]);
    node.operator()
        .send(request)
        .await?
        .refused(409, "withCredentials=true")?;
    assert_eq!(status_of(node, &token).await?, 403);

    run(node, "rollcall restore --merge --with-credentials saved").await?;
    assert_eq!(status_of(node, &token).await?, 200);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_merge_brings_credentials_only_to_a_cluster_without_its_own() -> Result<()> {
    let clusters = tokio::join!(with_login(), with_login(), with_login());
    let [old, new, staging] = [&clusters.0, &clusters.1, &clusters.2].map(|cluster| cluster.node(0));
    let token = old.operator().add_user("app", &[("public:*:*", "r")]).await?;
    run(old, "rollcall backup saved").await?;
    run(staging, "rollcall users add tester").await?;
    for (node, status) in [(new, 200), (staging, 403)] {
        run(
            node,
            &format!("rollcall restore --merge {}/saved", old.dir().display()),
        )
        .await?;
        assert_eq!(status_of(node, &token).await?, status);
    }
    assert_eq!(run(staging, "rollcall rights").await?.matches("app").count(), 0);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn only_administrators_get_the_signing_keys_and_no_refusal_shows_one() -> Result<()> {
    use anyhow::Context;
    use serde_json::json;

    let cluster = with_login().await;
    let node = cluster.node(0);
    let operator = run(node, "rollcall tokens add robot --roles ROLE_OPERATOR").await?;
    for path in ["/rollcall/backup", "/rollcall/v1/backup"] {
        let request = format!("GET {path}");
        for caller in [node.http(), node.http().with_token(&operator)] {
            let refused = caller.call(&request).await?;
            ensure!(matches!(refused.status, 401 | 403), "{refused:?}");
        }
        cluster_tests::eventually("a backup", cluster_tests::cluster::SOON, || async {
            let backup = node.operator().call(&request).await?.with_status(200)?.text;
            let found = backup.find("\n{\"tokenKeys\":");
            found.and(backup.find("tokenHash")).context(backup)
        })
        .await;
    }
    let staging = run(node, "rollcall backup --without-credentials -").await?;
    ensure!(
        !staging.contains("tokenKeys") && !staging.contains("Hash"),
        "{staging}"
    );
    let site = json!({"name": "west", "urls": [], "namespaces": ["prod"], "token": "sesame", "ca": null});
    for (line, rule) in [
        (json!({"tokenKeys": ["sesame"]}), "at least 32 random bytes"),
        (json!({"tokenKeys": []}), "want 1 to 8 keys"),
        (json!({"site": site}), "want 1 to 16 URLs"),
    ] {
        let request = node.operator().request(Method::POST, "/rollcall/backup");
        let refusal = node
            .operator()
            .send(request.form(&[("lines", line.to_string())]))
            .await?;
        ensure!(
            refusal.status == 400 && refusal.text.contains(rule) && !refusal.text.contains("sesame"),
            "{refusal:?}"
        );
    }
    Ok(())
}
