//! A client that listens to configurations, as SDKs do: it connects to the next node when one fails, says which texts it
//! has, and asks for each text that has changed.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use crate::client::Client;

/// Longest wait for any answer. SDKs then try another node.
const ANSWER: Duration = Duration::from_secs(3);
/// Pause before the client connects again.
const PAUSE: Duration = Duration::from_millis(100);

/// A text with its MD5.
type Text = (String, String);

/// A client with its connection. Dropping it ends both.
#[derive(Debug)]
pub struct ConfigurationListener {
    texts: Arc<Mutex<BTreeMap<String, Text>>>,
    faults: Arc<Mutex<Vec<String>>>,
    task: JoinHandle<()>,
}

impl ConfigurationListener {
    /// Listens to these configurations of the default group and namespace, which must exist. Begins with the first node.
    pub fn start(nodes: Vec<SocketAddr>, data_ids: &[String]) -> Self {
        Self::start_as(nodes, data_ids, "127.0.0.1", None, PAUSE)
    }

    /// The same for a client that says that it is at `ip`, may send a token, and pauses so long before it connects again.
    pub fn start_as(
        nodes: Vec<SocketAddr>,
        data_ids: &[String],
        ip: &str,
        token: Option<&str>,
        pause: Duration,
    ) -> Self {
        let texts: Arc<Mutex<BTreeMap<String, Text>>> = Arc::default();
        texts
            .lock()
            .extend(data_ids.iter().map(|id| (id.clone(), Text::default())));
        let faults: Arc<Mutex<Vec<String>>> = Arc::default();
        let session = Session {
            texts: texts.clone(),
            faults: faults.clone(),
            ip: ip.to_owned(),
            token: token.map(str::to_owned),
        };
        let task = tokio::spawn(async move {
            for node in nodes.iter().cycle() {
                // The end of a session is the fault of the node, and the next node is asked.
                let _ = session.run(*node).await;
                sleep(pause).await;
            }
        });
        ConfigurationListener { texts, faults, task }
    }

    /// The text that the client has.
    pub fn text(&self, data_id: &str) -> Option<String> {
        self.texts.lock().get(data_id).map(|(text, _)| text.clone())
    }

    /// Checks that nobody has told the client that a configuration does not exist.
    ///
    /// # Errors
    /// Somebody has.
    pub fn check(&self) -> Result<()> {
        let faults = self.faults.lock();
        ensure!(faults.is_empty(), "{faults:?}");
        Ok(())
    }
}

impl Drop for ConfigurationListener {
    fn drop(&mut self) {
        self.task.abort();
    }
}

struct Session {
    ip: String,
    token: Option<String>,
    texts: Arc<Mutex<BTreeMap<String, Text>>>,
    faults: Arc<Mutex<Vec<String>>>,
}

impl Session {
    async fn run(&self, node: SocketAddr) -> Result<()> {
        let client = timeout(ANSWER, Client::connect_as(node, &self.ip)).await??;
        if let Some(token) = &self.token {
            client.connection().use_token(token);
        }
        let known = self.texts.lock().clone();
        let contexts: Vec<Value> = known
            .iter()
            .map(|(data_id, (_, md5))| json!({"dataId": data_id, "group": "DEFAULT_GROUP", "tenant": "", "md5": md5}))
            .collect();
        let listen = json!({"listen": true, "configListenContexts": contexts});
        let answer = ask(&client, "ConfigBatchListenRequest", &listen).await?;
        for changed in answer["changedConfigs"].as_array().context("no list")? {
            self.read(&client, changed).await?;
        }
        loop {
            match client.next_push(ANSWER).await {
                Ok(push) if push.kind == "ConfigChangeNotifyRequest" => {
                    self.read(&client, &push.json()?).await?
                }
                Ok(push) if push.kind == "ConnectResetRequest" => return Ok(()),
                Ok(_) => {}
                Err(_) if client.is_closed() => return Ok(()),
                // SDKs ask a silent node whether it lives.
                Err(_) => drop(ask(&client, "HealthCheckRequest", &json!({})).await?),
            }
        }
    }

    async fn read(&self, client: &Client, changed: &Value) -> Result<()> {
        let data_id = changed["dataId"].as_str().context("no data id")?;
        let query = json!({"dataId": data_id, "group": "DEFAULT_GROUP", "tenant": ""});
        let answer = timeout(ANSWER, client.send("ConfigQueryRequest", &query)).await??;
        if answer.error_code() == 300 {
            let fault = format!(
                "{data_id} does not exist, says {}",
                client.connection().local_address()
            );
            self.faults.lock().push(fault);
        }
        let body = answer.accepted()?.body;
        let text = |name: &str| body[name].as_str().unwrap_or_default().to_owned();
        self.texts
            .lock()
            .insert(data_id.to_owned(), (text("content"), text("md5")));
        Ok(())
    }
}

async fn ask(client: &Client, kind: &str, body: &Value) -> Result<Value> {
    match timeout(ANSWER, client.send(kind, body)).await {
        Ok(answer) => Ok(answer?.accepted()?.body),
        Err(_) => bail!("no answer to {kind}"),
    }
}
