//! Fetches the endpoints and keys of a provider when they are needed, and keeps them through its outages.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::RwLock;
use rollcall_settings::providers::OidcSettings;
use serde_json::Value;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};
use tracing::warn;
use url::Url;

use super::key_set::KeySet;
use super::requests::Requests;
use crate::outcome::{ProviderError, Trace, unavailable};

/// Least time between two fetches, so that forged tokens cannot flood the provider.
const FETCH_INTERVAL: Duration = Duration::from_secs(10);
/// The same while no fetch has succeeded.
const FIRST_FETCH_INTERVAL: Duration = Duration::from_secs(1);
/// Time for which the one request that finds the keys too old waits for new ones.
const GRACE: Duration = Duration::from_millis(250);

/// What a provider says about itself.
pub(super) struct Metadata {
    pub(super) issuer: String,
    pub(super) document: Value,
    pub(super) keys: KeySet,
    /// Changes with the keys.
    pub(super) keys_hash: u64,
    fetched: Instant,
}

impl Metadata {
    pub(super) fn endpoint(&self, name: &str) -> Result<Url, ProviderError> {
        url_in(&self.document, name, &self.issuer)
    }
}

/// A URL in a response. It needs TLS if the issuer has it.
pub(super) fn url_in(document: &Value, name: &str, issuer: &str) -> Result<Url, ProviderError> {
    let text = document[name]
        .as_str()
        .ok_or_else(|| unavailable(format_args!("the provider has no {name}")))?;
    let is_safe =
        |url: &Url| url.scheme() == "https" || (url.scheme() == "http" && issuer.starts_with("http:"));
    Url::parse(text)
        .ok()
        .filter(is_safe)
        .ok_or_else(|| unavailable(format_args!("{name} is no https URL")))
}

type Fetched = Result<Arc<Metadata>, ProviderError>;
/// When a fetch has ended, and how.
type Attempt = Option<(Instant, Fetched)>;

/// The metadata of one provider.
pub(super) struct Discovery {
    pub(super) requests: Requests,
    issuer: String,
    life: Duration,
    known: RwLock<Option<Arc<Metadata>>>,
    /// Locked during a fetch.
    last: Arc<Mutex<Attempt>>,
}

impl Discovery {
    pub(super) fn new(settings: &OidcSettings) -> Arc<Self> {
        Arc::new(Discovery {
            requests: Requests::new(settings),
            issuer: settings.issuer.trim_end_matches('/').to_owned(),
            life: settings.keys_life,
            known: RwLock::default(),
            last: Arc::default(),
        })
    }

    /// The latest metadata. Fails only if the provider has never responded.
    pub(super) async fn current(self: &Arc<Self>) -> Fetched {
        let Some(known) = self.known.read().clone() else {
            return self.renewed().await;
        };
        let is_due = known.fetched.elapsed() > self.life
            && self
                .last
                .try_lock()
                .is_ok_and(|last| self.recent(&last).is_none());
        if is_due && let Ok(Ok(renewed)) = timeout(GRACE, self.renewed()).await {
            return Ok(renewed);
        }
        Ok(known)
    }

    /// The result of a new fetch, or of one that has just ended.
    pub(super) async fn renewed(self: &Arc<Self>) -> Fetched {
        let mut last = self.last.clone().lock_owned().await;
        if let Some(recent) = self.recent(&last) {
            return recent;
        }
        let this = self.clone();
        // The fetch counts also when its caller leaves.
        let fetch = tokio::spawn(async move {
            let fetched = this.fetch(&mut Trace::new("")).await;
            match &fetched {
                Ok(metadata) => *this.known.write() = Some(metadata.clone()),
                Err(error) => {
                    warn!(%error, "cannot fetch the keys of the OIDC provider; known keys stay valid")
                }
            }
            *last = Some((Instant::now(), fetched.clone()));
            fetched
        });
        fetch.await.map_err(unavailable)?
    }

    fn recent(&self, last: &Attempt) -> Option<Fetched> {
        let pause = if self.known.read().is_some() {
            FETCH_INTERVAL.min(self.life)
        } else {
            FIRST_FETCH_INTERVAL
        };
        last.as_ref()
            .filter(|(ended, _)| ended.elapsed() < pause)
            .map(|(_, fetched)| fetched.clone())
    }

    pub(super) async fn fetch(&self, trace: &mut Trace) -> Fetched {
        trace.begin("discovery");
        let url =
            Url::parse(&format!("{}/.well-known/openid-configuration", self.issuer)).map_err(unavailable)?;
        let document = self.document(&url).await?;
        let issuer = document["issuer"].as_str().unwrap_or_default().to_owned();
        if issuer.trim_end_matches('/') != self.issuer {
            return Err(unavailable(format_args!(
                "the provider calls itself {issuer:?}, unlike oidc_issuer"
            )));
        }
        trace.pass(match url.scheme() {
            "https" => "the certificate is valid",
            _ => "no TLS: tokens travel in clear text. Use https://",
        });
        trace.begin("keys");
        let listed = self.document(&url_in(&document, "jwks_uri", &issuer)?).await?;
        let (keys, mut hasher) = (KeySet::read(&listed)?, DefaultHasher::new());
        listed.hash(&mut hasher);
        trace.pass_with(
            keys.0
                .iter()
                .map(|(id, _)| id.as_deref().unwrap_or("one without an id")),
        );
        Ok(Arc::new(Metadata {
            issuer,
            document,
            keys,
            keys_hash: hasher.finish(),
            fetched: Instant::now(),
        }))
    }

    async fn document(&self, url: &Url) -> Result<Value, ProviderError> {
        match self.requests.get(url, None).await? {
            (200, document) => Ok(document),
            (status, _) => Err(unavailable(format_args!("{url}: status {status}"))),
        }
    }
}
