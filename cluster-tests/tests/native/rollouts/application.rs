//! A light application on one connection, which a test steers.

use std::sync::Arc;

use anyhow::{Context, Result};
use cluster_tests::{Client, Instance, Node, Service};
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::{NAME, PATIENCE};

/// Listens to the configuration, and fetches it whenever it is told to. Dropping it closes the connection.
pub(super) struct Application {
    pub(super) client: Arc<Client>,
    pub(super) instance: Instance,
    /// The content of each fetch.
    fetched: watch::Receiver<Vec<Value>>,
    task: JoinHandle<Result<()>>,
}

pub(super) fn orders() -> Service {
    Service::new("orders")
}

impl Application {
    /// One without an instance. Steps take them in the order of their numbers.
    pub(super) async fn listening(node: &Node, number: usize) -> Result<Self> {
        let ip = format!("127.0.{}.{}", 100 + number / 100, 100 + number % 100);
        Application::at(node, &ip, 1).await
    }

    /// The same at any address. `port` is for its instance.
    pub(super) async fn at(node: &Node, ip: &str, port: u16) -> Result<Self> {
        let client = Arc::new(Client::connect_as(node.grpc_address(), ip).await?);
        let mut name = json!({"dataId": NAME, "group": "DEFAULT_GROUP", "tenant": ""});
        let first = client.send("ConfigQueryRequest", &name).await?.body;
        name["md5"] = first["md5"].as_str().unwrap_or_default().into();
        client
            .send(
                "ConfigBatchListenRequest",
                &json!({"listen": true, "configListenContexts": [name]}),
            )
            .await?
            .accepted()?;
        let ((contents, fetched), own) = (watch::channel(vec![first["content"].clone()]), client.clone());
        let task = tokio::spawn(async move {
            loop {
                if own.next_push(10 * PATIENCE).await?.kind == "ConfigChangeNotifyRequest" {
                    // Thousands may ask at once. After a refusal the node tells it again.
                    let fetching = own.connection().send("ConfigQueryRequest", &name);
                    if let Ok(mut found) = fetching.await?.accepted() {
                        contents.send_modify(|all| all.push(found.body["content"].take()));
                    }
                }
            }
        });
        Ok(Application {
            client,
            instance: Instance::at(ip, port),
            fetched,
            task,
        })
    }

    pub(super) async fn registered(node: &Node, number: usize) -> Result<Self> {
        let application = Application::listening(node, number).await?;
        application
            .client
            .register(&orders(), &application.instance)
            .await?;
        Ok(application)
    }

    pub(super) async fn several(node: &Node, n: usize) -> Result<Vec<Self>> {
        futures_util::future::try_join_all((0..n).map(|number| Application::registered(node, number))).await
    }

    pub(super) fn fetched(&self) -> Vec<Value> {
        self.fetched.borrow().clone()
    }

    /// Waits until one of them has this content, and returns its position.
    pub(super) async fn first_to_get(all: &[Self], content: &str) -> Result<usize> {
        let waiting = all.iter().map(|one| Box::pin(one.gets(content)));
        let (result, position, _) = futures_util::future::select_all(waiting).await;
        result.map(|_| position)
    }

    /// Waits until it has this content. Returns all that it has fetched.
    pub(super) async fn gets(&self, content: &str) -> Result<Vec<Value>> {
        let mut fetched = self.fetched.clone();
        let waiting = fetched.wait_for(|all| all.last().is_some_and(|last| last == content));
        let found = timeout(PATIENCE, waiting).await;
        let lacks = || {
            format!(
                "{} lacks {content}: {:?}",
                self.instance.address(),
                *self.fetched.borrow()
            )
        };
        Ok(found.with_context(lacks)?.with_context(lacks)?.clone())
    }
}

impl Drop for Application {
    fn drop(&mut self) {
        self.task.abort();
        self.client.connection().close();
    }
}
