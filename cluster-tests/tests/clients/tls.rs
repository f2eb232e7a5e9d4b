//! Runs the official clients against nodes that take only TLS, with a private authority.

use anyhow::{Result, ensure};
use cluster_tests::authority::Authority;
use cluster_tests::tls_cluster::TlsCluster;

use super::{command_of, scenarios};

#[tokio::test]
async fn the_rust_sdk_works_over_tls() -> Result<()> {
    run("rust-tls", "optional").await
}

#[tokio::test]
async fn the_python_sdk_works_over_tls_with_a_certificate() -> Result<()> {
    run("python-grpc-tls", "required").await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh --clients"]
async fn the_go_sdk_works_over_tls_with_a_certificate() -> Result<()> {
    run("go-tls", "required").await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh --clients"]
async fn the_node_sdk_works_over_tls() -> Result<()> {
    run("node-tls", "optional").await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh --clients"]
async fn the_java_sdk_1_works_over_tls() -> Result<()> {
    run("java-1-tls", "optional").await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh --clients"]
async fn the_java_sdk_2_works_over_tls_with_a_certificate() -> Result<()> {
    run("java-2-tls", "required").await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh --clients"]
async fn the_java_sdk_3_works_over_tls_with_a_certificate() -> Result<()> {
    run("java-3-tls", "required").await
}

/// Runs a program. `client_certificates` is `required` if its client can show a certificate.
async fn run(name: &str, client_certificates: &str) -> Result<()> {
    let (program, clients) = (command_of(name)?, Authority::new()?);
    let (own, file) = (clients.issue("orders", &[])?, clients.file());
    let flags = [
        ("--tls-client-authority", file.as_str()),
        ("--tls-client-certificates", client_certificates),
        ("--peer-tls", "required"),
    ];
    let tls = TlsCluster::start(2, &flags).await?;
    let mut command = vec![
        "env".to_owned(),
        format!("TLS_CERTIFICATE={}", own.certificate),
        format!("TLS_KEY={}", own.key),
    ];
    // The clients in Rust and Node take the authority only from variables of their own.
    let variables = ["TLS_AUTHORITY", "NACOS_CLIENT_TLS_CA_CERT", "NODE_EXTRA_CA_CERTS"];
    command.extend(variables.map(|variable| format!("{variable}={}", tls.authority.file())));
    command.extend(program);
    let passed = scenarios(name, &command, &tls.cluster).await?;
    ensure!(passed.iter().eq(["tls_config", "tls_naming"]), "only {passed:?}");
    Ok(())
}
