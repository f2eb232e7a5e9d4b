//! An unready node says why.

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::rollcall;
use cluster_tests::{Cluster, Node, eventually};
use serde_json::json;

/// Waits until the state, the log and `rollcall health` give the reason with this code, which the manual must have.
pub(crate) async fn says_why(node: &Node, code: &str) {
    let manual = &std::path::Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("..")
        .join("docs/operate/recovery.md");
    eventually(code, SOON, || async {
        let state = node.http().get_json("/rollcall/state").await?;
        let mut reasons = state["unreadyReasons"].as_array().into_iter().flatten();
        let reason = reasons
            .find(|reason| reason["code"] == code)
            .with_context(|| state.to_string())?;
        let text = format!("{} ({code})", reason["message"].as_str().context("no message")?);
        ensure!(state["ready"] == false && node.log().contains(&text));
        ensure!(std::fs::read_to_string(manual)?.contains(&format!("| `{code}` |")));
        rollcall(node, &["health"]).await?.refused(&text)
    })
    .await;
}

#[tokio::test]
async fn a_node_says_that_it_waits_for_silent_members_until_they_come() -> Result<()> {
    let cluster = Cluster::builder(2)
        .hold_back(1)
        .flag("--gate-limit", "10m")
        .launch();
    says_why(cluster.node(0), "membersSilent").await;
    cluster.node(1).start();
    cluster.ready().await;
    let state = cluster.node(0).http().get_json("/rollcall/state").await?;
    ensure!(state["unreadyReasons"] == json!([]), "{state}");
    Ok(())
}
