//! Takes the commands out of the documents, and runs them in a shell. Afterwards users log in, and machine tokens work.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use cluster_tests::users::password_of;
use cluster_tests::{Cluster, Node, eventually};
use futures_util::future::join_all;

use crate::backup::FOUNDED;
use crate::backup::manual::{recipe, shell};

const READ: &str = "GET /nacos/v1/cs/configs?group=g&dataId=kept";

/// Runs a command of a recipe with its files in `backups`. It must leave out no secret.
async fn follow(node: &Node, command: &str, backups: &Path) -> Result<()> {
    let backups = format!("{}/", backups.display());
    let line = command
        .replace("/backups/", &backups)
        .replace("FILE", &format!("{backups}saved"));
    let printed = shell(node, &line).await?.ok()?;
    ensure!(!printed.contains("left out"), "{command}: {printed}");
    Ok(())
}

async fn with_login(n_nodes: usize) -> Cluster {
    let cluster = Cluster::builder(n_nodes)
        .with_login()
        .flag("--cluster-secret", "a secret that all members of this test share")
        .flag("--awaits-import", "true");
    let cluster = cluster.start().await;
    cluster.all_vote().await;
    cluster
}

/// Adds a user, a machine token and a configuration. Returns the token.
async fn fill(node: &Node) -> Result<String> {
    let operator = node.operator();
    operator.eventually_publish("g", "kept", "text").await;
    operator.add_user("anna", &[("public:*:*", "r")]).await?;
    shell(node, "rollcall config complete").await?.ok()?;
    let token = shell(node, "rollcall tokens add deployer --roles anna").await?;
    Ok(token.ok()?.trim().to_owned())
}

async fn nothing_is_lost(cluster: &Cluster, machine_token: &str) {
    eventually("passwords, tokens and contents work", FOUNDED, || async {
        for node in cluster.nodes() {
            let http = node.http();
            for token in [&http.token_of("anna").await?, machine_token] {
                let read = http.with_token(token).call(READ).await?.with_status(200)?;
                ensure!(read.text == "text", "{read:?}");
            }
        }
        Ok(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_documented_backup_brings_back_passwords_and_machine_tokens() -> Result<()> {
    let old = with_login(1).await;
    let token = fill(old.node(0)).await?;
    let daily = [
        recipe("operate/backup.md", "Back up")?,
        recipe("operate/recovery.md", "All disks are lost")?,
    ];
    let recipes = [
        daily.concat(),
        recipe("operate/backup.md", "Backups")?,
        recipe("operate/backup.md", "Pipes")?,
    ];
    let empty = join_all(recipes.iter().map(|_| with_login(1))).await;
    for (commands, new) in recipes.iter().zip(empty) {
        let backups = tempfile::tempdir()?;
        let (save, rest) = commands.split_first().context("no command")?;
        follow(old.node(0), save, backups.path()).await?;
        let file = fs::read_dir(backups.path())?.next().context("no backup")??;
        fs::copy(file.path(), backups.path().join("saved"))?;
        for command in rest {
            follow(new.node(0), command, backups.path()).await?;
        }
        if rest.len() == 1 {
            shell(new.node(0), "rollcall config complete").await?.ok()?; // These recipes are for nodes that await nothing.
        }
        nothing_is_lost(&new, &token).await;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_recipe_for_lost_disks_brings_back_passwords_and_machine_tokens() -> Result<()> {
    let commands = recipe("operate/recovery.md", "Most disks are lost")?;
    let (save, rest) = commands.split_first().context("no command")?;
    let (cluster, backups) = (with_login(3).await, tempfile::tempdir()?);
    let survivor = cluster.node(0);
    let token = fill(survivor).await?;
    for lost in &cluster.nodes()[1..] {
        lost.kill();
        fs::remove_dir_all(lost.dir().join("data"))?;
    }

    follow(survivor, save, backups.path()).await?;
    survivor.terminate();
    survivor.wait_exit(FOUNDED).await;
    let folders = fs::read_dir(survivor.dir().join("data"))?.flatten();
    let mut stores = folders.filter(|folder| folder.file_name().to_string_lossy().starts_with("store-"));
    fs::rename(
        stores.next().context("no store")?.path(),
        survivor.dir().join("former-store"),
    )?;
    cluster.nodes().iter().for_each(Node::start);
    cluster.ready().await;
    cluster.all_vote().await;
    for command in rest {
        follow(survivor, command, backups.path()).await?;
    }
    nothing_is_lost(&cluster, &token).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn both_commands_say_what_a_backup_without_credentials_leaves_out() -> Result<()> {
    let cluster = with_login(1).await;
    let node = cluster.node(0);
    fill(node).await?;
    let piped = shell(node, "rollcall backup --without-credentials -").await?;
    ensure!(piped.code == 0 && !piped.output.contains("left out"), "{piped:?}");
    let saved = shell(node, "rollcall backup --without-credentials saved")
        .await?
        .ok()?;
    let restored = shell(node, "rollcall restore saved --merge").await?.ok()?;
    for report in [&piped.error, &saved, &restored] {
        ensure!(
            report.contains("left out: 2 passwords and 1 machine token"),
            "{report}"
        );
    }
    ensure!(saved.contains("not their history") && restored.contains("not their history"));
    node.http()
        .log_in("anna", &password_of("anna"))
        .await?
        .with_status(200)?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_whose_administrator_has_another_name_comes_back() -> Result<()> {
    let (old, new) = tokio::join!(with_login(1), with_login(1));
    let saved = old.node(0).dir().join("saved");
    let steps = "echo password-of-administrator | rollcall users add administrator --roles ROLE_ADMIN --password-file -
        rollcall users lock nacos
        rollcall backup saved";
    shell(old.node(0), steps).await?.ok()?;
    shell(new.node(0), &format!("rollcall restore {}", saved.display()))
        .await?
        .ok()?;
    new.node(0).http().token_of("administrator").await?;
    ensure!(new.node(0).http().token_of("nacos").await.is_err());
    Ok(())
}
