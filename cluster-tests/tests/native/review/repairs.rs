//! A rule has no way round, and always leaves a way to repair.

use anyhow::Result;
use cluster_tests::Cluster;
use cluster_tests::client::merged;
use cluster_tests::users::{ADMIN_PASSWORD, password_of};
use serde_json::{Value, json};

use super::commands::shell;
use super::proposals::{PROPOSAL, approve, query};
use super::{CONFIGURATION, RULE, change, listener, lists, responds, start, user};

#[cfg(feature = "extended")]
#[tokio::test]
async fn neither_the_role_of_an_approver_nor_the_author_nor_a_second_undo_passes_a_rule() -> Result<()> {
    let (cluster, admin) = start(Cluster::builder(1)).await?;
    let node = cluster.node(0);
    let ann = user(node, "ann", "rw").await?;
    let bob = user(node, "bob", "rw").await?;
    let sre = user(node, "sre", "rw").await?;
    let _listener = listener(node).await?;
    let plan = json!({"steps": ["100%"], "wait": "10m"});
    admin
        .put(
            RULE,
            json!({"review": true, "rollout": plan, "exemptRoles": ["sre"]}),
        )
        .await?;

    let proposal = ann.post(PROPOSAL, change(&ann, "a: bad").await?).await?;
    assert_eq!(
        sre.get(&format!("proposal?{}", query(&proposal))).await?["rollout"],
        plan
    );
    approve(&sre, &proposal, 200, "\"version\":null").await?;
    assert_eq!(ann.get(CONFIGURATION).await?["content"], "a: 1\n");
    let promotion = json!({"id": ann.get("rollout?name=c.yaml").await?["id"], "action": "promote"});
    responds(
        &ann,
        "PUT rollout?name=c.yaml",
        promotion.clone(),
        403,
        "a second user to skip",
    )
    .await?;
    bob.put("rollout?name=c.yaml", promotion).await?;
    lists(&ann, "events", &["rolloutPromoted", r#""state":"#, r#""step":"#]).await;
    let bad = ann.get(CONFIGURATION).await?;
    assert_eq!(bad["content"], "a: bad");

    let author = shell(node, "ann", &password_of("ann")).await?;
    author.ok("rollcall config undo c.yaml").await?;
    author
        .fails("rollcall config undo c.yaml", 1, "unless that was an undo too")
        .await?;
    let back = json!({"version": bad["version"], "baseVersion": ann.get(CONFIGURATION).await?["version"]});
    responds(
        &ann,
        "POST configuration/restore?name=c.yaml",
        back,
        403,
        "--override-rule",
    )
    .await?;
    assert_eq!(
        ann.get("configuration/requirements?name=c.yaml").await?["undone"],
        true
    );
    assert_eq!(ann.get(CONFIGURATION).await?["content"], "a: 1\n");
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn an_enforced_plan_is_weakened_only_by_an_override() -> Result<()> {
    let (cluster, api) = start(Cluster::builder(1)).await?;
    let node = cluster.node(0);
    let admin = shell(node, "nacos", ADMIN_PASSWORD).await?;
    let _listener = listener(node).await?;
    admin
        .shows(
            "rollcall config rule set 'public:*' --rollout --steps 1,50% --wait 10m --enforce-plan",
            &[],
        )
        .await?;
    api.put(
        "rule?pattern=public:*:config/c.yaml",
        json!({"rollout": {"wait": "1s"}}),
    )
    .await?;
    let weak = merged(change(&api, "a: 2").await?, json!({"plan": {"steps": ["100%"]}}));
    for call in ["POST rollout?name=c.yaml", "POST proposal?name=c.yaml"] {
        responds(&api, call, weak.clone(), 403, "must have the step 1").await?;
    }
    let begin = "echo 'a: 2' | rollcall config rollout start c.yaml - --detach";
    admin
        .fails(&format!("{begin} --wait 5s"), 1, "a wait of at least 10m")
        .await?;
    admin
        .shows(&format!("{begin} --wait 5m --override-rule hurry"), &[])
        .await?;
    let promote = "rollcall config rollout promote c.yaml";
    admin.fails(promote, 1, "all steps of a rollout").await?;
    admin
        .shows(&format!("{promote} --override-rule outage"), &[])
        .await?;
    assert_eq!(
        api.get(CONFIGURATION).await?["note"],
        "overrides the rule public:*:config/*: hurry"
    );
    lists(
        &api,
        "events",
        &["nacos, who overrides the rule public:*:config/*: outage"],
    )
    .await;
    Ok(())
}

#[tokio::test]
async fn a_new_configuration_needs_a_rollout_while_somebody_may_listen() -> Result<()> {
    let (cluster, admin) = start(Cluster::builder(1)).await?;
    let _listener = listener(cluster.node(0)).await?;
    let version = admin.get(CONFIGURATION).await?["version"].take();
    admin
        .delete(&format!(
            "{CONFIGURATION}&baseVersion={}",
            version.as_str().unwrap_or_default()
        ))
        .await?;
    admin.put(RULE, json!({"rollout": {}})).await?;
    let new = json!({"content": "a: bad", "baseVersion": "0"});
    responds(
        &admin,
        &format!("PUT {CONFIGURATION}"),
        new,
        403,
        "config rollout start c.yaml",
    )
    .await?;
    assert_ne!(
        admin.get("configuration/requirements?name=c.yaml").await?["rollout"],
        Value::Null
    );
    let bob = user(cluster.node(0), "bob", "rw").await?;
    let new = json!({"content": "a: bad", "baseVersion": "0"});
    approve(&bob, &admin.post(PROPOSAL, new).await?, 200, "\"version\":null").await?;
    assert_eq!(admin.get("rollout?name=c.yaml").await?["state"], "running");
    Ok(())
}

/// Takes more than a minute.
#[cfg(feature = "full")]
#[tokio::test]
async fn no_rollout_is_asked_for_once_all_members_know_that_nobody_listens() -> Result<()> {
    let (cluster, admin) = start(Cluster::builder(3)).await?;
    let bob = user(cluster.node(1), "bob", "rw").await?;
    admin.put(RULE, json!({"rollout": {}})).await?;
    let put = format!("PUT {CONFIGURATION}");
    let fix = change(&bob, "a: fixed").await?;
    responds(&bob, &put, fix.clone(), 403, "has served for less than a minute").await?;
    cluster_tests::eventually("a minute of service", 3 * super::PATIENCE, || async {
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
        anyhow::ensure!(bob.get("configuration/requirements?name=c.yaml").await?["rollout"].is_null());
        Ok(())
    })
    .await;
    bob.put(CONFIGURATION, fix).await?;
    let gray = json!({"content": "a: 3", "baseVersion": "0", "ips": ["10.0.0.1"]});
    responds(
        &bob,
        "PUT configuration/gray?name=c.yaml",
        gray,
        403,
        "config put c.yaml",
    )
    .await?;
    let new = bob
        .put(
            "configuration?name=new",
            json!({"content": "x", "baseVersion": "0"}),
        )
        .await?;
    bob.delete(&format!(
        "configuration?name=new&baseVersion={}",
        new["version"].as_str().unwrap_or_default()
    ))
    .await?;

    admin.put(RULE, json!({"review": true, "rollout": {}})).await?;
    for plan in [Value::Null, json!({"steps": ["1"]})] {
        let body = merged(
            change(&admin, &format!("a: {plan}")).await?,
            json!({"plan": plan}),
        );
        approve(&bob, &admin.post(PROPOSAL, body).await?, 200, "\"rollout\":null").await?;
    }

    admin.put(RULE, json!({"rollout": {}})).await?;
    let elsewhere = listener(cluster.node(2)).await?;
    responds(
        &bob,
        &put,
        change(&bob, "a: 4").await?,
        403,
        "config rollout start",
    )
    .await?;
    cluster.node(2).kill();
    drop(elsewhere);
    cluster_tests::eventually(
        "a refusal that names the silent member",
        super::PATIENCE,
        || async { responds(&bob, &put, change(&bob, "a: 4").await?, 403, "does not respond").await },
    )
    .await;
    Ok(())
}
