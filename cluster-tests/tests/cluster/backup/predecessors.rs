//! A job with a fixed file name never loses the last good backup.

use std::fs;

use anyhow::{Result, ensure};
use cluster_tests::command_line::{Printed, rollcall_with};
use cluster_tests::recording::recorded;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Cluster, Node};

async fn run(node: &Node, line: &str) -> Result<Printed> {
    rollcall_with(node, TOKEN_FILE, &Vec::from_iter(line.split(' '))).await
}

fn text_of(node: &Node, file: &str) -> Result<String> {
    Ok(fs::read_to_string(node.dir().join(file))?)
}

async fn lose_volume(node: &Node) -> Result<()> {
    node.kill();
    fs::remove_dir_all(node.dir().join("data"))?;
    node.start();
    node.ready().await;
    // A program publishes its mapping again, as Dubbo does.
    node.operator().eventually_publish("G", "mapping", "again").await;
    Ok(())
}

#[tokio::test]
async fn de_13_a_new_store_replaces_the_file_only_after_it_has_restored_all_of_it() -> Result<()> {
    let cluster = Cluster::builder(1).with_login().start().await;
    let node = cluster.node(0);
    for (content, files) in [("old", &["weekly", "nightly"][..]), ("last", &["nightly"])] {
        node.operator().eventually_publish("G", "a", content).await;
        for file in files {
            run(node, &format!("backup {file}")).await?.ok()?;
        }
    }
    let last = text_of(node, "nightly")?;
    ensure!(last.contains(r#""content":"last""#), "{last}");
    lose_volume(node).await?;

    let kept = run(node, "backup nightly").await?;
    for text in [
        "nightly is kept",
        "from another store",
        "nightly.new",
        "--replace",
    ] {
        kept.refused(text)?;
    }
    ensure!(text_of(node, "nightly.new")?.contains("mapping"));
    run(node, "restore --merge weekly").await?.ok()?;
    run(node, "backup nightly")
        .await?
        .refused("it has later writes")?;
    ensure!(text_of(node, "nightly")? == last);

    run(node, "restore --merge nightly").await?.ok()?;
    node.restart();
    node.ready().await;
    for file in ["nightly", "weekly"] {
        run(node, &format!("backup {file}")).await?.ok()?;
        let saved = text_of(node, file)?;
        ensure!(saved.contains("mapping") && saved.contains(r#""content":"last""#));
    }

    lose_volume(node).await?;
    run(node, "backup --replace nightly").await?.ok()?;
    ensure!(!text_of(node, "nightly")?.contains(r#""content":"last""#));
    Ok(())
}

#[tokio::test]
async fn a_file_without_a_mark_is_moved_and_never_over_another() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    cluster.all_vote().await;
    let released = fs::read_to_string(recorded("121cf9a", "backup.jsonl"))?;
    let files = [(&*released, "nightly.previous"), ("notes", "nightly.previous.2")];
    for (text, moved) in files {
        fs::write(node.dir().join("nightly"), text)?;
        let printed = run(node, "backup nightly").await?.ok()?;
        ensure!(printed.contains(&format!("to {moved},")), "{printed}");
    }
    ensure!(run(node, "backup nightly").await?.ok()? == "saved 0 items in nightly\n");
    for (text, moved) in files {
        ensure!(text_of(node, moved)? == text);
    }

    // Also the restore of nothing is finished.
    let other = Cluster::start(1).await;
    other.all_vote().await;
    let file = node.dir().join("nightly").display().to_string();
    for command in ["restore", "backup"] {
        run(other.node(0), &format!("{command} {file}")).await?.ok()?;
    }
    Ok(())
}
