//! Configurations in a folder: `config apply`, `config export --dir` and `initial_configurations`.

#[cfg(feature = "extended")]
mod byte_order_marks;
mod changes;
#[cfg(feature = "all")]
mod cost;
mod files;
#[cfg(feature = "full")]
mod histories;
mod initial;
mod interruptions;
mod namespaces;
mod owners;
#[cfg(feature = "all")]
mod previous_release;
#[cfg(feature = "full")]
mod real_git;
mod reverts;
mod round_trip;
mod rules;

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use cluster_tests::{Cluster, ClusterBuilder};
use serde_json::{Value, json};

use super::shell::Shell;
use crate::api::Api;

/// One node that takes writes, and a shell for it.
async fn start(builder: ClusterBuilder) -> Result<(Cluster, Shell, Api)> {
    let cluster = builder.start().await;
    cluster.all_vote().await;
    let shell = Shell::new()?.with("ROLLCALL_NODE", &cluster.node(0).address());
    let api = Api::of(cluster.node(0));
    Ok((cluster, shell, api))
}

/// A shell for a new user who may write all of the namespace `public`, and the API as that user.
async fn writer(cluster: &Cluster, user: &str) -> Result<(Shell, Api)> {
    let node = cluster.node(0);
    let token = node.operator().add_user(user, &[("public:*:*", "rw")]).await?;
    let shell = Shell::new()?
        .with("ROLLCALL_NODE", &node.address())
        .with("ROLLCALL_TOKEN", &token);
    Ok((shell, Api::anonymous(node).with_token(&token)))
}

/// Checks that `rollcall config` succeeds with these arguments, and has this text on standard error.
async fn warns(shell: &Shell, arguments: &str, text: &str) -> Result<()> {
    shell
        .fails(&format!("rollcall config {arguments}"), 0, text)
        .await
}

/// Writes a file below the home of the shell.
fn write(shell: &Shell, path: &str, content: impl AsRef<[u8]>) -> Result<()> {
    let path = shell.home().join(path);
    fs::create_dir_all(path.parent().context("no folder")?)?;
    Ok(fs::write(path, content)?)
}

/// Writes `service-00000.yaml` and so on into `conf/public/G`, each of about 1 KiB.
fn write_many(shell: &Shell, n_files: usize) -> Result<()> {
    let filler = format!("# {}\n", "-".repeat(98)).repeat(10);
    (0..n_files).try_for_each(|n| {
        let path = format!("conf/public/G/service-{n:05}.yaml");
        write(shell, &path, format!("name: s{n}\npool: 10\n{filler}"))
    })
}

/// All files below a folder, by their paths in it.
fn tree(folder: &Path) -> Result<BTreeMap<String, Vec<u8>>> {
    let mut all = BTreeMap::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if entry.path().is_dir() {
            all.extend(
                tree(&entry.path())?
                    .into_iter()
                    .map(|(path, bytes)| (format!("{name}/{path}"), bytes)),
            );
        } else {
            all.insert(name, fs::read(entry.path())?);
        }
    }
    Ok(all)
}

/// Applies the folder `conf`, and checks the exit code and the outcome of each data id that differs. Returns the report.
async fn applies(shell: &Shell, flags: &str, code: i32, outcomes: Value) -> Result<Value> {
    let printed = shell
        .run(&format!("rollcall config apply conf --json {flags}"))
        .await?;
    let report: Value = serde_json::from_str(&printed.output).with_context(|| format!("{printed:?}"))?;
    let items = report["items"].as_array().context("no items")?;
    let found: BTreeMap<_, _> = items
        .iter()
        .map(|item| (item["name"].as_str().unwrap_or_default(), &item["outcome"]))
        .collect();
    ensure!(
        printed.code == code && json!(found) == outcomes,
        "{flags}: wanted {outcomes}, got {printed:?}"
    );
    Ok(report)
}

/// A configuration of the group `G`.
async fn get(api: &Api, name: &str) -> Result<Value> {
    api.get(&format!("configuration?group=G&name={name}")).await
}

/// Makes the shell's address a listener of a configuration of the group `G`, for a minute.
async fn listen(shell: &Shell, name: &str) -> Result<()> {
    let poll = format!(
        "--data 'Listening-Configs={name}%02G%02stale%01' $ROLLCALL_NODE/nacos/v1/cs/configs/listener?accessToken=$ROLLCALL_TOKEN"
    );
    shell
        .ok(&format!("curl -sSf --noproxy '*' {poll}"))
        .await
        .map(drop)
}
