//! Rules and proposals in scripts: names of namespaces, waiting for an outcome, repeated runs, and files from Windows.

use anyhow::Result;
use cluster_tests::Cluster;
use cluster_tests::users::{ADMIN_PASSWORD, password_of};
use serde_json::{Value, json};

use super::commands::shell;
use super::{CONFIGURATION, responds, start, user};

const PROPOSAL: &str = "rollcall config proposal";

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_pipeline_awaits_a_rejection_revises_its_proposal_and_may_run_again() -> Result<()> {
    let (cluster, api) = start(Cluster::builder(1)).await?;
    let node = cluster.node(0);
    user(node, "ann", "r").await?;
    let ann = shell(node, "ann", &password_of("ann")).await?;
    let admin = shell(node, "nacos", ADMIN_PASSWORD).await?;
    api.put(CONFIGURATION, super::change(&api, "a: 1\nb: 2\n").await?)
        .await?;
    ann.ok(r"printf '\xef\xbb\xbfa: 1\r\nb: 3\xe2\x80\x8b\r\n' > FILE")
        .await?;
    let open = format!("{PROPOSAL} open c.yaml FILE");
    let id = ann.json(&open).await?["id"].take();
    let marked = [
        "published has LF, ",
        "has CRLF",
        "byte order mark",
        "\n a: 1\n-b: 2\n+b: 3\\u200b",
    ];
    ann.shows("rollcall config diff c.yaml FILE", &marked).await?;
    admin.shows(&format!("{PROPOSAL} show {id}"), &marked).await?;

    ann.fails(
        &format!("{open} --follow --timeout 100ms"),
        1,
        "timed out after 100ms",
    )
    .await?;
    let mut waiting = ann.start(&format!("{PROPOSAL} show {id} --follow"))?;
    for _ in 0..2 {
        let rejected = admin
            .json(&format!(
                "{PROPOSAL} reject {id} --remark 'use pool 30' --timeout 1m"
            ))
            .await?;
        assert_eq!(rejected["closed"]["remark"], "use pool 30");
    }
    assert_eq!(waiting.exit_code().await?, 1);
    waiting.prints("remark: use pool 30").await?;
    ann.fails(
        &format!("{PROPOSAL} withdraw {id}"),
        1,
        "closed as rejected by nacos (use pool 30)",
    )
    .await?;
    ann.ok(&format!("{PROPOSAL} get {id} | cmp - FILE")).await?;
    ann.shows(&format!("{PROPOSAL} list --closed"), &["changes rejected ann"])
        .await?;
    assert_eq!(api.all("proposals").await?.len(), 0);
    let closed = format!("GET proposal?name=c.yaml&id={}", id.as_str().unwrap_or_default());
    responds(&api, &closed, Value::Null, 404, "no open proposal").await?;

    ann.ok("echo 'b: 30' > FILE").await?;
    let revise = format!("{open} --replaces {id}");
    let revised = ann.json(&revise).await?;
    let mut waiting = ann.start(&format!("{revise} --follow"))?;
    waiting.prints("opened proposal").await?;
    let approve = format!("{PROPOSAL} approve {} {}", revised["id"], revised["digest"]);
    let approved = admin.json(&approve).await?;
    assert_eq!(admin.json(&approve).await?, approved);
    assert_eq!(waiting.exit_code().await?, 0);
    assert_eq!(
        ann.json(&format!("{revise} --follow")).await?["closed"]["version"],
        approved["version"]
    );
    assert_eq!(api.get(CONFIGURATION).await?["version"], approved["version"]);

    admin.ok("echo 'b: 40' | rollcall config put c.yaml -").await?;
    let unchanged = ann
        .json(&format!("echo 'b: 40' | {PROPOSAL} open c.yaml -"))
        .await?;
    assert_eq!(unchanged, json!({"unchanged": true}));
    assert_eq!(api.all("proposals?includeClosed=true").await?.len(), 2);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_pattern_takes_the_name_of_a_namespace_and_lists_say_what_it_matches() -> Result<()> {
    let (cluster, api) = start(Cluster::builder(1)).await?;
    let admin = shell(cluster.node(0), "nacos", ADMIN_PASSWORD).await?;
    for (id, name) in [("3f2a", "生产"), ("a1", "twin"), ("a2", "twin")] {
        api.post(&format!("namespace?namespace={id}"), json!({"name": name}))
            .await?;
    }
    admin
        .ok("echo 'a: 1' > FILE; rollcall config put c.yaml FILE -n 生产")
        .await?;
    let set = "rollcall config rule set '生产:*' --review";
    admin
        .shows(set, &["3f2a:*:config/* now holds for 1 configuration in 生产"])
        .await?;
    assert_eq!(admin.json(set).await?["configurations"], 1);
    api.put("rule?pattern=unused:*", json!({"review": true})).await?;
    admin
        .shows("rollcall config rule list", &["1 生产", " 0"])
        .await?;
    admin
        .fails(
            "echo 'a: 2' > FILE; rollcall config put c.yaml FILE -n 生产",
            1,
            "asks for a review",
        )
        .await?;
    admin.ok(&format!("{PROPOSAL} open c.yaml FILE -n 生产")).await?;
    admin.shows(&format!("{PROPOSAL} list -A"), &["生产"]).await?;
    responds(
        &api,
        "PUT rule?pattern=twin:*",
        json!({"review": true}),
        400,
        "a1, a2",
    )
    .await?;

    // A rule from before its namespace had a name can still be removed.
    api.post("namespace?namespace=later", json!({"name": "unused"}))
        .await?;
    for pattern in ["生产:*", "unused:*"] {
        for removed in [true, false] {
            let result = admin
                .json(&format!("rollcall config rule remove '{pattern}'"))
                .await?;
            assert_eq!(result["removed"], removed, "{pattern}");
        }
    }
    assert_eq!(api.all("rules").await?.len(), 0);
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_node_that_is_behind_does_not_decide_that_a_change_is_made() -> Result<()> {
    use crate::api::Api;

    let (cluster, api) = start(Cluster::builder(3).disk(0).disk(1).disk(2)).await?;
    let store = api.get("store").await?;
    let (leaders, followers): (Vec<_>, Vec<_>) = cluster
        .nodes()
        .iter()
        .partition(|it| store["leader"] == it.address());
    let (leader, behind) = (leaders[0], followers[0]);
    let token = leader.operator().add_user("ann", &[("public:*:*", "r")]).await?;
    let nodes = format!("{},{}", behind.address(), leader.address());
    let ann = crate::cli::shell::Shell::new()?
        .with("ROLLCALL_NODE", &nodes)
        .with("ROLLCALL_TOKEN", &token);
    behind.disk().fill()?;
    let api = Api::of(leader);
    api.put(CONFIGURATION, super::change(&api, "a: 2\n").await?)
        .await?;

    ann.ok("echo 'a: 1' > FILE").await?;
    let opened = ann.json(&format!("{PROPOSAL} open c.yaml FILE")).await?;
    ann.shows(&format!("{PROPOSAL} show {}", opened["id"]), &["+a: 1"])
        .await
}
