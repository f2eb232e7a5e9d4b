//! Reaches a Nacos cluster through whichever node answers.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use rollcall_client::Client;
use rollcall_client::direct::{Connection, Connector, Pushes};
use rollcall_consensus::parts::bridge::Source;
use rollcall_core::ConfigurationKey;
use rollcall_outbound::nacos::{
    ALL_NAMESPACES, AdminClient, ConfigName, Configuration, Login, NacosError, ServiceName,
};
use rollcall_settings::tls::CommandTls;
use tokio::time::sleep;

use crate::bridge::error::BridgeError;

/// The application name of the bridge's connections at Nacos.
pub(super) const APP_NAME: &str = "rollcall-bridge";
/// Time for a request over gRPC. It is long because a timeout ends a connection of the mirror, with all its instances.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Time after which a small request also goes to the next node.
const HEDGE: Duration = Duration::from_millis(700);
/// The same for a whole list.
const LIST_HEDGE: Duration = Duration::from_secs(30);
/// Requests of one job that are at Nacos at a time.
pub(super) const AT_A_TIME: usize = 16;

pub(super) struct Nacos {
    pub(super) nodes: Vec<AdminClient>,
    pub(super) connector: Arc<Connector>,
    /// The node that has answered last.
    preferred: AtomicUsize,
}

/// The configurations of Nacos.
pub(super) struct Listing {
    /// The MD5 of each, if the list has it.
    pub(super) md5s: BTreeMap<ConfigName, Option<String>>,
    /// How Nacos spells the default namespace.
    pub(super) default_namespace: String,
}

fn connector(source: &Source) -> rollcall_client::Result<Connector> {
    let mut builder = Client::builder(source.nodes.join(","))
        .app_name(APP_NAME)
        .request_timeout(REQUEST_TIMEOUT);
    if let Some((user, password)) = &source.login {
        builder = builder.login(user, &password.0);
    }
    let has_no_path = source
        .nodes
        .iter()
        .all(|url| url.trim_end_matches('/').matches('/').count() == 2);
    let connector = builder.connector()?;
    Ok(if has_no_path {
        connector.without_context_path()
    } else {
        connector
    })
}

/// A client for each node. Sends nothing yet.
pub(super) fn admin_clients(source: &Source) -> Result<Vec<AdminClient>, NacosError> {
    let login = source.login.clone().map(|(user, password)| Login {
        user,
        password: password.0,
    });
    source
        .nodes
        .iter()
        .map(|url| AdminClient::new(url, login.clone(), &CommandTls::default()))
        .collect()
}

pub(super) fn client_name(key: &ConfigurationKey) -> rollcall_client::ConfigName {
    rollcall_client::ConfigName::new(key.group(), key.data_id())
}

/// Calls `call` for all items, [`AT_A_TIME`] at once, until one fails. The results are in no order.
pub(super) async fn for_each<'a, I, T, E, F>(
    items: &'a [I],
    call: impl Fn(&'a I) -> F,
) -> Result<Vec<(&'a I, T)>, E>
where
    F: Future<Output = Result<T, E>>,
{
    let (mut waiting, mut running, mut results) = (items.iter(), FuturesUnordered::new(), Vec::new());
    loop {
        for item in waiting.by_ref().take(AT_A_TIME - running.len()) {
            running.push(tagged(item, call(item)));
        }
        match running.next().await {
            Some((item, result)) => results.push((item, result?)),
            None => return Ok(results),
        }
    }
}

async fn tagged<K, F: Future>(tag: K, future: F) -> (K, F::Output) {
    (tag, future.await)
}

impl Nacos {
    pub(super) fn new(source: &Source) -> Result<Self, BridgeError> {
        Ok(Nacos {
            nodes: admin_clients(source)?,
            connector: Arc::new(connector(source)?),
            preferred: AtomicUsize::new(0),
        })
    }

    /// The first success of `call`, which changes nothing. It goes to one more node after each failure and each `hedge`.
    async fn any<T, E, F>(&self, hedge: Duration, call: impl Fn(usize) -> F) -> Result<T, BridgeError>
    where
        F: Future<Output = Result<T, E>>,
        E: Into<BridgeError>,
    {
        let first = self.preferred.load(Ordering::Relaxed);
        let mut untried = (first..self.nodes.len()).chain(0..first);
        let (mut running, mut failure) = (FuturesUnordered::new(), None);
        loop {
            running.extend(untried.next().map(|at| tagged(at, call(at))));
            tokio::select! {
                ended = running.next() => match ended {
                    Some((at, Ok(value))) => {
                        self.preferred.store(at, Ordering::Relaxed);
                        return Ok(value);
                    }
                    Some((_, Err(error))) => failure = failure.or(Some(error.into())),
                    None => return Err(failure.unwrap_or(BridgeError::Timeout)),
                },
                () = sleep(hedge) => {}
            }
        }
    }

    /// Reads something small from any node.
    pub(super) async fn read<'a, T, F>(
        &'a self,
        call: impl Fn(&'a AdminClient) -> F,
    ) -> Result<T, BridgeError>
    where
        F: Future<Output = Result<T, NacosError>>,
    {
        self.any(HEDGE, |at| call(&self.nodes[at])).await
    }

    pub(super) async fn connect(&self, namespace: &str) -> Result<(Connection, Pushes), BridgeError> {
        self.any(HEDGE, |at| self.connector.connect(at, namespace)).await
    }

    /// A configuration as the database has it. The cache that clients read lags.
    pub(super) async fn configuration(
        &self,
        key: &ConfigurationKey,
    ) -> Result<Option<Configuration>, BridgeError> {
        let name = ConfigName {
            namespace: self.read(|node| node.config_namespace(key.namespace())).await?,
            group: key.group().into(),
            data_id: key.data_id().into(),
        };
        self.read(|node| node.configuration(&name)).await
    }

    pub(super) async fn configurations(&self) -> Result<Listing, BridgeError> {
        // This small request finds a node that works.
        self.read(AdminClient::namespaces).await?;
        Ok(Listing {
            default_namespace: self.read(|node| node.config_namespace("")).await?,
            md5s: self
                .any(LIST_HEDGE, |at| self.nodes[at].configurations(ALL_NAMESPACES))
                .await?,
        })
    }

    /// The services in the namespaces that Nacos lists, and in `more`. Leaves out those whose names Nacos itself refuses; the
    /// mirror reports them.
    pub(super) async fn services(&self, more: Vec<String>) -> Result<Vec<ServiceName>, BridgeError> {
        let mut namespaces = self.read(AdminClient::naming_namespaces).await?;
        namespaces.extend(more);
        let mut all = Vec::new();
        for namespace in &namespaces {
            let listed = self
                .any(LIST_HEDGE, |at| self.nodes[at].services(namespace))
                .await?;
            for name in listed {
                if self.read(|node| node.refused_name(&name)).await?.is_none() {
                    all.push(name);
                }
            }
        }
        Ok(all)
    }
}
