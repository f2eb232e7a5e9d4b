//! Requiring TLS and logins in a running cluster, a new CA, and an outage of LDAP.

use std::fs;

use anyhow::{Result, ensure};
use cluster_tests::Cluster;
use cluster_tests::authority::Authority;
use cluster_tests::identity_providers::{Slapd, group_dn};
use cluster_tests::users::password_of;
use rustix::process::Signal;

use super::fleet::{Fleet, GRPC_SDKS, drops_out, is_listed};
use super::site::{Account, Site};
use super::until;

/// The open connections of clients in clear text, without the one that asks.
async fn n_clear_text(site: &Site) -> Result<f64> {
    let http = site.cluster.node(0).operator();
    Ok(http
        .metric(r#"rollcall_tls_clear_text_open{side="clients"}"#)
        .await?
        - 1.0)
}

/// Gives a single node a certificate of this CA, for its next start.
fn offer_tls(site: &mut Site, authority: &Authority) -> Result<()> {
    let identity = authority.issue("node", &[site.cluster.node(0).http_address().ip()])?;
    site.configure(&format!(
        "tls = 'optional'\ntls_certificate = '{}'\ntls_key = '{}'",
        identity.certificate, identity.key
    ))
}

/// PR-6
#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_checks_before_requiring_tls_and_logins_find_idle_applications() -> Result<()> {
    let mut site = Site::start(1, "auth = 'off'").await?;
    let user = site.add_user("orders").await?;
    let anonymous = Account {
        name: "forgotten".to_owned(),
        secret: None,
    };
    let mut forgotten = Fleet::of(&GRPC_SDKS, &site.addresses(), &[])?
        .deploy(&site, &[&anonymous])
        .await?;

    let authority = Authority::new()?;
    offer_tls(&mut site, &authority)?;
    site.configure("auth = 'warn'")?;
    site.restart_in_turn().await;
    forgotten.works(&site, "while both are optional").await;
    let audit = site.run("audit --contains wouldRefuse").await?;
    ensure!(audit.contains("-forgotten"), "the audit log has only {audit}");
    let n_open = n_clear_text(&site).await?;
    ensure!(n_open >= 4.0, "four applications have {n_open} connections");

    drop(forgotten);
    let fleet = Fleet::over_tls(
        &site.addresses(),
        &authority.file(),
        &authority.issue("client", &[])?,
    )?;
    let mut fleet = fleet.deploy(&site, &[&user]).await?;
    until("nobody uses clear text", async || {
        let n_open = n_clear_text(&site).await?;
        ensure!(n_open == 0.0, "{n_open} connections do");
        Ok(())
    })
    .await;
    // The test itself speaks clear text at the main port.
    site.configure("grpc_tls = 'required'\nauth = 'on'")?;
    site.restart_in_turn().await;
    fleet.works(&site, "when both are required").await;
    Ok(())
}

/// Java 1.4 and Node read the file of CAs only once, so they must start with both.
#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn applications_that_have_started_with_both_cas_survive_the_change() -> Result<()> {
    let old = Authority::new()?;
    let new = Authority::new()?;
    let mut site = Site::prepare(Cluster::builder(1), 1, "grpc_tls = 'required'")?;
    offer_tls(&mut site, &old)?;
    site.start_nodes().await;
    site.add_namespace().await?;
    let user = site.add_user("orders").await?;
    let trusted = old.file();
    fs::write(&trusted, [fs::read(&trusted)?, fs::read(new.file())?].concat())?;
    let fleet = Fleet::over_tls(&site.addresses(), &trusted, &old.issue("client", &[])?)?;
    let mut fleet = fleet.deploy(&site, &[&user]).await?;

    offer_tls(&mut site, &new)?;
    site.restart_in_turn().await;
    fs::copy(new.file(), &trusted)?;
    fleet.works(&site, "with the new CA").await;
    Ok(())
}

/// PR-8. Node sends its password with each heartbeat.
#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn an_outage_of_ldap_interrupts_only_the_node_sdk() -> Result<()> {
    let slapd = Slapd::start("").await?;
    let site = Site::prepare(Cluster::builder(1).with_ldap(&slapd.url("ldap")), 1, "")?;
    site.start_nodes().await;
    site.add_namespace().await?;
    site.permit("shop").await?;
    let node = site.cluster.node(0).operator();
    let request = format!(
        "POST /rollcall/v1/group-role?provider=ldap&role=shop&group={}",
        group_dn("shop")
    );
    node.call(&request).await?.with_status(200)?;
    let user = Account {
        name: "ann".to_owned(),
        secret: Some(password_of("ann")),
    };
    let mut fleet = Fleet::start(&site, &[&user]).await?;

    slapd.process.signal(Signal::STOP)?;
    drops_out(&site, "node-ann").await;
    for sdk in GRPC_SDKS.into_iter().chain(["java-1"]) {
        ensure!(
            is_listed(&node, &format!("{sdk}-ann")).await?,
            "{sdk} is not listed"
        );
    }
    slapd.process.signal(Signal::CONT)?;
    fleet.works(&site, "after the outage").await;
    Ok(())
}
