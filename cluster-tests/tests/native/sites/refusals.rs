//! Bad sites and rules get the reason, and nothing is stored.

use anyhow::{Result, ensure};
use cluster_tests::client::merged;
use reqwest::Method;
use serde_json::json;

#[cfg(feature = "extended")]
use super::fake_sender::{self, response, url_of};
use super::pair::Pair;
use super::site::{AT_WEST, Site, quick, reading};
use crate::webhooks::receiver::{Receiver, Response};

#[tokio::test]
async fn a_bad_site_is_refused_with_the_reason_and_not_stored() -> Result<()> {
    let east = Site::start(quick(1)).await?;
    let server = Receiver::start(Response::status(500)).await?;
    let address = server.address;
    let good = reading(&format!("http://{address}"));
    for name in ["West", "1st", "a_b", "a@b", "../a", &"a".repeat(33)] {
        east.refuses(name, good.clone(), "[a-z]").await?;
    }
    let urls = Vec::from_iter((0..17).map(|n| format!("http://{address}/{n}")));
    let namespaces = Vec::from_iter((0..17).map(|n| format!("n{n}")));
    for (change, reason) in [
        (reading(&format!("http://ann:hunter2@{address}")), "credentials"),
        (reading(&format!("ftp://{address}")), "scheme"),
        // Of the forbidden addresses, this one would lead to the test's own server.
        (
            reading(&format!("http://0.0.0.0:{}", address.port())),
            "not allowed",
        ),
        (json!({"urls": []}), "16"),
        (json!({"urls": urls}), "16"),
        (json!({"namespaces": []}), "16"),
        (json!({"namespaces": namespaces}), "16"),
        (json!({"namespaces": ["prod@north"]}), "namespace"),
        (json!({"token": "hunter2"}), "--allow-open-access"),
        (reading(&east.url()), "this cluster"),
    ] {
        let text = east.refuses("west", merged(good.clone(), change), reason).await?;
        ensure!(!text.contains("hunter2"), "{text}");
    }
    assert_eq!(server.n_requests(), 0);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_server_that_is_no_sender_is_refused_for_what_it_is() -> Result<()> {
    let (east, west) = fake_sender::with_reader(quick(1)).await?;
    let redirect = format!("Location: {}/rollcall/v1/lists?namespace=prod\r\n", url_of(&west));
    let older = r#"{"code":"unknownPath","message":"no such path"}"#;
    for (reply, reason) in [
        (Response::With(307, redirect, String::new()), "redirect"),
        (
            response(200, "text/html", "<!doctype html><form>Sign in</form>"),
            "login page",
        ),
        (
            response(404, "text/html", "<!doctype html><h1>HTTP Status 404</h1>"),
            "Nacos",
        ),
        (response(404, "application/json", older), "older"),
        (Response::status(502), "502"),
    ] {
        let server = Receiver::start(reply).await?;
        for name in ["west", "north"] {
            east.refuses(name, reading(&url_of(&server)), reason).await?;
        }
    }
    east.lists_now("orders", &[AT_WEST]).await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn all_urls_must_be_of_one_other_cluster_that_has_all_namespaces() -> Result<()> {
    let pair = Pair::start().await?;
    let Pair { east, west, .. } = &pair;
    let north = Receiver::start(fake_sender::orders()).await?;
    for (change, reason) in [
        (
            json!({"urls": [west.url(), url_of(&north)]}),
            "different clusters",
        ),
        (json!({"urls": [west.url(), east.url()]}), "this cluster"),
        (json!({"namespaces": ["prod", "typo"]}), "typo"),
    ] {
        east.refuses("west", merged(reading(&west.url()), change), reason)
            .await?;
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_rule_needs_its_site_and_namespace_and_keeps_both_from_being_removed() -> Result<()> {
    let (east, west) = fake_sender::with_reader(quick(1)).await?;
    let rules = east.api().all("fallbacks").await?;
    for (arguments, reason) in [
        ("fallbacks set -n prod --to prod@north --force", "north"),
        ("fallbacks set -n prod --to public@west --force", "sites set"),
        ("fallbacks set -n prod --to prod@west --to prod@west", "repeats"),
        ("fallbacks set -n prod --to prod@", "blank"),
        ("sites remove west", "prod/*/*"),
        ("sites remove north", "north"),
    ] {
        let printed = east.shell.run(&format!("rollcall {arguments}")).await?;
        ensure!(
            printed.code != 0 && printed.error.contains(reason),
            "{arguments}: {printed:?}"
        );
    }
    east.refuses(
        "west",
        json!({"urls": [url_of(&west)], "namespaces": ["public"]}),
        "prod/*/*",
    )
    .await?;
    assert_eq!(east.api().all("fallbacks").await?, rules);
    east.lists_now("orders", &[AT_WEST]).await?;
    east.run("rollcall fallbacks remove -n prod && rollcall sites remove west")
        .await?;
    east.api()
        .refused(Method::DELETE, "site?name=west", None, 404, "notFound")
        .await
        .map(drop)
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_rule_needs_force_when_the_received_production_mark_differs_or_is_unknown() -> Result<()> {
    let pair = Pair::start().await?;
    let Pair { east, west, .. } = &pair;
    for site in [east, west] {
        site.run("rollcall namespaces add live --production").await?;
    }
    east.set(
        "west",
        json!({"urls": [west.url()], "namespaces": ["prod", "live"]}),
    )
    .await?;
    east.shell
        .shows("rollcall fallbacks set -n live --to live@west", &[])
        .await?;
    let only_probes = [fake_sender::orders(), Response::status(502)];
    let north = Receiver::start(Response::If(&[r#""probe":true"#], only_probes.into())).await?;
    east.set("north", reading(&url_of(&north))).await?;
    for arguments in [
        "-n live --to prod@west",
        "-n prod --to live@west",
        "-n prod --to prod@north",
    ] {
        let rules = east.api().all("fallbacks").await?;
        let set = format!("rollcall fallbacks set {arguments}");
        east.shell.fails(&set, 1, "--force").await?;
        assert_eq!(east.api().all("fallbacks").await?, rules);
        east.run(&format!("{set} --force")).await?;
    }
    Ok(())
}
