//! Tokens, permissions and TLS.

use std::fs;

use anyhow::{Result, ensure};
use cluster_tests::authority::Authority;
use cluster_tests::client::merged;
use cluster_tests::eventually;
use reqwest::Method;
use serde_json::json;

use super::fake_sender::{self, response, url_of};
use super::site::{AT_WEST, Site, quick, reading};
use crate::api::Api;
use crate::cli::shell::PATIENCE;
use crate::webhooks::receiver::Receiver;

const TOKEN: &str = "canary-of-the-west";

/// East borrows `orders` and `cart` with west's token `first`.
async fn east_and_west() -> Result<[Site; 2]> {
    let west = Site::start(quick(1).with_login()).await?;
    let east = Site::start(quick(1).with_login()).await?;
    west.run("rollcall rights add east 'prod:*:naming/*' r").await?;
    west.register("orders", AT_WEST).await?;
    west.register("cart", AT_WEST).await?;
    west.sends().await;
    let token = west.add_token("first").await?;
    east.borrow_from("west", merged(reading(&west.url()), json!({"token": token})))
        .await?;
    east.lists_now("cart", &[AT_WEST]).await?;
    Ok([east, west])
}

#[tokio::test]
async fn a_second_token_replaces_the_first_and_a_wrong_one_does_not() -> Result<()> {
    let [east, west] = east_and_west().await?;
    let set = format!(
        "rollcall sites set west {} --namespace prod --token-file -",
        west.url()
    );
    east.run(&format!("echo {} | {set}", west.add_token("second").await?))
        .await?;
    west.api().delete("token?name=first").await?;
    east.lists_now("orders", &[AT_WEST]).await?;
    east.shell.fails(&format!("echo wrong | {set}"), 1, "401").await?;
    east.refuses("west", reading(&west.url()), "401").await?;
    west.register("new", AT_WEST).await?;
    east.lists("new", &[AT_WEST]).await;
    west.shell
        .shows("rollcall sites list", &["first", "second"])
        .await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_revoked_token_makes_the_lists_stale() -> Result<()> {
    let [east, west] = east_and_west().await?;
    west.api().delete("token?name=first").await?;
    east.fails_to_poll("401").await;
    east.reaches("stale").await;
    east.lists_now("orders", &[AT_WEST]).await
}

#[tokio::test]
async fn narrower_permissions_remove_services_but_the_loss_of_all_removes_none() -> Result<()> {
    let [east, west] = east_and_west().await?;
    west.run("rollcall rights add east 'prod:*:naming/orders' r")
        .await?;
    west.run("rollcall rights remove east 'prod:*:naming/*' r")
        .await?;
    east.lists("cart", &[]).await;
    west.run("rollcall rights remove east 'prod:*:naming/orders' r")
        .await?;
    east.fails_to_poll("403").await;
    east.lists_now("orders", &[AT_WEST]).await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn after_a_restore_of_the_sender_the_token_works_and_absent_providers_are_gone() -> Result<()> {
    let [east, west] = east_and_west().await?;
    west.run("rollcall backup saved").await?;
    west.node().kill();
    fs::remove_dir_all(west.data_dir())?;
    west.node().start();
    let restored = Site::of(west.cluster).await?;
    east.fails_to_poll("401").await;
    east.lists_now("cart", &[AT_WEST]).await?;
    restored
        .run(&format!("rollcall restore {}/saved", west.shell.home().display()))
        .await?;
    restored.register("orders", AT_WEST).await?;
    east.lists("cart", &[]).await;
    east.lists("orders", &[AT_WEST]).await;
    Ok(())
}

#[tokio::test]
async fn no_response_log_audit_entry_or_backup_for_staging_has_the_token() -> Result<()> {
    let (east, west) = fake_sender::with_reader(quick(1).with_login().flag("--log-level", "trace")).await?;
    let body = merged(reading(&url_of(&west)), json!({"token": TOKEN}));
    let change = east.set("west", body.clone()).await?;
    assert_eq!(change["site"]["hasToken"], true);
    let mut texts = vec![change.to_string()];

    // Error pages of proxies may repeat the request.
    let echo = json!({"code": "unauthenticated", "message": format!("Bearer {TOKEN} is wrong")});
    west.respond(response(401, "application/json", &echo.to_string()));
    east.fails_to_poll("401").await;
    texts.push(east.refuses("north", body.clone(), "401").await?);
    let broken = merged(body, json!({"token": format!("{TOKEN}\nX: y")}));
    texts.push(east.refuses("north", broken, "token").await?);
    for command in [
        "sites list",
        "sites list --json",
        "status --json",
        "why orders -n prod",
        "backup - --without-credentials",
    ] {
        texts.push(east.run(&format!("rollcall {command}")).await?);
    }
    texts.push(
        east.node()
            .operator()
            .call("GET /nacos/actuator/prometheus")
            .await?
            .with_status(200)?
            .text,
    );
    east.run("rollcall fallbacks remove -n prod && rollcall sites remove west")
        .await?;
    let audit = eventually("the audit entries", PATIENCE, || async {
        let entries = json!(east.api().all("audit").await?).to_string();
        ensure!(
            entries.contains("PUT /rollcall/v1/site") && entries.contains("DELETE /rollcall/v1/site"),
            "{entries}"
        );
        Ok(entries)
    });
    texts.push(audit.await);
    east.stop().await;
    texts.push(east.node().log());
    assert_eq!(
        texts
            .iter()
            .flat_map(|text| text.lines())
            .find(|line| line.contains(TOKEN)),
        None
    );
    Ok(())
}

#[tokio::test]
async fn viewers_list_sites_and_only_administrators_change_them() -> Result<()> {
    let (east, west) = fake_sender::with_reader(quick(1).with_login()).await?;
    let stored = east.stored().await?;
    east.run("rollcall rights add shop 'prod:*:*' rw").await?;
    for (name, role, status) in [
        ("a", "shop", 403),
        ("b", "ROLE_VIEWER", 200),
        ("c", "ROLE_OPERATOR", 200),
    ] {
        let created = east
            .api()
            .post(&format!("token?name={name}"), json!({"roles": [role]}))
            .await?;
        let api = Api::anonymous(east.node()).with_token(created["token"].as_str().unwrap_or_default());
        api.call(Method::GET, "sites", None).await?.with_status(status)?;
        api.refused(
            Method::PUT,
            "site?name=north",
            Some(reading(&url_of(&west))),
            403,
            "forbidden",
        )
        .await?;
        api.refused(Method::DELETE, "site?name=west", None, 403, "forbidden")
            .await?;
    }
    assert_eq!(east.stored().await?, stored);
    Ok(())
}

#[tokio::test]
async fn a_private_ca_must_be_named_and_files_from_windows_work() -> Result<()> {
    let east = Site::start(quick(1)).await?;
    let authority = Authority::new()?;
    let identity = authority.issue("west", &["127.0.0.1".parse()?])?;
    let west = Receiver::start_on("127.0.0.1", fake_sender::orders(), Some(identity)).await?;
    let url = format!("https://{}", west.address);
    east.refuses("west", reading(&url), "--ca-file").await?;
    east.refuses(
        "west",
        merged(reading(&url), json!({"ca": "no PEM"})),
        "certificate",
    )
    .await?;

    let pem = fs::read_to_string(authority.file())?;
    let set = format!(
        "rollcall sites set west {url} --namespace prod --token-file token --ca-file ca --allow-open-access"
    );
    for is_utf16 in [false, true] {
        for (file, text) in [("token", TOKEN), ("ca", pem.as_str())] {
            let text = format!("\u{feff}{text}\n").replace('\n', "\r\n");
            let bytes: Vec<u8> = match is_utf16 {
                true => text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
                false => text.into_bytes(),
            };
            fs::write(east.shell.home().join(file), bytes)?;
        }
        east.run(&set).await?;
        east.reaches("current").await;
    }
    for request in west.at_least(2).await {
        assert_eq!(request.headers["authorization"], format!("Bearer {TOKEN}"));
    }
    Ok(())
}
