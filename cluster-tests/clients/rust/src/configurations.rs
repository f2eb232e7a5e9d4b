//! The scenarios about configurations.

use std::rc::Rc;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use futures_util::future::try_join_all;
use nacos_sdk::api::config::{ConfigChangeListener, ConfigResponse, ConfigService, ConfigServiceBuilder};
use nacos_sdk::api::error::Error;
use nacos_sdk::api::props::ClientProps;

use crate::Scenario;
use crate::driver::{OTHER_NAMESPACE, RECONNECTED, SOON, TEXTS, ask, eventually, large_text};
use crate::sdk::{GROUP, Nodes, PUBLIC};

/// Number of configurations of one client in `config_many`.
const MANY: usize = 200;
/// Time in which a listener hears of a change. The client misses those that happen while it is not connected. It compares
/// all texts with the server every 60 s.
const COMPARED: Duration = Duration::from_secs(75);

/// All scenarios that kill no node, by name.
pub fn all(nodes: &Rc<Nodes>) -> Vec<(&'static str, Scenario)> {
    let n = || nodes.clone();
    vec![
        ("config_publish", Box::pin(config_publish(n()))),
        ("config_listen", Box::pin(config_listen(n()))),
        ("config_many", Box::pin(config_many(n()))),
        ("config_compare_and_swap", Box::pin(config_compare_and_swap(n()))),
        ("config_namespace", Box::pin(config_namespace(n()))),
    ]
}

async fn client(servers: &str, namespace: &str) -> Result<ConfigService> {
    let props = ClientProps::new()
        .server_addr(servers)
        .namespace(namespace)
        .app_name("rust-client");
    let building = ConfigServiceBuilder::new(props).build();
    building.await.context("the client does not start")
}

/// A client for each node.
async fn clients(nodes: &Nodes) -> Result<Vec<ConfigService>> {
    let mut all = Vec::new();
    for server in nodes.servers() {
        all.push(client(server, PUBLIC).await?);
    }
    Ok(all)
}

pub async fn publish(client: &ConfigService, data_id: &str, text: &str) -> Result<()> {
    let is_done = client
        .publish_config(data_id.into(), GROUP.into(), text.into(), None)
        .await?;
    ensure!(is_done, "publishing answered no");
    Ok(())
}

async fn remove(client: &ConfigService, data_id: &str) -> Result<()> {
    let is_done = client.remove_config(data_id.into(), GROUP.into()).await?;
    ensure!(is_done, "removing answered no");
    Ok(())
}

/// The text, or `None` for a missing configuration.
pub async fn text_of(client: &ConfigService, data_id: &str) -> Result<Option<String>> {
    match client.get_config(data_id.into(), GROUP.into()).await {
        Ok(found) => Ok(Some(found.content().clone())),
        Err(Error::ConfigNotFound(_)) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// Waits until the nodes of these clients answer with this text, or with none.
async fn everywhere(clients: &[ConfigService], data_id: &str, wanted: Option<&str>) -> Result<()> {
    eventually(&format!("{data_id} has its text"), SOON, async || {
        for client in clients {
            let found = text_of(client, data_id).await?;
            ensure!(
                found.as_deref() == wanted,
                "it is {found:.200?}, not {wanted:.200?}"
            );
        }
        Ok(())
    })
    .await
}

/// A listener, with the texts that it heard of.
#[derive(Default)]
pub struct Heard(Mutex<Vec<String>>);

impl ConfigChangeListener for Heard {
    fn notify(&self, changed: ConfigResponse) {
        let mut texts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        texts.push(changed.content().clone());
    }
}

impl Heard {
    /// Publishes a text with one client and adds a listener to another. The client does not tell a listener of the first
    /// text that it gets.
    async fn by(client: &ConfigService, publisher: &ConfigService, data_id: &str) -> Result<Arc<Self>> {
        publish(publisher, data_id, "first").await?;
        everywhere(std::slice::from_ref(client), data_id, Some("first")).await?;
        let heard = Arc::new(Self::default());
        client
            .add_listener(data_id.into(), GROUP.into(), heard.clone())
            .await?;
        // The client does not wait until the server knows the listener. This answer comes later.
        text_of(client, "rs-none").await?;
        Ok(heard)
    }

    pub fn texts(&self) -> Vec<String> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    async fn until(&self, text: &str) -> Result<()> {
        eventually(&format!("the listener hears of {text:?}"), COMPARED, async || {
            let texts = self.texts();
            ensure!(
                texts.last().is_some_and(|last| last == text),
                "it heard of {texts:?}"
            );
            Ok(())
        })
        .await
    }
}

async fn config_publish(nodes: Rc<Nodes>) -> Result<()> {
    let (clients, data_id) = (clients(&nodes).await?, "rs-publish");
    everywhere(&clients, data_id, None).await?;
    let large = large_text();
    for (number, text) in TEXTS.into_iter().chain([large.as_str()]).enumerate() {
        publish(&clients[number % clients.len()], data_id, text).await?;
        everywhere(&clients, data_id, Some(text)).await?;
    }
    remove(&clients[1], data_id).await?;
    everywhere(&clients, data_id, None).await
}

async fn config_listen(nodes: Rc<Nodes>) -> Result<()> {
    let (publishers, data_id) = (clients(&nodes).await?, "rs-listen");
    // The empty name and `public` are the same namespace.
    let listening = client(&nodes.servers()[1], "").await?;
    let witness = client(&nodes.servers()[1], PUBLIC).await?;
    let heard = Heard::by(&listening, &publishers[0], data_id).await?;
    let told = Heard::by(&witness, &publishers[0], data_id).await?;
    for (number, publisher) in publishers.iter().enumerate() {
        let text = format!("text {number}");
        publish(publisher, data_id, &text).await?;
        heard.until(&text).await?;
        told.until(&text).await?;
    }
    // The client does not tell its listeners of a removal.
    remove(&publishers[0], data_id).await?;
    everywhere(&publishers, data_id, None).await?;
    publish(&publishers[2], data_id, "it is back").await?;
    heard.until("it is back").await?;
    told.until("it is back").await?;
    listening
        .remove_listener(data_id.into(), GROUP.into(), heard.clone())
        .await?;
    let calls = heard.texts().len();
    // Another listener at the same node hears of two changes. The first would have reached the removed one by then.
    for text in ["one", "two"] {
        publish(&publishers[0], data_id, text).await?;
        told.until(text).await?;
    }
    ensure!(
        heard.texts().len() == calls,
        "called after its removal: {:?}",
        heard.texts()
    );
    Ok(())
}

async fn config_many(nodes: Rc<Nodes>) -> Result<()> {
    let publishers = clients(&nodes).await?;
    let listening = client(&nodes.servers()[1], PUBLIC).await?;
    let data_ids: Vec<String> = (0..MANY).map(|number| format!("rs-many-{number}")).collect();
    let mut heard = Vec::new();
    // A few at a time, because each asks the server again and again until its text is there.
    for some in data_ids.chunks(20) {
        let adding = some
            .iter()
            .map(|data_id| Heard::by(&listening, &publishers[0], data_id));
        heard.extend(try_join_all(adding).await?);
    }
    let changing = data_ids.iter().enumerate().map(async |(number, data_id)| {
        publish(&publishers[number % 3], data_id, &format!("new {data_id}")).await
    });
    try_join_all(changing).await?;
    for (data_id, one) in data_ids.iter().zip(&heard) {
        one.until(&format!("new {data_id}")).await?;
    }
    Ok(())
}

async fn config_compare_and_swap(nodes: Rc<Nodes>) -> Result<()> {
    let (clients, data_id) = (clients(&nodes).await?, "rs-swap");
    let swap = async |client: &ConfigService, md5: &str| {
        let (data_id, text) = (data_id.to_owned(), "three".to_owned());
        client
            .publish_config_cas(data_id, GROUP.into(), text, None, md5.to_owned())
            .await
    };
    let mut sums = Vec::new();
    for text in ["one", "two"] {
        publish(&clients[0], data_id, text).await?;
        everywhere(&clients, data_id, Some(text)).await?;
        let found = clients[0].get_config(data_id.into(), GROUP.into()).await?;
        sums.push(found.md5().clone());
    }
    for client in &clients {
        let refusal = swap(client, &sums[0]).await;
        let is_refused = refusal
            .as_ref()
            .is_err_and(|error| error.to_string().contains("Cas publish fail"));
        ensure!(is_refused, "published with the MD5 of an old text: {refusal:?}");
    }
    everywhere(&clients, data_id, Some("two")).await?;
    ensure!(swap(&clients[1], &sums[1]).await?, "the change answered no");
    everywhere(&clients, data_id, Some("three")).await
}

async fn config_namespace(nodes: Rc<Nodes>) -> Result<()> {
    let data_id = "rs-namespace";
    let mut both = Vec::new();
    for namespace in [PUBLIC, OTHER_NAMESPACE] {
        let publisher = client(&nodes.servers()[0], namespace).await?;
        let listening = client(&nodes.servers()[1], namespace).await?;
        let heard = Heard::by(&listening, &publisher, data_id).await?;
        both.push((namespace, publisher, heard));
    }
    for number in 0..2 {
        for (namespace, publisher, heard) in &both {
            let text = format!("{namespace} {number}");
            publish(publisher, data_id, &text).await?;
            heard.until(&text).await?;
        }
    }
    let [(_, public, heard), (_, other, _)] = both.as_slice() else {
        unreachable!("there are two")
    };
    remove(other, data_id).await?;
    everywhere(std::slice::from_ref(other), data_id, None).await?;
    everywhere(std::slice::from_ref(public), data_id, Some("public 1")).await?;
    let texts = heard.texts();
    ensure!(texts == ["public 0", "public 1"], "`public` heard of {texts:?}");
    Ok(())
}

/// The node of a listener is killed, a text changes, and the node starts again.
pub async fn config_restart(nodes: Rc<Nodes>) -> Result<()> {
    let (data_id, servers) = ("rs-restart", nodes.servers());
    let publisher = client(&servers.join(","), PUBLIC).await?;
    // The first client knows only the node that dies, the second all nodes.
    let bound = client(&servers[1], PUBLIC).await?;
    let roaming = client(&servers.join(","), PUBLIC).await?;
    let heard = [
        Heard::by(&bound, &publisher, data_id).await?,
        Heard::by(&roaming, &publisher, data_id).await?,
    ];
    ask("kill node 1").await?;
    eventually("a text is published", RECONNECTED, async || {
        publish(&publisher, data_id, "meanwhile").await
    })
    .await?;
    ask("start it again").await?;
    for one in &heard {
        one.until("meanwhile").await?;
    }
    Ok(())
}
