//! The cluster of a drill, and the steps that its operator takes.

use std::fs;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::rollcall_with;
use cluster_tests::identity_providers::output_of;
use cluster_tests::users::{TOKEN_FILE, password_of};
use cluster_tests::{Cluster, ClusterBuilder, Node};
use serde_json::Value;

use super::{NAMESPACE, until};

const SETTINGS_FILE: &str = "rollcall.toml";
/// Java 1.4, Java 2.2, Go and Python keep a token that is refused.
const N_LOCKED_OUT: u64 = 4;

/// What an application logs in with. Each account has a role of the same name.
pub(super) struct Account {
    pub(super) name: String,
    /// A password or a machine token. Without it, the application does not log in.
    pub(super) secret: Option<String>,
}

/// Nodes that ask for a login, and read their settings from a file.
pub(super) struct Site {
    pub(super) cluster: Cluster,
    settings: toml::Table,
}

impl Site {
    /// Starts nodes with these further settings in TOML.
    pub(super) async fn start(n_nodes: usize, settings: &str) -> Result<Self> {
        let site = Self::prepare(Cluster::builder(n_nodes), n_nodes, settings)?;
        site.start_nodes().await;
        site.add_namespace().await?;
        Ok(site)
    }

    /// Writes the settings, and starts no node.
    pub(super) fn prepare(builder: ClusterBuilder, n_nodes: usize, settings: &str) -> Result<Self> {
        let builder = (0..n_nodes).fold(builder, ClusterBuilder::hold_back);
        let mut site = Site {
            cluster: builder.flag("--config", SETTINGS_FILE).launch(),
            settings: toml::from_str("auth = 'on'")?,
        };
        site.configure(settings)?;
        Ok(site)
    }

    /// Adds or replaces settings of all nodes, for their next start.
    pub(super) fn configure(&mut self, settings: &str) -> Result<()> {
        self.settings.extend(toml::from_str::<toml::Table>(settings)?);
        for node in self.cluster.nodes() {
            fs::create_dir_all(node.dir())?;
            fs::write(node.dir().join(SETTINGS_FILE), self.settings.to_string())?;
        }
        Ok(())
    }

    pub(super) fn addresses(&self) -> Vec<String> {
        self.cluster.running().map(Node::address).collect()
    }

    /// Runs `rollcall` on the host of the first node, and returns its output.
    pub(super) async fn run(&self, command: &str) -> Result<String> {
        let arguments: Vec<&str> = command.split(' ').collect();
        let printed = rollcall_with(self.cluster.node(0), TOKEN_FILE, &arguments).await?;
        ensure!(printed.code == 0, "{command}: {printed:?}");
        Ok(printed.output)
    }

    pub(super) async fn add_namespace(&self) -> Result<()> {
        self.run(&format!("namespaces add {NAMESPACE}")).await.map(drop)
    }

    pub(super) async fn permit(&self, role: &str) -> Result<()> {
        self.run(&format!("rights add {role} {NAMESPACE}:*:* rw"))
            .await
            .map(drop)
    }

    pub(super) async fn add_user(&self, name: &str) -> Result<Account> {
        self.permit(name).await?;
        self.add_user_to_role(name).await
    }

    /// Adds a user whose role has its permission already.
    pub(super) async fn add_user_to_role(&self, name: &str) -> Result<Account> {
        fs::write(self.cluster.node(0).dir().join("password"), password_of(name))?;
        self.run(&format!(
            "users add {name} --password-file password --roles {name}"
        ))
        .await?;
        Ok(Account {
            name: name.to_owned(),
            secret: Some(password_of(name)),
        })
    }

    pub(super) async fn add_machine_token(&self, name: &str) -> Result<Account> {
        self.permit(name).await?;
        let token = self.run(&format!("tokens add {name} --roles {name}")).await?;
        Ok(Account {
            name: name.to_owned(),
            secret: Some(token.trim().to_owned()),
        })
    }

    /// Starts the nodes that are down, and waits until all serve and vote.
    pub(super) async fn start_nodes(&self) {
        self.cluster
            .nodes()
            .iter()
            .filter(|node| !node.is_started())
            .for_each(Node::start);
        until("all nodes serve", async || {
            for node in self.cluster.nodes() {
                ensure!(node.http().is_ready().await?, "{} does not", node.address());
            }
            Ok(())
        })
        .await;
        self.cluster.ready().await;
        self.cluster.all_vote().await;
    }

    /// Sends SIGTERM to all nodes at the same moment, and waits for their end.
    pub(super) async fn stop_nodes(&self) {
        let running: Vec<&Node> = self.cluster.running().collect();
        running.iter().copied().for_each(Node::terminate);
        for node in running {
            node.wait_exit(SOON).await;
        }
    }

    pub(super) async fn restart_in_turn(&self) {
        for node in self.cluster.nodes() {
            node.terminate();
            node.wait_exit(SOON).await;
            self.start_nodes().await;
        }
    }

    /// Waits until `status` counts the applications that are locked out, under this kind and with this text.
    pub(super) async fn reports(&self, kind: &str, text: &str) {
        until(&format!("status reports {kind} with {text}"), async || {
            let status: Value = serde_json::from_str(&self.run("status --json").await?)?;
            let lists = ["problems", "notes"]
                .into_iter()
                .filter_map(|list| status[list].as_array());
            let found = lists
                .flatten()
                .find(|one| one["kind"] == kind && one.to_string().contains(text));
            let found = found.with_context(|| status.to_string())?;
            ensure!(found["count"].as_u64() >= Some(N_LOCKED_OUT), "{found}");
            println!("{found}");
            Ok(())
        })
        .await;
    }

    pub(super) async fn has_no_problems(&self) {
        until("status has no problems", async || {
            self.run("status --exit-code").await.map(drop)
        })
        .await;
    }
}

/// Runs a line of the shell in the directory of a node, whose `data_dir` is `data`.
pub(super) async fn shell(node: &Node, line: &str) -> Result<()> {
    let mut command = Command::new("sh");
    command.args(["-c", line]).current_dir(node.dir());
    output_of(command).await.map(drop)
}
