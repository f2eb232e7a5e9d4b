//! Change sets: several files with one approval, one undo and one rollout, and their way to another cluster.

mod carry;
mod listeners;
#[cfg(feature = "extended")]
mod random;
mod together;

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::model::unique;
use cluster_tests::{Cluster, Node};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::sync::OnceCell;

use crate::api::Api;
use crate::cli::shell::Shell;

/// Longest wait for a condition.
const PATIENCE: Duration = Duration::from_mins(2);

/// Three nodes with logins, on which tests set rules for their own namespaces.
async fn shared() -> &'static Cluster {
    static CLUSTER: OnceCell<Cluster> = OnceCell::const_new();
    let start = || async {
        let builder = Cluster::builder(3).with_login();
        let cluster = builder.flag("--webhook-quiet", "200ms").start().await;
        cluster.all_vote().await;
        cluster
    };
    CLUSTER.get_or_init(start).await
}

/// A new namespace, and an operator at one node.
struct Space<'a> {
    node: &'a Node,
    id: String,
    admin: Api,
}

/// A user, over the API and in a shell.
struct User {
    name: String,
    api: Api,
    shell: Shell,
    token: String,
}

impl<'a> Space<'a> {
    async fn new(node: &'a Node) -> Result<Self> {
        Space::named(node, unique("space")).await
    }

    /// A namespace that exists.
    fn at(node: &'a Node, id: &str) -> Self {
        Space {
            node,
            id: id.into(),
            admin: Api::of(node),
        }
    }

    async fn named(node: &'a Node, id: String) -> Result<Self> {
        let space = Space::at(node, &id);
        space
            .admin
            .post(&format!("namespace?namespace={id}"), json!({"name": id}))
            .await?;
        Ok(space)
    }

    /// A path with this namespace in its query.
    fn path(&self, path: &str) -> String {
        let separator = if path.contains('?') { '&' } else { '?' };
        format!("{path}{separator}namespace={}", self.id)
    }

    /// A user with these actions on these resources of the namespace.
    async fn user(&self, rights: &[(&str, &str)]) -> Result<User> {
        let resources = Vec::from_iter(
            rights
                .iter()
                .map(|(resource, _)| format!("{}:*:{resource}", self.id)),
        );
        let rights = Vec::from_iter(
            resources
                .iter()
                .zip(rights)
                .map(|(resource, (_, action))| (resource.as_str(), *action)),
        );
        let name = unique("user");
        let token = self.node.operator().add_user(&name, &rights).await?;
        let shell = Shell::new()?.with("ROLLCALL_NODE", &self.node.address());
        Ok(User {
            api: Api::anonymous(self.node).with_token(&token),
            shell: shell
                .with("ROLLCALL_TOKEN", &token)
                .with("ROLLCALL_NAMESPACE", &self.id),
            name,
            token,
        })
    }

    async fn writer(&self) -> Result<User> {
        self.user(&[("*", "rw")]).await
    }

    async fn rule(&self, rule: Value) -> Result<()> {
        self.admin
            .put(&format!("rule?pattern={}:*", self.id), rule)
            .await
            .map(drop)
    }

    /// The configuration; null if there is none.
    async fn read(&self, name: &str) -> Result<Value> {
        let path = self.path(&format!("configuration?name={name}&consistency=linearizable"));
        let reply = self.admin.call(Method::GET, &path, None).await?;
        match reply.status {
            404 => Ok(Value::Null),
            _ => reply.json(),
        }
    }

    /// The content of each; empty for none.
    async fn contents(&self, names: &[&str]) -> Result<Vec<String>> {
        let mut all = Vec::new();
        for name in names {
            all.push(
                self.read(name).await?["content"]
                    .as_str()
                    .unwrap_or_default()
                    .to_owned(),
            );
        }
        Ok(all)
    }

    /// The body of a set on the present versions. An empty content stands for a removal.
    async fn set(&self, files: &[(&str, &str)]) -> Result<Value> {
        let mut items = Vec::new();
        for (name, content) in files {
            let base = self.read(name).await?["version"]
                .as_str()
                .unwrap_or("0")
                .to_owned();
            items.push(match *content {
                "" => json!({"name": name, "baseVersion": base, "remove": true}),
                _ => json!({"name": name, "baseVersion": base, "content": content}),
            });
        }
        Ok(json!({"items": items, "note": "release 42"}))
    }

    /// Publishes a set in spite of all rules, and returns its id.
    async fn publish(&self, files: &[(&str, &str)]) -> Result<String> {
        let request = self.admin.request(Method::POST, &self.path("changes"));
        let request = request
            .header("Rollcall-Override-Rule", "hotfix")
            .json(&self.set(files).await?);
        let result = self.node.operator().send(request).await?.json()?;
        text(&result["id"])
    }

    /// The only open proposal.
    async fn proposal(&self) -> Result<Value> {
        let mut open = self
            .admin
            .all(&self.path("proposals?consistency=linearizable"))
            .await?;
        ensure!(open.len() == 1, "{open:?}");
        open.pop().context("no proposal")
    }
}

impl User {
    /// Writes files of the default group into the folder `conf`. An empty content removes one.
    fn write(&self, files: &[(&str, &str)]) -> Result<()> {
        let folder = self.shell.home().join("conf/DEFAULT_GROUP");
        std::fs::create_dir_all(&folder)?;
        for (name, content) in files {
            match *content {
                "" => std::fs::remove_file(folder.join(name))?,
                _ => std::fs::write(folder.join(name), content)?,
            }
        }
        Ok(())
    }

    /// Checks the exit code of a command, and parts of what it prints. Returns both outputs.
    async fn runs(&self, command: &str, code: i32, parts: &[&str]) -> Result<String> {
        let printed = self.shell.run(&format!("rollcall config {command}")).await?;
        let all = format!("{}{}", printed.output, printed.error);
        ensure!(
            printed.code == code && parts.iter().all(|part| all.contains(part)),
            "{command}: wanted {code} and {parts:?}, got {}:\n{all}",
            printed.code
        );
        Ok(all)
    }

    async fn applies(&self, flags: &str, code: i32, parts: &[&str]) -> Result<String> {
        let command = format!("apply conf -n $ROLLCALL_NAMESPACE --source shop --prune {flags}");
        self.runs(&command, code, parts).await
    }

    async fn approves(&self, proposal: &Value, code: i32, parts: &[&str]) -> Result<String> {
        let command = format!("proposal approve {} {}", proposal["id"], proposal["digest"]);
        self.runs(&command, code, parts).await
    }
}

fn text(value: &Value) -> Result<String> {
    Ok(value
        .as_str()
        .with_context(|| format!("{value} is no text"))?
        .to_owned())
}

/// Each of these files with one content.
fn all<'a>(names: &[&'a str], content: &'a str) -> Vec<(&'a str, &'a str)> {
    names.iter().map(|name| (*name, content)).collect()
}
