//! Sends HTTP requests to nodes on their main ports.

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use reqwest::{Method, RequestBuilder, StatusCode};
use serde::de::DeserializeOwned;

use crate::http_client::{HttpClient, base_url};
use crate::peer::Peers;
use crate::peer::signed_requests::PROOF;
use crate::status_codes::root_cause;
use crate::tls::trust::CommandTls;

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

/// Sends requests to nodes. Clones are cheap.
#[derive(Clone)]
pub struct Asker {
    client: HttpClient,
    /// Scheme for addresses that have none.
    scheme: &'static str,
    limit: Duration,
    /// Proves that requests come from a member. `None` for a process that is no member.
    member: Option<Peers>,
    /// The token of a process that is no member.
    token: Option<String>,
}

impl Asker {
    /// Creates an asker that waits at most `limit` for each answer.
    ///
    /// # Errors
    /// The HTTP client cannot be created.
    pub fn new(scheme: &'static str, tls: &CommandTls, limit: Duration) -> Result<Self, reqwest::Error> {
        Ok(Asker {
            client: HttpClient::new(tls, limit)?,
            scheme,
            limit,
            member: None,
            token: None,
        })
    }

    /// The same asker, which proves that its requests come from a member.
    pub fn as_member(self, member: Option<Peers>) -> Self {
        Asker { member, ..self }
    }

    /// The same asker, which shows this token.
    pub fn with_token(self, token: Option<String>) -> Self {
        Asker { token, ..self }
    }

    /// Sends a request to the node at `address` (`host:port`).
    ///
    /// # Errors
    /// The reason why there is no answer, as text for operators.
    pub async fn ask<T: DeserializeOwned>(
        &self,
        address: &str,
        question: &Question<'_>,
    ) -> Result<T, String> {
        let body = tokio::time::timeout(self.limit, self.body(address, question)).await;
        let body = body.map_err(|_| "operation timed out")??;
        serde_json::from_slice(&body).map_err(|error| format!("not an answer of a node: {error}"))
    }

    async fn body(&self, address: &str, question: &Question<'_>) -> Result<Bytes, String> {
        let Question { method, path, params } = question;
        let reason = |error: reqwest::Error| root_cause(&error).to_string();
        let url = base_url(self.scheme, address) + path;
        let (client, request) = self
            .client
            .request(method.clone(), &url)
            .query(params)
            .build_split();
        let request = request.map_err(reason)?;
        let asked = format!("{path}?{}", request.url().query().unwrap_or_default());
        let request = RequestBuilder::from_parts(client, request);
        let request = match &self.member {
            Some(member) if member.asks_over_peer_port() => return member.ask(address, method, &asked).await,
            Some(member) => request.header(PROOF, member.sign_request(address, &format!("{method} {asked}"))),
            None => self.token.iter().fold(request, RequestBuilder::bearer_auth),
        };
        let answer = self.client.send(request).await?;
        if answer.status() == StatusCode::FORBIDDEN && self.member.is_none() {
            return Err("needs a token with ROLE_VIEWER or more (--operator-token-file)".into());
        }
        answer
            .error_for_status()
            .map_err(reason)?
            .bytes()
            .await
            .map_err(reason)
    }

    /// Sends a request to several nodes at the same time. The answers have the order of `addresses`.
    pub async fn ask_all<T: DeserializeOwned>(
        &self,
        addresses: &[impl AsRef<str>],
        question: &Question<'_>,
    ) -> Vec<Result<T, String>> {
        join_all(
            addresses
                .iter()
                .map(|address| self.ask(address.as_ref(), question)),
        )
        .await
    }
}
