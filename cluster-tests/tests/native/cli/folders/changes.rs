//! Drift, changes by others, and pruning.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, eventually};
use reqwest::Method;
use serde_json::json;

use super::{applies, get, listen, start, write, write_many};

#[tokio::test]
async fn a_dry_run_shows_differences_and_listeners_and_finds_drift() -> Result<()> {
    let (_cluster, shell, api) = start(Cluster::builder(1)).await?;
    write(&shell, "conf/public/G/a", "pool: 1\n")?;
    applies(&shell, "--note 'commit 1f'", 0, json!({"a": "created"})).await?;
    shell
        .ok("rollcall config put -g G a --type yaml --description kept")
        .await?;
    applies(&shell, "--dry-run --exit-code", 0, json!({})).await?;
    listen(&shell, "a").await?;
    write(&shell, "conf/public/G/a", "pool: 2\n")?;
    let shown = [
        "to update: public/G/a (1 listener)\n",
        "-pool: 1\n+pool: 2\n",
        "1 to update, 0 unchanged\n",
    ];
    shell
        .shows("rollcall config apply conf --dry-run", &shown)
        .await?;
    applies(&shell, "--dry-run --exit-code", 1, json!({"a": "updated"})).await?;
    assert_eq!(get(&api, "a").await?["content"], "pool: 1\n");

    let report = applies(&shell, "--note 'commit 2e'", 0, json!({"a": "updated"})).await?;
    let now = get(&api, "a").await?;
    assert_eq!(
        json!([now["version"], now["note"], now["description"], now["type"]]),
        json!([report["items"][0]["version"], "commit 2e", "kept", "yaml"])
    );
    // The name has no ending, so only the node knows the type.
    write(&shell, "conf/public/G/a", "pool: [\n")?;
    shell
        .fails(
            "rollcall config apply conf --dry-run --exit-code",
            2,
            "(checked as yaml)",
        )
        .await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn changes_by_others_stay_also_after_the_history_has_dropped_them() -> Result<()> {
    let (_cluster, shell, api) = start(Cluster::builder(1).flag("--history-size", "1KiB")).await?;
    shell
        .ok("mkdir -p conf/public/G; for id in fixed removed plain; do echo 1 >conf/public/G/$id; done")
        .await?;
    shell.ok("rollcall config apply conf").await?;
    shell
        .ok("for id in fixed foreign; do echo hot | USER=bob rollcall config put -g G $id -; done")
        .await?;
    shell.ok("rollcall config remove -g G removed").await?;
    shell
        .ok("for n in 1 2 3; do seq $n 999 | rollcall config put other -; done")
        .await?;
    eventually("the history has dropped the removal", SOON, || async {
        ensure!(api.all("configurations?removed=true").await?.is_empty());
        Ok(())
    })
    .await;

    shell
        .ok("for id in fixed foreign plain; do echo 2 >conf/public/G/$id; done")
        .await?;
    let outcomes =
        json!({"fixed": "conflict", "foreign": "conflict", "removed": "conflict", "plain": "updated"});
    let report = applies(&shell, "", 1, outcomes).await?.to_string();
    for reason in [
        "changed since the last run: version",
        " by bob, ",
        "never applied",
        "removed since the last run",
    ] {
        assert!(report.contains(reason), "no {reason:?} in {report}");
    }
    assert_eq!(get(&api, "fixed").await?["content"], "hot\n");

    // The hotfix reaches the folder, and then the folder moves on.
    write(&shell, "conf/public/G/fixed", "hot\n")?;
    applies(
        &shell,
        "",
        1,
        json!({"foreign": "conflict", "removed": "conflict"}),
    )
    .await?;
    applies(
        &shell,
        "--overwrite",
        0,
        json!({"foreign": "updated", "removed": "created"}),
    )
    .await?;
    write(&shell, "conf/public/G/fixed", "3\n")?;
    applies(&shell, "", 0, json!({"fixed": "updated"})).await?;
    // A rollback is a change too.
    shell.ok("echo hot | rollcall config put -g G fixed -").await?;
    applies(&shell, "", 1, json!({"fixed": "conflict"}))
        .await
        .map(drop)
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn pruning_removes_only_what_was_applied_in_the_groups_of_the_folder() -> Result<()> {
    let (_cluster, shell, api) = start(Cluster::builder(1)).await?;
    let fill = "mkdir -p conf/public/{G,H}; cd conf/public; for id in G/{kept,gone,fixed,gray} H/other; do echo 1 >$id; done";
    shell.ok(fill).await?;
    shell.ok("rollcall config apply conf").await?;
    shell
        .ok("for id in fixed foreign; do echo hot | rollcall config put -g G $id -; done")
        .await?;
    shell
        .ok("echo 2 | rollcall config gray put -g G gray - --tag canary")
        .await?;
    shell
        .ok("mkdir -p empty/public/G; cd conf/public; rm -r H G/{gone,fixed,gray}")
        .await?;
    shell
        .fails(
            "rollcall config apply empty --prune",
            1,
            "it has no configuration",
        )
        .await?;
    applies(
        &shell,
        "",
        0,
        json!({"gone": "orphaned", "fixed": "orphaned", "gray": "orphaned"}),
    )
    .await?;
    applies(
        &shell,
        "--prune",
        1,
        json!({"gone": "removed", "fixed": "conflict", "gray": "conflict"}),
    )
    .await?;
    applies(
        &shell,
        "--prune --overwrite",
        0,
        json!({"fixed": "removed", "gray": "removed"}),
    )
    .await?;
    // Somebody uses a name again, even with the same content.
    shell.ok("echo 1 | rollcall config put -g G gone -").await?;
    applies(&shell, "--prune --overwrite", 0, json!({})).await?;
    let names: Vec<_> = api
        .all("configurations")
        .await?
        .iter()
        .map(|it| it["name"].clone())
        .collect();
    assert_eq!(names, ["foreign", "gone", "kept", "other"]);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn one_bad_file_among_500_is_named_and_nothing_is_published() -> Result<()> {
    let (_cluster, shell, api) = start(Cluster::builder(1).flag("--message-limit", "64KiB")).await?;
    write_many(&shell, 500)?;
    write(&shell, "conf/public/G/service-00321.yaml", "a: 1\nb: 2\na: 3\n")?;
    for flag in ["", "--check"] {
        let printed = shell.run(&format!("rollcall config apply conf {flag}")).await?;
        printed.refused("conf/public/G/service-00321.yaml: line 3: ")?;
    }
    write(&shell, "conf/public/G/service-00321.yaml", "a".repeat(70_000))?;
    shell
        .fails(
            "rollcall config apply conf",
            1,
            "conf/public/G/service-00321.yaml: ",
        )
        .await?;
    assert!(
        api.all("configurations").await?.is_empty() && api.all("configurations/baselines").await?.is_empty()
    );
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn baselines_are_checked_limited_and_restored_from_a_backup() -> Result<()> {
    let limited = Cluster::builder(1).flag("--configuration-limit", "3");
    let ((_first, shell, api), (second, _, restored)) =
        tokio::try_join!(start(limited), start(Cluster::builder(1)))?;
    write_many(&shell, 3)?;
    shell.ok("rollcall config apply conf").await?;
    for (after, text) in [
        ("x".to_owned(), "a fingerprint has 32"),
        ("0".repeat(32), "configuration_limit"),
    ] {
        let body = json!({"items": [{"group": "G", "name": "more", "baseline": {"after": after}}]});
        let reply = api
            .call(Method::PUT, "configurations/baselines", Some(body))
            .await?;
        assert!(reply.status >= 400 && reply.text.contains(text), "{reply:?}");
    }
    let there = format!("--node {}", second.node(0).address());
    shell
        .shows(
            &format!("rollcall backup saved && rollcall restore saved {there}"),
            &[],
        )
        .await?;
    let page = restored.get("configurations/baselines?limit=2").await?;
    let next = format!(
        "configurations/baselines?cursor={}",
        page["next"].as_str().unwrap_or_default()
    );
    assert_eq!(
        restored.get(&next).await?["items"][0]["name"],
        "service-00000.yaml"
    );
    write(&shell, "conf/public/G/service-00001.yaml", "a: 1")?;
    applies(&shell, &there, 0, json!({"service-00001.yaml": "updated"}))
        .await
        .map(drop)
}
