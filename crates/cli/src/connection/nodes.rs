//! Sends a request to one of several nodes, and goes on to the next one when that fails. Knows no credentials.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::future::select_ok;
use reqwest::{Method, Request, RequestBuilder, Response, Url};
use rollcall_outbound::RequestError;
use rollcall_outbound::http_client::{HttpClient, prepare_lookup};
use tokio::sync::OnceCell;
use tokio::time::{sleep, timeout};

use super::refusal::{Doubt, Refusal, Repetition};

/// Says whether a node serves. It needs no credentials, and the main port has it with and without the context path.
pub(crate) const READINESS: &str = "/v3/console/health/readiness";
/// The lead that each node has over the next one, when the first node that serves is looked for.
const HEAD_START: Duration = Duration::from_millis(250);
/// Longest time for one node to say whether it serves.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// The nodes of one cluster. Clones share the choice of the node.
#[derive(Clone, Debug)]
pub(super) struct Nodes {
    client: HttpClient,
    /// Scheme, host and port of each node.
    origins: Arc<[String]>,
    /// The path in the URLs of the nodes.
    pub(super) path: String,
    /// The index of the node that is asked first.
    current: Arc<OnceCell<AtomicUsize>>,
}

impl Nodes {
    pub(super) fn new(client: HttpClient, origins: Vec<String>, path: String) -> Self {
        Nodes {
            client,
            origins: origins.into(),
            path,
            current: Arc::default(),
        }
    }

    /// The node that was asked last.
    pub(super) fn origin(&self) -> &str {
        let at = self.current.get().map_or(0, |at| at.load(Ordering::Relaxed));
        self.origins.get(at).map_or("", String::as_str)
    }

    /// Begins a request for a path from the root.
    pub(super) fn request(&self, method: Method, path: &str) -> RequestBuilder {
        self.client.request(method, &format!("{}{path}", self.origin()))
    }

    /// Sends a request, and waits for the head of a successful response.
    ///
    /// The next node gets a request that was not sent or was answered with 503, unless it would take effect twice. It also
    /// gets a read that has no response, but no such write, which may have taken effect.
    pub(super) async fn send(&self, request: RequestBuilder) -> Result<Response, Refusal> {
        let request = request.build().map_err(Refusal::new)?;
        let current = self.current.get_or_init(|| self.first_that_serves()).await;
        let (first, n_nodes) = (current.load(Ordering::Relaxed), self.origins.len());
        let (repetition, mut silences, mut unavailable) = (Repetition::of(&request), Vec::new(), None);
        for (at, origin) in self.origins.iter().enumerate().cycle().skip(first).take(n_nodes) {
            current.store(at, Ordering::Relaxed);
            match self.client.execute(sent_to(origin, &request)?).await {
                Ok(response) if response.status().is_success() => return Ok(response),
                Ok(response) => match Refusal::of(origin, response, repetition)
                    .await
                    .after(unavailable.as_ref())
                {
                    refusal if refusal.is_passing() => unavailable = Some(refusal),
                    refusal => return Err(refusal),
                },
                Err(error) => {
                    let silence = format!("{origin} does not answer: {error}");
                    if repetition != Repetition::Harmless && matches!(error, RequestError::Transport(_)) {
                        return Err(Refusal {
                            doubt: Some(Doubt::LastAttempt),
                            ..Refusal::new(silence)
                        });
                    }
                    silences.push(silence);
                }
            }
        }
        Err(unavailable.unwrap_or_else(|| Refusal::new(silences.join("; "))))
    }

    /// A node that hangs takes connections, so only a response shows that it works.
    async fn first_that_serves(&self) -> AtomicUsize {
        if self.origins.len() < 2 {
            return AtomicUsize::new(0);
        }
        let probes = self.origins.iter().enumerate().map(|(at, origin)| {
            Box::pin(async move {
                sleep(HEAD_START * at as u32).await;
                let url = format!("{origin}{}{READINESS}", self.path);
                prepare_lookup(&url).await;
                let probe = self.client.send(self.client.request(Method::GET, &url));
                match timeout(PROBE_TIMEOUT, probe).await {
                    Ok(Ok(response)) if response.status().is_success() => Ok(at),
                    _ => Err(()),
                }
            })
        });
        AtomicUsize::new(select_ok(probes).await.map_or(0, |(at, _)| at))
    }
}

/// A copy of a request for the node at `origin`.
fn sent_to(origin: &str, request: &Request) -> Result<Request, Refusal> {
    let mut url = Url::parse(origin).map_err(Refusal::new)?;
    url.set_path(request.url().path());
    url.set_query(request.url().query());
    // The bodies of this program are in memory.
    let mut copy = request
        .try_clone()
        .ok_or_else(|| Refusal::new("the request cannot be sent"))?;
    *copy.url_mut() = url;
    Ok(copy)
}
