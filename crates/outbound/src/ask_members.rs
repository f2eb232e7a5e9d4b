//! Sends HTTP requests to nodes: a member over the peer port, other processes to the main port.

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::{BoxFuture, join_all};
use reqwest::{Method, RequestBuilder, StatusCode};
use rollcall_settings::tls::CommandTls;
use serde::de::DeserializeOwned;

use crate::error::RequestError;
use crate::http_client::{HttpClient, base_url, prepare_lookup};

/// A request to a node.
#[derive(Clone, Debug)]
pub struct Question<'a> {
    /// The HTTP method.
    pub method: Method,
    /// The path, without the context path.
    pub path: &'static str,
    /// The parameters.
    pub params: &'a [(&'a str, &'a str)],
}

/// A member of the cluster that asks the others.
pub trait Member: Send + Sync {
    /// Sends a request over the peer port. `asked` is the path, `?` and the query.
    fn ask<'a>(
        &'a self,
        to: &'a str,
        method: &'a Method,
        asked: &'a str,
    ) -> BoxFuture<'a, Result<Bytes, RequestError>>;
}

/// Sends requests to nodes.
pub struct Asker {
    port: AskedPort,
    limit: Duration,
}

enum AskedPort {
    Main(HttpClient, Option<String>),
    Peer(Box<dyn Member>),
}

impl Asker {
    /// An asker for a process that is no member. It shows `token`, and waits at most `limit` for each answer.
    ///
    /// # Errors
    /// The HTTP client cannot be created.
    pub fn new(tls: &CommandTls, token: Option<String>, limit: Duration) -> Result<Self, reqwest::Error> {
        let port = AskedPort::Main(HttpClient::new(tls, limit)?, token);
        Ok(Asker { port, limit })
    }

    /// An asker for a member.
    pub fn of_member(member: impl Member + 'static, limit: Duration) -> Self {
        let port = AskedPort::Peer(Box::new(member));
        Asker { port, limit }
    }

    /// Sends a request to the node at `address` (`host:port`).
    ///
    /// # Errors
    /// The reason why there is no usable response.
    pub async fn ask<T: DeserializeOwned>(
        &self,
        address: &str,
        question: &Question<'_>,
    ) -> Result<T, RequestError> {
        if let AskedPort::Main(..) = self.port {
            prepare_lookup(&base_url("http", address)).await;
        }
        let body = tokio::time::timeout(self.limit, self.body(address, question)).await;
        let body = body.map_err(|_| RequestError::TimedOut)??;
        serde_json::from_slice(&body).map_err(RequestError::NotANode)
    }

    #[inline(never)]
    fn body<'a>(
        &'a self,
        address: &'a str,
        question: &'a Question<'a>,
    ) -> BoxFuture<'a, Result<Bytes, RequestError>> {
        Box::pin(async move {
            let Question { method, path, params } = question;
            let (client, token) = match &self.port {
                AskedPort::Main(client, token) => (client, token),
                AskedPort::Peer(member) => {
                    let query = serde_urlencoded::to_string(params).unwrap_or_default(); // Pairs of texts cannot fail.
                    return member.ask(address, method, &format!("{path}?{query}")).await;
                }
            };
            let request = client.request(method.clone(), &(base_url("http", address) + path));
            let request = token
                .iter()
                .fold(request.query(params), RequestBuilder::bearer_auth);
            let answer = client.send(request).await?;
            if answer.status() == StatusCode::FORBIDDEN {
                return Err(RequestError::NeedsToken);
            }
            Ok(answer.error_for_status()?.bytes().await?)
        })
    }

    /// Sends a request to several nodes at the same time. The answers have the order of `addresses`.
    pub async fn ask_all<T: DeserializeOwned>(
        &self,
        addresses: &[impl AsRef<str>],
        question: &Question<'_>,
    ) -> Vec<Result<T, RequestError>> {
        join_all(
            addresses
                .iter()
                .map(|address| self.ask(address.as_ref(), question)),
        )
        .await
    }
}
