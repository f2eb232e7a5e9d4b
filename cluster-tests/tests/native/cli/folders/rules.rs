//! A folder under rules and permissions.

use anyhow::{Context, Result};
use cluster_tests::Cluster;
use serde_json::{Value, json};

use super::{Shell, applies, get, listen, start, write};
use crate::api::Api;

/// Approves or rejects the only open proposal.
pub(super) async fn review(api: &Api, verdict: &str) -> Result<()> {
    let open = api.all("proposals").await?;
    let [proposal] = open.as_slice() else {
        anyhow::bail!("want one proposal: {open:?}");
    };
    close(api, proposal, verdict).await
}

pub(super) async fn close(api: &Api, proposal: &Value, verdict: &str) -> Result<()> {
    let text = |field: &str| proposal[field].as_str().context("no such field");
    let path = format!(
        "proposal/{verdict}?group=G&name={}&id={}",
        text("name")?,
        text("id")?
    );
    let body = if verdict == "approve" {
        json!({"digest": text("digest")?})
    } else {
        json!({})
    };
    api.post(&path, body).await.map(drop)
}

fn proposal(report: Value) -> Value {
    report["items"][0]["proposal"].clone()
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn under_a_review_each_change_is_proposed_once() -> Result<()> {
    let (cluster, _, admin) = start(Cluster::builder(1).with_login()).await?;
    let (node, rights) = (cluster.node(0), [("public:G:*", "rw"), ("public:H:*", "r")]);
    let shell = Shell::new()?
        .with("ROLLCALL_NODE", &node.address())
        .with("ROLLCALL_TOKEN", &node.operator().add_user("ci", &rights).await?);
    let reviewer = Api::anonymous(node).with_token(&node.operator().add_user("bob", &rights).await?);
    shell
        .ok("mkdir -p conf/public/{G,H}; for id in G/{a,b} H/c; do echo 1 >conf/public/$id; done")
        .await?;
    shell
        .fails(
            "rollcall config apply conf",
            1,
            "needs the permission w on public:H:config/c",
        )
        .await?;
    assert!(admin.all("configurations").await?.is_empty());
    shell
        .ok("rm -r conf/public/H; rollcall config apply conf")
        .await?;
    let stranger = Api::anonymous(node).with_token(&node.operator().add_user("eve", &rights[1..]).await?);
    assert!(stranger.all("configurations/baselines").await?.is_empty());
    admin
        .put("rule?pattern=public:*", json!({"review": true}))
        .await?;

    write(&shell, "conf/public/G/a", "2\n")?;
    let opened = proposal(applies(&shell, "--note one", 0, json!({"a": "proposed"})).await?);
    assert_eq!(
        proposal(applies(&shell, "--note two", 0, json!({"a": "waiting"})).await?),
        opened
    );
    write(&shell, "conf/public/G/a", "3\n")?;
    applies(&shell, "", 0, json!({"a": "proposed"})).await?;
    review(&reviewer, "approve").await?;
    assert_eq!(get(&admin, "a").await?["content"], "3\n");

    // No run has seen the approved content, and yet it is no change by somebody else.
    write(&shell, "conf/public/G/a", "4\n")?;
    applies(&shell, "", 0, json!({"a": "proposed"})).await?;
    review(&reviewer, "reject").await?;
    applies(&shell, "", 1, json!({"a": "conflict"})).await?;
    applies(&shell, "--overwrite", 0, json!({"a": "proposed"})).await?;
    // The commit is reverted.
    write(&shell, "conf/public/G/a", "3\n")?;
    shell
        .fails(
            "rollcall config apply conf --dry-run --exit-code",
            1,
            "would withdraw proposal",
        )
        .await?;
    shell.ok("rm conf/public/G/b").await?;
    applies(&shell, "--prune", 0, json!({"b": "proposed"})).await?;
    applies(&shell, "--prune", 0, json!({"b": "waiting"})).await?;
    review(&reviewer, "approve").await?;
    applies(&shell, "--prune", 0, json!({})).await?;
    assert_eq!(admin.all("configurations").await?.len(), 1);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn under_a_rollout_rule_a_content_that_was_taken_back_is_not_rolled_out_again() -> Result<()> {
    let (_cluster, shell, api) = start(Cluster::builder(1)).await?;
    write(&shell, "conf/public/G/a", "1")?;
    shell.ok("rollcall config apply conf").await?;
    api.put("rule?pattern=public:*", json!({"rollout": {"steps": ["1"]}}))
        .await?;
    listen(&shell, "a").await?;
    write(&shell, "conf/public/G/a", "2")?;
    applies(&shell, "", 0, json!({"a": "rollingOut"})).await?;
    applies(&shell, "", 0, json!({"a": "waiting"})).await?;
    write(&shell, "conf/public/G/a", "3")?;
    applies(&shell, "", 1, json!({"a": "conflict"})).await?;
    shell.ok("rollcall config rollout abort -g G a").await?;
    write(&shell, "conf/public/G/a", "2")?;
    applies(&shell, "", 1, json!({"a": "conflict"})).await?;
    write(&shell, "conf/public/G/a", "3")?;
    listen(&shell, "a").await?;
    applies(&shell, "", 0, json!({"a": "rollingOut"})).await?;
    assert_eq!(get(&api, "a").await?["content"], "1");
    shell.ok("rollcall config rollout promote -g G a").await?;
    applies(&shell, "", 0, json!({})).await?;
    write(&shell, "conf/public/G/a", "4")?;
    applies(&shell, "--override-rule hurry", 0, json!({"a": "updated"}))
        .await
        .map(drop)
}
