//! Rules and proposals on the command line, and in backups.

use anyhow::Result;
use cluster_tests::users::{ADMIN_PASSWORD, password_of};
use cluster_tests::{Cluster, Node};
use serde_json::json;

use super::{CONFIGURATION, RULE, change, start, user};
use crate::cli::shell::Shell;

/// Runs the last line of what `show` prints of the first proposal.
const APPROVE: &str = "$(rollcall config proposal show $(rollcall config proposal list | awk 'NR == 2 { print $1 }') | sed -n 's/^to approve: //p')";

pub(super) async fn shell(node: &Node, name: &str, password: &str) -> Result<Shell> {
    let shell = Shell::new()?;
    let login = format!(
        "ROLLCALL_PASSWORD={password} rollcall login --node {} --user {name}",
        node.address()
    );
    shell.shows(&login, &[]).await?;
    Ok(shell)
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn each_command_names_the_next_one_from_a_refusal_to_the_approval() -> Result<()> {
    let (cluster, api) = start(Cluster::builder(1)).await?;
    let node = cluster.node(0);
    user(node, "ann", "rw").await?;
    let (admin, ann) = (
        shell(node, "nacos", ADMIN_PASSWORD).await?,
        shell(node, "ann", &password_of("ann")).await?,
    );
    let set = "rollcall config rule set 'public:*' --review --exempt dubbo";
    admin
        .shows(
            &format!("{set} --dry-run"),
            &["operator.token", "would hold for 1 configuration"],
        )
        .await?;
    assert_eq!(admin.json("rollcall config rule list").await?, json!([]));
    admin.ok(set).await?;
    admin
        .shows("rollcall config rule list", &["public:*:config/* yes no dubbo"])
        .await?;

    let open = "rollcall config proposal open c.yaml FILE --namespace public --group DEFAULT_GROUP";
    let refusal =
        format!("rollcall: the rule public:*:config/* asks for a review of each change. Use `{open}`");
    ann.fails("echo 'a: 2' > FILE; rollcall config put c.yaml FILE", 1, &refusal)
        .await?;
    ann.fails(
        "rollcall config put c.yaml FILE --override-rule hurry",
        1,
        "ROLE_ADMIN",
    )
    .await?;
    let id = &ann.json(&format!("{open} --note $'one\\nline\\e[2J'")).await?["id"];
    let shown = admin.ok(&format!("rollcall config proposal show {id}")).await?;
    assert!(
        shown.contains("-a: 1\n+a: 2\n") && !shown.contains('\x1b') && !shown.contains("\nline"),
        "{shown}"
    );
    ann.fails(APPROVE, 1, "ask another user").await?;
    admin.ok(APPROVE).await?;
    ann.shows("rollcall config history c.yaml", &["by ann, approved by nacos"])
        .await?;
    let writer = api.get("rule/preview?pattern=public:*").await?["writers"][0].take();
    assert_eq!(
        json!([writer["author"], writer["roles"]]),
        json!(["ann", ["ann"]])
    );
    let approved = ["--- version", "-a: 1\n+a: 2\n", "nacos has approved proposal"];
    ann.shows(&format!("rollcall config proposal show {id}"), &approved)
        .await?;
    ann.fails("rollcall config proposal show 1", 1, "no open proposal")
        .await?;

    let removal = "rollcall config proposal open c.yaml --remove";
    ann.fails("rollcall config remove c.yaml", 1, removal).await?;
    for (closer, verb) in [(&ann, "withdraw"), (&admin, "reject")] {
        closer
            .ok(&format!(
                "rollcall config proposal {verb} {}",
                ann.json(removal).await?["id"]
            ))
            .await?;
        assert_eq!(api.all("proposals").await?.len(), 0);
    }
    ann.ok(removal).await?;
    assert!(admin.ok(APPROVE).await?.contains("removed c.yaml"));
    assert_eq!(
        ann.ok("rollcall config undo c.yaml >/dev/null; rollcall config get c.yaml")
            .await?,
        "a: 2\n"
    );
    admin
        .ok("echo 'a: 3' | rollcall config put c.yaml - --override-rule '100% 故障'")
        .await?;
    assert_eq!(
        api.get(CONFIGURATION).await?["note"],
        "overrides the rule public:*:config/*: 100% 故障"
    );
    admin.ok("rollcall config rule remove 'public:*'").await?;
    ann.ok("rollcall config put c.yaml FILE").await.map(drop)
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_backup_brings_back_rules_and_proposals_also_past_a_rule() -> Result<()> {
    let ((old, api), (new, restored)) =
        tokio::try_join!(start(Cluster::builder(1)), start(Cluster::builder(1)))?;
    api.post("proposal?name=c.yaml", change(&api, "a: outdated").await?)
        .await?;
    api.put(CONFIGURATION, change(&api, "a: 2").await?).await?;
    let open = api
        .post("proposal?name=c.yaml", change(&api, "a: 3").await?)
        .await?;
    api.post(
        "proposal?name=new",
        json!({"content": "b", "baseVersion": "0", "note": "n"}),
    )
    .await?;
    api.put(RULE, json!({"review": true, "exemptRoles": ["dubbo"]}))
        .await?;
    api.put(
        "rule?pattern=prod:*",
        json!({"rollout": {"steps": ["2"]}, "enforcePlan": true}),
    )
    .await?;
    let (source, target) = (
        shell(old.node(0), "nacos", ADMIN_PASSWORD).await?,
        shell(new.node(0), "nacos", ADMIN_PASSWORD).await?,
    );
    source
        .shows("rollcall backup saved --without-credentials", &[])
        .await?;
    let restore = format!("rollcall restore --merge {}/saved", source.home().display());
    let summary = |all: Vec<serde_json::Value>| {
        let fields = ["digest", "outdated", "author", "created", "note"];
        std::collections::BTreeSet::from_iter(
            all.iter().map(|open| fields.map(|field| open[field].to_string())),
        )
    };
    // The second time, the rule is there already.
    for _ in 0..2 {
        target.ok(&restore).await?;
        assert_eq!(restored.all("rules").await?, api.all("rules").await?);
        assert_eq!(restored.all("rules").await?[0]["enforcePlan"], true);
        assert_eq!(
            summary(restored.all("proposals").await?),
            summary(api.all("proposals").await?)
        );
    }
    let all = restored.all("proposals").await?;
    for same in all.iter().filter(|other| other["digest"] == open["digest"]) {
        target
            .ok(&format!(
                "rollcall config proposal approve {} {}",
                same["id"], open["digest"]
            ))
            .await?;
    }
    assert_eq!(restored.get(CONFIGURATION).await?["content"], "a: 3");
    Ok(())
}
