//! The secrets of the configuration `a.yaml`, which the machine token `orders` receives.

mod canary;
mod changes;
#[cfg(feature = "all")]
mod cost;
mod harms;
mod keys;
mod listening;
#[cfg(feature = "all")]
mod previous_release;
mod serving;
mod values;
mod warnings;
#[cfg(feature = "full")]
mod way_back;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use cluster_tests::client::merged;
use cluster_tests::connection::Answer;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Client, Cluster, ClusterBuilder, Node, Reply, binary};
use md5::{Digest, Md5};
use reqwest::Method;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::api::Api;
use crate::cli::shell::Shell;

/// Longest wait for a condition.
const PATIENCE: Duration = Duration::from_mins(1);
const CONFIGURATION: &str = "configuration?name=a.yaml";
const QUERY_V1: &str = "GET /nacos/v1/cs/configs?dataId=a.yaml&group=DEFAULT_GROUP";
const VALUE: &str = "canary7Hq2xW";
const STORED: &str = "password: ${rollcall.secret.db.1}\n";
const SERVED: &str = "password: canary7Hq2xW\n";
const ZEROS: &str = "00000000000000000000000000000000";

fn md5(text: &str) -> String {
    Md5::digest(text)
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect()
}

/// A file of keys as Notepad saves it. Each key repeats one byte.
fn key_file(bytes: &[u8]) -> String {
    bytes.iter().fold("\u{feff}".to_owned(), |text, byte| {
        text + &STANDARD.encode([*byte; 32]) + "\r\n"
    })
}

/// A shell with the operator token of this node.
fn operator_shell(node: &Node) -> Result<Shell> {
    let token = std::fs::read_to_string(node.dir().join(TOKEN_FILE))?;
    Ok(Shell::new()?
        .with("ROLLCALL_NODE", &node.address())
        .with("ROLLCALL_TOKEN", token.trim()))
}

struct World {
    cluster: Cluster,
    /// Has the file of each node.
    keys: TempDir,
    admin: Api,
    /// An administrator at the first node.
    shell: Shell,
}

impl World {
    /// Nodes with the key 1, and without data.
    async fn empty(n_nodes: usize, adjust: fn(ClusterBuilder) -> ClusterBuilder) -> Result<Self> {
        Self::of_program(binary::rollcall(), n_nodes, adjust).await
    }

    async fn of_program(
        program: &Path,
        n_nodes: usize,
        adjust: fn(ClusterBuilder) -> ClusterBuilder,
    ) -> Result<Self> {
        let keys = tempfile::tempdir()?;
        let mut builder = adjust(Cluster::builder(n_nodes).with_login());
        for node in 0..n_nodes {
            let file = keys.path().join(node.to_string());
            std::fs::write(&file, key_file(&[1]))?;
            builder = builder
                .node_flag(node, "--encryption-keys-file", &file.to_string_lossy())
                .hold_back(node);
        }
        let cluster = builder.launch();
        for node in cluster.nodes() {
            node.use_program(program);
            node.start();
        }
        cluster.ready().await;
        cluster.all_vote().await;
        let node = cluster.node(0);
        let shell = operator_shell(node)?;
        Ok(World {
            admin: Api::of(node),
            cluster,
            keys,
            shell,
        })
    }

    /// Publishes [`STORED`], and returns the token of its recipient.
    async fn fill(&self) -> Result<String> {
        self.set(VALUE).await?;
        self.publish(STORED).await?;
        self.token(
            "orders",
            &[("public:*:config/*", "rw"), ("public:*:secret/a.yaml", "r")],
        )
        .await
    }

    /// One filled node, and the token of the recipient.
    async fn filled() -> Result<(Self, String)> {
        let world = World::empty(1, |builder| builder).await?;
        let token = world.fill().await?;
        Ok((world, token))
    }

    fn node(&self) -> &Node {
        self.cluster.node(0)
    }

    fn key_path(&self, node: usize) -> PathBuf {
        self.keys.path().join(node.to_string())
    }

    /// Adds a version of the secret `db`.
    async fn set(&self, value: &str) -> Result<Value> {
        self.admin
            .post("secret?name=a.yaml&secret=db", json!({"value": value}))
            .await
    }

    /// The body that publishes a content on top of the present one.
    async fn change(&self, content: &str) -> Value {
        let present = self.admin.get(CONFIGURATION).await.ok();
        json!({"content": content, "baseVersion": present.map_or(json!("0"), |it| it["version"].clone())})
    }

    async fn publish(&self, content: &str) -> Result<Value> {
        self.admin.put(CONFIGURATION, self.change(content).await).await
    }

    async fn grant(&self, role: &str, resource: &str, action: &str) -> Result<()> {
        let path = format!("permission?role={role}&resource={resource}&action={action}");
        let reply = self.admin.call(Method::POST, &path, None).await?;
        anyhow::ensure!(reply.status < 300, "{reply:?}");
        Ok(())
    }

    /// A machine token with a role of its name.
    async fn token(&self, name: &str, rights: &[(&str, &str)]) -> Result<String> {
        for (resource, action) in rights {
            self.grant(name, resource, action).await?;
        }
        let made = self
            .admin
            .post(&format!("token?name={name}"), json!({"roles": [name]}))
            .await?;
        Ok(made["token"].as_str().context("no token")?.to_owned())
    }
}

/// The plain query of v1.
async fn query(node: &Node, token: &str) -> Result<Reply> {
    node.http().with_token(token).call(QUERY_V1).await
}

/// A client of `a.yaml` over gRPC.
struct Application {
    client: Client,
    token: String,
}

impl Application {
    async fn connect(node: &Node, token: &str, ip: &str) -> Result<Self> {
        Ok(Application {
            client: Client::connect_as(node.grpc_address(), ip).await?,
            token: token.into(),
        })
    }

    async fn send(&self, kind: &str, body: Value) -> Result<Answer> {
        self.client
            .send(
                kind,
                &merged(body, json!({"headers": {"accessToken": self.token}})),
            )
            .await
    }

    async fn query(&self) -> Result<Answer> {
        self.send(
            "ConfigQueryRequest",
            json!({"dataId": "a.yaml", "group": "DEFAULT_GROUP"}),
        )
        .await
    }

    /// Listens with the MD5 of a content. Returns whether the node calls it changed.
    async fn listen(&self, content: &str) -> Result<bool> {
        let context = json!({"dataId": "a.yaml", "group": "DEFAULT_GROUP", "md5": md5(content)});
        let body = json!({"listen": true, "configListenContexts": [context]});
        let answer = self.send("ConfigBatchListenRequest", body).await?.accepted()?;
        Ok(answer.body["changedConfigs"] != json!([]))
    }

    async fn is_notified(&self) -> Result<()> {
        while self.client.next_push(PATIENCE).await?.kind != "ConfigChangeNotifyRequest" {}
        Ok(())
    }
}

/// Polls with the MD5 of a content. Returns whether the node calls it changed.
async fn poll(node: &Node, token: &str, content: &str, waits: bool) -> Result<bool> {
    let http = node.http().with_token(token);
    let request = http
        .request(Method::POST, "/nacos/v1/cs/configs/listener")
        .header("Long-Pulling-Timeout", "30000")
        .header("Long-Pulling-Timeout-No-Hangup", (!waits).to_string())
        .timeout(PATIENCE)
        .form(&[(
            "Listening-Configs",
            format!("a.yaml\u{2}DEFAULT_GROUP\u{2}{}\u{1}", md5(content)),
        )]);
    Ok(!http.send(request).await?.with_status(200)?.text.is_empty())
}
