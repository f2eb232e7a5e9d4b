//! The flows of OIDC, with npm's oidc-provider, and with a fake for TLS and the audit log.

use std::process::Command;

use anyhow::{Context, Result, ensure};
use cluster_tests::authority::Authority;
use cluster_tests::identity_providers::{ServerProcess, installed};
use cluster_tests::wait::try_eventually;
use cluster_tests::{Cluster, ClusterBuilder, Service};
use serde_json::{Value, json};

use super::browser::{Browser, CONSOLE, PROXY, application_token, parameter};
use super::fake_provider::{DISCOVERY, FakeProvider};
use super::steps::{PATIENCE, check_fails, described, stands_for, start};
use crate::api::Api;

const SECRET: &str = "secret of+rollcall";

async fn provider(redirect_url: &str) -> Result<(ServerProcess, String)> {
    let mut command = Command::new("node");
    let process = ServerProcess::start(
        command.arg(installed("oidc").await?).args(["0", redirect_url]),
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
    without_redirect_url(n_nodes, issuer).flag("--oidc-redirect-url", CONSOLE)
}

fn without_redirect_url(n_nodes: usize, issuer: &str) -> ClusterBuilder {
    Cluster::builder(n_nodes)
        .with_login()
        .flag("--oidc-issuer", issuer)
        .flag("--oidc-client-id", "rollcall")
        .flag("--oidc-admin-group", "platform")
}

#[cfg(feature = "all")]
#[tokio::test]
async fn a_browser_ends_its_own_login_once_at_any_node() -> Result<()> {
    let (process, issuer) = provider(CONSOLE).await?;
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

#[cfg(feature = "all")]
#[tokio::test]
async fn the_callback_of_nacos_needs_no_setting_and_the_provider_refuses_a_foreign_one() -> Result<()> {
    let callback = format!("{PROXY}/nacos/v1/auth/oidc/callback");
    let (_process, issuer) = provider(&callback).await?;
    let nodes = without_redirect_url(1, &issuer).flag("--oidc-client-secret", SECRET);
    let (cluster, admin) = start(nodes).await?;
    let (node, mut browser) = (cluster.node(0), Browser::new()?);
    ensure!(Api::anonymous(node).get("session").await?["providers"] == json!(["oidc"]));
    admin
        .shows("rollcall login check", &["client ok", "/v1/auth/oidc/callback"])
        .await?;

    let page = browser.begin(node).await?;
    let refusal = browser
        .sign_in(page, "ann")
        .await
        .err()
        .context("a foreign page has a code")?;
    ensure!(refusal.to_string().contains("invalid_redirect_uri"), "{refusal}");
    for origin in [
        "null",
        "http://127.0.0.1/other",
        "http://127.0.0.1#",
        "http://a@127.0.0.1",
        "javascript:a",
    ] {
        browser.origin = origin;
        let reply = browser.call(node, "session/oidc", Some(json!({}))).await?;
        reply.refused(400, "oidc_redirect_url").context(origin)?;
    }

    browser.origin = PROXY;
    let page = browser.begin(node).await?;
    let back = browser.sign_in(page, "ann").await?;
    let query = back.as_str().strip_prefix(&callback).context("another URL")?;
    for (path, kept) in [(format!("callback{query}"), query), ("login".into(), "")] {
        let url = format!("http://{}/nacos/v1/auth/oidc/{path}", node.address());
        let response = browser.client.get(url).send().await?;
        let location = response.headers().get("location").context("no redirect")?;
        ensure!(
            back.join(location.to_str()?)?.as_str() == format!("{PROXY}/nacos/{kept}"),
            "{response:?}"
        );
    }
    ensure!(described(&browser.end(node, &back).await?.json()?) == "OIDC_ann ROLE_ADMIN");
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_provider_with_a_private_ca_counts_only_with_that_ca_and_only_over_tls() -> Result<()> {
    let authority = Authority::new()?;
    let provider = FakeProvider::with_tls(&authority).await?;
    let token = provider.token(&json!({}))?;
    let (cluster, admin) = start(with_oidc(1, &provider.issuer)).await?;
    let (http, service) = (cluster.node(0).http().with_token(&token), Service::new("orders"));
    http.list_reply(&service, &[]).await?.with_status(503)?;
    check_fails(&admin, "", "discovery", "oidc_authority").await?;
    ensure!(provider.n_requests(DISCOVERY) == 0);

    let (cluster, admin) =
        start(with_oidc(1, &provider.issuer).flag("--oidc-authority", &authority.file())).await?;
    stands_for(cluster.node(0), &token, "OIDC_ann ROLE_ADMIN").await?;
    admin
        .shows("rollcall login check", &["the certificate is valid", "client ok"])
        .await?;
    let without_tls = FakeProvider::start().await?;
    let keys = format!("{}/keys", without_tls.issuer);
    provider.respond(
        DISCOVERY,
        200,
        &json!({"issuer": provider.issuer, "jwks_uri": keys}),
    );
    check_fails(&admin, "", "keys", "no https URL").await?;
    ensure!(without_tls.n_requests("/keys") == 0);
    Ok(())
}

#[tokio::test]
async fn the_audit_log_has_each_user_and_each_token_with_other_roles() -> Result<()> {
    let provider = FakeProvider::start().await?;
    let (cluster, _) = start(with_oidc(1, &provider.issuer)).await?;
    let node = cluster.node(0);
    for (groups, wanted) in [
        ("platform", "OIDC_ann ROLE_ADMIN"),
        ("platform", "OIDC_ann ROLE_ADMIN"),
        ("shop", "OIDC_ann"),
    ] {
        stands_for(node, &provider.token(&json!({"groups": [groups]}))?, wanted).await?;
    }
    let wanted = json!([
        [
            "first login",
            "user OIDC_ann",
            "ROLE_ADMIN (group platform)",
            null,
            ["platform"]
        ],
        ["token with other groups", "user OIDC_ann", "", null, null],
    ]);
    try_eventually(PATIENCE, || async {
        let log = node
            .operator()
            .get_json("/rollcall/audit?contains=OIDC_ann")
            .await?;
        let entries = log["entries"].as_array().into_iter().flatten().map(|entry| {
            let (roles, change) = (&entry["parameters"]["roles"], &entry["changes"][0]);
            json!([
                entry["call"],
                entry["who"],
                roles,
                change["before"]["groups"],
                change["after"]["groups"]
            ])
        });
        ensure!(Value::from_iter(entries) == wanted, "{log}");
        Ok(())
    })
    .await
}

#[cfg(feature = "all")]
#[tokio::test]
async fn commands_and_applications_log_in() -> Result<()> {
    let (_process, issuer) = provider(CONSOLE).await?;
    let (cluster, admin) = start(with_oidc(1, &issuer).flag("--oidc-client-secret", SECRET)).await?;
    let (node, api) = (cluster.node(0), Api::anonymous(cluster.node(0)));
    admin.ok("rollcall groups add oidc shop ROLE_VIEWER").await?;
    let token = application_token(&format!("{issuer}/token")).await?;
    admin
        .shows(
            &format!("rollcall login check --token-file <(echo {token})"),
            &["client ok", "device ok", "ROLE_VIEWER (group shop)"],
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
