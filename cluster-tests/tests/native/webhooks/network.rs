//! Where requests may go, TLS, and the proxy.

use std::net::Ipv4Addr;

use anyhow::Result;
use cluster_tests::authority::Authority;
use cluster_tests::command_line::rollcall;
use reqwest::Method;
use serde_json::{Value, json};

use super::receiver::{Receiver, Response};
use super::{add, quick, start, test_error};
use crate::api::Api;

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_node_sends_only_to_its_networks_whatever_another_member_has_accepted() -> Result<()> {
    let (cluster, api) = start(quick(2).node_flag(1, "--webhook-networks", "127.0.0.2")).await;
    let (strict, receiver) = (
        Api::of(cluster.node(1)),
        Receiver::start(Response::status(200)).await?,
    );
    for (name, host) in [("address", "127.0.0.1"), ("name", "localhost")] {
        let (path, new) = (
            format!("webhook?name={name}"),
            json!({"url": receiver.url().replace("127.0.0.1", host)}),
        );
        let error = strict
            .refused(Method::POST, &path, Some(new.clone()), 400, "invalid")
            .await?;
        let rule = format!("the setting webhook_networks does not allow {host}");
        assert_eq!(error["message"], format!("url: {rule}"));
        add(&api, name, new).await?;
        super::listed(&strict, name, |_| true).await;
        assert_eq!(test_error(&strict, name).await?, rule);
    }
    assert!(receiver.requests().is_empty());
    assert_eq!(test_error(&api, "name").await?, Value::Null);
    Ok(())
}

#[tokio::test]
async fn requests_take_the_proxy_unless_their_network_is_excepted_and_trust_only_the_named_ca() -> Result<()>
{
    let (authority, stranger, taken) = (Authority::new()?, Authority::new()?, Response::status(200));
    let far = [Ipv4Addr::LOCALHOST.into()];
    let secure = Receiver::start_on("127.0.0.1", taken.clone(), Some(authority.issue("a", &far)?)).await?;
    let proxy = Receiver::start(Response::Tunnel(secure.address)).await?;
    let nodes = quick(1)
        .flag(
            "--webhook-proxy",
            &format!("http://ann:open%20sesame@{}", proxy.address),
        )
        .flag("--webhook-no-proxy", "127.0.0.2")
        .flag("--webhook-authority", &authority.file());
    let (cluster, api) = start(nodes).await;
    let try_url = async |name, url: String| {
        add(&api, name, json!({"url": url})).await?;
        test_error(&api, name).await
    };

    assert_eq!(
        try_url("tls", format!("https://bob:pw@{}/a?b#c", secure.address)).await?,
        Value::Null
    );
    let (tunnel, inner) = (&proxy.requests()[0], &secure.requests()[0]);
    assert_eq!(
        [&tunnel.line, &inner.line],
        [&format!("CONNECT {}", secure.address), "POST /a?b"]
    );
    assert_eq!(
        tunnel.headers["proxy-authorization"],
        "Basic YW5uOm9wZW4gc2VzYW1l"
    );
    assert_eq!(inner.headers["authorization"], "Basic Ym9iOnB3");
    assert!(
        !tunnel.headers.contains_key("authorization") && !inner.headers.contains_key("proxy-authorization")
    );
    proxy.respond(Response::status(407));
    assert_eq!(
        test_error(&api, "tls").await?,
        "webhook_proxy: the proxy refuses with status 407"
    );
    proxy.respond(taken.clone());
    assert_eq!(try_url("clear", secure.url()).await?, Value::Null);
    assert_eq!(proxy.requests()[2].line, format!("POST {}", secure.url()));

    let near = [Ipv4Addr::new(127, 0, 0, 2).into()];
    for (name, identity, error) in [
        ("near", authority.issue("b", &near)?, "null"),
        ("unknown", stranger.issue("c", &near)?, "webhook_authority"),
        ("misnamed", authority.issue("d", &far)?, "not valid for name"),
    ] {
        let receiver = Receiver::start_on("127.0.0.2", taken.clone(), Some(identity)).await?;
        let found = try_url(name, receiver.url().replace("http", "https")).await?;
        assert!(found.to_string().contains(error), "{name}: {found}");
        assert_eq!(receiver.requests().len(), usize::from(found.is_null()));
    }
    assert_eq!(proxy.requests().len(), 3);
    assert!(!api.get("node/settings").await?.to_string().contains("sesame"));
    let checked = rollcall(
        cluster.node(0),
        &["settings", "--webhook-authority", "missing.pem"],
    )
    .await?;
    assert!(
        checked.code != 0 && checked.error.contains("missing.pem cannot be read"),
        "{checked:?}"
    );
    Ok(())
}
