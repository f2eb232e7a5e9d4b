//! Runs the official clients against nodes that take only TLS, with a private authority, and ask for a login.

use anyhow::{Result, ensure};
use cluster_tests::authority::Authority;
use cluster_tests::command_line::TOKEN;
use cluster_tests::eventually;
use cluster_tests::node::READY_WITHIN;
use cluster_tests::tls_cluster::TlsCluster;
use cluster_tests::users::{ADMIN_PASSWORD, TOKEN_FILE};

use super::{command_of, scenarios};

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_rust_sdk_works_over_tls() -> Result<()> {
    run("rust-tls", "optional").await
}

#[tokio::test]
async fn the_python_sdk_works_over_tls_with_a_certificate() -> Result<()> {
    run("python-grpc-tls", "required").await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_go_sdk_works_over_tls_with_a_certificate() -> Result<()> {
    run("go-tls", "required").await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_node_sdk_works_over_tls() -> Result<()> {
    run("node-tls", "optional").await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdk_1_works_over_tls() -> Result<()> {
    run("java-1-tls", "optional").await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdk_2_works_over_tls_with_a_certificate() -> Result<()> {
    run_java("java-2-tls").await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdk_3_works_over_tls_with_a_certificate() -> Result<()> {
    run_java("java-3-tls").await
}

/// Runs a program with its password, then with a certificate that names the user. Java shows no certificate when it logs
/// in, so its login fails where certificates are required.
async fn run_java(name: &str) -> Result<()> {
    run(name, "optional").await?;
    run_as("nacos", name, "required").await
}

/// Runs a program whose certificate names no user, so that it must log in.
async fn run(name: &str, client_certificates: &str) -> Result<()> {
    run_as("orders", name, client_certificates).await
}

/// Runs a program. `client_certificates` is `required` if its client can show a certificate.
async fn run_as(common_name: &str, name: &str, client_certificates: &str) -> Result<()> {
    let (program, clients) = (command_of(name)?, Authority::new()?);
    let (own, file) = (clients.issue(common_name, &[])?, clients.file());
    let flags = [
        ("--tls-client-authority", file.as_str()),
        ("--tls-client-certificates", client_certificates),
        ("--peer-tls", "required"),
        ("--auth", "on"),
        ("--admin-password", ADMIN_PASSWORD),
    ];
    let tls = TlsCluster::start(2, &flags).await?;
    for node in 0..2 {
        let dir = tls.node(node).dir();
        std::fs::copy(dir.join(TOKEN_FILE), dir.join(TOKEN))?;
        eventually("the node knows the administrator", READY_WITHIN, || async {
            let users = tls.command(node, &["users"]).await?.ok()?;
            ensure!(users.contains("nacos"), "it knows {users}");
            Ok(())
        })
        .await;
    }
    let mut command = vec![
        "env".to_owned(),
        format!("TLS_CERTIFICATE={}", own.certificate),
        format!("TLS_KEY={}", own.key),
        format!("ADMIN_PASSWORD={ADMIN_PASSWORD}"),
    ];
    // The clients in Rust and Node take the authority only from variables of their own.
    let variables = [
        "TLS_AUTHORITY",
        "NACOS_CLIENT_TLS_CA_CERT",
        "SSL_CERT_FILE",
        "NODE_EXTRA_CA_CERTS",
    ];
    command.extend(variables.map(|variable| format!("{variable}={}", tls.authority.file())));
    command.extend(program);
    let passed = scenarios(name, &command, &tls.cluster).await?;
    ensure!(passed.iter().eq(["tls_config", "tls_naming"]), "only {passed:?}");
    Ok(())
}
