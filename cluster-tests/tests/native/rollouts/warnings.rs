//! Each command that supersedes a rollout says so.

use anyhow::{Result, ensure};
use cluster_tests::Cluster;
use serde_json::json;

use super::application::Application;
use super::{CONFIGURATION, ROLLOUT, change, command, have_signals, is_moving, nodes, start};

/// Runs each command during a rollout. It must warn exactly if it ends that, or would without `--dry-run`.
async fn warn_when_they_end_it(commands: &[&str]) -> Result<()> {
    let (cluster, api) = nodes(Cluster::builder(1)).await?;
    let node = cluster.node(0);
    let first = api.get(CONFIGURATION).await?["version"].take();
    let _applications = Application::several(node, 2).await?;
    have_signals(&api, 2).await;
    std::fs::create_dir_all(node.dir().join("folder/public/DEFAULT_GROUP"))?;
    for file in ["present", "other", "folder/public/DEFAULT_GROUP/orders.txt"] {
        std::fs::write(node.dir().join(file), file)?;
    }
    command(node, "config export saved.zip").await?.ok()?;
    command(node, "config put copy.txt other").await?.ok()?;
    for words in commands {
        api.put(CONFIGURATION, change(&api, "present").await?).await?;
        let rollout = start(&api, "new", json!({"steps": ["1"], "wait": "1h"})).await?;
        let printed = command(
            node,
            &format!(
                "config {}",
                words.replace("FIRST", first.as_str().unwrap_or_default())
            ),
        )
        .await?;
        let ends = words.ends_with("--dry-run") || !is_moving(&api.get(ROLLOUT).await?);
        let warning = format!("ends rollout {} ", rollout["id"].as_str().unwrap_or_default());
        let warns = printed.error.contains(&warning) && printed.error.contains("1 of 2 listeners");
        ensure!(
            printed.code == 0 && warns == ends && ends != words.ends_with("present"),
            "{words}: {printed:?}"
        );
    }
    Ok(())
}

#[tokio::test]
async fn a_publication_warns_unless_it_changes_nothing() -> Result<()> {
    warn_when_they_end_it(&[
        "put orders.txt present",
        "put orders.txt other --dry-run",
        "put orders.txt other",
    ])
    .await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn the_other_ways_to_write_warn_too() -> Result<()> {
    warn_when_they_end_it(&[
        "rollback orders.txt FIRST",
        "clone copy.txt --to-name orders.txt --overwrite",
        "import saved.zip --overwrite",
        "apply folder --overwrite",
        "remove orders.txt",
    ])
    .await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_reviewer_sees_the_keys_and_the_rollout_that_an_approval_ends() -> Result<()> {
    let (cluster, api) = nodes(Cluster::builder(1)).await?;
    let (node, rights) = (cluster.node(0), [("public:*:*", "rw")]);
    let mut yaml = change(&api, "a:\n  b: 1").await?;
    yaml["type"] = "yaml".into();
    api.put(CONFIGURATION, yaml).await?;
    let _applications = Application::several(node, 2).await?;
    have_signals(&api, 2).await;
    start(&api, "c: 1", json!({"steps": ["1"], "wait": "1h"})).await?;
    let author = api.with_token(&node.http().add_user("ann", &rights).await?);
    let proposal = author
        .post("proposal?name=orders.txt", change(&api, "a:\n  b: 2").await?)
        .await?;
    let (shell, _) = crate::cli::shell::Shell::in_own_namespace(node).await?;
    let shell = shell.with("ROLLCALL_TOKEN", &node.http().add_user("bob", &rights).await?);
    let (id, digest) = (&proposal["id"], &proposal["digest"]);
    for (words, text) in [
        (format!("show {id}"), "changes: 1 key\n  a.b: 1 -> 2\n"),
        (format!("approve {id} {digest}"), "approved"),
    ] {
        let printed = shell.run(&format!("rollcall config proposal {words}")).await?;
        ensure!(
            printed.output.contains(text) && printed.error.contains("ends rollout"),
            "{printed:?}"
        );
    }
    Ok(())
}
