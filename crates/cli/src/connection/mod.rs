//! The one way of all commands to nodes: addresses, failover, TLS and credentials.
//!
//! | files | contents |
//! |---|---|
//! | `target.rs`, `node_url.rs`, `profile.rs` | which nodes are asked, and as who |
//! | `nodes.rs`, `refusal.rs` | failover between the nodes; failures |
//! | `nacos_form.rs` | failures of the paths outside the native API |
//! | `up_to_date.rs` | linearizable reads |
//! | `nacos_probe.rs` | tells a Nacos server from a node |
//! | `credentials.rs` | tokens, and their renewal |
//! | `endpoints.rs`, `event_stream.rs` | requests and responses of the native API |

pub(crate) mod credentials;
mod endpoints;
mod error;
pub(crate) mod event_stream;
mod nacos_form;
pub(crate) mod nacos_probe;
pub(crate) mod node_url;
mod nodes;
pub(crate) mod profile;
mod refusal;
pub(crate) mod target;
mod up_to_date;

use std::time::Duration;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::{Method, RequestBuilder, Response};
use rollcall_api_types::configurations::ALLOW_RISKS;
use rollcall_api_types::endpoint::Data;
use rollcall_api_types::events::LAST_EVENT_ID;
use rollcall_api_types::query::to_pairs;
use rollcall_api_types::review::OVERRIDE_RULE;
use rollcall_api_types::{Endpoint, EventStream, Limit, Nothing, Page, Zip};
use rollcall_configs::risk::AllowedRisks;
use rollcall_outbound::http_client::HttpClient;

use self::credentials::Credentials;
use self::endpoints::ValueOf;
pub(crate) use self::endpoints::{Document, author};
pub(crate) use self::error::ClientError;
use self::event_stream::EventReader;
use self::node_url::NodeUrl;
use self::nodes::Nodes;
pub(crate) use self::nodes::READINESS;
pub(crate) use self::refusal::{Doubt, Refusal, Retry};
use self::target::Target;

/// Longest time without any byte of an answer. Streams have a heartbeat more often.
const READ_TIMEOUT: Duration = Duration::from_secs(25);
/// For the native API, while nodes start or elect a leader.
pub(crate) const RETRY: Retry = Retry {
    patience: Duration::from_secs(10),
    pause: Duration::from_millis(300),
};
/// For publications, exports and imports of configurations.
pub(crate) const LONG_RETRY: Retry = Retry {
    patience: Duration::from_secs(30),
    ..RETRY
};
/// Number of requests that a command has under way at a time. The store syncs writes that wait together only once.
pub(crate) const CONCURRENT_REQUESTS: usize = 16;
/// Time between two looks at the age of the token.
const RENEWAL_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// How fresh the reads of a connection are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Freshness {
    /// As each endpoint declares.
    Declared,
    /// Linearizable.
    Latest,
    /// Linearizable while any node can catch up, and else local.
    LatestAvailable,
}

/// Asks the nodes of one cluster. Clones are cheap.
#[derive(Clone, Debug)]
pub(crate) struct Connection {
    nodes: Nodes,
    pub credentials: Credentials,
    /// Why all requests override the rules for configurations.
    pub override_reason: Option<String>,
    /// The risks that the command and all its requests take.
    pub allowed: AllowedRisks,
    freshness: Freshness,
    /// How calls of the native API are repeated.
    retry: Retry,
}

impl Connection {
    /// For the nodes of a command. Sends nothing yet.
    pub(crate) fn to(target: &Target, credentials: Credentials) -> Result<Self, ClientError> {
        Self::waiting(target, credentials, READ_TIMEOUT)
    }

    /// The same, for responses that may take as long as `limit`.
    pub(crate) fn waiting(
        target: &Target,
        credentials: Credentials,
        limit: Duration,
    ) -> Result<Self, ClientError> {
        let client = HttpClient::new(&target.tls, limit).map_err(ClientError::Http)?;
        let origins = target.nodes.iter().map(NodeUrl::origin).collect();
        let nodes = Nodes::new(client, origins, target.path().to_owned());
        Ok(Connection {
            nodes,
            credentials,
            override_reason: None,
            allowed: AllowedRisks::default(),
            freshness: Freshness::Declared,
            retry: RETRY,
        })
    }

    /// For a command that waits longer or shorter than [`RETRY`] says.
    pub(crate) fn retrying(&self, retry: Retry) -> Self {
        Connection {
            retry,
            ..self.clone()
        }
    }

    /// The node that was asked last.
    pub(crate) fn origin(&self) -> &str {
        self.nodes.origin()
    }

    /// Begins a request for a path from the root.
    pub(crate) fn request(&self, method: Method, path: &str) -> RequestBuilder {
        self.nodes.request(method, path)
    }

    /// The present token. Logs in or renews it if necessary.
    pub(crate) async fn token(&self) -> Result<Option<String>, Refusal> {
        self.credentials.token(&self.nodes).await
    }

    /// Renews the token in time, for a client that asks [`Credentials::latest_token`]. Returns when the login has ended.
    pub(crate) async fn keep_token_fresh(&self) -> Result<!, Refusal> {
        loop {
            tokio::time::sleep(RENEWAL_CHECK_INTERVAL).await;
            self.token().await?;
        }
    }

    /// Sends a request with the credentials, and waits for the head of the answer.
    ///
    /// # Errors
    /// [`Refusal`] when no node answers, or one answers an error.
    pub(crate) async fn send(&self, request: RequestBuilder) -> Result<Response, Refusal> {
        let request = self.override_reason.iter().fold(request, |request, reason| {
            request.header(
                OVERRIDE_RULE,
                utf8_percent_encode(reason, NON_ALPHANUMERIC).to_string(),
            )
        });
        let request = match self.allowed.is_empty() {
            true => request,
            false => request.header(ALLOW_RISKS, self.allowed.to_string()),
        };
        let (token, copy) = (self.token().await?, request.try_clone());
        let send = |request, token: &Option<String>| {
            self.nodes
                .send(token.iter().fold(request, RequestBuilder::bearer_auth))
        };
        let mut sent = Box::pin(send(request, &token)).await;
        // A token also ends before its time, for example when a clock is wrong.
        if let (Err(refusal), Credentials::User(user), Some(copy)) = (&sent, &self.credentials, copy)
            && refusal.denial().is_some()
        {
            Box::pin(user.renew(&self.nodes)).await?;
            sent = Box::pin(send(copy, &self.credentials.latest_token())).await;
        }
        sent.map_err(|refusal| {
            let origin = self.origin();
            let text = match (refusal.denial(), &self.credentials) {
                (None, _) => return refusal,
                (Some(_), Credentials::None(why)) => {
                    let colon = if why.is_empty() { "" } else { ": " };
                    format!("{origin} asks for a login, and this command has no token{colon}{why}")
                }
                (Some(denial), _) => format!("{origin} refuses the token: {denial}"),
            };
            Refusal { text, ..refusal }
        })
    }

    /// Calls an endpoint of a login once, without credentials. A refusal keeps the words of the node.
    pub(crate) async fn call_for_login<E: Endpoint<Body: Document, Response: Document>>(
        &self,
        query: &E::Query,
        body: &<E::Body as Document>::Value,
    ) -> Result<<E::Response as Document>::Value, Refusal> {
        let sent = Box::pin(self.nodes.send(endpoints::request::<E>(&self.nodes, query, body))).await;
        let response = sent.map_err(|refusal| endpoints::explained(&self.nodes, refusal))?;
        endpoints::decode::<E::Response>(&self.nodes, response).await
    }

    async fn send_patiently(&self, request: &impl Fn() -> RequestBuilder) -> Result<Response, Refusal> {
        let sent = Box::pin(self.retry.run(async || self.send(request()).await)).await;
        sent.map_err(|refusal| endpoints::explained(&self.nodes, refusal))
    }

    /// Calls an endpoint of the native API. `body` is `&()` for one that takes none.
    pub(crate) async fn call<E: Endpoint<Body: Document, Response: Document>>(
        &self,
        query: &E::Query,
        body: &ValueOf<E::Body>,
    ) -> Result<ValueOf<E::Response>, Refusal> {
        let response = self.send_native(|| endpoints::request::<E>(&self.nodes, query, body));
        endpoints::decode::<E::Response>(&self.nodes, response.await?).await
    }

    /// Begins the download of a file that may not fit into memory. Returns as soon as the head of the response is here.
    pub(crate) async fn download<E>(&self, query: &E::Query) -> Result<Response, Refusal>
    where
        E: Endpoint<Body = Nothing, Response = Zip>,
    {
        self.send_native(|| endpoints::request::<E>(&self.nodes, query, &()))
            .await
    }

    /// The first `limit` items of a list, from as many pages as that takes. `next` says whether there are more.
    pub(crate) async fn list<E, T: Data>(&self, query: &E::Query, limit: usize) -> Result<Page<T>, Refusal>
    where
        E: Endpoint<Body = Nothing, Response: Document<Value: Into<Page<T>>>>,
    {
        self.list_with::<E, T>(query, limit, Into::into).await
    }

    /// The same for responses that have more than a page. `take` gets each, and gives its page back.
    pub(crate) async fn list_with<E, T>(
        &self,
        query: &E::Query,
        limit: usize,
        mut take: impl FnMut(ValueOf<E::Response>) -> Page<T>,
    ) -> Result<Page<T>, Refusal>
    where
        E: Endpoint<Body = Nothing, Response: Document>,
    {
        let mut filters = to_pairs(query);
        filters.retain(|(name, _)| name != "limit");
        let mut all = Page::whole(Vec::new());
        loop {
            let mut pairs = filters.clone();
            let n_wanted = Limit::near(limit.saturating_sub(all.items.len()));
            pairs.push(("limit".into(), n_wanted.get().to_string()));
            pairs.extend(all.next.take().map(|cursor| ("cursor".into(), cursor.0)));
            let response = self.send_native(|| endpoints::with_pairs(&self.nodes, &E::DECLARATION, &pairs));
            let page = endpoints::decode::<E::Response>(&self.nodes, response.await?).await?;
            if all.append(take(page)).is_none() || all.items.len() >= limit {
                return Ok(all);
            }
        }
    }

    /// Opens a stream of events. With `last_id`, it goes on after that event if the node can.
    pub(crate) async fn stream<E, T: Data>(
        &self,
        query: &E::Query,
        last_id: Option<&str>,
    ) -> Result<EventReader<T>, Refusal>
    where
        E: Endpoint<Body = Nothing, Response = EventStream<T>>,
    {
        let request = || {
            let request = endpoints::request::<E>(&self.nodes, query, &());
            last_id
                .iter()
                .fold(request, |request, id| request.header(LAST_EVENT_ID, *id))
        };
        Ok(EventReader::new(self.send_native(request).await?))
    }
}
