//! The roles and the user of a bearer token, with the claims of Dex, Okta, Google, Entra ID and Casdoor.

use anyhow::{Context, Result, ensure};
use cluster_tests::wait::try_eventually;
use cluster_tests::{Instance, Node, Service};
use serde_json::{Value, json};

use super::browser::Browser;
use super::fake_provider::{DEVICE_POLL, FakeProvider, now};
use super::oidc::with_oidc;
use super::steps::{PATIENCE, check_fails, described, stands_for, start};
use crate::api::Api;

/// The token that a login with these claims gets.
async fn log_in(node: &Node, provider: &FakeProvider, claims: &Value) -> Result<String> {
    let tokens = json!({"id_token": provider.token(claims)?, "access_token": "opaque"});
    provider.respond(DEVICE_POLL, 200, &tokens);
    let code = json!({"deviceCode": "secret.code"});
    let progress = Api::anonymous(node).post("session/device/token", code).await?;
    Ok(progress["token"].as_str().context("no token")?.into())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_token_has_the_roles_of_its_own_groups_and_changes_no_other_session() -> Result<()> {
    let provider = FakeProvider::start().await?;
    let (cluster, admin) = start(with_oidc(2, &provider.issuer)).await?;
    let node = cluster.node(0);
    let login = log_in(node, &provider, &json!({"iat": now() - 100})).await?;
    admin
        .ok("rollcall rights add shop ':*:naming/a' r && rollcall groups add oidc shop shop")
        .await?;
    admin.ok("rollcall roles add OIDC_ann own 2>&1").await?;
    provider.respond("/userinfo", 401, &json!({}));
    let of_shop = provider.token(&json!({"groups": ["shop", "other"]}))?;
    let tokens = [
        (provider.token(&json!({"groups": null}))?, "OIDC_ann own"),
        (
            provider.token(&json!({"groups": [], "iat": now() - 300}))?,
            "OIDC_ann own",
        ),
        (of_shop.clone(), "OIDC_ann own shop"),
        (login, "OIDC_ann ROLE_ADMIN own"),
    ];
    for (token, wanted) in tokens.iter().chain(&tokens) {
        let session = Api::anonymous(node).with_token(token).get("session").await?;
        ensure!(described(&session) == *wanted, "{session}");
    }

    // Neither a session nor another member gives the token the roles of the login.
    let mut browser = Browser::new()?;
    browser
        .call(node, "session", Some(json!({"token": of_shop})))
        .await?
        .json()?;
    ensure!(described(&browser.call(node, "session", None).await?.json()?) == "OIDC_ann own shop");
    for name in ["a", "b"] {
        let http = cluster.node(1).operator();
        http.register(&Service::new(name), &Instance::at("127.0.0.1", 1).patient())
            .await?
            .ok()?;
    }
    try_eventually(PATIENCE, || async {
        let counts = |token| async move {
            let api = Api::anonymous(node).with_token(token);
            let [a, b] = ["a", "b"].map(|name| format!("events?name={name}"));
            anyhow::Ok([
                api.all(&a).await?.is_empty(),
                api.all(&b).await.unwrap_or_default().is_empty(),
            ])
        };
        ensure!(counts(&tokens[3].0).await? == [false, false] && counts(&of_shop).await? == [false, true]);
        Ok(())
    })
    .await?;

    admin.ok("rollcall groups remove oidc shop shop").await?;
    stands_for(node, &of_shop, "OIDC_ann own").await?;
    ensure!(described(&browser.call(node, "session", None).await?.json()?) == "OIDC_ann own");
    Ok(())
}

#[tokio::test]
async fn the_claims_of_common_providers_give_the_right_user() -> Result<()> {
    let provider = FakeProvider::start().await?;
    let (cluster, admin) = start(with_oidc(1, &provider.issuer)).await?;
    let node = cluster.node(0);
    provider.respond("/userinfo", 401, &json!({}));
    admin
        .ok("rollcall groups add oidc company/dev ROLE_VIEWER; rollcall users lock OIDC_left 2>&1")
        .await?;
    let of_okta =
        json!({"sub": "bo@example.org", "uid": "00u1", "cid": "0oa1", "ver": 1, "preferred_username": null});
    let of_google = json!({"sub": "107", "email": "carl@example.org", "preferred_username": null});
    let of_casdoor = json!({"groups": [{"owner": "company", "name": "dev"}]});
    for (claims, wanted) in [
        (&of_okta, "OIDC_bo@example.org ROLE_ADMIN"),
        (&of_google, "OIDC_carl@example.org ROLE_ADMIN"),
        (&of_casdoor, "OIDC_ann ROLE_VIEWER"),
        (&json!({"tokenType": "refresh-token"}), ""),
        (&json!({"sub": "9", "preferred_username": "left"}), ""),
    ] {
        stands_for(node, &provider.token(claims)?, wanted).await?;
    }
    let login = log_in(
        node,
        &provider,
        &json!({"sub": "00u1", "preferred_username": "bo@example.org"}),
    )
    .await?;
    stands_for(node, &login, "OIDC_bo@example.org ROLE_ADMIN").await?;
    admin.ok("rollcall users unlock OIDC_left").await?;
    stands_for(
        node,
        &provider.token(&json!({"sub": "9"}))?,
        "OIDC_left ROLE_ADMIN",
    )
    .await?;
    let of_entra = provider.token(&json!({"groups": null, "_claim_names": {"groups": "src1"}}))?;
    check_fails(
        &admin,
        &format!("--token-file <(echo {of_entra})"),
        "groups",
        "left the groups out",
    )
    .await?;

    provider.respond("/userinfo", 503, &json!({}));
    provider.take_requests("/userinfo");
    let of_program = json!({"sub": "0oa2", "cid": "0oa2", "preferred_username": null, "groups": null});
    for (claims, wanted) in [
        (&of_google, "OIDC_carl@example.org ROLE_ADMIN"),
        (&of_program, "OIDC_0oa2"),
    ] {
        stands_for(node, &provider.token(claims)?, wanted).await?;
    }
    ensure!(provider.n_requests("/userinfo") == 0);
    Ok(())
}
