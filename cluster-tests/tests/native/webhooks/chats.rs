//! Messages to chats.

use std::time::Duration;

use anyhow::Result;
use cluster_tests::{Instance, Service};
use serde_json::json;

use super::receiver::{Receiver, Response};
use super::{add, listed, quick, start, test_error};

#[cfg(feature = "extended")]
#[tokio::test]
async fn each_chat_gets_digests_in_its_form_in_which_names_stay_text() -> Result<()> {
    let (cluster, api) = start(quick(1)).await;
    let (http, client) = (cluster.node(0).http(), cluster.node(0).client().await?);
    let (hostile, instance) = (
        Service::new("<!channel><@all>[a](b)"),
        Instance::at("10.0.0.1", 80),
    );
    client.register(&hostile, &instance).await?;
    let mut chats = Vec::new();
    for (format, secret, response, text) in [
        ("slack", None, "ok", "/text"),
        ("dingtalk", Some("SEC1"), r#"{"errcode":0}"#, "/markdown/text"),
        ("feishu", Some("SEC1"), r#"{"code":0}"#, "/content/text"),
        ("wecom", None, r#"{"errcode":0}"#, "/markdown/content"),
    ] {
        let receiver = Receiver::start(Response::body(response)).await?;
        let new = json!({"url": receiver.url(), "format": format, "secret": secret, "prefix": "报警"});
        assert_eq!(add(&api, format, new).await?, "");
        chats.push((receiver, text));
    }
    http.eventually_publish("G", "first", "text").await;
    chats[0].0.at_least(1).await;
    client.deregister(&hostile, &instance).await?;
    http.eventually_publish("G", "second", "text").await;
    for (receiver, pointer) in &chats {
        let requests = receiver.at_least(2).await;
        assert!(requests[1].time - requests[0].time > Duration::from_millis(4990));
        let body = requests[1].json();
        let text = body
            .pointer(pointer)
            .and_then(|text| text.as_str())
            .unwrap_or_default();
        assert!(
            text.starts_with("报警 Rollcall") && text.contains("public/G/second was published"),
            "{body}"
        );
        assert!(
            text.contains("has no usable instance (deregistered, by 127.0.0.1)"),
            "{body}"
        );
        assert!(
            !text.contains(['<', '@', '[']) && text.lines().count() == 3,
            "{body}"
        );
    }
    assert!(
        chats[1].0.requests()[0].line.contains("&sign=")
            && chats[2].0.requests()[0].json()["sign"].is_string()
    );

    let (ding_talk, _) = &chats[1];
    ding_talk.respond(Response::body(
        r#"{"errcode":310000,"errmsg":"keywords not in content"}"#,
    ));
    assert_eq!(
        test_error(&api, "dingtalk").await?,
        "status 200: errcode 310000, keywords not in content"
    );
    listed(&api, "dingtalk", |webhook| {
        webhook["lastAttempt"]["eventType"] == "webhook.test"
    })
    .await;
    Ok(())
}

#[tokio::test]
async fn a_response_is_judged_as_its_service_defines_it() -> Result<()> {
    let (_cluster, api) = start(quick(1)).await;
    let receiver = Receiver::start(Response::status(200)).await?;
    for format in ["slack", "feishu"] {
        add(&api, format, json!({"url": receiver.url(), "format": format})).await?;
    }
    let of_ding_talk = format!("http://{}/robot/send?access_token=t", receiver.address);
    add(&api, "plain", json!({"url": of_ding_talk})).await?;
    let advice = "status 200: errcode 40035, json; the URL looks like one of dingtalk: add the webhook anew with --format dingtalk";
    for (name, status, body, error) in [
        (
            "slack",
            404,
            "channel_not_found",
            Some("status 404: channel_not_found"),
        ),
        (
            "slack",
            200,
            r#"{"ok":false,"error":"not_authed"}"#,
            Some("status 200: not_authed"),
        ),
        ("feishu", 200, r#"{"Extra":null,"StatusCode":0}"#, None),
        ("plain", 200, r#"{"errcode":40035,"errmsg":"json"}"#, Some(advice)),
    ] {
        receiver.respond(Response::With(status, String::new(), body.into()));
        assert_eq!(test_error(&api, name).await?.as_str(), error);
    }
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_late_line_has_its_time_and_a_chat_may_read_chinese() -> Result<()> {
    let (cluster, api) = start(quick(1)).await;
    let receiver = Receiver::start(Response::status(503)).await?;
    add(&api, "a", json!({"url": receiver.url(), "format": "slack"})).await?;
    cluster
        .node(0)
        .http()
        .eventually_publish("G", "app", "text")
        .await;
    let late = receiver.at_least(2).await.remove(1).body;
    assert!(
        late.contains("was published (by 127.0.0.1) · ") && late.contains(" s ago, 20"),
        "{late}"
    );
    api.put("webhook?name=a", json!({"language": "zh"})).await?;
    listed(&api, "a", |webhook| webhook["language"] == "zh").await;
    test_error(&api, "a").await?;
    let requests = receiver.requests();
    assert!(
        requests
            .iter()
            .any(|request| request.body.contains("这是 Webhook a 的测试消息")),
        "{requests:?}"
    );
    Ok(())
}
