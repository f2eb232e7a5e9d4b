//! A receiver of webhooks on loopback that notes all requests, and responds as a test tells it. It can be a proxy, too.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::{Context, Result, bail, ensure};
use cluster_tests::authority::Identity;
use cluster_tests::eventually;
use parking_lot::Mutex;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_rustls::TlsAcceptor;

use super::PATIENCE;

/// What a receiver does with a request.
#[derive(Clone, Debug)]
pub(crate) enum Response {
    /// Sends this status, these lines of headers and this body.
    With(u16, String, String),
    /// Sends the first response if the body has one of these texts, and otherwise the second.
    If(&'static [&'static str], Box<[Response; 2]>),
    /// Never responds.
    Silence,
    /// Sends the status 500 and a body without an end.
    Flood,
    /// Connects the caller to this address, whatever it asks for.
    Tunnel(SocketAddr),
}

impl Response {
    pub(crate) fn status(status: u16) -> Self {
        Response::With(status, String::new(), String::new())
    }

    pub(crate) fn body(body: &str) -> Self {
        Response::With(200, String::new(), body.into())
    }
}

/// A request.
#[derive(Clone, Debug)]
pub(crate) struct Received {
    pub(crate) time: Instant,
    /// Method and target.
    pub(crate) line: String,
    pub(crate) headers: BTreeMap<String, String>,
    pub(crate) body: String,
    /// True when its response had a status of 2xx.
    pub(crate) is_taken: bool,
}

impl Received {
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_default()
    }

    pub(crate) fn id(&self) -> &str {
        self.headers.get("webhook-id").map_or("", String::as_str)
    }

    /// Such as `service.empty orders`.
    pub(crate) fn summary(&self) -> String {
        let event = self.json();
        let parts = [&event["type"], &event["data"]["name"], &event["data"]["address"]];
        parts
            .iter()
            .filter_map(|part| part.as_str())
            .collect::<Vec<_>>()
            .join(" ")
    }
}

type Shared = Arc<Mutex<(Response, Vec<Received>)>>;

pub(crate) struct Receiver {
    pub(crate) address: SocketAddr,
    shared: Shared,
    _accepting: JoinSet<()>,
}

impl Receiver {
    pub(crate) async fn start(response: Response) -> Result<Self> {
        Self::start_on("127.0.0.1", response, None).await
    }

    /// A receiver at this loopback address. With an identity, it speaks TLS.
    pub(crate) async fn start_on(ip: &str, response: Response, identity: Option<Identity>) -> Result<Self> {
        let (listener, tls) = (
            TcpListener::bind((ip, 0)).await?,
            identity.map(acceptor).transpose()?,
        );
        let (address, shared) = (
            listener.local_addr()?,
            Arc::new(Mutex::new((response, Vec::new()))),
        );
        let (mut accepting, state) = (JoinSet::new(), shared.clone());
        accepting.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((stream, _)) = listener.accept().await {
                let (tls, state) = (tls.clone(), state.clone());
                connections.spawn(async move {
                    match tls {
                        Some(tls) => serve(tls.accept(stream).await?, state).await,
                        None => serve(stream, state).await,
                    }
                });
            }
        });
        Ok(Receiver {
            address,
            shared,
            _accepting: accepting,
        })
    }

    pub(crate) fn url(&self) -> String {
        format!("http://{}/hook", self.address)
    }

    pub(crate) fn respond(&self, response: Response) {
        self.shared.lock().0 = response;
    }

    pub(crate) fn requests(&self) -> Vec<Received> {
        self.shared.lock().1.clone()
    }

    pub(crate) fn n_requests(&self) -> usize {
        self.shared.lock().1.len()
    }

    /// Waits for so many requests, and returns all.
    pub(crate) async fn at_least(&self, n_requests: usize) -> Vec<Received> {
        eventually(&format!("{n_requests} requests"), PATIENCE, || async {
            let requests = self.requests();
            ensure!(requests.len() >= n_requests, "{requests:?}");
            Ok(requests)
        })
        .await
    }

    /// Waits until it has taken an event with this [`Received::summary`], and returns its JSON.
    pub(crate) async fn takes(&self, summary: &str) -> Value {
        eventually(summary, PATIENCE, || async {
            let requests = self.requests();
            let found = requests
                .iter()
                .find(|request| request.is_taken && request.summary() == summary);
            let summaries = || Vec::from_iter(requests.iter().map(Received::summary));
            found
                .map(Received::json)
                .with_context(|| format!("{:?}", summaries()))
        })
        .await
    }
}

fn acceptor(identity: Identity) -> Result<TlsAcceptor> {
    let chain = vec![CertificateDer::from_pem_file(identity.certificate)?];
    #[expect(
        deprecated,
        reason = "ring has no post-quantum key exchange, but builds for all our targets"
    )]
    let config = rustls::ServerConfig::builder_with_provider(rustls::crypto::ring::default_provider().into())
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_single_cert(chain, PrivateKeyDer::from_pem_file(identity.key)?)?;
    Ok(Arc::new(config).into())
}

async fn serve(stream: impl AsyncRead + AsyncWrite + Unpin, shared: Shared) -> Result<()> {
    let (mut stream, mut head) = (BufReader::new(stream), String::new());
    while !head.ends_with("\r\n\r\n") {
        ensure!(stream.read_line(&mut head).await? > 0, "closed");
    }
    let pairs = head.lines().filter_map(|line| line.split_once(": "));
    let headers: BTreeMap<_, _> = pairs
        .map(|(name, value)| (name.to_lowercase(), value.to_owned()))
        .collect();
    let mut body = vec![
        0;
        headers
            .get("content-length")
            .map_or(Ok(0), |length| length.parse())?
    ];
    stream.read_exact(&mut body).await?;
    let response = {
        let (response, requests) = &mut *shared.lock();
        let body = String::from_utf8(body)?;
        let response = match &*response {
            Response::If(texts, both) => &both[usize::from(!texts.iter().any(|text| body.contains(text)))],
            other => other,
        };
        requests.push(Received {
            time: Instant::now(),
            line: head.split(" HTTP/").next().unwrap_or_default().into(),
            headers,
            body,
            is_taken: matches!(response, Response::With(200..300, ..)),
        });
        response.clone()
    };
    match response {
        Response::With(status, headers, body) => {
            let text = format!(
                "HTTP/1.1 {status} X\r\n{headers}Content-Length: {}\r\n\r\n{body}",
                body.len()
            );
            stream.write_all(text.as_bytes()).await?;
        }
        Response::If(..) => bail!("a condition within a condition"),
        Response::Silence => drop(stream.read_u8().await),
        Response::Flood => {
            stream.write_all(b"HTTP/1.1 500 X\r\n\r\n").await?;
            let bytes = vec![b'x'; 1 << 16];
            while stream.write_all(&bytes).await.is_ok() {}
        }
        Response::Tunnel(address) => {
            stream.write_all(b"HTTP/1.1 200 X\r\n\r\n").await?;
            tokio::io::copy_bidirectional(&mut stream, &mut TcpStream::connect(address).await?).await?;
        }
    }
    Ok(stream.shutdown().await?)
}
