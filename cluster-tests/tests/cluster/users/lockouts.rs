//! What `rollcall status` says about applications that stay refused.

use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::command_line::{operate, rollcall_with};
use cluster_tests::users::{TOKEN_FILE, signed_token};
use cluster_tests::{Cluster, eventually};

use crate::users::{TOKEN_KEY, WRITE, registration, send};

/// Time between two attempts of the applications.
const RETRY_INTERVAL: Duration = Duration::from_secs(3);

#[tokio::test]
async fn status_counts_refused_applications_over_all_nodes_and_names_only_known_users() -> Result<()> {
    let cluster = Cluster::builder(2)
        .with_login()
        .flag("--cluster-secret", "a secret that all members of this test share");
    let cluster = cluster.start().await;
    cluster.all_vote().await;
    let node = cluster.node(0);
    let revoked = node.operator().add_user("app", &[]).await?;
    let locked = node.operator().add_user("anna", &[]).await?;
    let removed = node.operator().add_user("stranger", &[]).await?;
    let powerless = node.operator().add_user("reader", &[]).await?;
    let foreign = signed_token(TOKEN_KEY, "stranger", u32::MAX.into())?;
    for command in [
        "users remove app",
        "users add app",
        "users lock anna",
        "users remove stranger",
    ] {
        operate(node, command).await?;
    }
    let client = cluster.node(1).client().await?;
    let expected = [
        "problem: the cluster refuses 2 applications because of revoked tokens (user app at 127.",
        "note: the cluster refuses 1 application because of tokens of an unknown key (wrong signature at 127.",
        "note: the cluster refuses 1 application because of unusable credentials (locked user anna at 127.",
        "note: the cluster refuses 1 application because of unusable credentials (removed account at 127.",
        "note: the cluster refuses 1 application because of missing permissions (user reader at 127.",
    ];
    let status = eventually("status names all", Duration::from_mins(2), || async {
        tokio::time::sleep(RETRY_INTERVAL).await;
        for node in cluster.nodes() {
            node.http().call(WRITE).await?; // No SDK.
            let sdk = node.http().with_agent("Nacos-Java-Client:v1.4.8");
            for token in [&revoked, &locked, &removed, &powerless, &foreign] {
                sdk.with_token(token).call(WRITE).await?.with_status(403)?;
            }
        }
        send(&client, &revoked, "InstanceRequest", registration())
            .await?
            .refused(403)?;
        let status = rollcall_with(node, TOKEN_FILE, &["status"]).await?.output;
        ensure!(expected.iter().all(|line| status.contains(line)), "{status}");
        Ok(status)
    })
    .await;
    assert_eq!(
        status.matches("the cluster refuses").count(),
        expected.len(),
        "{status}"
    );
    ensure!(!status.contains("stranger"), "{status}");
    let of_team = node
        .http()
        .with_token(&powerless)
        .get_json("/rollcall/v1/overview")
        .await?;
    ensure!(!of_team.to_string().contains("user app"), "{of_team}");
    Ok(())
}
