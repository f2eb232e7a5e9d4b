//! Today's program serves what `record/sites.py` has put in. Nobody listens at the address of the site.

use anyhow::{Context, Result, ensure};
use cluster_tests::command_line::rollcall_with;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::wall_clock::WallClock;
use cluster_tests::{Cluster, Http};
use serde_json::{Value, json};

use crate::released::stored_data::{expect, unpacked, upgraded};
use crate::released::{WITH_LEVEL_8, WITH_LEVEL_10, recorded, since};

const SITES: &str = "/rollcall/v1/sites";

async fn has_rule(http: &Http) {
    let rule = json!({"sources": [{"namespace": "public", "site": "west"}]});
    expect(
        http,
        "/rollcall/v1/fallbacks?namespace=public",
        json!({"items": [rule]}),
    )
    .await;
}

async fn data_dir_keeps_site_and_lists(release: &str) -> Result<()> {
    let cluster = unpacked(&recorded(release, "sites/data_dir.zip"), Cluster::builder(1)).await?;
    let http = cluster.node(0).operator();
    let west = json!({
        "name": "west",
        "urls": ["http://127.0.0.79:8868"],
        "namespaces": ["public"],
        "hasToken": true,
        "lists": [{"state": "stale", "instances": 1}],
    });
    expect(&http, SITES, json!({"sites": [west]})).await;
    has_rule(&http).await;
    let borrowed = json!({"items": [{"ip": "10.2.0.1", "port": 80}]});
    expect(
        &http,
        "/rollcall/v1/instances/borrowed?namespace=public&name=orders",
        borrowed,
    )
    .await;
    Ok(())
}

async fn backup_keeps_rule(release: &str) -> Result<()> {
    let cluster = Cluster::builder(1).flag("--auth", "on").start().await;
    let backup = recorded(release, "sites/backup.jsonl");
    let restored = rollcall_with(
        cluster.node(0),
        TOKEN_FILE,
        &["restore", &backup.to_string_lossy()],
    )
    .await?;
    ensure!(restored.code == 0, "{restored:?}");
    has_rule(&cluster.node(0).operator()).await;
    Ok(())
}

#[tokio::test]
async fn each_release_opens_with_the_sites_that_it_had() -> Result<()> {
    for release in since(WITH_LEVEL_8) {
        if release == WITH_LEVEL_8 {
            // The last release whose store has no table of sites.
            let cluster = upgraded(release, Cluster::builder(1)).await?;
            expect(&cluster.node(0).operator(), SITES, json!({"sites": []})).await;
        } else {
            data_dir_keeps_site_and_lists(release).await?;
            backup_keeps_rule(release).await?;
        }
    }
    Ok(())
}

#[tokio::test]
async fn each_release_opens_with_the_drains_that_it_had() -> Result<()> {
    // The recorded drain lasts for 365 days.
    const REST: jiff::SignedDuration = jiff::SignedDuration::from_hours(364 * 24);
    for release in since(WITH_LEVEL_10) {
        let drains: Value = serde_json::from_slice(&std::fs::read(recorded(release, "sites/drains.json"))?)?;
        let until: jiff::Timestamp = drains[0]["until"].as_str().context("no drain")?.parse()?;
        let clock = WallClock::prepare()?;
        clock.set_ahead((until - REST).duration_since(jiff::Timestamp::now()).as_secs())?;
        let settings = Cluster::builder(1).clock(0, &clock);
        let cluster = unpacked(&recorded(release, "sites/data_dir.zip"), settings).await?;
        expect(
            &cluster.node(0).operator(),
            "/rollcall/v1/drains",
            json!({"drains": drains}),
        )
        .await;
    }
    Ok(())
}
