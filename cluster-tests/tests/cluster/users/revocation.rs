//! Revocations reach every node, also one that was away, and no node serves without the rights.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, LinkState, Node, always, eventually};

use crate::users::{READ, WRITE, gets};

/// The first answer of a starting node to a read, other than "try again later".
async fn first_status(node: &Node, token: &str) -> u16 {
    first_status_of(READ, node, token).await
}

async fn first_status_of(call: &str, node: &Node, token: &str) -> u16 {
    let http = node.http().with_token(token);
    eventually("the node serves", 4 * SOON, || async {
        let status = http.call(call).await?.status;
        ensure!(status != 503);
        Ok(status)
    })
    .await
}

/// KF-089: each node checks the callers that reach it, whoever owns the service.
#[cfg(feature = "extended")]
#[tokio::test]
async fn a_revocation_reaches_all_nodes_and_outlasts_cuts_and_restarts() -> Result<()> {
    let cluster = Cluster::builder(3).with_login().proxied().start().await;
    cluster.all_vote().await;
    let (admin, last) = (cluster.node(0).operator(), cluster.node(2));
    let first = admin.add_user("shop", &[("dev:*:*", "rw")]).await?;
    let revoke = "PUT /rollcall/users?username=shop&revokeTokens=true";
    for node in cluster.nodes() {
        gets(&node.http().with_token(&first), WRITE, 200).await;
        node.http().call(WRITE).await?.with_status(403)?;
    }
    gets(&admin, revoke, 200).await;
    let revoked = Instant::now();
    admin
        .with_token(&first)
        .call(READ)
        .await?
        .refused(403, "revoked")?;
    for node in cluster.nodes() {
        gets(&node.http().with_token(&first), READ, 403).await;
    }
    println!(
        "all nodes refuse {:?} after the answer to the revocation",
        revoked.elapsed()
    );
    eventually("another node shows the audit entry", SOON, || async {
        let audit = last
            .operator()
            .get_json("/rollcall/audit?contains=revokeTokens")
            .await?;
        ensure!(
            audit["entries"][0]["node"] == cluster.node(0).address(),
            "{audit}"
        );
        Ok(())
    })
    .await;

    let second = admin.token_of("shop").await?;
    cluster.links().set_around(2, LinkState::Cut);
    gets(&admin, revoke, 200).await;
    cluster.links().heal();
    gets(&last.http().with_token(&second), READ, 403).await;

    let third = admin.token_of("shop").await?;
    last.kill();
    gets(&admin, revoke, 200).await;
    last.start();
    assert_eq!(first_status(last, &third).await, 403);

    let valid = admin.token_of("shop").await?;
    cluster.nodes().iter().for_each(Node::kill);
    cluster.nodes().iter().for_each(Node::start);
    for node in cluster.nodes() {
        assert_eq!(
            (first_status(node, &third).await, first_status(node, &valid).await),
            (403, 200)
        );
    }
    cluster.check()
}

#[cfg(feature = "full")]
#[tokio::test]
async fn without_a_majority_a_node_takes_the_rights_from_its_disk_or_a_member_or_serves_nobody() -> Result<()>
{
    let cluster = Cluster::builder(3)
        .with_login()
        .flag("--gate-limit", "2s")
        .start()
        .await;
    cluster.all_vote().await;
    let (kept, wiped) = (cluster.node(0), cluster.node(1));
    let token = kept.operator().add_user("shop", &[("dev:*:*", "r")]).await?;
    cluster.nodes().iter().for_each(Node::kill);
    std::fs::remove_dir_all(wiped.dir().join("data"))?;
    wiped.start();
    gets(&wiped.http(), READ, 503).await;
    // This is longer than all waits of a starting node.
    always(
        "a node without rights serves nobody",
        Duration::from_secs(5),
        || async {
            wiped.http().unready_for("permissionsUnknown").await?;
            ensure!(wiped.client().await.is_err());
            wiped
                .http()
                .with_token(&token)
                .call(READ)
                .await?
                .with_status(503)
                .map(drop)
        },
    )
    .await;
    kept.start();
    // Until it has joined the store, the wiped node refuses empty lists of instances, whatever the rights.
    let names = "GET /nacos/v1/ns/service/list?namespaceId=dev&pageNo=1&pageSize=1";
    for node in [kept, wiped] {
        assert_eq!(first_status_of(names, node, &token).await, 200);
        let user = node.http().with_token(&node.http().token_of("shop").await?);
        user.call(WRITE).await?.refused(403, "authorization failed")?;
        assert_eq!(user.metric("rollcall_replicated_has_leader").await?, 0.0);
    }
    Ok(())
}
