//! TLS on the ports for clients.

use std::net::SocketAddr;

use anyhow::{Result, ensure};
use cluster_tests::authority::Authority;
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::TOKEN;
use cluster_tests::tls_cluster::TlsCluster;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Client, Cluster, Http, Instance, Service, eventually};
use futures_util::stream::{FuturesUnordered, StreamExt};
use reqwest::Method;
use rustls::version::{TLS12, TLS13};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::tls::caller::Caller;

const END: &str = "rollcall_tls_certificate_expiry_timestamp_seconds";
const BROKEN: &str = "rollcall_tls_files_broken";

async fn becomes(http: &Http, metric: &str, wanted: f64) {
    eventually(metric, SOON, || async {
        let value = http.metric(metric).await?;
        ensure!(value == wanted, "it is {value}, not {wanted}");
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn with_a_certificate_all_ports_speak_tls_and_explain_that_to_clear_text() -> Result<()> {
    let tls = TlsCluster::start(1, &[("--console-port", "8080")]).await?;
    let node = tls.node(0);
    let console = SocketAddr::new(node.http_address().ip(), 8080);
    for address in [node.http_address(), node.grpc_address(), console] {
        for (version, protocol) in [(&TLS12, "h2"), (&TLS13, "h2"), (&TLS13, "http/1.1")] {
            let mut caller = Caller::of_version(version, &tls.authority, None)?;
            caller.0.alpn_protocols = vec![protocol.into()];
            let stream = caller.connect(address).await?;
            assert_eq!(stream.get_ref().1.alpn_protocol(), Some(protocol.as_bytes()));
        }
        let reply = Http::new(address).query(Method::GET, "/", &vec![]).await?;
        reply.refused(400, "takes only TLS")?;
    }
    ensure!(node.client().await.is_err());
    let http = Caller::new(&tls.authority, None)?.http(node).await?;
    assert_eq!(http.get_json("/rollcall/agreement").await?["agree"], true);
    Ok(())
}

#[tokio::test]
async fn one_port_serves_tls_and_clear_text_while_clients_move() -> Result<()> {
    let tls = TlsCluster::start(1, &[("--tls", "optional")]).await?;
    let (node, caller, service) = (
        tls.node(0),
        Caller::new(&tls.authority, None)?,
        Service::new("moving"),
    );
    let (old, new) = (
        node.client().await?,
        Client::connect(caller.tunnel(node.grpc_address()).await?).await?,
    );
    old.register(&service, &Instance::at("10.0.0.1", 1)).await?;
    new.register(&service, &Instance::at("10.0.0.2", 1)).await?;
    for http in [node.http(), caller.http(node).await?] {
        http.list(&service).await?.expect(&["10.0.0.1:1", "10.0.0.2:1"])?;
    }
    ensure!(node.http().metric("rollcall_tls_handshakes_total").await? == 2.0);
    ensure!(
        node.http()
            .metric("rollcall_tls_clear_text_connections_total")
            .await?
            >= 2.0
    );
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_gauge_counts_the_clients_that_stay_connected_in_clear_text() -> Result<()> {
    const OPEN: &str = "rollcall_tls_clear_text_open";
    let tls = TlsCluster::start(1, &[("--tls", "off"), ("--grpc-tls", "optional")]).await?;
    let node = tls.node(0);
    let caller = Caller::new(&tls.authority, None)?;
    let _encrypted = Client::connect(caller.tunnel(node.grpc_address()).await?).await?;
    let forgotten = [node.client().await?, node.client().await?];
    assert_eq!(node.http().metric(OPEN).await?, 2.0);
    drop(forgotten);
    becomes(&node.http(), OPEN, 0.0).await;
    Ok(())
}

#[tokio::test]
async fn the_grpc_port_can_require_tls_alone_and_only_its_newest_version() -> Result<()> {
    let flags = [
        ("--tls", "off"),
        ("--grpc-tls", "required"),
        ("--tls-min-version", "1.3"),
    ];
    let tls = TlsCluster::start(1, &flags).await?;
    ensure!(tls.node(0).http().is_ready().await? && tls.node(0).client().await.is_err());
    for (version, is_taken) in [(&TLS12, false), (&TLS13, true)] {
        let caller = Caller::of_version(version, &tls.authority, None)?;
        assert_eq!(caller.connect(tls.node(0).grpc_address()).await.is_ok(), is_taken);
    }
    Ok(())
}

#[tokio::test]
async fn a_web_page_cannot_act_as_a_grpc_client() -> Result<()> {
    let tls = TlsCluster::start(1, &[]).await?;
    let tunnel = Caller::new(&tls.authority, None)?
        .tunnel(tls.node(0).grpc_address())
        .await?;
    let browser = reqwest::Client::builder()
        .no_proxy()
        .http2_prior_knowledge()
        .build()?;
    let call = || browser.post(format!("http://{tunnel}/Request/request"));
    assert_eq!(call().send().await?.status(), 200);
    assert_eq!(
        call()
            .header("origin", "https://evil.example.com")
            .send()
            .await?
            .status(),
        404
    );
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_broken_file_changes_nothing_and_a_new_certificate_is_used_without_a_restart() -> Result<()> {
    let tls = TlsCluster::start(1, &[]).await?;
    let (node, caller) = (tls.node(0), Caller::new(&tls.authority, None)?);
    let http = caller.http(node).await?;
    let client = Client::connect(caller.tunnel(node.grpc_address()).await?).await?;
    let shown = async || {
        let stream = caller.connect(node.http_address()).await?;
        anyhow::Ok(stream.get_ref().1.peer_certificates().map(<[_]>::to_vec))
    };
    let first = shown().await?;
    std::fs::write(tls.authority.identity("node").certificate, "half a file")?;
    becomes(&http, BROKEN, 1.0).await;
    ensure!(shown().await? == first && http.metric(END).await? == 4_102_444_800.0);
    tls.command(0, &["health"]).await?.ok()?;

    tls.authority
        .issue_until("node", &[node.http_address().ip()], 2101)?;
    becomes(&http, END, 4_133_980_800.0).await;
    becomes(&http, BROKEN, 0.0).await;
    ensure!(shown().await? != first);
    eventually("the log names the file", SOON, || async {
        ensure!(node.log().contains("node.pem has no whole certificate"));
        Ok(())
    })
    .await;
    client
        .register(&Service::new("still-connected"), &Instance::at("10.0.0.1", 1))
        .await?;
    Ok(())
}

#[tokio::test]
async fn only_valid_certificates_of_the_authority_of_clients_are_accepted() -> Result<()> {
    let clients = Authority::new()?;
    let (file, good, ended) = (
        clients.file(),
        clients.issue("orders", &[])?,
        clients.issue_until("old", &[], 2001)?,
    );
    for mode in ["required", "optional"] {
        let tls = TlsCluster::start(
            1,
            &[
                ("--tls-client-authority", &file),
                ("--tls-client-certificates", mode),
            ],
        )
        .await?;
        let foreign = tls.authority.issue("orders", &[])?;
        for (own, is_served) in [
            (Some(&good), true),
            (Some(&ended), false),
            (Some(&foreign), false),
            (None, mode == "optional"),
        ] {
            for version in [&TLS12, &TLS13] {
                let caller = Caller::of_version(version, &tls.authority, own)?;
                assert_eq!(caller.is_served(tls.node(0)).await?, is_served, "{mode} {own:?}");
            }
        }
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_certificate_names_a_user_who_needs_no_password() -> Result<()> {
    let clients = Authority::new()?;
    let flags = [("--tls-client-authority", &*clients.file()), ("--auth", "on")];
    let tls = TlsCluster::start(1, &flags).await?;
    std::fs::copy(tls.node(0).dir().join(TOKEN_FILE), tls.node(0).dir().join(TOKEN))?;
    let run = async |command: &str| -> Result<()> {
        let printed = tls.command(0, &command.split(' ').collect::<Vec<_>>()).await?;
        ensure!(printed.code == 0, "{command}: {printed:?}");
        Ok(())
    };
    // Tries one service over HTTP and over gRPC.
    let is_served = async |user: &str, service: &str| -> Result<[bool; 2]> {
        let caller = Caller::new(&tls.authority, Some(&clients.issue(user, &[])?))?;
        let (service, instance) = (Service::new(service), Instance::at("10.0.0.1", 1));
        let over_http = caller
            .http(tls.node(0))
            .await?
            .register(&service, &instance)
            .await?;
        let client = Client::connect(caller.tunnel(tls.node(0).grpc_address()).await?).await?;
        Ok([
            over_http.ok().is_ok(),
            client.register(&service, &instance).await.is_ok(),
        ])
    };
    run("users add orders --roles shop").await?;
    run("rights add shop public:*:naming/orders rw").await?;
    assert_eq!(is_served("orders", "orders").await?, [true; 2]);
    assert_eq!(is_served("orders", "payments").await?, [false; 2]);
    assert_eq!(is_served("nobody", "orders").await?, [false; 2]);
    // The certificate of the node has this name.
    run("users add node --roles shop").await?;
    assert_eq!(is_served("node", "orders").await?, [false; 2]);
    run("users lock orders").await?;
    assert_eq!(is_served("orders", "orders").await?, [false; 2]);
    Ok(())
}

#[tokio::test]
async fn a_replaced_authority_shuts_out_its_clients() -> Result<()> {
    let (old, new) = (Authority::new()?, Authority::new()?);
    let tls = TlsCluster::start(1, &[("--tls-client-authority", &old.file())]).await?;
    let caller = |of: &Authority| Caller::new(&tls.authority, Some(&of.issue("orders", &[])?));
    let (of_old, of_new) = (caller(&old)?, caller(&new)?);
    ensure!(of_old.is_served(tls.node(0)).await?);
    std::fs::copy(new.file(), old.file())?;
    becomes(
        &of_new.http(tls.node(0)).await?,
        "rollcall_tls_renewals_total",
        1.0,
    )
    .await;
    ensure!(!of_old.is_served(tls.node(0)).await?);
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn unfinished_handshakes_give_way_to_clients() -> Result<()> {
    let tls = TlsCluster::start(1, &[("--newcomer-limit", "16")]).await?;
    let mut stuck = Vec::new();
    for _ in 0..100 {
        let mut stream = TcpStream::connect(tls.node(0).http_address()).await?;
        stream.write_all(b"\x16\x03\x01\x02\x00\x01").await?;
        stuck.push(stream);
    }
    let mut ends: FuturesUnordered<_> = stuck.iter_mut().map(TcpStream::read_u8).collect();
    for _ in 0..100 - 16 {
        // Sooner than the time limit of a handshake.
        let end = tokio::time::timeout(SOON / 2, ends.next()).await?;
        ensure!(matches!(end, Some(Err(_))), "{end:?}");
    }
    ensure!(Caller::new(&tls.authority, None)?.is_served(tls.node(0)).await?);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_node_with_unusable_files_names_the_key_and_the_reason() -> Result<()> {
    let (authority, foreign) = (Authority::new()?, Authority::new()?);
    let (one, other) = (authority.issue("one", &[])?, authority.issue("other", &[])?);
    let clients = |certificate: &str, key: &str| format!("--tls-certificate {certificate} --tls-key {key}");
    let members = |of: &Authority| {
        format!(
            "--peer-certificate {} --peer-key {} --peer-authority {}",
            one.certificate,
            one.key,
            of.file()
        )
    };
    let shared = format!(
        "{} {} --tls-client-authority {}",
        members(&authority),
        clients(&one.certificate, &one.key),
        authority.file()
    );
    for (flags, reason) in [
        (
            "--tls required".to_owned(),
            "tls (flag --tls): needs tls_certificate",
        ),
        (
            clients("missing", &one.key),
            "tls_certificate: the file missing cannot be read",
        ),
        (clients(&one.key, &one.key), "one.key has no whole certificate"),
        (
            clients(&one.certificate, &one.certificate),
            "one.pem has no private key",
        ),
        (
            clients(&one.certificate, &other.key),
            "other.key does not have the key of",
        ),
        (
            members(&foreign),
            "one.pem has a certificate that members would refuse",
        ),
        (shared, "each client could act as a member"),
    ] {
        let flags: Vec<_> = flags.split(' ').collect();
        let cluster = flags
            .chunks(2)
            .fold(Cluster::builder(1), |builder, flag| {
                builder.flag(flag[0], flag[1])
            })
            .launch();
        ensure!(!cluster.node(0).wait_exit(SOON).await.success());
        let log = cluster.node(0).log();
        ensure!(log.contains(reason), "{log} without {reason:?}");
    }
    Ok(())
}
