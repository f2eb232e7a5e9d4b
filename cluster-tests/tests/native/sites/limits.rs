//! The limits of sites, and responses that a reader must not take.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use anyhow::{Result, bail, ensure};
use cluster_tests::client::merged;
use cluster_tests::http::{INSTANCE, joined};
use cluster_tests::{Http, Instance, LinkState};
use reqwest::Method;
use serde_json::json;

use super::fake_sender::{self, bucket_of, one_service, polled_instance, response, url_of, valid};
use super::pair::Pair;
use super::site::{AT_WEST, Site, quick, reading, service};

#[tokio::test]
async fn a_ninth_site_is_refused_but_one_of_eight_can_be_replaced() -> Result<()> {
    let (east, west) = fake_sender::with_reader(quick(1)).await?;
    let url = url_of(&west);
    let longest_name = |n: usize| format!("s-{n:030}");
    for n in 0..7 {
        east.set(&longest_name(n), reading(&url)).await?;
    }
    east.refuses("ninth", reading(&url), "8 sites").await?;
    let namespaces = Vec::from_iter((0..16).map(|n| format!("n{n:02}")));
    let change = east
        .set(&longest_name(0), json!({"urls": [url], "namespaces": namespaces}))
        .await?;
    assert_eq!(change["site"]["namespaces"], json!(namespaces));
    assert_eq!(east.stored().await?.len(), 8);
    Ok(())
}

#[tokio::test]
async fn a_replaced_site_keeps_the_lists_of_the_namespaces_that_remain() -> Result<()> {
    let (east, west) = fake_sender::with_reader(quick(1)).await?;
    west.respond(valid(
        &json!({"clusterId": "fake", "production": false, "unready": "providers"}),
    ));
    east.set(
        "west",
        json!({"urls": [url_of(&west)], "namespaces": ["dev", "prod"]}),
    )
    .await?;
    east.fails_to_poll("providers").await;
    east.lists_now("orders", &[AT_WEST]).await
}

#[tokio::test]
async fn invalid_instances_are_skipped_and_reported_and_unknown_fields_are_ignored() -> Result<()> {
    let (east, west) = fake_sender::with_reader(quick(1)).await?;
    let instances = [
        merged(polled_instance(81), json!({"ofALaterRelease": 1})),
        polled_instance(70_000),
        merged(polled_instance(82), json!({"ip": "\u{1b}[2J", "cluster": "a b"})),
    ];
    west.respond(valid(&merged(
        one_service("orders", &instances),
        json!({"ofALaterRelease": 1}),
    )));
    east.lists("orders", &["10.2.0.1:81"]).await;
    east.reports("two skipped instances", |lists| lists["skippedCount"] == 2)
        .await;
    let text = east.run("rollcall sites list").await?;
    ensure!(text.contains("70000") && !text.contains('\u{1b}'), "{text:?}");
    west.respond(fake_sender::orders());
    east.reports("no skipped instance", |lists| lists["skippedCount"] == 0)
        .await;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_bad_response_is_a_failed_poll_and_removes_nothing() -> Result<()> {
    let (east, west) = fake_sender::with_reader(quick(1)).await?;
    let own = east
        .api()
        .post("lists?namespace=prod", json!({"digests": []}))
        .await?;
    let removal = one_service("orders", &[]);
    let with = |fields| valid(&merged(removal.clone(), fields));
    let truncated = response(200, "application/json", removal.to_string().trim_end_matches('}'));
    for (reply, reason) in [
        (with(json!({"clusterId": own["clusterId"]})), "this cluster"),
        (with(json!({"padding": "x".repeat(32 << 20)})), "32 MiB"),
        (
            with(json!({"buckets": [{"index": 1024, "digest": "1", "services": []}]})),
            "bucket",
        ),
        (truncated, "unexpected EOF"),
    ] {
        west.respond(reply);
        east.fails_to_poll(reason).await;
        east.lists_now("orders", &[AT_WEST]).await?;
    }
    west.respond(with(json!({"clusterId": "rebuilt"})));
    east.lists("orders", &[]).await;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_poll_fails_when_remote_lists_would_take_an_eighth_of_the_memory() -> Result<()> {
    const N_INSTANCES: u32 = 4_000;
    let (east, west) = fake_sender::with_reader(quick(1).flag("--memory-limit", "384MiB")).await?;
    let mut buckets = BTreeSet::from([bucket_of("orders")]);
    let names = (0..)
        .map(|n| format!("large-{n}"))
        .filter(|name| buckets.insert(bucket_of(name)));
    for (round, name) in (1..=15_u32).zip(names) {
        let metadata = |port| json!({"metadata": {"a": format!("{round}{port:0900}")}});
        let instances =
            Vec::from_iter((1..=N_INSTANCES).map(|port| merged(polled_instance(port), metadata(port))));
        west.respond(valid(&one_service(&name, &instances)));
        let all = round * N_INSTANCES + 1;
        let lists = east
            .reports(&name, |it| {
                it["instances"] == all || it["lastError"].to_string().contains("memory_limit")
            })
            .await;
        if lists["instances"] != all {
            ensure!(round > 4, "{lists}");
            return east.lists_now("orders", &[AT_WEST]).await;
        }
    }
    bail!("the reader holds more than 48 MiB")
}

#[cfg(feature = "full")]
#[tokio::test]
async fn large_lists_come_in_several_responses_but_a_service_above_8_mib_is_skipped() -> Result<()> {
    let roomy = || quick(1).flag("--metadata-limit", "60000");
    let Pair { east, west, link } = Pair::of(roomy(), roomy()).await?;
    link.set(LinkState::Cut);
    let http = west.node().http();
    for (name, n_instances) in [("a", 50), ("b", 50), ("c", 50), ("huge", 180)] {
        for port in 1..=n_instances {
            let instance = Instance::at("10.2.0.3", port)
                .patient()
                .meta("a", &"x".repeat(50_000));
            http.form(
                Method::POST,
                INSTANCE,
                &joined(&service(name), instance.to_params()),
            )
            .await?
            .ok()?;
        }
    }
    assert_eq!(
        west.api()
            .post("lists?namespace=prod", json!({"digests": []}))
            .await?["more"],
        true
    );
    link.set(LinkState::Open);
    east.reports("all but one service", |lists| {
        lists["instances"] == 151 && lists["skippedCount"] == 1
    })
    .await;
    east.shell
        .shows("rollcall sites list", &["huge", "8 MiB"])
        .await?;
    east.lists_now("huge", &[]).await
}

#[cfg(target_os = "linux")]
#[cfg(feature = "full")]
#[tokio::test]
async fn a_sender_serves_any_number_of_readers_and_remembers_256() -> Result<()> {
    let west = Site::start(quick(1)).await?;
    west.sends().await;
    for n in 1..=260 {
        let own = Ipv4Addr::from_bits(Ipv4Addr::LOCALHOST.to_bits() + n);
        let http = Http::from_address(west.node().http_address(), Some(own.into()));
        let poll = http.request(Method::POST, "/rollcall/v1/lists?namespace=prod");
        http.send(poll.json(&json!({"digests": []})))
            .await?
            .with_status(200)?;
    }
    assert_eq!(
        west.api().get("sites").await?["readers"].as_array().map(Vec::len),
        Some(256)
    );
    Ok(())
}
