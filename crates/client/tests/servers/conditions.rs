//! Publications with a condition, at servers that may ignore it.

use anyhow::Result;
use rollcall_client::{Config, Error, Publication, Transport};
use serde_json::json;

use crate::mock::{Mock, Reply};
use crate::support::in_both_transports;

const STATE: &str = "GET /console/server/state";
const PUBLISH: &str = "POST /cs/configs";

/// A server that has the content `a`, confirms each publication, and says this about itself.
async fn confirming(status: u16, state: &str) -> Result<Mock> {
    let state = state.to_owned();
    Mock::start(move |seen| match seen.kind.as_str() {
        STATE => Some(Reply::Http(status, state.clone())),
        "GET /cs/configs" => Some(Reply::Http(200, "a".into())),
        PUBLISH => Some(Reply::Http(200, "true".into())),
        kind @ ("ConfigQueryRequest" | "ConfigPublishRequest") => Some(Reply::Grpc(
            kind.replace("Request", "Response"),
            json!({"resultCode": 200, "content": "a"}).to_string(),
        )),
        _ => None,
    })
    .await
}

#[tokio::test]
async fn a_condition_is_not_sent_to_a_nacos_that_ignores_it() -> Result<()> {
    for version in ["1.4.8", "2.0.4", "2.2.3", "2.2.0-BETA"] {
        let mock = confirming(200, &json!({"version": version}).to_string()).await?;
        let client = mock.client(Transport::Http).build()?;
        let result = client
            .publish_config("x", Publication::new("b").if_absent())
            .await;
        std::assert_matches!(&result, Err(Error::Rejected { message, .. }) if message.contains(version),
            "{result:?}"
        );
        assert_eq!(mock.seen(PUBLISH).len(), 0);
        client.publish_config("x", "b").await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_nacos_that_checks_conditions_is_asked_for_its_version_once_and_for_no_content() -> Result<()> {
    for (status, state) in [
        (200, r#"{"version":"2.3.0"}"#),
        (200, r#"{"version":"2.10.1"}"#),
        (410, ""),
    ] {
        let mock = confirming(status, state).await?;
        let client = mock.client(Transport::Http).build()?;
        for _ in 0..2 {
            client
                .publish_config("x", Publication::new("b").if_absent())
                .await?;
        }
        let counts = [STATE, "GET /cs/configs", PUBLISH].map(|kind| mock.seen(kind).len());
        assert_eq!(counts, [1, 0, 2], "{state}");
    }
    Ok(())
}

#[tokio::test]
async fn the_client_compares_first_at_a_server_that_does_not_say_what_it_is() -> Result<()> {
    in_both_transports(async |transport| {
        let mock = confirming(404, "").await?;
        let client = mock.client(transport).build()?;
        let n_published = || mock.seen(PUBLISH).len() + mock.seen("ConfigPublishRequest").len();
        let if_content = |content| Publication::new("b").if_md5(Config::new(content, "text").md5());
        for unmet in [Publication::new("b").if_absent(), if_content("other")] {
            assert_eq!(client.publish_config("x", unmet).await, Err(Error::Conflict));
        }
        assert_eq!(n_published(), 0);
        client.publish_config("x", if_content("a")).await?;
        assert_eq!(n_published(), 1);
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_publication_with_a_condition_is_sent_once() -> Result<()> {
    let mock = Mock::start(|seen| match seen.kind.as_str() {
        STATE => Some(Reply::Http(200, r#"{"version":"2.5.1"}"#.into())),
        PUBLISH => Some(Reply::Http(503, "no quorum".into())),
        _ => None,
    })
    .await?;
    let client = mock.client(Transport::Http).build()?;
    assert_eq!(
        client
            .publish_config("a", Publication::new("b").if_absent())
            .await,
        Err(Error::Unavailable {
            code: 503,
            message: "no quorum".into()
        })
    );
    assert_eq!(mock.seen(PUBLISH).len(), 1);
    Ok(())
}
