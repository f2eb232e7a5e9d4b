//! Keycloak, set up as `docs/operate/logins.md` says.

use std::process::Command;

use anyhow::{Result, ensure};
use cluster_tests::identity_providers::{ServerProcess, installed};
use cluster_tests::ports::Block;
use serde_json::{Value, json};

use super::browser::{Browser, CONSOLE, application_token};
use super::oidc::with_oidc;
use super::steps::{check_fails, described, documented, stands_for, start};

const SECRET: &str = "secret of+rollcall";

fn realm() -> Value {
    let audience = json!({"included.client.audience": "rollcall", "access.token.claim": "true"});
    json!({
        "realm": "company",
        "enabled": true,
        "roles": {"realm": [{"name": "shop"}]},
        "clients": [
            {
                "clientId": "rollcall", "secret": SECRET, "redirectUris": [CONSOLE],
                "attributes": {"pkce.code.challenge.method": "S256", "oauth2.device.authorization.grant.enabled": "true"},
            },
            {
                "clientId": "orders", "secret": "orders-secret", "serviceAccountsEnabled": true,
                "protocolMappers": [
                    {"name": "audience", "protocol": "openid-connect", "protocolMapper": "oidc-audience-mapper", "config": audience},
                ],
            },
        ],
        "users": [
            {
                "username": "ann", "enabled": true, "email": "ann@example.org", "firstName": "A", "lastName": "N",
                "credentials": [{"type": "password", "value": "ann-password"}], "realmRoles": ["shop"],
            },
            {"username": "service-account-orders", "enabled": true, "serviceAccountClientId": "orders", "realmRoles": ["shop"]},
        ],
    })
}

#[tokio::test]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn browsers_commands_and_applications_log_in() -> Result<()> {
    let (home, block) = (installed("keycloak").await?, Block::claim(1));
    let (ip, secret) = (block.ip(0).to_string(), format!("{}/data/secret", home.display()));
    std::fs::create_dir_all(home.join("data/import"))?;
    std::fs::write(home.join("data/import/company-realm.json"), realm().to_string())?;
    std::fs::write(&secret, SECRET)?;
    let mut command = Command::new(home.join("bin/kc.sh"));
    command.args([
        "start-dev",
        "--db=dev-mem",
        "--import-realm",
        "--http-port=8180",
        "--http-host",
        &ip,
    ]);
    let _keycloak = ServerProcess::start(
        command.env("JAVA_OPTS_APPEND", "-XX:TieredStopAtLevel=1"),
        "Listening on",
    )
    .await?;

    let issuer = format!("http://{ip}:8180/realms/company");
    let own = [
        ("oidc_issuer", issuer.as_str()),
        ("oidc_client_secret_file", &secret),
        ("oidc_redirect_url", CONSOLE),
    ];
    let (cluster, admin) = start(documented(1, "realms", &own)?.flag("--oidc-timeout", "20s")).await?;
    let (node, mut browser) = (cluster.node(0), Browser::new()?);
    admin.ok("rollcall groups add oidc shop ROLE_VIEWER").await?;
    admin.shows("rollcall login check", &["client ok"]).await?;
    let page = browser.begin(node).await?;
    let back = browser.sign_in(page, "ann").await?;
    ensure!(described(&browser.end(node, &back).await?.json()?) == "OIDC_ann ROLE_VIEWER");
    let token = application_token(&format!("{issuer}/protocol/openid-connect/token")).await?;
    stands_for(node, &token, "OIDC_service-account-orders ROLE_VIEWER").await?;
    ensure!(
        Browser::new()?
            .confirm_command(node, "ann")
            .await?
            .starts_with("OIDC_ann (ROLE_VIEWER)")
    );

    let (_cluster, admin) = start(with_oidc(1, &issuer).flag("--oidc-client-secret", "old")).await?;
    check_fails(&admin, "", "client", "unauthorized_client").await
}
