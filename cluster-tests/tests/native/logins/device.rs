//! The device flow with the habits of Google, Dex and Entra ID. `oidc.rs` has it with a real provider.

use anyhow::{Result, ensure};
use serde_json::json;

use super::fake_provider::{DEVICE, DEVICE_POLL, FakeProvider};
use super::oidc::with_oidc;
use super::steps::{check_fails, shell_at, start};

#[cfg(feature = "extended")]
#[tokio::test]
async fn the_secret_goes_into_the_form_and_a_final_error_ends_the_command() -> Result<()> {
    let provider = FakeProvider::start().await?;
    let (cluster, admin) =
        start(with_oidc(1, &provider.issuer).flag("--oidc-client-secret", "sesame")).await?;
    admin.shows("rollcall login check", &["device ok"]).await?;
    let begun = provider.take_requests(DEVICE);
    ensure!(
        begun.len() == 1 && begun[0].contains("client_secret=sesame") && !begun[0].contains("Basic"),
        "{begun:?}"
    );
    for error in ["invalid_client", "authorization_declined"] {
        provider.respond(DEVICE_POLL, 400, &json!({"error": error}));
        let printed = shell_at(cluster.node(0))?
            .run("timeout 60 rollcall login --oidc 2>&1")
            .await?;
        ensure!(printed.code == 1 && printed.output.contains(error), "{printed:?}");
    }
    check_fails(&admin, "", "device", "authorization_declined").await?;

    provider.take_requests(DEVICE);
    provider.respond(DEVICE, 401, &json!({"error": "invalid_client"}));
    check_fails(&admin, "", "device", "oidc_device_client_id").await?;
    let begun = provider.take_requests(DEVICE);
    ensure!(
        begun.len() == 2 && begun[1].contains("Basic") && !begun[1].contains("sesame"),
        "{begun:?}"
    );
    Ok(())
}

#[tokio::test]
async fn a_client_of_its_own_does_not_send_the_secret_of_the_console() -> Result<()> {
    let provider = FakeProvider::start().await?;
    let nodes = with_oidc(1, &provider.issuer).flag("--oidc-client-secret", "sesame");
    let (cluster, _) = start(nodes.flag("--oidc-device-client-id", "terminal")).await?;
    let id_token = provider.token(&json!({"aud": "terminal", "azp": "terminal"}))?;
    provider.respond(
        DEVICE_POLL,
        200,
        &json!({"id_token": id_token, "access_token": "opaque"}),
    );
    shell_at(cluster.node(0))?
        .shows(
            "rollcall login --oidc 2>&1 && rollcall whoami",
            &["OIDC_ann (ROLE_ADMIN)"],
        )
        .await?;
    for request in [DEVICE, DEVICE_POLL].map(|path| provider.take_requests(path).concat()) {
        ensure!(
            request.contains("client_id=terminal")
                && !request.contains("sesame")
                && !request.contains("Basic"),
            "{request}"
        );
    }
    Ok(())
}

#[tokio::test]
async fn a_429_is_an_outage_unless_it_says_slow_down() -> Result<()> {
    let provider = FakeProvider::start().await?;
    let (_cluster, admin) = start(with_oidc(1, &provider.issuer)).await?;
    provider.respond(DEVICE_POLL, 429, &json!({"error": "slow_down"}));
    admin.shows("rollcall login check", &["device ok"]).await?;
    provider.respond(DEVICE_POLL, 429, &json!({"error": "too_many_requests"}));
    check_fails(&admin, "", "device", "status 429").await
}
