//! Reads a configuration over gRPC, as clients do. Only there does a Nacos server send an encrypted content as it stores it.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use reqwest::Url;
use rollcall_client::{Client, Config, ConfigName, ConnectionState, Error};
use rollcall_outbound::nacos;

/// Longest time for one query.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Time between two looks at the connection.
const LOOK: Duration = Duration::from_millis(50);
/// Largest response, in bytes.
const MAX_RESPONSE: usize = 64 << 20;

#[derive(Debug, thiserror::Error)]
pub(super) enum QueryError {
    #[error("the command speaks gRPC only without TLS, and only 1000 above the main port")]
    NoPort,
    #[error("clients hear that it does not exist")]
    Missing,
    #[error(transparent)]
    Failed(#[from] Error),
}

/// The gRPC port of a former server. It connects with the first query in each namespace.
pub(super) struct ClientPort {
    main_port: Url,
    token: Option<String>,
    clients: Mutex<HashMap<String, Client>>,
}

impl ClientPort {
    pub(super) fn new(main_port: &Url, token: Option<String>) -> Self {
        ClientPort {
            main_port: main_port.clone(),
            token,
            clients: Mutex::default(),
        }
    }

    pub(super) async fn query(&self, name: &nacos::ConfigName) -> Result<Config, QueryError> {
        let client = self.client(&name.namespace)?;
        // The client would wait out its time for each configuration, although the port is closed.
        let offline = async {
            loop {
                tokio::time::sleep(LOOK).await;
                if let ConnectionState::Offline { reason } = client.status().connection {
                    break Error::Unreachable { reason };
                }
            }
        };
        tokio::select! {
            found = client.config(ConfigName::new(&name.group, &name.data_id)) => found?.ok_or(QueryError::Missing),
            error = offline => Err(error.into()),
        }
    }

    fn client(&self, namespace: &str) -> Result<Client, QueryError> {
        let (mut clients, url) = (self.clients.lock(), &self.main_port);
        if let Some(client) = clients.get(namespace) {
            return Ok(client.clone());
        }
        // The token of a server with TLS is never sent without.
        let ("http", Some(host), Some(port)) = (url.scheme(), url.host_str(), url.port_or_known_default())
        else {
            return Err(QueryError::NoPort);
        };
        let builder = Client::builder(format!("{host}:{port}"))
            .namespace(namespace)
            .app_name("rollcall-import")
            .request_timeout(TIMEOUT)
            .max_response_bytes(MAX_RESPONSE);
        let client = self
            .token
            .iter()
            .fold(builder, |builder, token| builder.token(token))
            .build()?;
        Ok(clients.entry(namespace.into()).or_insert(client).clone())
    }
}
