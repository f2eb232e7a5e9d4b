//! Rollouts while nodes fail.

use anyhow::Result;
use cluster_tests::Cluster;
use serde_json::json;

use super::application::Application;
use super::{CONFIGURATION, act, have_signals, leader, nodes, start, stops_as, until};
use crate::api::Api;

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_crash_during_the_loss_of_the_quorum_is_found_by_the_next_leader() -> Result<()> {
    let (cluster, _) = nodes(Cluster::builder(3)).await?;
    let first = leader(&cluster).await;
    let [first, second, survivor] = [0, 1, 2].map(|n| cluster.node((first + n) % 3));
    let (api, mut applications) = (Api::of(survivor), Application::several(survivor, 3).await?);
    start(&api, "new", json!({"wait": "1h"})).await?;
    applications[0].gets("new").await?;

    first.kill();
    let held = until(&api, |rollout| {
        rollout["hold"]["cause"] == "silentMember" && rollout["fetched"] == 1
    })
    .await;
    assert!(
        held["hold"]["subject"] == first.address() && held["timeLeft"].is_null(),
        "{held}"
    );

    second.kill();
    let crashed = applications.remove(0).instance.address();
    assert_eq!(
        until(&api, |rollout| rollout["hold"]["cause"] == "noQuorum").await["state"],
        "running"
    );
    first.start();
    assert_eq!(stops_as(&api, "withdrawn").await?["finding"]["subject"], crashed);
    assert_eq!(applications[0].gets("old").await?, ["old"]);
    Ok(())
}

#[tokio::test]
async fn after_a_restart_of_the_only_node_a_person_must_judge_the_gap() -> Result<()> {
    let (cluster, api) = nodes(Cluster::builder(1)).await?;
    let before = Application::registered(cluster.node(0), 0).await?;
    start(&api, "new", json!({"wait": "1h"})).await?;
    before.gets("new").await?;
    cluster.node(0).restart();
    cluster.ready().await;
    assert_eq!(stops_as(&api, "paused").await?["finding"]["cause"], "journalGap");

    let after = Application::several(cluster.node(0), 2).await?;
    have_signals(&api, 2).await;
    assert_eq!(after[0].fetched(), ["old"]);
    act(&api, "resume").await?;
    after[0].gets("new").await?;
    assert_eq!(
        until(&api, |rollout| rollout["timeLeft"].is_string()).await["chosen"],
        1
    );
    act(&api, "promote").await?;
    assert_eq!(after[1].gets("new").await?, ["old", "new"]);
    assert_eq!(api.get(CONFIGURATION).await?["gray"], json!([]));
    Ok(())
}
