//! The commands of `rollcall` against nodes that take only TLS.

use anyhow::{Result, ensure};
use cluster_tests::authority::Authority;
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::rollcall;
use cluster_tests::tls_cluster::TlsCluster;
use cluster_tests::{Cluster, binary, eventually};

use crate::tls::caller::Caller;
use crate::tls::members_agree;

/// Publishes a text that is larger than all buffers of TLS, and returns it.
async fn publish(tls: &TlsCluster) -> Result<String> {
    let text = "a line of text\n".repeat(20_000);
    std::fs::write(tls.node(0).dir().join("text"), &text)?;
    eventually("the text is published", SOON, || async {
        tls.command(0, &["config", "put", "a.txt", "text"]).await?.ok()
    })
    .await;
    Ok(text)
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn commands_beside_a_node_need_only_its_settings_even_where_clients_need_certificates() -> Result<()> {
    let clients = Authority::new()?;
    let tls = TlsCluster::start(1, &[("--tls-client-authority", &clients.file())]).await?;
    let text = publish(&tls).await?;
    ensure!(tls.command(0, &["config", "get", "a.txt"]).await?.ok()? == text);
    for command in [
        &["store"][..],
        &["backup", "saved"],
        &["restore", "saved", "--merge"],
    ] {
        tls.command(0, command).await?.ok()?;
    }
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn configurations_are_imported_only_from_a_trusted_server_under_its_name() -> Result<()> {
    let (there, here) = (TlsCluster::start(1, &[]).await?, Cluster::start(1).await);
    let (text, here) = (publish(&there).await?, here.node(0));
    let (url, trusted) = (
        format!("https://{}", there.node(0).address()),
        there.authority.file(),
    );
    let import = ["config", "import", "--from", &url, "--tls-authority", &trusted];
    rollcall(here, &import[..4])
        .await?
        .refused("invalid peer certificate")?;
    rollcall(here, &import).await?.ok()?;
    let get = [
        "config",
        "get",
        "a.txt",
        "--node",
        &url,
        "--tls-authority",
        &trusted,
    ];
    ensure!(rollcall(here, &get[..3]).await?.ok()? == text && rollcall(here, &get).await?.ok()? == text);
    there.authority.issue("node", &["10.0.0.1".parse()?])?;
    eventually("another name is refused", SOON, || async {
        rollcall(here, &import).await?.refused("not valid for name")
    })
    .await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn nodes_that_want_certificates_are_compared_by_the_command_and_by_each_other() -> Result<()> {
    let clients = Authority::new()?;
    let own = clients.issue("operator", &[])?;
    let tls = TlsCluster::start(2, &[("--tls-client-authority", &clients.file())]).await?;
    let mut command = binary::command();
    command
        .arg("verify")
        .args([0, 1].map(|i| format!("https://{}", tls.node(i).address())))
        .args(["--tls-authority", &tls.authority.file()])
        .args(["--tls-certificate", &own.certificate, "--tls-key", &own.key]);
    let output = binary::output(command).await?;
    ensure!(output.status.success(), "{output:?}");
    let http = Caller::new(&tls.authority, Some(&own))?.http(tls.node(0)).await?;
    members_agree(&http).await;
    Ok(())
}
