//! The command line of the previous release at a node of today, and the reverse.

use std::path::Path;

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::earlier_release;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Cluster, Node, Service, binary};
use serde_json::json;

/// Returns whether the command has succeeded, and all that it has printed.
async fn run(program: &Path, node: &Node, line: &str) -> Result<(bool, String)> {
    let (mut command, address) = (binary::command_of(program), node.http_address());
    command
        .args(line.split(' '))
        .args([
            "--bind",
            &address.ip().to_string(),
            "--port",
            &address.port().to_string(),
        ])
        .args(["--operator-token-file", TOKEN_FILE])
        .current_dir(node.dir());
    let output = binary::output(command).await?;
    let printed = String::from_utf8([output.stdout, output.stderr].concat())?;
    Ok((output.status.success(), printed))
}

async fn shows(program: &Path, node: &Node, line: &str, text: &str) -> Result<()> {
    let (is_done, printed) = run(program, node, line).await?;
    ensure!(is_done && printed.contains(text), "{line}: {printed}");
    Ok(())
}

async fn node_of(program: &Path) -> Cluster {
    let cluster = Cluster::builder(1).with_login().hold_back(0).launch();
    cluster.node(0).use_program(program);
    cluster.node(0).start();
    cluster.ready().await;
    cluster
}

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn each_command_line_saves_and_restores_at_a_node_of_the_other_release() -> Result<()> {
    let (old, new) = (earlier_release::program()?, binary::rollcall());
    let clusters = tokio::join!(node_of(new), node_of(new), node_of(&old));
    let [source, of_today, former] = [&clusters.0, &clusters.1, &clusters.2].map(|it| it.node(0));
    source.operator().add_user("app", &[("public:*:*", "r")]).await?;
    shows(new, source, "webhooks add chat http://127.0.0.1:1/", "").await?;
    let restore = |file| format!("restore {}", source.dir().join(file).display());

    for (program, file, target) in [(&*old, "by-old", of_today), (new, "by-new", former)] {
        shows(program, source, &format!("backup {file}"), "saved").await?;
        shows(program, target, &restore(file), "webhooks left off: chat").await?;
        target.http().token_of("app").await?;
        shows(program, target, "backup saved", "saved").await?;
        shows(program, target, "restore --merge saved", "left alone: accounts").await?;
    }
    Ok(())
}

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn ur_98_an_instance_without_an_address_stops_no_restore_and_can_be_removed() -> Result<()> {
    let (old, new) = (earlier_release::program()?, binary::rollcall());
    let builder = || Cluster::builder(1).flag("--health-check-networks", "none");
    let (cluster, empty) = tokio::join!(builder().program(&old).start(), builder().start());
    cluster.all_vote().await;
    let (node, service) = (cluster.node(0), Service::new("orders"));
    let no_checks = "PUT /nacos/v1/ns/operator/switches?entry=check&value=false";
    node.http().call(no_checks).await?.ok()?;
    let client = node.client().await?;
    for (ip, port) in [("", 1), (" ", 2)] {
        let request =
            json!({"type": "registerInstance", "instance": {"ip": ip, "port": port, "ephemeral": false}});
        client
            .send_on("PersistentInstanceRequest", &service, request)
            .await?
            .accepted()?;
    }
    shows(&old, node, "backup saved", "saved").await?;
    let restore = format!("restore {}", node.dir().join("saved").display());
    shows(new, empty.node(0), &restore, "left out the instance :1 of").await?;
    // The node does not say which store it has.
    shows(new, node, "backup saved", "saved.previous").await?;

    node.replace_program(new, 6 * SOON).await;
    cluster.ready().await;
    for port in [1, 2] {
        shows(new, node, &format!("deregister orders :{port}"), "deregistered").await?;
    }
    ensure!(node.http().list(&service).await?.hosts.is_empty());
    Ok(())
}
