//! A node that other machines can reach starts only when its operator has said who gets in.

use anyhow::{Result, ensure};
use cluster_tests::Cluster;
use cluster_tests::cluster::SOON;

use crate::settings::{Dir, NONE, Variables, refused};

/// No machine has this address, so a node that passes its checks ends too, with another code.
const START: [&str; 2] = ["--bind", "192.0.2.1"];
const TOKEN_KEY: (&str, &str) = (
    "NACOS_AUTH_TOKEN",
    "q0Zr7mV3yPp1Xn8cW5tLd2HsK9bAeF4uGj6RiTo1NxEaZbYd",
);

async fn in_image(variables: Variables<'_>) -> Result<cluster_tests::command_line::Printed> {
    let arguments = ["settings", "--nacos-home", "."];
    Dir::new()?.run(&arguments, variables).await
}

#[tokio::test]
async fn de_1_a_new_node_gives_both_lines_and_writes_nothing() -> Result<()> {
    let dir = Dir::new()?;
    let printed = dir.run(&START, NONE).await?;
    refused(&printed, "auth = \"on\"")?;
    refused(&printed, "auth = \"off\"")?;
    ensure!(!printed.error.contains("warn"), "{printed:?}");
    ensure!(dir.path().read_dir()?.next().is_none());
    Ok(())
}

#[tokio::test]
async fn de_1_a_node_with_data_says_which_line_keeps_its_applications() -> Result<()> {
    let cluster = Cluster::builder(1).flag("--drain-time", "0s").start().await;
    let node = cluster.node(0);
    node.terminate();
    node.wait_exit(SOON).await;
    let (data, port) = (node.dir().join("data"), node.http_address().port().to_string());
    let variables = [
        ("ROLLCALL_DATA_DIR", &*data.to_string_lossy()),
        ("ROLLCALL_PORT", &port),
    ];
    let printed = Dir::new()?.run(&START, &variables).await?;
    refused(
        &printed,
        "`off` keeps today's behaviour. `on` must go through `warn`",
    )
}

#[tokio::test]
async fn de_2_a_manifest_that_may_be_of_nacos_3_is_asked_about_its_admin_api() -> Result<()> {
    let manifest = [("MODE", "standalone"), TOKEN_KEY, ("NACOS_AUTH_ENABLE", "false")];
    refused(&in_image(&manifest).await?, "SearchConfig")?;
    in_image(&[&manifest[..], &[("ROLLCALL_AUTH", "off")]].concat())
        .await?
        .ok()
        .map(drop)
}

#[tokio::test]
async fn de_9_the_image_does_not_trust_the_members_of_a_cluster_with_logins() -> Result<()> {
    let manifest = [
        ("NACOS_SERVERS", "127.0.0.1:8848 127.0.0.1:8858"),
        ("NACOS_SERVER_IP", "127.0.0.1"),
    ];
    let with = async |more: Variables<'_>| in_image(&[&manifest[..], more].concat()).await;
    let (on, identity) = (("NACOS_AUTH_ENABLE", "true"), "NACOS_AUTH_IDENTITY_VALUE");
    refused(&with(&[on]).await?, "the cluster has logins")?;
    refused(
        &with(&[on, (identity, "your_identity_value")]).await?,
        "the cluster has logins",
    )?;
    with(&[on, (identity, "an identity of this cluster")])
        .await?
        .ok()?;
    with(&[on, ("ROLLCALL_TRUST_LISTED_MEMBERS", "true")])
        .await?
        .ok()?;
    with(&[("NACOS_AUTH_ENABLE", "false")]).await?.ok().map(drop)
}
