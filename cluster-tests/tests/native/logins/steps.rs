//! What the tests of logins do again and again.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::wait::try_eventually;
use cluster_tests::{Cluster, ClusterBuilder, Node};
use serde_json::Value;

use crate::api::Api;
use crate::cli::manual::blocks;
use crate::cli::shell::Shell;

pub(super) const PATIENCE: Duration = Duration::from_mins(1);

/// Starts nodes, and returns the shell of an administrator at the first one.
pub(super) async fn start(nodes: ClusterBuilder) -> Result<(Cluster, Shell)> {
    let cluster = nodes.start().await;
    cluster.all_vote().await;
    let token = std::fs::read_to_string(cluster.node(0).dir().join(TOKEN_FILE))?;
    let shell = shell_at(cluster.node(0))?.with("ROLLCALL_TOKEN", token.trim());
    Ok((cluster, shell))
}

pub(super) fn shell_at(node: &Node) -> Result<Shell> {
    Ok(Shell::new()?.with("ROLLCALL_NODE", &node.address()))
}

/// Nodes with the settings of the example in `docs/operate/logins.md` that has `mark`. `own` replaces those that name hosts and files.
pub(super) fn documented(n_nodes: usize, mark: &str, own: &[(&str, &str)]) -> Result<ClusterBuilder> {
    let example = blocks("docs/operate/logins.md", "toml")?
        .into_iter()
        .find(|block| block.contains(mark));
    let mut nodes = Cluster::builder(n_nodes).with_login();
    for (key, value) in example.context("no such example")?.parse::<toml::Table>()? {
        let replaced = own.iter().find(|(name, _)| *name == key).map(|(_, text)| *text);
        let text = replaced.or(value.as_str()).context("no text")?;
        ensure!(
            !text.contains("://") || text.contains("://127."),
            "{key} names another machine"
        );
        nodes = nodes.flag(&format!("--{}", key.replace('_', "-")), text);
    }
    Ok(nodes)
}

/// The name and the roles of the caller in a session, with blanks between them.
pub(super) fn described(session: &Value) -> String {
    let roles = session["caller"]["roles"].as_array().into_iter().flatten();
    let words = [&session["caller"]["name"]].into_iter().chain(roles);
    words.filter_map(Value::as_str).collect::<Vec<_>>().join(" ")
}

/// Waits until a node takes a token for this name with these roles.
pub(super) async fn stands_for(node: &Node, token: &str, wanted: &str) -> Result<()> {
    try_eventually(PATIENCE, || async {
        let found = described(&Api::anonymous(node).with_token(token).get("session").await?);
        ensure!(found == wanted, "the caller is {found:?}, want {wanted:?}");
        Ok(())
    })
    .await
}

/// Logs in with a password, and checks the name and the roles. An empty text stands for a refusal.
pub(super) async fn logs_in_as(node: &Node, (name, password): (&str, &str), wanted: &str) -> Result<()> {
    let reply = node.http().log_in(name, password).await?;
    if wanted.is_empty() {
        return reply.with_status(403).map(drop).context(name.to_owned());
    }
    let issued = reply.json().context(name.to_owned())?;
    stands_for(node, issued["accessToken"].as_str().context("no token")?, wanted).await
}

/// Checks that `rollcall login check` fails at this step, for this reason.
pub(super) async fn check_fails(shell: &Shell, arguments: &str, step: &str, reason: &str) -> Result<()> {
    let printed = shell.run(&format!("rollcall login check {arguments}")).await?;
    let fits =
        |line: &str| line.split_whitespace().skip(1).take(2).eq([step, "FAILED"]) && line.contains(reason);
    ensure!(
        printed.code == 1 && printed.output.lines().any(fits),
        "want {step}, {reason}: {printed:?}"
    );
    Ok(())
}
