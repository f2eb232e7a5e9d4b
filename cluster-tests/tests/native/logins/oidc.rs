//! The flows of OIDC, with npm's oidc-provider.

use std::process::Command;

use anyhow::{Context, Result, ensure};
use cluster_tests::identity_providers::{ServerProcess, installed};
use cluster_tests::{Cluster, ClusterBuilder};
use serde_json::json;

use super::browser::{Browser, CONSOLE, application_token, parameter};
use super::steps::{check_fails, described, stands_for, start};
use crate::api::Api;

const SECRET: &str = "secret of+rollcall";

async fn provider() -> Result<(ServerProcess, String)> {
    let mut command = Command::new("node");
    let process = ServerProcess::start(
        command.arg(installed("oidc").await?).args(["0", CONSOLE]),
        "http://127.",
    )
    .await?;
    let issuer = process
        .log()
        .lines()
        .find(|line| line.starts_with("http://127."))
        .context("no issuer")?
        .into();
    Ok((process, issuer))
}

pub(super) fn with_oidc(n_nodes: usize, issuer: &str) -> ClusterBuilder {
    Cluster::builder(n_nodes)
        .with_login()
        .flag("--oidc-issuer", issuer)
        .flag("--oidc-client-id", "rollcall")
        .flag("--oidc-redirect-url", CONSOLE)
        .flag("--oidc-admin-group", "platform")
}

#[tokio::test]
async fn a_browser_ends_its_own_login_once_at_any_node() -> Result<()> {
    let (process, issuer) = provider().await?;
    let (cluster, admin) = start(with_oidc(2, &issuer).flag("--oidc-client-secret", SECRET)).await?;
    let (first, second) = (cluster.node(0), cluster.node(1));
    let (mut browser, mut stranger) = (Browser::new()?, Browser::new()?);
    ensure!(Api::anonymous(first).get("session").await?["providers"] == json!(["oidc"]));
    let page = browser.begin(first).await?;
    ensure!(parameter(&page, "redirect_uri")? == CONSOLE);
    let back = browser.sign_in(page, "ann").await?;

    let strangers_state = parameter(&stranger.begin(first).await?, "state")?;
    stranger.end(second, &back).await?.refused(401, "has not begun")?;
    let stolen = back
        .as_str()
        .replace(&parameter(&back, "state")?, &strangers_state)
        .parse()?;
    stranger
        .end(second, &stolen)
        .await?
        .refused(401, "invalid_grant")?;

    let mut copy = browser.clone();
    ensure!(described(&browser.end(second, &back).await?.json()?) == "OIDC_ann ROLE_ADMIN");
    browser.end(first, &back).await?.refused(401, "has not begun")?;
    copy.end(first, &back).await?.refused(401, "invalid_grant")?;
    admin
        .shows(
            "rollcall audit",
            &["user OIDC_ann", "ROLE_ADMIN (group platform)"],
        )
        .await?;
    admin
        .fails(
            "rollcall groups remove oidc platform ROLE_ADMIN",
            1,
            "oidc_admin_group",
        )
        .await?;

    process.signal(rustix::process::Signal::STOP)?;
    copy.end(first, &back).await?.with_status(503)?;
    browser.call(second, "users", None).await?.with_status(200)?;
    first.http().token_of("nacos").await.map(drop)
}

#[tokio::test]
async fn commands_and_applications_log_in() -> Result<()> {
    let (_process, issuer) = provider().await?;
    let (cluster, admin) = start(with_oidc(1, &issuer).flag("--oidc-client-secret", SECRET)).await?;
    let (node, api) = (cluster.node(0), Api::anonymous(cluster.node(0)));
    admin.ok("rollcall groups add oidc shop ROLE_VIEWER").await?;
    let token = application_token(&format!("{issuer}/token")).await?;
    admin
        .shows(
            &format!("rollcall login check --token-file <(echo {token})"),
            &["client ok", "ROLE_VIEWER (group shop)"],
        )
        .await?;
    stands_for(node, &token, "OIDC_orders ROLE_VIEWER").await?;

    let begun = api.post("session/device", json!({})).await?;
    let progress = api
        .post("session/device/token", json!({"deviceCode": begun["deviceCode"]}))
        .await?;
    ensure!(progress == json!({"token": null, "slowDown": false}));
    ensure!(
        Browser::new()?
            .confirm_command(node, "bob")
            .await?
            .starts_with("OIDC_bob (ROLE_VIEWER)")
    );

    let (_cluster, admin) = start(with_oidc(1, &issuer).flag("--oidc-client-secret", "old")).await?;
    check_fails(&admin, "", "client", "invalid_client").await
}
