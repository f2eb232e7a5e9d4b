//! Tokens and responses that no sound provider sends, and changes of keys, names and groups.

use std::time::Instant;

use anyhow::{Context, Result, ensure};
use cluster_tests::wait::try_eventually;
use cluster_tests::{Node, Reply, Service};
use ring::hmac;
use serde_json::json;

use super::browser::{Browser, parameter};
use super::fake_provider::{DISCOVERY, FakeProvider, Key, encoded, now, unsigned};
use super::oidc::with_oidc;
use super::steps::{PATIENCE, check_fails, stands_for, start};

async fn list(node: &Node, token: &str) -> Result<Reply> {
    node.http()
        .with_token(token)
        .list_reply(&Service::new("orders"), &[])
        .await
}

#[tokio::test]
async fn only_a_current_token_of_the_provider_for_this_cluster_counts() -> Result<()> {
    let provider = FakeProvider::start().await?;
    let (cluster, admin) = start(with_oidc(1, &provider.issuer)).await?;
    let (node, began) = (cluster.node(0), Instant::now());
    let many: Vec<_> = (0..200)
        .map(|n| format!("a group with the number {n}"))
        .chain(["platform".into()])
        .collect();
    for good in [
        json!({"exp": now() - 20}),
        json!({"groups": many}),
        json!({"nbf": now() + 50, "iat": now() + 50}),
    ] {
        list(node, &provider.token(&good)?)
            .await?
            .with_status(200)
            .context(good)?;
    }
    for bad in [
        json!({"nbf": now() + 120}),
        json!({"iat": now() + 120}),
        json!({"exp": now() - 70}),
        json!({"exp": null}),
        json!({"iss": format!("{}/", provider.issuer)}),
        json!({"iss": [provider.issuer]}),
        json!({"iss": null}),
        json!({"aud": "other"}),
        json!({"aud": []}),
        json!({"aud": 1}),
        json!({"aud": null}),
        json!({"sub": null}),
        json!({"events": {}}),
    ] {
        list(node, &provider.token(&bad)?)
            .await?
            .with_status(403)
            .context(bad)?;
    }
    let (claims, foreign) = (provider.claims(&json!({})), Key::new("foreign")?);
    provider.respond("/foreign", 200, &json!({"keys": [foreign.jwk()]}));
    let symmetric = unsigned(&json!({"alg": "HS256", "kid": "first"}), &claims);
    let mac = hmac::sign(
        &hmac::Key::new(hmac::HMAC_SHA256, provider.key.public()),
        symmetric.as_bytes(),
    );
    for (kind, token) in [
        ("alg none", unsigned(&json!({"alg": "none"}), &claims) + "."),
        (
            "HS256 with the public key",
            format!("{symmetric}.{}", encoded(mac)),
        ),
        (
            "another key with the same id",
            Key::new("first")?.sign(json!({}), &claims)?,
        ),
        (
            "jku",
            foreign.sign(json!({"jku": format!("{}/foreign", provider.issuer)}), &claims)?,
        ),
        ("jwk", foreign.sign(json!({"jwk": foreign.jwk()}), &claims)?),
        (
            "crit",
            provider.key.sign(json!({"crit": ["x"], "x": 1}), &claims)?,
        ),
    ] {
        list(node, &token).await?.with_status(403).context(kind)?;
    }
    ensure!(provider.n_requests("/foreign") == 0);
    ensure!(provider.n_requests("/keys") as u64 <= 1 + began.elapsed().as_secs() / 10);
    let arguments = format!(
        "--token-file <(echo {})",
        provider.token(&json!({"aud": "account"}))?
    );
    check_fails(&admin, &arguments, "token", "aud lacks rollcall").await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn an_unknown_key_is_fetched_and_ends_the_old_one() -> Result<()> {
    let mut provider = FakeProvider::start().await?;
    let (cluster, _) = start(with_oidc(1, &provider.issuer)).await?;
    let old = provider.token(&json!({}))?;
    list(cluster.node(0), &old).await?.with_status(200)?;
    provider.key = Key::new("second")?;
    provider.publish_key();
    stands_for(
        cluster.node(0),
        &provider.token(&json!({}))?,
        "OIDC_ann ROLE_ADMIN",
    )
    .await?;
    ensure!(provider.n_requests("/keys") == 2);
    list(cluster.node(0), &old).await?.with_status(403).map(drop)
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn known_keys_outlast_bad_responses_but_not_their_withdrawal() -> Result<()> {
    let mut provider = FakeProvider::start().await?;
    let (cluster, admin) = start(with_oidc(1, &provider.issuer).flag("--oidc-keys-life", "100ms")).await?;
    let (node, old) = (cluster.node(0), provider.token(&json!({}))?);
    list(node, &old).await?.with_status(200)?;
    let unknown = Key::new("unknown")?.sign(json!({}), &provider.claims(&json!({})))?;
    for (status, body, reason) in [
        (500, json!({}), "status 500"),
        (302, json!({}), "status 302"),
        (200, json!({"keys": []}), "no key"),
        (200, json!("x".repeat(300_000)), "more than 262144 bytes"),
    ] {
        provider.respond("/keys", status, &body);
        check_fails(&admin, "", "keys", reason).await?;
        try_eventually(PATIENCE, || async {
            list(node, &unknown).await?.with_status(503)
        })
        .await?;
        list(node, &provider.token(&json!({}))?).await?.with_status(200)?;
    }
    ensure!(provider.n_requests("/moved") == 0);
    let client = node.client().await?;
    for (token, field, code) in [(&old, "resultCode", 200), (&unknown, "errorCode", 503)] {
        let headers = json!({"headers": {"Authorization": format!("Bearer {token}")}});
        let answer = client
            .send_on("ServiceQueryRequest", &Service::new("orders"), headers)
            .await?;
        ensure!(answer.body[field] == code, "{answer:?}");
    }
    provider.key = Key::new("second")?;
    provider.publish_key();
    stands_for(node, &old, "").await?;
    provider.respond(DISCOVERY, 200, &json!({"issuer": "another"}));
    check_fails(&admin, "", "discovery", "unlike oidc_issuer").await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_user_is_a_subject_and_not_a_name() -> Result<()> {
    let provider = FakeProvider::start().await?;
    let (cluster, admin) = start(with_oidc(1, &provider.issuer)).await?;
    let (node, ann) = (cluster.node(0), provider.token(&json!({}))?);
    stands_for(node, &ann, "OIDC_ann ROLE_ADMIN").await?;
    let (namesake, renamed) = (
        provider.token(&json!({"sub": "2"}))?,
        provider.token(&json!({"preferred_username": "anna"}))?,
    );
    list(node, &namesake).await?.with_status(403)?;
    stands_for(node, &renamed, "OIDC_ann ROLE_ADMIN").await?;
    node.operator().add_user("OIDC_local", &[]).await?;
    list(
        node,
        &provider.token(&json!({"sub": "3", "preferred_username": "local"}))?,
    )
    .await?
    .with_status(403)?;
    let own_password = "PUT /nacos/v1/auth/users?username=OIDC_ann&newPassword=mine";
    node.http()
        .with_token(&ann)
        .call(own_password)
        .await?
        .refused(400, "OIDC")?;

    for (command, status) in [("lock", 403), ("unlock", 200), ("revoke", 403)] {
        admin
            .ok(&format!("rollcall users {command} OIDC_ann 2>&1"))
            .await?;
        list(node, &renamed).await?.with_status(status).context(command)?;
    }
    list(node, &provider.token(&json!({"iat": now() + 1}))?)
        .await?
        .with_status(200)?;
    admin
        .run("rollcall users remove OIDC_ann")
        .await?
        .noted("restart")?;
    list(node, &namesake).await?.with_status(200)?;
    list(node, &ann).await?.with_status(403).map(drop)
}

#[tokio::test]
async fn groups_that_a_token_lacks_come_from_userinfo_of_its_subject() -> Result<()> {
    let provider = FakeProvider::start().await?;
    let (cluster, _) = start(with_oidc(1, &provider.issuer)).await?;
    for (status, sub, wanted) in [(200, "2", 403), (200, "1", 200), (500, "1", 503), (401, "1", 403)] {
        provider.respond("/userinfo", status, &json!({"sub": sub, "groups": ["platform"]}));
        list(cluster.node(0), &provider.token(&json!({"groups": null}))?)
            .await?
            .with_status(wanted)?;
    }
    Ok(())
}

#[tokio::test]
async fn an_id_token_must_be_of_this_login() -> Result<()> {
    let provider = FakeProvider::start().await?;
    let (cluster, _) = start(with_oidc(1, &provider.issuer)).await?;
    let mut browser = Browser::new()?;
    let mut back = browser.begin(cluster.node(0)).await?;
    back.query_pairs_mut().append_pair("code", "any");
    let nonce = parameter(&back, "nonce")?;
    for (changes, status) in [
        (json!({}), 401),
        (json!({"nonce": "other"}), 401),
        (json!({"nonce": nonce, "azp": "other"}), 401),
        (json!({"nonce": nonce, "aud": "other"}), 401),
        (json!({"nonce": nonce}), 200),
    ] {
        provider.respond(
            "/token",
            200,
            &json!({"id_token": provider.token(&changes)?, "access_token": "opaque"}),
        );
        browser
            .end(cluster.node(0), &back)
            .await?
            .with_status(status)
            .context(changes)?;
    }
    Ok(())
}
