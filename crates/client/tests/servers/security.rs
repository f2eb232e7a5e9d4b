//! Logins, tokens and TLS.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::authority::Authority;
use cluster_tests::command_line::rollcall_with;
use cluster_tests::short_tokens::{self, Probe, USER};
use cluster_tests::tls_cluster::TlsCluster;
use cluster_tests::users::{ADMIN_PASSWORD, TOKEN_FILE, password_of};
use cluster_tests::wait::try_eventually;
use cluster_tests::{Node, unique};
use parking_lot::Mutex;
use rollcall_client::{Client, ConnectionState, Error, Tls};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

use crate::support::{PATIENCE, at, hears, in_both_transports, patient, sees, until};

/// Registers, watches and publishes.
async fn works(client: &Client) -> Result<()> {
    let name = unique("secured");
    let (mut watch, mut config) = (client.watch(&name).await?, client.watch_config(&name).await?);
    let registration = client.register(&name, at(1)).await?;
    client.publish_config(&name, "text").await?;
    sees(&mut watch, &[1]).await?;
    hears(&mut config, Some("text")).await?;
    Ok(registration.end().await?)
}

async fn is_denied(client: &Client) {
    let errors = [
        client.register("any", at(1)).await.err(),
        client.watch("any").await.err(),
        client.config("any").await.err(),
        client.publish_config("any", "text").await.err(),
    ];
    assert!(
        errors
            .iter()
            .all(|error| matches!(error, Some(Error::Denied { .. }))),
        "{errors:?}"
    );
}

async fn run(node: &Node, command: &str) -> Result<String> {
    rollcall_with(node, TOKEN_FILE, &command.split(' ').collect::<Vec<_>>())
        .await?
        .ok()
}

#[tokio::test]
async fn users_and_machines_work_within_their_rights_beyond_the_life_of_a_token() -> Result<()> {
    let cluster = short_tokens::start(4, "shop").await?;
    let node = cluster.node(0);
    let token = run(node, &format!("tokens add machine --roles {USER}")).await?;
    in_both_transports(async |transport| {
        let builder = || patient(node.http_address(), transport).namespace("shop");
        let user = builder().login(USER, &password_of(USER)).build()?;
        works(&user).await?;
        let probe = Probe::log_in(&cluster).await?;
        works(&builder().token(&token).build()?).await?;
        let current = Arc::new(Mutex::new("wrong".to_owned()));
        let source = current.clone();
        let renewing = builder().token_with(move || source.lock().clone()).build()?;
        is_denied(&renewing).await;
        *current.lock() = "two words".into();
        assert!(matches!(
            renewing.config("any").await,
            Err(Error::Invalid { item: "token", .. })
        ));
        current.lock().clone_from(&token);
        works(&renewing).await?;
        is_denied(&builder().build()?).await;
        is_denied(&builder().token("wrong").build()?).await;
        is_denied(&builder().login(&unique("nobody"), "wrong").build()?).await;
        is_denied(&builder().namespace("other").token(&token).build()?).await;
        try_eventually(PATIENCE, || async {
            ensure!(probe.has_ended().await?, "the token is still valid");
            Ok(())
        })
        .await?;
        works(&user).await
    })
    .await
}

fn rustls_trusting(authority: &Authority) -> Result<rustls::ClientConfig> {
    let mut roots = rustls::RootCertStore::empty();
    roots.add(CertificateDer::from_pem_slice(&std::fs::read(authority.file())?)?)?;
    #[expect(
        deprecated,
        reason = "ring has no post-quantum key exchange, but builds for all our targets"
    )]
    let builder =
        rustls::ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()));
    Ok(builder
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth())
}

#[tokio::test]
async fn tls_checks_the_server_and_a_certificate_stands_for_a_password() -> Result<()> {
    let clients = Authority::new()?;
    let identity = clients.issue("nacos", &[])?;
    let authority_of_clients = clients.file();
    let flags = [
        ("--auth", "on"),
        ("--admin-password", ADMIN_PASSWORD),
        ("--tls-client-authority", authority_of_clients.as_str()),
        ("--tls-client-certificates", "optional"),
    ];
    let cluster = TlsCluster::start(1, &flags).await?;
    // As an editor on Windows saves it.
    let saved = clients.dir().join("saved.pem");
    let text = format!(
        "\u{feff}{}",
        std::fs::read_to_string(cluster.authority.file())?.replace('\n', " \r\n")
    );
    std::fs::write(
        &saved,
        text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>(),
    )?;
    in_both_transports(async |transport| {
        let builder = |tls| patient(cluster.node(0).http_address(), transport).tls(tls);
        let trusting = Tls::new().ca_file(&saved);
        let by_certificate = builder(trusting.clone().identity_files(&identity.certificate, &identity.key)).build()?;
        // The administrator exists a moment after the start.
        try_eventually(PATIENCE, || async { Ok(by_certificate.config("any").await?) }).await?;
        works(&by_certificate).await?;
        works(&builder(trusting.clone()).login("nacos", ADMIN_PASSWORD).build()?).await?;
        is_denied(&builder(trusting.clone()).build()?).await;
        let own = Tls::from_rustls(rustls_trusting(&cluster.authority)?);
        works(&builder(own.clone()).login("nacos", ADMIN_PASSWORD).build()?).await?;
        std::assert_matches!(builder(own.ca_file(&saved)).build(), Err(Error::Invalid { item: "TLS settings", .. }));
        for tls in [Tls::new().ca_file(clients.file()), trusting.server_name("other.test")] {
            let client = builder(tls).call_timeout(Duration::from_millis(100)).build()?;
            let is_refused = || matches!(client.status().connection, ConnectionState::Offline { reason } if reason.contains("certificate"));
            until("a refused certificate", is_refused).await?;
            assert!(client.ready().await.is_err());
        }
        Ok(())
    })
    .await
}
