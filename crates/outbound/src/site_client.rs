//! Sends polls to another site, over kept connections. Follows no redirect and uses no proxy.
//!
//! Names are checked as they are resolved, so a connection goes to the very address that was checked.

use std::collections::BTreeMap;
use std::error::Error;
use std::future::{Ready, ready};
use std::io::{self, Read};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use flate2::read::MultiGzDecoder;
use futures_util::future::BoxFuture;
use http::header::{ACCEPT_ENCODING, AUTHORIZATION, CONTENT_ENCODING, CONTENT_TYPE, USER_AGENT};
use http::{HeaderValue, Request, Response, Uri};
use http_body_util::BodyExt;
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::dns::Name;
use hyper_util::rt::TokioExecutor;
use parking_lot::Mutex;
use rollcall_core::model::host::ip_of;
use rollcall_net::resolver::Resolver;
use rollcall_net::tls::files::TlsError;
use rollcall_net::tls::options::CommandTls;
use rollcall_net::tls::trust::{authority_config, command_config};
use rollcall_platform::destinations::Destinations;
use rollcall_platform::root_cause::root_cause;
use tokio::time::timeout;
use tower::Service;
use url::Url;

use crate::address_order::AddressOrder;
use crate::http_client::UNTRUSTED;

/// Longest wait for the head of a response, and for each part of its body.
const IDLE_TIMEOUT: Duration = Duration::from_secs(5);
/// Time to connect, which the addresses of a name share.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(4);
/// Longest URL, in bytes.
const MAX_URL: usize = 512;

type Connector = HttpsConnector<HttpConnector<CheckedNames>>;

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
    /// The largest body, both packed and unpacked.
    pub n_bytes: usize,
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

/// The allowed addresses of each host. The connector looks nothing up itself, so its time-outs never include a name server.
#[derive(Clone, Default)]
struct CheckedNames(Arc<Mutex<BTreeMap<String, CheckedName>>>);

#[derive(Default)]
struct CheckedName {
    order: AddressOrder,
    /// False when the next request must look the name up.
    is_fresh: bool,
}

impl CheckedNames {
    async fn look_up(&self, host: &str) -> Result<(), SiteError> {
        if self.0.lock().get(host).is_some_and(|name| name.is_fresh) {
            return Ok(());
        }
        let found = Resolver::system().look_up(host, 0).await;
        let found = allowed(found.map_err(|error| SiteError::Lookup(error.cause()))?)?;
        let mut names = self.0.lock();
        let name = names.entry(host.to_owned()).or_default();
        name.order.update(found);
        name.is_fresh = true;
        Ok(())
    }
}

impl Service<Name> for CheckedNames {
    type Response = std::vec::IntoIter<SocketAddr>;
    type Error = !;
    type Future = Ready<Result<Self::Response, !>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), !>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, host: Name) -> Self::Future {
        let addresses = self
            .0
            .lock()
            .get(host.as_str())
            .map(|name| name.order.addresses());
        ready(Ok(addresses.unwrap_or_default().into_iter()))
    }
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
    names: CheckedNames,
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
        let names = CheckedNames::default();
        let mut tcp = HttpConnector::new_with_resolver(names.clone());
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(Some(CONNECT_TIMEOUT));
        let connector = HttpsConnectorBuilder::new().with_tls_config(tls).https_or_http();
        let connector = connector.enable_http1().wrap_connector(tcp);
        Ok(SiteClient {
            client: new_pool(&connector),
            names,
            connector,
            authorization: token.map(bearer).transpose()?,
        })
    }

    /// Closes the kept connections. The next requests look their names up again.
    pub fn disconnect(&mut self) {
        self.client = new_pool(&self.connector);
        for name in self.names.0.lock().values_mut() {
            name.is_fresh = false;
        }
    }

    /// Lets the next connection to the host of `url` begin with another of its addresses.
    pub fn rotate_addresses(&self, url: &str) {
        let url = url.parse::<Uri>().unwrap_or_default();
        if let Some(name) = self.names.0.lock().get_mut(url.host().unwrap_or_default()) {
            name.order.rotate();
        }
    }

    /// Posts JSON to a URL that begins with a result of [`normalize_url`]. Each of `flags` is a header with the value `true`.
    ///
    /// # Errors
    /// The reason why there is no whole response within the limits.
    #[inline(never)]
    pub fn send<'a>(
        &'a self,
        url: String,
        flags: &'a [&'a str],
        json: String,
        limits: ResponseLimits,
    ) -> BoxFuture<'a, Result<Response<Vec<u8>>, SiteError>> {
        self.send_with(
            url,
            flags.iter().map(|flag| (*flag, "true")).collect(),
            json,
            limits,
        )
    }

    /// [`SiteClient::send`] with the names and values of any headers.
    ///
    /// # Errors
    /// The reason why there is no whole response within the limits.
    #[inline(never)]
    pub fn send_with<'a>(
        &'a self,
        url: String,
        headers: Vec<(&'a str, &'a str)>,
        json: String,
        limits: ResponseLimits,
    ) -> BoxFuture<'a, Result<Response<Vec<u8>>, SiteError>> {
        Box::pin(async move {
            let request = Request::post(url)
                .header(CONTENT_TYPE, "application/json")
                .header(ACCEPT_ENCODING, "gzip")
                .header(USER_AGENT, "Rollcall");
            let request = headers
                .into_iter()
                .fold(request, |request, (name, value)| request.header(name, value));
            let mut request = request.body(json).map_err(|_| SiteError::NoUrl)?;
            request
                .headers_mut()
                .extend(self.authorization.clone().map(|value| (AUTHORIZATION, value)));
            self.names
                .look_up(request.uri().host().ok_or(SiteError::NoUrl)?)
                .await?;
            let response = timeout(limits.time, self.exchange(request, limits.n_bytes)).await;
            response.unwrap_or(Err(SiteError::Slow(limits.time)))
        })
    }

    async fn exchange(
        &self,
        request: Request<String>,
        max_bytes: usize,
    ) -> Result<Response<Vec<u8>>, SiteError> {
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
        let encoding = head.headers.get(CONTENT_ENCODING);
        if encoding.is_some_and(|name| name.as_bytes().eq_ignore_ascii_case(b"gzip")) {
            body = unpack(&body, max_bytes)?;
        }
        Ok(Response::from_parts(head, body))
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

fn unpack(packed: &[u8], max_bytes: usize) -> Result<Vec<u8>, SiteError> {
    let mut body = Vec::new();
    let mut decoder = MultiGzDecoder::new(packed).take((max_bytes as u64).saturating_add(1));
    match decoder.read_to_end(&mut body) {
        Ok(n_bytes) if n_bytes > max_bytes => Err(SiteError::TooLarge(max_bytes)),
        Ok(_) => Ok(body),
        Err(error) => Err(SiteError::Transport(format!(
            "the response is no valid gzip ({error})"
        ))),
    }
}

fn failure(error: &(dyn Error + 'static)) -> SiteError {
    let text = root_cause(error).to_string();
    // Another CA with the same name gives a bad signature.
    match UNTRUSTED.iter().any(|name| text.contains(name)) || text.contains("BadSignature") {
        true => SiteError::Untrusted,
        false => SiteError::Transport(text.chars().take(300).collect()),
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
    fn gzip_must_be_whole_and_within_the_limit() {
        let mut packed = Vec::new();
        flate2::read::GzEncoder::new(&[7; 5000][..], flate2::Compression::fast())
            .read_to_end(&mut packed)
            .unwrap();
        assert_eq!(unpack(&packed, 5000).unwrap(), [7; 5000]);
        std::assert_matches!(unpack(&packed, 4999), Err(SiteError::TooLarge(_)));
        packed.pop();
        std::assert_matches!(unpack(&packed, 5000), Err(SiteError::Transport(_)));
    }

    #[test]
    fn a_name_keeps_only_its_allowed_addresses() {
        let private = "10.0.0.1:0".parse().unwrap();
        let link_local = "[fe80::1]:0".parse().unwrap();
        assert_eq!(allowed(vec![link_local, private]).unwrap(), [private]);
        std::assert_matches!(allowed(vec![link_local]), Err(SiteError::NotAllowed(_)));
    }
}
