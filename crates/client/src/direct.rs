//! Single gRPC connections to chosen servers, without retries, failover or redo. For the bridge of the server, which decides
//! all that itself. Not part of the stable interface.

use std::sync::Arc;

use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::error::{Error, Result};
use crate::machine::{Input, LinkId, Push, Request, Response, Server};
use crate::model::instance::Instance;
use crate::transport::{Link, LinkSettings};

/// Pushes that wait for the caller. Then the connection stops reading.
const MAX_PUSHES: usize = 16;

/// Opens connections that share one login.
pub struct Connector {
    pub(crate) servers: Vec<Server>,
    pub(crate) settings: LinkSettings,
}

impl Connector {
    /// Connects to the server at this position of the list, for one namespace.
    ///
    /// # Errors
    /// The server does not accept the connection within twice the request timeout.
    pub async fn connect(&self, server: usize, namespace: &str) -> Result<(Connection, Pushes)> {
        let found = self.servers.get(server).cloned();
        let server =
            found.ok_or_else(|| Error::invalid("server", server, "must be a position in the list"))?;
        let mut settings = self.settings.clone();
        settings.network.namespace = namespace.into();
        let settings = Arc::new(settings);
        let (inputs, pushes) = mpsc::channel(MAX_PUSHES);
        let opening = Link::open(settings.clone(), LinkId(0), server, inputs);
        let link = timeout(settings.request_timeout * 2, opening)
            .await
            .map_err(|_| Error::Timeout)??;
        Ok((Connection { link, settings }, Pushes(pushes)))
    }
}

/// One connection. Dropping it closes the socket.
pub struct Connection {
    link: Link,
    settings: Arc<LinkSettings>,
}

impl Connection {
    /// Sends a request once, without checking its arguments.
    ///
    /// # Errors
    /// The server refuses, or does not respond within the request timeout.
    pub async fn send(&self, request: &Request) -> Result<Response> {
        let sending = Box::pin(self.link.send(request));
        timeout(self.settings.request_timeout, sending)
            .await
            .map_err(|_| Error::Timeout)?
    }
}

/// What the server sends by itself on a connection.
pub struct Pushes(mpsc::Receiver<Input>);

impl Pushes {
    /// The next push. Cancel safe.
    ///
    /// # Errors
    /// The connection has ended.
    pub async fn next(&mut self) -> Result<Push> {
        match self.0.recv().await {
            Some(Input::Push(_, push)) => Ok(push),
            Some(Input::Disconnected(_, error)) => Err(error),
            _ => Err(Error::Closed),
        }
    }
}

/// The instance with an id that its registration carries.
pub fn with_id(instance: Instance, id: &str) -> Instance {
    Instance {
        id: Some(id.into()),
        is_id_chosen: true,
        ..instance
    }
}
