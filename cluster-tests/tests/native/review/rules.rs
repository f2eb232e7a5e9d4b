//! Setting rules, and the ways past one.

use anyhow::Result;
use cluster_tests::Cluster;
use reqwest::Method;
use serde_json::{Value, json};

use super::{CONFIGURATION, RULE, change, lists, responds, start, user};
use crate::api::{Api, OPEN};

#[tokio::test]
async fn a_wrong_rule_is_refused_and_a_review_needs_logins() -> Result<()> {
    let api = Api::of(OPEN.get().await.node(0));
    let roles = |roles: Value| json!({"rollout": {}, "exemptRoles": roles});
    for (pattern, body, text) in [
        ("ruled:*", json!({"review": true}), "no second user"),
        ("ruled:*", json!({}), "a review, a rollout, or both"),
        ("ruled:*", json!({"rollout": {"steps": ["5", "2"]}}), "steps"),
        ("ruled:*", roles(json!(["a b"])), "exemptRoles"),
        ("ruled:*", roles(json!(vec!["r"; 21])), "at most 20"),
        ("ruled:*:naming/*", json!({"rollout": {}}), "pattern"),
    ] {
        responds(&api, &format!("PUT rule?pattern={pattern}"), body, 400, text).await?;
    }
    responds(
        &api,
        "DELETE rule?pattern=ruled:*",
        Value::Null,
        404,
        "no rule ruled:*:config/*",
    )
    .await?;
    responds(
        &api,
        "POST proposal?name=c",
        json!({"content": "x", "baseVersion": "0"}),
        409,
        "need a login",
    )
    .await
}

#[tokio::test]
async fn only_an_exempt_role_a_revert_and_an_override_pass_a_rule_and_they_leave_traces() -> Result<()> {
    let (cluster, admin) = start(Cluster::builder(1)).await?;
    let node = cluster.node(0);
    let (bob, dubbo) = (user(node, "bob", "rw").await?, user(node, "dubbo", "rw").await?);
    let first = admin.get(CONFIGURATION).await?;
    let second = dubbo.put(CONFIGURATION, change(&dubbo, "a: 2").await?).await?;
    let preview = admin.get("rule/preview?pattern=public:*").await?;
    assert_eq!(
        json!([preview["configurations"], preview["writers"][0]["roles"]]),
        json!([1, ["dubbo"]])
    );
    assert_eq!(
        admin.get("rule/preview?pattern=dev:*").await?["writers"],
        json!([])
    );

    admin
        .put(RULE, json!({"review": true, "exemptRoles": ["dubbo"]}))
        .await?;
    responds(&bob, &format!("DELETE {RULE}"), Value::Null, 403, "ROLE_ADMIN").await?;
    for (api, review) in [(&bob, true), (&admin, true), (&dubbo, false)] {
        assert_eq!(
            api.get("configuration/requirements?name=new").await?["review"],
            review
        );
    }
    let third = dubbo.put(CONFIGURATION, change(&dubbo, "a: 3").await?).await?;
    for (former, status) in [(first, 403), (second, 200)] {
        let body = json!({"version": former["version"], "baseVersion": third["version"]});
        responds(&bob, "POST configuration/restore?name=c.yaml", body, status, "").await?;
    }
    let body = change(&bob, "a: 4").await?;
    for (api, reason, status) in [
        (&bob, "hurry", 403),
        (&admin, "%20", 400),
        (&admin, &"x".repeat(191), 400),
        (&admin, "%E6%95%85%E9%9A%9C 7", 200),
    ] {
        let request = api
            .request(Method::PUT, CONFIGURATION)
            .header("Rollcall-Override-Rule", reason);
        assert_eq!(request.json(&body).send().await?.status(), status, "{reason}");
    }

    lists(&bob, "events", &["bob", "reverts the last change"]).await;
    lists(&bob, "events", &["overrides the rule public:*:config/*: 故障 7"]).await;
    lists(&admin, "audit", &["overrideRule", "故障 7", "done"]).await;
    lists(&admin, "audit", &["overrideRule", "hurry", "refused"]).await;
    lists(&admin, "audit", &["configuration/restore", "bob", "done"]).await;
    lists(&admin, "audit", &["PUT /rollcall/v1/rule", "exemptRoles"]).await;
    for name in ["overrides", "refusals"] {
        assert_eq!(
            node.operator()
                .metric(&format!("rollcall_configuration_rule_{name}_total"))
                .await?,
            1.0
        );
    }
    admin.delete(RULE).await?;
    bob.put(CONFIGURATION, change(&bob, "a: 5").await?)
        .await
        .map(drop)
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn an_exempt_role_writes_in_the_moment_in_which_the_first_rule_is_set() -> Result<()> {
    let (cluster, admin) = start(Cluster::builder(1)).await?;
    let dubbo = user(cluster.node(0), "dubbo", "rw").await?;
    for round in 0..20 {
        let (rule, content) = (
            json!({"review": true, "exemptRoles": ["dubbo"]}),
            format!("b: {round}"),
        );
        let body = change(&dubbo, &content).await?;
        tokio::try_join!(admin.put(RULE, rule), dubbo.put(CONFIGURATION, body))?;
        assert_eq!(admin.get(CONFIGURATION).await?["content"], content);
        admin.delete(RULE).await?;
    }
    Ok(())
}
