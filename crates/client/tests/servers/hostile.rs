//! Mock servers that hang, lie, forget, and send too much.

use std::io::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::time::Duration;

use anyhow::{Context, Result};
use axum::body::Body;
use bytes::Bytes;
use futures_util::future::join_all;
use rollcall_client::{ConnectionState, EmptyProtection, Error, Origin, Servers, Transport};
use serde_json::{Value, json};
use tokio::net::{TcpListener, UdpSocket};

use crate::mock::{LIST, Mock, Reply, SUBSCRIBE, list_reply, service_info};
use crate::support::{PATIENCE, at, in_both_transports, patient, ports, sees, server_of, until};

const SHORT: Duration = Duration::from_millis(200);

fn notification(ports: &[u16], stamp: u64) -> Value {
    json!({"requestId": stamp.to_string(), "serviceInfo": service_info(ports, stamp)})
}

fn datagram(ports: &[u16], stamp: u64) -> Vec<u8> {
    json!({"type": "dom", "lastRefTime": stamp, "data": service_info(ports, stamp).to_string()})
        .to_string()
        .into()
}

/// A server whose list has the one port in the counter, or none for 0.
async fn listing(port: u64) -> Result<(Mock, Arc<AtomicU64>)> {
    let counter = Arc::new(AtomicU64::new(port));
    let port = counter.clone();
    let ports = move || Vec::from_iter(Some(port.load(SeqCst) as u16).filter(|port| *port > 0));
    Ok((
        Mock::start(move |seen| list_reply(seen, service_info(&ports(), 1))).await?,
        counter,
    ))
}

#[tokio::test]
async fn an_endless_response_ends_at_the_limit() -> Result<()> {
    let endless = || futures_util::stream::repeat(Ok::<_, !>(Bytes::from(vec![0x7f; 16 << 10])));
    let mock = Mock::start(move |seen| {
        list_reply(seen, "").map(|_| Reply::Raw(http::Response::new(Body::from_stream(endless()))))
    })
    .await?;
    in_both_transports(async |transport| {
        let error = mock
            .client(transport)
            .max_response_bytes(1 << 20)
            .build()?
            .instances("orders")
            .await
            .err();
        std::assert_matches!(&error, Some(Error::BadResponse { reason }) if reason.contains("limit"),
            "{error:?}"
        );
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_malformed_list_is_an_error_and_never_an_empty_list() -> Result<()> {
    let many = format!(r#"{{"hosts":[{}{{}}]}}"#, "{},".repeat(100_000));
    let deep = format!(r#"{{"hosts":[{{"metadata":{}"#, "[".repeat(100_000));
    for text in [
        "",
        "null",
        "{}",
        "<html>",
        r#"{"hosts":null}"#,
        r#"{"hosts":[{"ip":"#,
        r#"{"hosts":[{"port":"x"}]}"#,
        &many,
        &deep,
    ] {
        let body = text.to_owned();
        let mock = Mock::start(move |seen| list_reply(seen, &body)).await?;
        in_both_transports(async |transport| {
            let client = mock.client(transport).build()?;
            for error in [
                client.instances("orders").await.err(),
                client.watch("orders").await.err(),
            ] {
                std::assert_matches!(error, Some(Error::BadResponse { .. }), "{text:.40}: {error:?}");
            }
            Ok(())
        })
        .await?;
    }
    Ok(())
}

#[tokio::test]
async fn the_page_of_a_proxy_confirms_no_write() -> Result<()> {
    let mock = Mock::start(|seen| {
        seen.kind
            .starts_with("POST")
            .then(|| Reply::Http(200, "<html>\nwelcome".into()))
    })
    .await?;
    let client = mock.client(Transport::Http).build()?;
    for error in [
        client.register("a", at(1)).await.err(),
        client.publish_config("a", "b").await.err(),
    ] {
        assert_eq!(
            error,
            Some(Error::BadResponse {
                reason: "no confirmation: <html> welcome".into()
            })
        );
    }
    Ok(())
}

#[tokio::test]
async fn bad_huge_and_old_pushes_are_skipped_and_the_stream_goes_on() -> Result<()> {
    let first = AtomicU64::new(0);
    let mock = Mock::start(move |seen| {
        list_reply(seen, service_info(&[1], 10)).filter(|_| first.fetch_add(1, SeqCst) == 0)
    })
    .await?;
    let client = mock
        .client(Transport::Grpc)
        .request_timeout(PATIENCE)
        .max_response_bytes(4096)
        .build()?;
    let watch = client.watch("orders").await?;
    mock.push("NotifySubscriberRequest", "{");
    mock.push("NoSuchRequest", "{}");
    mock.push(
        "NotifySubscriberRequest",
        notification(&Vec::from_iter(1..5000), 11),
    );
    mock.push("NotifySubscriberRequest", notification(&[2], 13));
    mock.push("NotifySubscriberRequest", notification(&[3], 12));
    mock.push("ClientDetectionRequest", json!({"requestId": "last"}));
    until("the last acknowledgement", || {
        mock.seen("ClientDetectionResponse").len() == 1
    })
    .await?;
    until("both pushes", || client.status().counters.pushes == 2).await?;
    let acknowledged: Vec<_> = mock
        .seen("NotifySubscriberResponse")
        .iter()
        .map(|ack| ack.fields["requestId"].clone())
        .collect();
    assert_eq!(acknowledged, ["13", "12"]);
    assert_eq!(
        (
            ports(watch.latest().instances()),
            client.status().counters.connects
        ),
        (vec![2], 1)
    );
    Ok(())
}

#[tokio::test]
async fn a_check_finds_the_change_that_was_never_pushed() -> Result<()> {
    in_both_transports(async |transport| {
        let (mock, port) = listing(1).await?;
        let client = mock.client(transport).udp_push(false).build()?;
        let mut watch = client.watch("orders").await?;
        port.store(2, SeqCst);
        sees(&mut watch, &[2]).await?;
        assert_eq!(
            (client.status().counters.missed_pushes, mock.udp_target()),
            (1, None)
        );
        Ok(())
    })
    .await
}

#[tokio::test]
async fn an_empty_list_after_a_restart_is_held_back_as_the_setting_says() -> Result<()> {
    let check = async |transport, protection, is_held: bool| {
        let (mock, port) = listing(1).await?;
        let client = mock.client(transport).empty_protection(protection).build()?;
        let mut watch = client.watch("orders").await?;
        port.store(0, SeqCst);
        mock.end_stream();
        if is_held {
            until("a held list", || client.status().counters.held_empty_lists == 1).await?;
            assert_eq!(watch.latest().len(), 1);
            port.store(2, SeqCst);
        }
        sees(&mut watch, if is_held { &[2] } else { &[] }).await.map(drop)
    };
    in_both_transports(async |transport| {
        tokio::try_join!(
            check(transport, EmptyProtection::Off, false),
            check(transport, EmptyProtection::AfterReconnect(SHORT), false),
            check(transport, EmptyProtection::default(), true),
            check(transport, EmptyProtection::Always, true),
        )
        .map(drop)
    })
    .await
}

#[tokio::test]
async fn a_pushed_removal_of_the_last_instance_is_not_held_back() -> Result<()> {
    let (mock, port) = listing(1).await?;
    let client = mock.client(Transport::Grpc).build()?;
    let mut watch = client.watch("orders").await?;
    port.store(0, SeqCst);
    mock.push("NotifySubscriberRequest", notification(&[], 2));
    sees(&mut watch, &[]).await?;
    assert_eq!(client.status().counters.held_empty_lists, 0);
    Ok(())
}

#[tokio::test]
async fn a_dropped_watch_unsubscribes() -> Result<()> {
    let (mock, _) = listing(1).await?;
    let client = mock.client(Transport::Grpc).build()?;
    drop(client.watch("orders").await?);
    until("the unsubscription", || {
        mock.seen(SUBSCRIBE)
            .iter()
            .any(|seen| seen.fields["subscribe"] == false)
    })
    .await
}

#[tokio::test]
async fn reads_fall_back_on_memory_when_the_server_goes() -> Result<()> {
    in_both_transports(async |transport| {
        let is_down = Arc::new(AtomicU64::new(0));
        let down = is_down.clone();
        let reply = move |seen: &_| {
            if down.load(SeqCst) == 1 {
                Some(Reply::Http(503, "down".into()))
            } else {
                list_reply(seen, service_info(&[1], 1))
            }
        };
        let mock = Mock::start(reply).await?;
        let client = mock.client(transport).build()?;
        client.instances("orders").await?;
        is_down.store(1, SeqCst);
        let list = client.instances("orders").await?;
        assert_eq!(
            (list.origin(), ports(list.instances())),
            (Origin::Snapshot, vec![1])
        );
        Ok(())
    })
    .await
}

#[tokio::test]
async fn datagrams_of_strangers_and_gzip_bombs_change_no_list() -> Result<()> {
    let (mock, _) = listing(1).await?;
    let client = mock.client(Transport::Http).max_response_bytes(1 << 16).build()?;
    let mut watch = client.watch("orders").await?;
    watch.next().await;
    let target = mock.udp_target().context("no UDP port")?;
    let (server, stranger) = (
        UdpSocket::bind("127.0.0.1:0").await?,
        UdpSocket::bind("127.0.0.2:0").await?,
    );
    let mut bomb = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    bomb.write_all(&[datagram(&[7], 5), vec![b' '; 1 << 20]].concat())?;
    for bytes in [bomb.finish()?, vec![0x1f, 0x8b, 0], b"{".to_vec(), Vec::new()] {
        server.send_to(&bytes, target).await?;
    }
    stranger.send_to(&datagram(&[8], 6), target).await?;
    until("the hint", || client.status().counters.pushes > 0).await?;
    let n_polls = mock.seen(LIST).len();
    assert_eq!(
        (ports(watch.latest().instances()), client.status().counters.pushes),
        (vec![1], 1)
    );
    until("a poll", || mock.seen(LIST).len() > n_polls).await
}

#[tokio::test]
async fn a_redirect_to_an_unlisted_server_is_not_followed() -> Result<()> {
    let (mock, unlisted) = (Mock::start(|_| None).await?, Mock::start(|_| None).await?);
    let client = mock.client(Transport::Grpc).build()?;
    client.ready().await?;
    mock.push(
        "ConnectResetRequest",
        json!({"requestId": "1", "serverIp": "127.0.0.1", "serverPort": unlisted.address.port().to_string()}),
    );
    until("a new connection", || client.status().counters.connects == 2).await?;
    assert_eq!(
        (server_of(&client), unlisted.seen("ServerCheckRequest").len()),
        (Some(mock.address.to_string()), 0)
    );
    Ok(())
}

#[tokio::test]
async fn a_lookup_of_the_application_replaces_that_of_the_system() -> Result<()> {
    let mock = Mock::start(|_| None).await?;
    let named = format!("registry.invalid:{}", mock.address.port());
    in_both_transports(async |transport| {
        for servers in [Servers::from(named.as_str()), Servers::dns(&named)] {
            let client = patient(servers, transport)
                .host_lookup(|_| Box::pin(async { Ok(vec![([127, 0, 0, 1], 0).into()]) }))
                .grpc_port_offset(0)
                .build()?;
            assert!(client.local_ip().await?.is_loopback());
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn the_addresses_of_a_dns_name_are_the_servers() -> Result<()> {
    let mut mock = Mock::start(|_| None).await?;
    let port = mock.address.port();
    for address in tokio::net::lookup_host(("localhost", port)).await? {
        TcpListener::bind(address)
            .await
            .map(|listener| mock.serve(listener))
            .ok();
    }
    in_both_transports(async |transport| {
        let client = patient(Servers::dns(&format!("localhost:{port}")), transport)
            .grpc_port_offset(0)
            .build()?;
        assert!(client.local_ip().await?.is_loopback());
        assert_eq!(
            server_of(&client)
                .context("no server")?
                .parse::<std::net::SocketAddr>()?
                .port(),
            port
        );
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_wrong_context_path_is_no_missing_configuration() -> Result<()> {
    let mock = Mock::start(|_| Some(Reply::Http(404, "no such page".into()))).await?;
    let client = mock.client(Transport::Http).call_timeout(SHORT).build()?;
    until("offline", || matches!(client.status().connection, ConnectionState::Offline { reason } if reason.contains("404"))).await?;
    std::assert_matches!(client.config("a").await, Err(Error::Unreachable { .. }));
    Ok(())
}

#[tokio::test]
async fn a_token_is_renewed_before_its_end_and_when_it_is_refused() -> Result<()> {
    let n_logins = AtomicU64::new(0);
    let mock = Mock::start(move |seen| match (seen.kind.as_str(), seen.token.as_deref()) {
        ("POST /auth/login", _) => {
            let n = n_logins.fetch_add(1, SeqCst);
            Some(Reply::Http(
                200,
                json!({"accessToken": format!("t{n}"), "tokenTtl": if n == 1 { 1 } else { 3600 }})
                    .to_string(),
            ))
        }
        (LIST, Some("t0") | None) => Some(Reply::Http(403, "token invalid!".into())),
        _ => list_reply(seen, service_info(&[1], 1)),
    })
    .await?;
    let _watch = mock
        .client(Transport::Http)
        .login("user", "password")
        .build()?
        .watch("orders")
        .await?;
    until("a third token", || {
        mock.seen(LIST)
            .iter()
            .any(|seen| seen.token.as_deref() == Some("t2"))
    })
    .await?;
    assert_eq!(mock.seen("POST /auth/login").len(), 3);
    Ok(())
}

#[tokio::test]
async fn a_registration_that_no_server_has_seen_is_not_confirmed_by_the_shutdown() -> Result<()> {
    let mock = Mock::down().await?;
    in_both_transports(async |transport| {
        let client = mock.client(transport).build()?;
        let mut registration = client.register_in_background("orders", [at(1)])?;
        client.shutdown().await?;
        assert_eq!(registration.confirmed().await, Err(Error::Closed));
        Ok(())
    })
    .await
}

mod slow {
    use super::*;

    #[tokio::test]
    async fn calls_to_a_server_that_hangs_end_with_a_retryable_error_and_leave_nothing_behind() -> Result<()>
    {
        in_both_transports(async |transport| {
            for mock in [
                Mock::start(|_| Some(Reply::Hang)).await?,
                Mock::start(|_| None).await?,
            ] {
                let client = mock
                    .client(transport)
                    .request_timeout(SHORT / 2)
                    .call_timeout(SHORT)
                    .build()?;
                let errors = tokio::join!(
                    client.register("a", at(1)),
                    client.watch("a"),
                    client.watch_config("a"),
                    client.publish_config("a", "b")
                );
                let errors = [errors.0.err(), errors.1.err(), errors.2.err(), errors.3.err()];
                assert!(
                    errors
                        .iter()
                        .all(|error| error.as_ref().is_some_and(Error::is_retryable)),
                    "{errors:?}"
                );
                let flood = join_all((0..5000).map(|n| {
                    let client = &client;
                    async move { (client.instances(format!("s{n}")).await, client.status().counters) }
                }));
                for (result, counters) in flood.await {
                    assert!(
                        result.is_err()
                            && counters.pending_calls <= 4096
                            && counters.requests_in_flight <= 50,
                        "{counters:?}"
                    );
                }
                until("no pending call", || client.status().counters.pending_calls == 0).await?;
            }
            Ok(())
        })
        .await
    }
}
