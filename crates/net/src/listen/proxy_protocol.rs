//! Reads the header of the PROXY protocol, versions 1 and 2, with which a load balancer begins a connection. It comes before TLS.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use proxy_header::{Error, ParseConfig, ProxyHeader};
use rollcall_core::{Count, Millis};
use rollcall_platform::clock::Clock;
use rollcall_platform::metrics::Sources;
use tokio::io::AsyncReadExt;
use tokio::time::timeout;
use tracing::{debug, warn};

use super::first_byte;
use crate::bad_request;
use crate::caller_address::TrustedProxies;
use crate::log_pause::LogPause;
use crate::proxy_faults::ProxyFaults;
use crate::sockets::{Accepted, Dialed};

/// Longest time for a header, from its first byte. Some load balancers send it only with the first data of the client.
const HEADER_TIMEOUT: Duration = Duration::from_secs(5);
/// Largest header, in bytes. The extensions of version 2 are skipped.
const MAX_BYTES: usize = 4096;
/// Room for a usual header, in bytes.
const USUAL_BYTES: usize = 128;
/// The signature of version 2 and the command `LOCAL`. The address family follows.
const V2_LOCAL: &[u8] = b"\r\n\r\n\0\r\nQUIT\n\x20";

/// Why a connection is refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
enum HeaderError {
    #[error(
        "this address is in trusted_proxies, so it must begin with a valid PROXY header at this port (proxy_protocol)"
    )]
    Missing,
    #[error("this address sends a PROXY header, but is not in trusted_proxies")]
    Untrusted,
    #[error("this address sends a PROXY header that the port does not expect (proxy_protocol)")]
    Unexpected,
    #[error("the PROXY header has more than {MAX_BYTES} bytes")]
    TooLong,
    #[error("the PROXY header is not complete within {HEADER_TIMEOUT:?}")]
    Incomplete,
}

/// How a connection begins.
struct Opening {
    /// The client that a header names. The health checks of a load balancer name none.
    client: Option<SocketAddr>,
    /// What was read, and is no part of a header.
    rest: Vec<u8>,
}

/// Returns the stream after the header, and the client that it names. `None` when the connection must end.
pub(super) async fn open(
    mut accepted: Accepted<Dialed>,
    proxies: &TrustedProxies,
    refused: &RefusedHeaders,
    clock: &Clock,
) -> Option<(Dialed, Option<SocketAddr>)> {
    // Health checks connect and leave. That is no failure.
    let first = accepted.stream.read_u8().await.ok()?;
    match read(first, &mut accepted, proxies).await {
        Ok(Opening { client, rest }) => Some((first_byte::rewind(rest, accepted.stream), client)),
        Err(reason) => {
            refused.note(&accepted, proxies, reason, clock.now().mono);
            let _ = timeout(
                HEADER_TIMEOUT,
                bad_request::refuse(accepted.stream, &reason.to_string()),
            )
            .await;
            None
        }
    }
}

/// Reads the header of a connection, if it has one. Its `first` byte has been read.
async fn read(
    first: u8,
    accepted: &mut Accepted<Dialed>,
    proxies: &TrustedProxies,
) -> Result<Opening, HeaderError> {
    let remote = accepted.remote.ip().to_canonical();
    let is_proxy = proxies.has(remote);
    // `rollcall health` and other commands send no header, and a network of proxies may include the node.
    let is_own = remote == accepted.local.ip().to_canonical() || remote == Ipv4Addr::LOCALHOST;
    let mut bytes = Vec::with_capacity(USUAL_BYTES);
    bytes.push(first);
    let reading = async move {
        loop {
            // The specification has the family of `LOCAL` ignored, but the parser would demand its addresses.
            if bytes.starts_with(V2_LOCAL)
                && let Some(family) = bytes.get_mut(V2_LOCAL.len())
            {
                *family = 0;
            }
            match ProxyHeader::parse(&bytes, ParseConfig::default()) {
                Ok(_) if !is_proxy => return Err(HeaderError::Untrusted),
                Ok((header, length)) => {
                    return Ok(Opening {
                        client: header.proxied_address().map(|both| both.source),
                        rest: bytes.get(length..).unwrap_or_default().to_vec(),
                    });
                }
                Err(Error::BufferTooShort) if bytes.len() >= MAX_BYTES => return Err(HeaderError::TooLong),
                Err(Error::BufferTooShort) => {}
                Err(_) if is_proxy && !is_own => return Err(HeaderError::Missing),
                Err(_) => {
                    return Ok(Opening {
                        client: None,
                        rest: bytes,
                    });
                }
            }
            let mut limited = (&mut accepted.stream).take((MAX_BYTES - bytes.len()) as u64);
            if let Ok(0) | Err(_) = limited.read_buf(&mut bytes).await {
                return Err(HeaderError::Incomplete);
            }
        }
    };
    timeout(HEADER_TIMEOUT, reading)
        .await
        .unwrap_or(Err(HeaderError::Incomplete))
}

/// Counts and logs the refused connections.
#[derive(Debug, Default)]
pub struct RefusedHeaders {
    count: Count,
    pause: LogPause,
    faults: Arc<ProxyFaults>,
}

impl RefusedHeaders {
    /// Also reports them to `faults`.
    pub fn new(faults: Arc<ProxyFaults>) -> Self {
        RefusedHeaders {
            faults,
            ..Self::default()
        }
    }

    /// Notes a header at the `start` of what must be HTTP or TLS. Both will refuse it, without knowing what it is.
    pub(super) fn note_unexpected(
        &self,
        start: first_byte::Prefix,
        accepted: &Accepted<Dialed>,
        proxies: &TrustedProxies,
        clock: &Clock,
    ) {
        if start == *b"PROXY " || V2_LOCAL.starts_with(&start) {
            self.note(accepted, proxies, HeaderError::Unexpected, clock.now().mono);
        }
    }

    fn note(&self, accepted: &Accepted<Dialed>, proxies: &TrustedProxies, reason: HeaderError, now: Millis) {
        let Accepted { remote, local, .. } = accepted;
        self.count.add();
        let from = remote.ip().to_canonical();
        let is_trusted = proxies.has(from);
        // The few bytes of a port scanner say nothing about a proxy.
        if is_trusted || matches!(reason, HeaderError::Untrusted | HeaderError::Unexpected) {
            self.faults
                .headers
                .note(from, is_trusted, reason.to_string(), now);
        }
        match self.pause.is_over(now) {
            true => warn!(%remote, port = local.port(), %reason, "connection refused"),
            false => debug!(%remote, port = local.port(), %reason, "connection refused"),
        }
    }

    /// Adds their number to the metrics of the process.
    pub fn add_metrics(self: Arc<Self>, sources: &Sources) {
        sources.add(move |_, out| {
            out.counter(
                "rollcall_proxy_protocol_refused",
                "Connections refused because their PROXY header was missing, malformed, slow or not from a trusted proxy",
                &self.count,
            );
        });
    }
}

#[cfg(test)]
mod tests {
    use rollcall_platform::ip_network::Network;
    use tokio::io::AsyncWriteExt;

    use super::*;

    const V1: &[u8] = b"PROXY TCP4 192.0.2.1 10.0.0.5 80 8848\r\n";
    const V2: &[u8] =
        b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x10\xc0\0\x02\x01\x0a\0\0\x05\0\x50\x22\x90\xea\0\x01x";

    /// Sends one byte at a time from a proxy, and stays connected.
    async fn client_in(sent: &[u8]) -> Result<Option<SocketAddr>, HeaderError> {
        let (mut proxy, stream) = tokio::io::duplex(1);
        let mut accepted = Accepted::<Dialed> {
            stream: Box::new(stream),
            remote: ([10, 0, 0, 5], 1).into(),
            local: ([10, 0, 0, 1], 1).into(),
        };
        let proxies = TrustedProxies {
            networks: vec![Network::read("10.0.0.5").unwrap()],
            ..TrustedProxies::default()
        };
        let (opening, _) = tokio::join!(
            read(sent[0], &mut accepted, &proxies),
            proxy.write_all(&sent[1..])
        );
        Ok(opening?.client)
    }

    #[tokio::test(start_paused = true)]
    async fn the_family_of_a_local_header_is_ignored() {
        for rest in [
            &b"\0\0\0"[..],
            b"\x11\0\0",
            b"\x21\0\x02ab",
            &V2[V2_LOCAL.len()..],
        ] {
            assert_eq!(client_in(&[V2_LOCAL, rest].concat()).await, Ok(None));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_header_may_come_in_parts_but_must_end_in_time() {
        for header in [V1, V2] {
            assert_eq!(client_in(header).await, Ok(Some(([192, 0, 2, 1], 80).into())));
            for end in 1..header.len() {
                assert_eq!(client_in(&header[..end]).await, Err(HeaderError::Incomplete));
            }
        }
    }
}
