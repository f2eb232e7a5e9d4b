//! Sends polls to another site, over kept connections. Follows no redirect and uses no proxy.
//!
//! Names are checked as they are resolved, so a connection goes to the very address that was checked.

use std::error::Error;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures_util::future::BoxFuture;
use http::header::{AUTHORIZATION, CONTENT_TYPE, USER_AGENT};
use http::{HeaderValue, Request};
use http_body_util::BodyExt;
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::dns::Name;
use hyper_util::rt::TokioExecutor;
use rollcall_core::model::host::ip_of;
use rollcall_net::tls::files::TlsError;
use rollcall_net::tls::trust::{authority_config, command_config};
use rollcall_platform::destinations::Destinations;
use rollcall_platform::root_cause::root_cause;
use rollcall_settings::tls::CommandTls;
use tokio::time::timeout;
use tower::util::{ServiceFn, service_fn};
use url::Url;

use crate::http_client::UNTRUSTED;

/// Longest wait for the head of a response, and for each part of its body.
const IDLE_TIMEOUT: Duration = Duration::from_secs(5);
/// Time to connect, which the addresses of a name share.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(4);
/// Longest URL, in bytes.
const MAX_URL: usize = 512;

type Lookup = BoxFuture<'static, Result<std::vec::IntoIter<SocketAddr>, SiteError>>;
type Resolver = fn(Name) -> Lookup;
type Connector = HttpsConnector<HttpConnector<ServiceFn<Resolver>>>;

/// Why a site cannot be asked, or has not responded. No text has the token, or the credentials of a URL.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs)] // Each is described by its text.
pub enum SiteError {
    #[error("want a URL of at most {MAX_URL} bytes with the scheme http or https, such as https://w1:8848")]
    NoUrl,
    #[error("a URL must not have credentials; pass a token with --token-file")]
    Credentials,
    #[error("a URL must not have a query or a fragment")]
    Query,
    #[error(
        "the address {0} is not allowed: it is a link-local, multicast, unspecified or cloud metadata address"
    )]
    NotAllowed(IpAddr),
    #[error("want only the token that `rollcall tokens add` has printed: one word of printable ASCII")]
    Token,
    #[error(transparent)]
    Authority(#[from] TlsError),
    #[error("cannot resolve the name: {0}")]
    Lookup(io::Error),
    #[error("the site's certificate is not trusted; pass the certificate of its CA with --ca-file")]
    Untrusted,
    #[error("the request has failed: {0}; check that the site runs, and the URL's scheme, host and port")]
    Transport(String),
    #[error("timed out after {} s without data", IDLE_TIMEOUT.as_secs())]
    Silent,
    #[error("timed out: the response is not complete after {} s", .0.as_secs())]
    Slow(Duration),
    #[error("the response exceeds {} MiB", *.0 >> 20)]
    TooLarge(usize),
}

/// Limits of one whole response.
#[derive(Clone, Copy, Debug)]
pub struct ResponseLimits {
    /// The longest time.
    pub time: Duration,
    /// The largest body.
    pub n_bytes: usize,
}

/// A whole response.
pub struct SiteResponse {
    /// The HTTP status.
    pub status: u16,
    /// The body.
    pub body: Vec<u8>,
}

/// The URL without a trailing slash. Its path stays, since a proxy may forward only the context path.
///
/// # Errors
/// All that can be found without a name server.
pub fn normalize_url(text: &str) -> Result<String, SiteError> {
    let url = Url::parse(text).map_err(|_| SiteError::NoUrl)?;
    if !matches!(url.scheme(), "http" | "https") || url.as_str().len() > MAX_URL {
        return Err(SiteError::NoUrl);
    }
    if !url.username().is_empty() || url.password().is_some() {
        return Err(SiteError::Credentials);
    }
    if url.query().is_some() || url.fragment().is_some() {
        return Err(SiteError::Query);
    }
    url.host_str().and_then(ip_of).map_or(Ok(()), check_address)?;
    Ok(url.as_str().trim_end_matches('/').to_owned())
}

fn check_address(ip: IpAddr) -> Result<(), SiteError> {
    Destinations::All
        .allow(ip)
        .then_some(())
        .ok_or(SiteError::NotAllowed(ip))
}

fn resolve(name: Name) -> Lookup {
    Box::pin(async move {
        let found = tokio::net::lookup_host((name.as_str().to_owned(), 0)).await;
        allowed(found.map_err(SiteError::Lookup)?.collect()).map(Vec::into_iter)
    })
}

/// A machine's name often has a link-local address beside its usable ones.
fn allowed(mut addresses: Vec<SocketAddr>) -> Result<Vec<SocketAddr>, SiteError> {
    let first = addresses.first().map(SocketAddr::ip);
    addresses.retain(|address| check_address(address.ip()).is_ok());
    match first {
        Some(ip) if addresses.is_empty() => Err(SiteError::NotAllowed(ip)),
        _ => Ok(addresses),
    }
}

/// The client for one site.
pub struct SiteClient {
    connector: Connector,
    client: Client<Connector, String>,
    authorization: Option<HeaderValue>,
}

impl SiteClient {
    /// Trusts the CAs in the PEM text `ca`, or else those of the system. Blocks while it reads those.
    ///
    /// # Errors
    /// [`SiteError::Token`], [`SiteError::Authority`].
    pub fn new(token: Option<&str>, ca: Option<&str>) -> Result<Self, SiteError> {
        let tls = ca.map_or_else(|| command_config(&CommandTls::default()), authority_config)?;
        let mut tcp = HttpConnector::new_with_resolver(service_fn(resolve as Resolver));
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(Some(CONNECT_TIMEOUT));
        let connector = HttpsConnectorBuilder::new().with_tls_config(tls).https_or_http();
        let connector = connector.enable_http1().wrap_connector(tcp);
        Ok(SiteClient {
            client: new_pool(&connector),
            connector,
            authorization: token.map(bearer).transpose()?,
        })
    }

    /// Closes the kept connections.
    pub fn disconnect(&mut self) {
        self.client = new_pool(&self.connector);
    }

    /// Posts JSON to a URL that begins with a result of [`normalize_url`].
    ///
    /// # Errors
    /// The reason why there is no whole response within the limits.
    #[inline(never)]
    pub fn post(
        &self,
        url: String,
        json: String,
        limits: ResponseLimits,
    ) -> BoxFuture<'_, Result<SiteResponse, SiteError>> {
        Box::pin(async move {
            let request = Request::post(url)
                .header(CONTENT_TYPE, "application/json")
                .header(USER_AGENT, "Rollcall");
            let mut request = request.body(json).map_err(|_| SiteError::NoUrl)?;
            request
                .headers_mut()
                .extend(self.authorization.clone().map(|value| (AUTHORIZATION, value)));
            let response = timeout(limits.time, self.exchange(request, limits.n_bytes)).await;
            response.unwrap_or(Err(SiteError::Slow(limits.time)))
        })
    }

    async fn exchange(&self, request: Request<String>, max_bytes: usize) -> Result<SiteResponse, SiteError> {
        let response = timeout(IDLE_TIMEOUT, self.client.request(request))
            .await
            .map_err(|_| SiteError::Silent)?;
        let (head, mut incoming) = response.map_err(|error| failure(&error))?.into_parts();
        let mut body = Vec::new();
        while let Some(frame) = timeout(IDLE_TIMEOUT, incoming.frame())
            .await
            .map_err(|_| SiteError::Silent)?
        {
            let data = frame
                .map_err(|error| failure(&error))?
                .into_data()
                .unwrap_or_default();
            if body.len() + data.len() > max_bytes {
                return Err(SiteError::TooLarge(max_bytes));
            }
            body.extend_from_slice(&data);
        }
        Ok(SiteResponse {
            status: head.status.as_u16(),
            body,
        })
    }
}

fn new_pool(connector: &Connector) -> Client<Connector, String> {
    Client::builder(TokioExecutor::new()).build(connector.clone())
}

fn bearer(token: &str) -> Result<HeaderValue, SiteError> {
    if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(SiteError::Token);
    }
    let mut value = HeaderValue::try_from(format!("Bearer {token}")).map_err(|_| SiteError::Token)?;
    value.set_sensitive(true);
    Ok(value)
}

fn failure(error: &(dyn Error + 'static)) -> SiteError {
    let mut causes = std::iter::successors(Some(error), |&cause| cause.source());
    let text = root_cause(error).to_string();
    match causes.find_map(|cause| cause.downcast_ref::<SiteError>()) {
        Some(SiteError::NotAllowed(ip)) => SiteError::NotAllowed(*ip),
        // Another CA with the same name gives a bad signature.
        _ if UNTRUSTED.iter().any(|name| text.contains(name)) || text.contains("BadSignature") => {
            SiteError::Untrusted
        }
        _ => SiteError::Transport(text.chars().take(300).collect()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_are_normalized_or_refused() {
        assert_eq!(
            normalize_url("HTTP://127.0.0.1:8848/").unwrap(),
            "http://127.0.0.1:8848"
        );
        assert_eq!(normalize_url("https://w1/nacos/").unwrap(), "https://w1/nacos");
        for text in [
            "w1:8848",
            "ftp://w1",
            "http://u:s3cret@w1",
            "http://w1?t=s3cret",
            "http://[fe80::1]",
        ] {
            assert!(!normalize_url(text).unwrap_err().to_string().contains("s3cret"));
        }
    }

    #[test]
    fn a_name_keeps_only_its_allowed_addresses() {
        let private = "10.0.0.1:0".parse().unwrap();
        let link_local = "[fe80::1]:0".parse().unwrap();
        assert_eq!(allowed(vec![link_local, private]).unwrap(), [private]);
        assert!(matches!(allowed(vec![link_local]), Err(SiteError::NotAllowed(_))));
    }
}
