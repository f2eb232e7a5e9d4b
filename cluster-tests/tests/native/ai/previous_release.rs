//! Prompts and skills during the upgrade from 0.7.0, and on the way back.

use cluster_tests::skills::{DOWNLOAD, release};
use cluster_tests::{binary, earlier_release, replicas};

use super::*;
use crate::cli::shell::Shell;

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn writes_wait_for_the_last_member_and_the_way_back_needs_their_removal() -> Result<()> {
    let old = earlier_release::program_of("0_7")?;
    let cluster = Cluster::builder(3)
        .hold_back(2)
        .flag("--drain-time", "0s")
        .launch();
    let (http, behind) = (cluster.node(0).http(), cluster.node(2));
    behind.use_program(&old);
    behind.start();
    cluster.ready().await;
    cluster.all_vote().await;
    let shell = Shell::new()?.with("ROLLCALL_NODE", &cluster.node(0).address());
    let put = "echo a | rollcall prompts put greeting -";
    shell.fails(put, 1, &behind.address()).await?;
    let refusal = format!("{:#}", release(&http, "pdf", b"1").await.unwrap_err());
    assert!(refusal.contains("503"), "{refusal}");
    http.call(&format!("GET {DOWNLOAD}?name=pdf"))
        .await?
        .with_status(404)?;

    behind.replace_program(binary::rollcall(), 6 * SOON).await;
    cluster.ready().await;
    eventually("level 11", SOON, || shell.ok(put)).await;
    for data in [b"1", b"2"] {
        release(&http, "pdf", data).await?;
    }
    shell
        .ok("rollcall prompts remove greeting --all && rollcall skills remove pdf --all")
        .await?;
    for node in cluster.nodes() {
        replicas::found_equal(&cluster).await;
        node.replace_program(&old, 6 * SOON).await;
        cluster.ready().await;
        cluster.all_vote().await;
    }
    http.eventually_publish("g", "after", "1").await;
    replicas::found_equal(&cluster).await;
    assert_eq!(
        each(&Api::of(behind).all("configurations").await?.into(), "name"),
        ["after"]
    );
    Ok(())
}
