//! Beside a member of 0.2.0, which would drop a plan that names services.

use anyhow::Result;
use cluster_tests::Cluster;
use cluster_tests::earlier_release::EarlierRelease;
use serde_json::json;

use super::{RULE, responds};
use crate::api::Api;

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_plan_with_services_waits_for_the_last_member() -> Result<()> {
    let cluster = Cluster::builder(2).with_login().hold_back(1).launch();
    let old = cluster.node(1);
    old.use_program(&EarlierRelease::Last.program()?);
    old.start();
    cluster.ready().await;
    cluster.all_vote().await;
    let admin = Api::of(cluster.node(0));
    for (plan, status, text) in [
        (json!({"services": ["public##G@@orders"]}), 503, old.address()),
        (json!({"steps": ["1"]}), 200, String::new()),
    ] {
        let proposal = json!({"content": "a: 1", "baseVersion": "0", "plan": plan});
        responds(&admin, "POST proposal?name=c.yaml", proposal, status, &text).await?;
        let rule = json!({"rollout": plan});
        match status {
            200 => admin.put(RULE, rule).await.map(drop)?,
            _ => responds(&admin, &format!("PUT {RULE}"), rule, status, &text).await?,
        }
    }
    Ok(())
}
