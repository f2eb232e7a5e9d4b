//! Huge bearer tokens, cookies, codes and callbacks, at a node whose OIDC provider never responds.

use std::net::TcpListener;

use anyhow::{Context, Result, ensure};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use cluster_tests::{Cluster, attack};
use reqwest::{Client, Method, redirect};
use serde_json::json;
use sha2::{Digest, Sha256};

use crate::MIB;

async fn start() -> Result<(Cluster, TcpListener)> {
    let provider = TcpListener::bind("127.0.0.1:0")?;
    provider.set_nonblocking(true)?;
    let nodes = Cluster::builder(1)
        .flag("--cluster-name", "c")
        .flag("--auth-console-api", "true")
        .flag("--oidc-issuer", &format!("http://{}", provider.local_addr()?))
        .flag("--oidc-client-id", "rollcall");
    let cluster = nodes.start().await;
    cluster.all_vote().await;
    Ok((cluster, provider))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn huge_tokens_cookies_and_codes_are_refused_without_a_word_to_the_provider() -> Result<()> {
    let (cluster, provider) = start().await?;
    let (node, huge) = (cluster.node(0), "x".repeat(70_000));
    let http = node.http();
    let token = |header: &str, claims: &str| format!("{}.{claims}.AA", URL_SAFE_NO_PAD.encode(header));
    let tokens = [
        token(r#"{"alg":"RS256"}"#, &huge),
        token(&format!(r#"{{"alg":"RS256","jwk":{}"#, "[".repeat(40_000)), "e30"),
        ".".repeat(60_000),
    ];
    // The secret in the cookie is the caller's own choice, so anybody can make a fitting state.
    let state = URL_SAFE_NO_PAD.encode(Sha256::digest("state secret"));
    let post = async |path: &str, cookie: &str, body: serde_json::Value| {
        let request = http.request(Method::POST, &format!("/rollcall/v1/{path}"));
        let request = request
            .header("origin", "http://localhost")
            .header("x-rollcall-request", "1");
        let reply = http
            .send(
                request
                    .header("cookie", format!("rollcall-oidc-c={cookie}"))
                    .json(&body),
            )
            .await?;
        ensure!(reply.text.len() < 500, "{path}: {} bytes", reply.text.len());
        Ok(reply)
    };
    attack(node, 32 * MIB, async || {
        for token in &tokens {
            post("session", "", json!({"token": token}))
                .await?
                .with_status(401)?;
            http.with_token(token)
                .call("GET /rollcall/v1/users")
                .await?
                .with_status(401)?;
        }
        for (cookie, state, code, reason) in [
            (huge.as_str(), state.as_str(), "a", "has not begun"),
            ("secret", &huge, "a", "has not begun"),
            ("secret", &state, &huge, "more than 16384 bytes"),
        ] {
            let reply = post("session", cookie, json!({"oidc": {"code": code, "state": state}})).await?;
            reply.refused(401, reason)?;
        }
        let reply = post(
            "session/device/token",
            "",
            json!({"deviceCode": format!("a.{huge}")}),
        )
        .await?;
        reply.refused(401, "more than 16384 bytes")
    })
    .await?;
    ensure!(provider.accept().is_err());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_callback_leads_anywhere_but_to_the_console() -> Result<()> {
    let (cluster, _provider) = start().await?;
    let (node, long) = (cluster.node(0), "x".repeat(60_000));
    let browser = Client::builder()
        .no_proxy()
        .redirect(redirect::Policy::none())
        .build()?;
    let console = format!("http://{}/nacos/", node.http_address());
    attack(node, 32 * MIB, async || {
        for query in [
            "",
            "//127.0.0.2/",
            "/../../..",
            "code=%0d%0aset-cookie:a=b&state=%23",
            &long,
        ] {
            let response = browser
                .get(format!("{console}v1/auth/oidc/callback?{query}"))
                .send()
                .await?;
            let location = response.headers().get("location").context("no redirect")?;
            let next = response.url().join(location.to_str()?)?;
            ensure!(next.as_str().starts_with(&format!("{console}?")), "{next}");
            ensure!(!response.headers().contains_key("set-cookie"));
        }
        Ok(())
    })
    .await
}
