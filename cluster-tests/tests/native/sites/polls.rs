//! The sender's responses to polls.

use anyhow::{Context, Result, ensure};
use cluster_tests::speed::SOON;
use cluster_tests::{Cluster, eventually};
use reqwest::Method;
use serde_json::json;

use super::site::{AT_WEST, Site, quick, reading, with_grace};
use crate::api::Api;

const POLL: &str = "lists?namespace=prod";

#[tokio::test]
async fn a_poll_that_cannot_be_served_gets_an_error_and_never_empty_lists() -> Result<()> {
    let west = Site::start(quick(1).with_login()).await?;
    west.sends().await;
    let api = west.api();
    for malformed in [
        json!({}),
        json!({"digests": "0"}),
        json!({"digests": vec!["0"; 1023]}),
        json!({"digests": vec!["0"; 1025]}),
        json!({"digests": vec!["z"; 1024]}),
        json!({"digests": [], "from": 5000}),
    ] {
        api.refused(Method::POST, POLL, Some(malformed), 400, "invalid")
            .await?;
    }
    let poll = || Some(json!({"digests": []}));
    for path in ["lists", "lists?namespace=prod@east"] {
        api.refused(Method::POST, path, poll(), 400, "invalid").await?;
    }
    api.refused(Method::POST, "lists?namespace=typo", poll(), 404, "notFound")
        .await?;
    let anonymous = Api::anonymous(west.node());
    anonymous
        .refused(Method::POST, POLL, poll(), 401, "unauthenticated")
        .await?;
    for (user, right) in [
        ("ann", ("prod:*:config/*", "r")),
        ("bob", ("public:*:*", "r")),
        ("eve", ("prod:*:*", "w")),
    ] {
        let token = west.node().operator().add_user(user, &[right]).await?;
        anonymous
            .with_token(&token)
            .refused(Method::POST, POLL, poll(), 403, "forbidden")
            .await?;
    }
    Ok(())
}

#[tokio::test]
async fn the_digests_of_one_member_hold_at_another_and_unknown_fields_are_ignored() -> Result<()> {
    let west = Site::start(quick(2)).await?;
    west.register("orders", AT_WEST).await?;
    west.sends().await;
    let first = west.api().post(POLL, json!({"digests": []})).await?;
    ensure!(first.to_string().contains("10.2.0.1"), "{first}");
    let mut digests = vec![json!("0"); 1024];
    for bucket in first["buckets"].as_array().context("no buckets")? {
        let index = usize::try_from(bucket["index"].as_u64().context("no index")?)?;
        digests[index] = bucket["digest"].clone();
    }
    let other = Api::of(west.cluster.node(1));
    eventually("no difference", SOON, || async {
        let second = other
            .post(POLL, json!({"digests": digests, "ofALaterRelease": 1}))
            .await?;
        ensure!(
            second["buckets"] == json!([]) && second["clusterId"] == first["clusterId"],
            "{second}"
        );
        Ok(())
    })
    .await;
    Ok(())
}

#[tokio::test]
async fn a_new_cluster_can_be_set_but_gives_no_current_lists_during_its_grace() -> Result<()> {
    let west = Site::start(with_grace(Cluster::builder(1), "10m")).await?;
    let east = Site::start(quick(1)).await?;
    west.register("orders", AT_WEST).await?;
    let response = west.api().post(POLL, json!({"digests": []})).await?;
    ensure!(
        response["unready"] == "providers" && response["buckets"].is_null(),
        "{response}"
    );
    assert_eq!(
        east.set("west", reading(&west.url())).await?["failedUrls"],
        json!([])
    );
    assert_eq!(east.fails_to_poll("providers").await["state"], "stale");
    Ok(())
}
