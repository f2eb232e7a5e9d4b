//! The way to LDAP servers: TLS, failover, outages, and responses that break the rules.

use std::sync::Arc;

use anyhow::{Result, ensure};
use cluster_tests::Cluster;
use cluster_tests::identity_providers::{BASE_DN, BIND_DN, Slapd};
use cluster_tests::users::password_of;
use futures_util::future::join_all;
use parking_lot::Mutex;
use rustix::process::Signal;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use super::steps::{check_fails, stands_for, start};

/// A server that gives these responses, one to each request. Returns its URL, and all that it has been sent.
async fn scripted(responses: Vec<Vec<u8>>) -> Result<(String, Arc<Mutex<Vec<u8>>>)> {
    let (listener, heard) = (
        TcpListener::bind("127.0.0.1:0").await?,
        Arc::new(Mutex::new(Vec::new())),
    );
    let found = (format!("ldap://{}", listener.local_addr()?), heard.clone());
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let (mut buffer, mut responses) = ([0; 1024], responses.iter());
            while let Ok(n @ 1..) = stream.read(&mut buffer).await {
                heard.lock().extend(&buffer[..n]);
                let _ = stream
                    .write_all(responses.next().map_or(&[], Vec::as_slice))
                    .await;
            }
        }
    });
    Ok(found)
}

/// The result of the first request.
fn result(operation: u8, code: u8) -> Vec<u8> {
    vec![0x30, 12, 2, 1, 1, operation, 7, 10, 1, code, 4, 0, 4, 0]
}

#[tokio::test]
async fn no_password_is_sent_without_the_tls_that_is_asked_for() -> Result<()> {
    let slapd = Slapd::start("").await?;
    let (without_tls, heard) = scripted(vec![result(0x78, 2)]).await?;
    let urls = [without_tls, slapd.url("ldap"), slapd.url("ldaps")].join(",");
    let nodes = || {
        Cluster::builder(1)
            .with_ldap(&urls)
            .flag("--ldap-start-tls", "true")
    };
    let (n_binds, (cluster, admin)) = (slapd.n_binds(), start(nodes()).await?);
    cluster
        .node(0)
        .http()
        .log_in("ann", &password_of("ann"))
        .await?
        .with_status(503)?;
    check_fails(&admin, "", "TLS", "refuses StartTLS").await?;
    check_fails(&admin, "", "TLS", "ldap_authority").await?;
    ensure!(slapd.n_binds() == n_binds && !String::from_utf8_lossy(&heard.lock()).contains("password"));

    let (cluster, _) = start(nodes().flag("--ldap-authority", &slapd.authority.file())).await?;
    let before = slapd.process.log().len();
    cluster.node(0).http().token_of("ann").await?;
    ensure!(slapd.process.log()[before..].matches("STARTTLS").count() == 2);
    Ok(())
}

#[tokio::test]
async fn a_silent_server_is_passed_and_an_outage_is_no_wrong_password() -> Result<()> {
    let (slapd, (silent, heard)) = (Slapd::start("").await?, scripted(Vec::new()).await?);
    let nodes = Cluster::builder(1).with_ldap(&format!("{silent} {}", slapd.url("ldap")));
    let (cluster, _) = start(nodes.flag("--ldap-timeout", "2s")).await?;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    let token = http.token_of("ann").await?;
    ensure!(!std::mem::take(&mut *heard.lock()).is_empty());
    http.log_in("nobody", "wrong").await?.with_status(403)?;
    ensure!(heard.lock().is_empty(), "the silent server is still asked first");

    slapd.process.signal(Signal::STOP)?;
    let guesses = (0..8).map(|n| (http.clone(), n.to_string()));
    let waiting =
        tokio::spawn(join_all(guesses.map(|(http, password)| async move {
            http.log_in("bob", &password).await
        })));
    http.token_of("nacos").await?;
    stands_for(node, &token, "LDAP_ann").await?;
    ensure!(
        !waiting.is_finished(),
        "other requests have waited for the directory"
    );
    for reply in waiting.await? {
        reply?.with_status(503)?;
    }
    ensure!(http.metric("rollcall_logins_wrong_total").await? == 1.0);
    ensure!(http.metric("rollcall_logins_unavailable_total").await? == 8.0);
    slapd.process.signal(Signal::CONT)?;
    http.token_of("bob").await.map(drop)
}

#[tokio::test]
async fn the_check_names_what_is_wrong_with_each_server() -> Result<()> {
    let slapd = Slapd::start("").await?;
    let deep = (0..100_000_u32)
        .rev()
        .flat_map(|n| [0x30, 0x84].into_iter().chain((n * 6).to_be_bytes()));
    let mut servers = vec![
        (slapd.url("ldap"), "bind", "ldap_bind_password are refused"),
        (format!("ldap://{}:3390", slapd.ip()), "connection", "refused"),
    ];
    for (responses, step, reason) in [
        (
            vec![vec![0x30, 0x84, 0x7f, 0, 0, 0]],
            "bind",
            "more than 1048576 bytes",
        ),
        (vec![deep.collect()], "bind", "not LDAP"),
        (vec![vec![0x30, 0]], "bind", "not LDAP"),
        (vec![b"HTTP/1.1 400".to_vec()], "bind", "not LDAP"),
        (
            vec![result(0x61, 0), vec![0x30, 5, 2, 1, 2, 0x64, 0]],
            "search",
            "not LDAP",
        ),
    ] {
        servers.push((scripted(responses).await?.0, step, reason));
    }
    let urls: Vec<_> = servers.iter().map(|(url, ..)| url.as_str()).collect();
    let nodes = Cluster::builder(1)
        .with_login()
        .flag("--ldap-urls", &urls.join(","))
        .flag("--ldap-base-dn", BASE_DN);
    let (cluster, admin) = start(
        nodes
            .flag("--ldap-bind-dn", BIND_DN)
            .flag("--ldap-bind-password", "old"),
    )
    .await?;
    let printed = admin.run("rollcall login check").await?;
    let failed: Vec<_> = printed
        .output
        .lines()
        .filter(|line| line.contains("FAILED"))
        .collect();
    ensure!(failed.len() == servers.len(), "{printed:?}");
    for (line, (url, step, reason)) in failed.iter().zip(&servers) {
        ensure!(
            line.split_whitespace().take(2).eq([url.as_str(), step]) && line.contains(reason),
            "{line}"
        );
    }
    cluster
        .node(0)
        .http()
        .log_in("ann", &password_of("ann"))
        .await?
        .with_status(503)?;
    cluster.check()
}
