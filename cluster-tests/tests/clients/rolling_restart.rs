//! Older Java clients through a rolling restart. 1.1.4, 1.2.1 and 2.0.3 are the oldest that are known to work over HTTP, with
//! logins, and over gRPC.

use anyhow::Result;
use cluster_tests::client_program::answers;
use cluster_tests::cluster::SOON;
use cluster_tests::users::ADMIN_PASSWORD;
use cluster_tests::{Cluster, eventually};

use super::{ANSWER_WITHIN, Program, command_of};

/// Registers an instance that outlives the test without heartbeats.
const REGISTER: &str = "POST /nacos/v1/ns/instance?serviceName=survivor&ip=127.0.0.1\
                        &metadata=preserved.heart.beat.timeout=900000,preserved.ip.delete.timeout=900000";

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdk_1_1_stays_up() -> Result<()> {
    run("1.1.4").await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdk_1_2_stays_up() -> Result<()> {
    run("1.2.1").await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdk_1_4_stays_up() -> Result<()> {
    run("1.4.7").await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdk_2_0_misses_nothing() -> Result<()> {
    run("2.0.3").await
}

async fn run(version: &'static str) -> Result<()> {
    let command =
        tokio::task::spawn_blocking(move || command_of(&format!("java-restart@{version}"))).await??;
    let has_login = version != "1.1.4";
    let builder = Cluster::builder(3).flag("--drain-time", "10s");
    let cluster = if has_login { builder.with_login() } else { builder }
        .start()
        .await;
    let mut program = Program::start(&command, &cluster)?;
    if has_login {
        let http = cluster.node(0).http();
        eventually("the administrator exists", SOON, || http.token_of("nacos")).await;
        program.must("set username nacos").await?;
        program.must(&format!("set password {ADMIN_PASSWORD}")).await?;
    }
    cluster.all_vote().await;
    program.must("start").await?;
    answers(&mut program, "heard", "ports [1], lost [], content null").await?;

    let mut ports = vec![1];
    for (node, port) in cluster.nodes().iter().zip(2..) {
        // The node keeps its ports open while it waits for this client.
        let lingering = node.client().await?;
        node.terminate();
        eventually("the node leaves", SOON, || async {
            node.http().unready_for("leaving").await?;
            Ok(())
        })
        .await;
        // From 2.0 on, the status is that of the client's own connection.
        if version.starts_with("1.") {
            assert_eq!(program.must("status").await?, "done [UP]");
        }
        drop(lingering);
        node.wait_exit(ANSWER_WITHIN).await;
        node.start();
        cluster.ready().await;

        node.operator()
            .call(&format!("{REGISTER}&port={port}"))
            .await?
            .with_status(200)?;
        ports.push(port);
        answers(&mut program, &format!("publish {port}"), "true").await?;
        answers(
            &mut program,
            "heard",
            &format!("ports {ports:?}, lost [], content {port}"),
        )
        .await?;
    }
    Ok(())
}
