//! The life of a proposal.

use anyhow::{Context, Result, ensure};
use cluster_tests::client::merged;
use cluster_tests::wall_clock::WallClock;
use cluster_tests::{Cluster, eventually};
use serde_json::{Value, json};

use super::{CONFIGURATION, PATIENCE, RULE, change, listener, lists, responds, start, user};
use crate::api::Api;
use crate::webhooks::receiver::{Receiver, Response};

pub(super) const PROPOSAL: &str = "proposal?name=c.yaml";

pub(super) fn query(proposal: &Value) -> String {
    format!("name=c.yaml&id={}", proposal["id"].as_str().unwrap_or_default())
}

pub(super) async fn approve(api: &Api, proposal: &Value, status: u16, text: &str) -> Result<()> {
    let body = json!({"digest": proposal["digest"], "remark": "looks right"});
    responds(
        api,
        &format!("POST proposal/approve?{}", query(proposal)),
        body,
        status,
        text,
    )
    .await
}

#[tokio::test]
async fn only_a_second_user_publishes_a_proposal_and_only_what_that_user_has_seen() -> Result<()> {
    let (cluster, admin) = start(Cluster::builder(3)).await?;
    let receiver = Receiver::start(Response::status(200)).await?;
    let filter = json!({"types": ["proposal.opened", "proposal.closed"]});
    admin
        .post(
            "webhook?name=reviews",
            json!({"url": receiver.url(), "filter": filter}),
        )
        .await?;
    admin.put(RULE, json!({"review": true})).await?;
    let (ann, bob) = (
        user(cluster.node(1), "ann", "r").await?,
        user(cluster.node(2), "bob", "rw").await?,
    );
    let made = admin.post("token?name=ci", json!({"roles": ["bob"]})).await?;
    let machine = Api::anonymous(cluster.node(0)).with_token(made["token"].as_str().context("no token")?);

    let seen = ann.post(PROPOSAL, change(&ann, "a: 2").await?).await?;
    let more = json!({"replaces": seen["id"], "note": "faster", "description": "limits"});
    let edited = ann
        .post(PROPOSAL, merged(change(&ann, "a: classified").await?, more))
        .await?;
    let own = bob.post(PROPOSAL, change(&bob, "a: 3").await?).await?;
    let listed = bob.all("proposals").await?;
    assert_eq!(
        Vec::from_iter(listed.iter().map(|open| open["mayApprove"].clone())),
        [true, false]
    );
    approve(&bob, &own, 403, "ask another user").await?;
    approve(&ann, &own, 403, "permission w").await?;
    approve(&machine, &edited, 403, "only a user").await?;
    approve(&admin, &edited, 403, "only a user").await?;
    approve(&bob, &seen, 404, "no open proposal").await?;
    approve(
        &bob,
        &json!({"id": edited["id"], "digest": seen["digest"]}),
        409,
        "another digest",
    )
    .await?;
    responds(
        &ann,
        &format!("DELETE proposal?{}", query(&own)),
        Value::Null,
        403,
        "only its author",
    )
    .await?;
    let replacement = merged(change(&ann, "a: 4").await?, json!({"replaces": own["id"]}));
    responds(
        &ann,
        &format!("POST {PROPOSAL}"),
        replacement,
        403,
        "another author",
    )
    .await?;
    let under_other_name = format!("GET proposal?{}", query(&own).replace("c.yaml", "other"));
    responds(&ann, &under_other_name, Value::Null, 404, "no open proposal").await?;
    assert_eq!(bob.get(CONFIGURATION).await?["content"], "a: 1\n");

    let late = machine.post(PROPOSAL, change(&machine, "a: 5").await?).await?;
    approve(&bob, &edited, 200, "").await?;
    let now = bob.get(CONFIGURATION).await?;
    assert_eq!(
        ["content", "author", "note", "description"].map(|field| &now[field]),
        ["a: classified", "ann, approved by bob", "faster", "limits"]
    );
    approve(
        &bob,
        &late,
        409,
        &format!("\"currentVersion\":{}", now["version"]),
    )
    .await?;
    assert_eq!(
        bob.get(&format!("proposal?{}", query(&late))).await?["outdated"],
        true
    );
    bob.post(
        &format!("proposal/reject?{}", query(&late)),
        json!({"remark": "too late"}),
    )
    .await?;
    bob.delete(&format!("proposal?{}", query(&own))).await?;

    lists(
        &ann,
        "events",
        &["bob", "rejected: too late", r#""outcome":"rejected""#],
    )
    .await;
    lists(
        &ann,
        "proposals?includeClosed=true",
        &["too late", r#""outcome":"rejected""#],
    )
    .await;
    lists(
        &admin,
        "audit",
        &["proposal/approve", "user bob", "looks right", "done"],
    )
    .await;
    lists(
        &admin,
        "audit",
        &["POST /rollcall/v1/proposal\"", "user ann", "digest"],
    )
    .await;
    for (name, count) in [("open", 0.0), ("approved_total", 1.0), ("rejected_total", 1.0)] {
        assert_eq!(
            cluster
                .node(2)
                .operator()
                .metric(&format!("rollcall_proposals_{name}"))
                .await?,
            count
        );
    }
    eventually("all events at the receiver", PATIENCE, || async {
        let sent: String = receiver
            .requests()
            .iter()
            .map(|request| request.body.as_str())
            .collect();
        let ends =
            ["replaced", "approved", "rejected", "withdrawn"].map(|end| format!("\"outcome\":\"{end}\""));
        ensure!(
            ends.iter().all(|end| sent.contains(end)) && sent.contains("proposal.opened"),
            "{sent}"
        );
        ensure!(!sent.contains("classified"), "{sent}");
        Ok(())
    })
    .await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn an_approval_starts_the_rollout_that_a_rule_asks_for() -> Result<()> {
    let (cluster, admin) = start(Cluster::builder(1)).await?;
    let bob = user(cluster.node(0), "bob", "rw").await?;
    admin
        .put(RULE, json!({"review": true, "rollout": {"wait": "5m"}}))
        .await?;
    admin
        .put(
            "rule?pattern=public:*:config/c.*",
            json!({"rollout": {"steps": ["1"], "wait": "7m"}}),
        )
        .await?;
    let proposal = admin.post(PROPOSAL, change(&admin, "a: 2").await?).await?;
    approve(&bob, &proposal, 409, "listen").await?;
    let _listener = listener(cluster.node(0)).await?;
    approve(&bob, &proposal, 200, "\"version\":null").await?;
    assert_eq!(bob.get(CONFIGURATION).await?["content"], "a: 1\n");
    assert_eq!(
        bob.get("configuration/gray?name=c.yaml").await?["content"],
        "a: 2"
    );
    let rollout = bob.get("rollout?name=c.yaml").await?;
    assert_eq!(rollout["plan"]["wait"], "7m");
    bob.put(
        "rollout?name=c.yaml",
        json!({"id": rollout["id"], "action": "promote"}),
    )
    .await?;
    let now = bob.get(CONFIGURATION).await?;
    assert_eq!(
        [&now["content"], &now["author"]],
        ["a: 2", "operator.token, approved by bob"]
    );
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn proposals_are_bounded_in_size_number_and_age() -> Result<()> {
    let clock = WallClock::prepare()?;
    let (cluster, admin) = start(Cluster::builder(1).clock(0, &clock)).await?;
    let (call, good) = (format!("POST {PROPOSAL}"), change(&admin, "a: 2").await?);
    for (more, status, text) in [
        (json!({"content": "x".repeat((1 << 20) + 1)}), 413, "1 MiB"),
        (json!({"content": " "}), 400, "blank"),
        (json!({"remove": true}), 400, "either a content"),
        (json!({"note": "n".repeat(1001)}), 400, "note"),
        (json!({"plan": {"wait": "0s"}}), 400, "wait"),
        (json!({"baseVersion": "0"}), 409, "currentVersion"),
        (
            json!({"content": "x".repeat(1 << 20), "type": "text"}),
            200,
            "digest",
        ),
    ] {
        responds(&admin, &call, merged(good.clone(), more), status, text).await?;
    }
    for n in 1..20 {
        admin
            .post(PROPOSAL, merged(good.clone(), json!({"note": n.to_string()})))
            .await?;
    }
    responds(&admin, &call, good.clone(), 413, "at most 20").await?;
    admin.put(RULE, json!({"review": true})).await?;
    let node = cluster.node(0);
    clock.set_ahead(2 * 86_400)?;
    let younger = user(node, "ann", "r").await?.post(PROPOSAL, good.clone()).await?;

    node.kill();
    clock.set_ahead(15 * 86_400)?;
    node.start();
    eventually("the expiry of all but the younger one", PATIENCE, || async {
        ensure!(node.operator().metric("rollcall_proposals_expired_total").await? == 20.0);
        Ok(())
    })
    .await;
    assert_eq!(admin.all("proposals").await?[0]["digest"], younger["digest"]);
    assert_eq!(admin.get("rule/preview?pattern=*").await?["writers"], json!([]));
    lists(&admin, "events", &["expired"]).await;
    assert_eq!(admin.all("proposals?includeClosed=true").await?.len(), 21);
    node.kill();
    clock.set_ahead(23 * 86_400)?;
    node.start();
    eventually("only the one that has just expired", PATIENCE, || async {
        let all = admin.all("proposals?includeClosed=true").await?;
        ensure!(
            all.len() == 1 && all[0]["closed"]["outcome"] == "expired",
            "{all:?}"
        );
        Ok(())
    })
    .await;
    responds(&admin, &format!("PUT {CONFIGURATION}"), good, 403, "the rule").await
}
