//! Logins that are slow, or that fail for other reasons than the password.

use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::time::Duration;

use anyhow::{Result, ensure};
use axum::body::Body;
use cluster_tests::wait::try_eventually;
use futures_util::stream;
use rollcall_client::{Error, Transport};
use tokio::sync::watch;

use crate::mock::{LIST, Mock, Reply, Seen, list_reply, service_info};
use crate::support::PATIENCE;

const LOGIN: &str = "POST /auth/login";
const TOKEN: &str = r#"{"accessToken":"t","tokenTtl":3600}"#;

fn list_for_token(seen: &Seen) -> Option<Reply> {
    match (seen.kind.as_str(), &seen.token) {
        (LIST, None) => Some(Reply::Http(403, "user not found!".into())),
        _ => list_reply(seen, service_info(&[1], 1)),
    }
}

#[tokio::test]
async fn a_slow_login_is_named_and_outlives_the_calls_that_wait_for_it() -> Result<()> {
    let (release, released) = watch::channel(false);
    let n_logins = AtomicU64::new(0);
    // Only the first login ever gets a token.
    let mock = Mock::start(move |seen| match seen.kind.as_str() {
        LOGIN if n_logins.fetch_add(1, SeqCst) == 0 => {
            let mut released = released.clone();
            let body = stream::once(async move {
                released.wait_for(|is_released| *is_released).await.ok();
                Ok::<_, !>(TOKEN)
            });
            Some(Reply::Raw(http::Response::new(Body::from_stream(body))))
        }
        _ => list_for_token(seen),
    })
    .await?;
    let client = mock
        .client(Transport::Http)
        .login("ann", "password")
        .request_timeout(Duration::from_millis(400))
        .call_timeout(Duration::from_secs(1))
        .build()?;
    try_eventually(PATIENCE, || async {
        let result = client.instances("orders").await;
        let is_named = |error: &Error| error.is_retryable() && error.to_string().contains("login of ann");
        ensure!(result.as_ref().is_err_and(is_named), "{result:?}");
        Ok(())
    })
    .await?;
    release.send(true)?;
    try_eventually(PATIENCE, || async { Ok(client.instances("orders").await?) }).await?;
    assert_eq!(mock.seen(LOGIN).len(), 1);
    Ok(())
}

#[tokio::test]
async fn a_login_that_the_server_cannot_check_is_repeated() -> Result<()> {
    let n_logins = AtomicU64::new(0);
    let mock = Mock::start(move |seen| match seen.kind.as_str() {
        LOGIN if n_logins.fetch_add(1, SeqCst) == 0 => Some(Reply::Http(
            500,
            "caused: Failed to obtain JDBC Connection;".into(),
        )),
        LOGIN => Some(Reply::Http(200, TOKEN.into())),
        _ => list_for_token(seen),
    })
    .await?;
    let client = mock.client(Transport::Http).login("ann", "password").build()?;
    assert_eq!(client.instances("orders").await?.len(), 1);
    Ok(())
}

#[tokio::test]
async fn what_nacos_answers_with_500_to_wrong_credentials_is_a_refusal() -> Result<()> {
    for text in [
        "caused: User ann not found;",
        r#"{"status":500,"message":"No message available"}"#,
        r#"{"status":500,"message":"Handle API Compatibility failed, please see log for detail."}"#,
    ] {
        let mock = Mock::start(move |seen| match seen.kind.as_str() {
            LOGIN => Some(Reply::Http(500, text.into())),
            _ => list_for_token(seen),
        })
        .await?;
        let client = mock.client(Transport::Http).login("ann", "wrong").build()?;
        let result = client.instances("orders").await;
        std::assert_matches!(result, Err(Error::Denied { .. }), "{text}: {result:?}");
    }
    Ok(())
}
