//! One TCP connection of a client: its id, and whether its gRPC connection is set up.
//!
//! The first message of the stream sets up the gRPC connection. Unary requests on the same TCP connection belong to
//! it. When the TCP connection ends, all registrations and subscriptions of its client end.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use http::HeaderMap;
use parking_lot::Mutex;
use rollcall_core::Millis;
use rollcall_node::request::{ConnectionId, ConnectionInfo};
use rollcall_wire::generation::Generation;
use smol_str::{SmolStr, format_smolstr};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::caller_address::{CallerAddress, TrustedProxies};
use crate::tls::CertifiedUser;
use crate::tls::handshake::Protection;

/// Longest time that a unary request waits for the first message of the stream on its connection.
///
/// Clients send the set-up and the first request without a pause, and different tasks handle the two.
const SETUP_TIMEOUT: Duration = Duration::from_millis(500);

/// One TCP connection. The stream and all requests on it share this.
#[derive(Debug)]
pub struct Transport {
    text_id: SmolStr,
    remote: SocketAddr,
    /// The proxies of the port, if `remote` stands for one of them.
    proxies: Option<Arc<TrustedProxies>>,
    local: SocketAddr,
    local_ip: SmolStr,
    protection: Protection,
    labels: OnceLock<Box<str>>,
    client: OnceLock<Box<ClientNames>>,
    stage: Mutex<Stage>,
    has_calls: AtomicBool,
    changed: Notify,
    close: CancellationToken,
}

/// What a gRPC client has said about itself in its set-up.
#[derive(Debug)]
pub struct ClientNames {
    /// Its IP address.
    pub ip: SmolStr,
    /// Its application; empty for none.
    pub application: SmolStr,
    /// Name and version of its SDK.
    pub version: SmolStr,
}

/// A connection that is set up.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Established {
    /// Id of the connection at the node.
    pub id: ConnectionId,
    /// Field names for its client.
    pub generation: Generation,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Stage {
    /// No stream is open, or its first message did not set the connection up.
    Fresh,
    /// A stream is open, and its first message is on its way.
    Opening,
    /// The connection is set up.
    Established(Established),
    /// The TCP connection has ended, or the node has closed the connection.
    Ended,
}

impl Transport {
    /// A connection that was accepted at the wall time `accepted`.
    pub fn new(remote: SocketAddr, local: SocketAddr, accepted: Millis) -> Self {
        let ip = remote.ip().to_canonical();
        Transport {
            text_id: format_smolstr!("{}_{}_{}", accepted.0, ip, remote.port()),
            remote: SocketAddr::new(ip, remote.port()),
            proxies: None,
            local,
            local_ip: format_smolstr!("{}", local.ip().to_canonical()),
            protection: Protection::ClearText,
            labels: OnceLock::new(),
            client: OnceLock::new(),
            stage: Mutex::new(Stage::Fresh),
            has_calls: AtomicBool::new(false),
            changed: Notify::new(),
            close: CancellationToken::new(),
        }
    }

    /// The id that clients see: `<epoch ms>_<remote ip>_<remote port>`.
    pub fn text_id(&self) -> &SmolStr {
        &self.text_id
    }

    /// The same connection, from one of these proxies.
    pub(crate) fn through(self, proxies: Option<Arc<TrustedProxies>>) -> Self {
        Transport { proxies, ..self }
    }

    /// True when the other end is a trusted proxy.
    pub(crate) fn is_from_proxy(&self) -> bool {
        self.proxies.is_some()
    }

    /// The address of the caller of an HTTP request with these headers. gRPC calls give none, because they all belong to the
    /// one client of their connection.
    #[inline]
    pub fn caller(&self, headers: Option<&HeaderMap>) -> CallerAddress {
        CallerAddress::decide(self.remote.ip(), self.proxies.as_deref(), headers)
    }

    /// The other end, by the PROXY header or else the socket. [`Transport::caller`] says who is calling.
    pub fn remote(&self) -> SocketAddr {
        self.remote
    }

    /// Keeps the labels of the first set-up, a JSON object.
    pub fn set_labels(&self, labels: Box<str>) {
        self.labels.get_or_init(|| labels);
    }

    /// Keeps the names of the first set-up, so that a request finds them without a lock.
    pub fn set_client(&self, info: &ConnectionInfo) {
        let _ = self.client.set(Box::new(ClientNames {
            ip: info.client_ip.clone(),
            application: if matches!(info.app.as_str(), "-" | "unknown") {
                SmolStr::default()
            } else {
                info.app.clone()
            },
            version: info.client_version.clone(),
        }));
    }

    /// The names of the set-up, if there was one.
    #[inline]
    pub fn client(&self) -> Option<&ClientNames> {
        self.client.get().map(Box::as_ref)
    }

    /// The labels of the set-up, as a JSON object.
    pub fn labels(&self) -> &str {
        self.labels.get().map_or("{}", |labels| labels)
    }

    /// The same connection with this protection.
    pub fn protected_by(self, protection: Protection) -> Self {
        Transport { protection, ..self }
    }

    /// True when the connection has TLS.
    pub fn has_tls(&self) -> bool {
        self.protection != Protection::ClearText
    }

    /// The user that the verified certificate of the client names.
    pub fn certified_user(&self) -> Option<&CertifiedUser> {
        match &self.protection {
            Protection::Tls(user) => user.as_ref(),
            Protection::ClearText => None,
        }
    }

    /// Address of this node.
    pub fn local(&self) -> SocketAddr {
        self.local
    }

    /// IP address of this node, as each message on the stream names it.
    pub fn local_ip(&self) -> &SmolStr {
        &self.local_ip
    }

    /// Notes a unary gRPC call, whether or not it is served.
    #[inline]
    pub fn note_call(&self) {
        self.has_calls.store(true, Ordering::Relaxed);
    }

    /// True after the first unary gRPC call.
    pub fn has_calls(&self) -> bool {
        self.has_calls.load(Ordering::Relaxed)
    }

    /// Notes that a stream opens. Call this before the next request is handled.
    pub fn stream_opens(&self) {
        let mut stage = self.stage.lock();
        if *stage == Stage::Fresh {
            *stage = Stage::Opening;
        }
    }

    /// Notes that the first message did not set the connection up, or that the stream ended without one.
    pub fn stream_without_setup(&self) {
        {
            let mut stage = self.stage.lock();
            if *stage == Stage::Opening {
                *stage = Stage::Fresh;
            }
        }
        self.changed.notify_waiters();
    }

    /// Notes that the connection is set up. Returns false when the TCP connection has ended meanwhile. Then the caller
    /// must close the connection at the node.
    #[must_use]
    pub fn establish(&self, established: Established) -> bool {
        let is_alive = {
            let mut stage = self.stage.lock();
            let is_alive = *stage != Stage::Ended;
            if is_alive {
                *stage = Stage::Established(established);
            }
            is_alive
        };
        self.changed.notify_waiters();
        is_alive
    }

    /// The connection, if it is set up now.
    pub fn established(&self) -> Option<Established> {
        match *self.stage.lock() {
            Stage::Established(established) => Some(established),
            _ => None,
        }
    }

    /// The connection, if it is set up. Waits a short time while the first message of an open stream is on its way.
    ///
    /// # Cancellation
    /// Nothing is lost.
    pub async fn wait_established(&self) -> Option<Established> {
        let changed = self.changed.notified();
        tokio::pin!(changed);
        let stage = *self.stage.lock();
        match stage {
            Stage::Established(established) => return Some(established),
            Stage::Fresh | Stage::Ended => return None,
            Stage::Opening => {}
        }
        // Begin to listen before the second check, so that no change in between is lost.
        changed.as_mut().enable();
        if let Some(established) = self.established() {
            return Some(established);
        }
        let _ = tokio::time::timeout(SETUP_TIMEOUT, changed).await;
        self.established()
    }

    /// Notes that the TCP connection has ended. Returns its gRPC connection, at the first call only.
    pub fn end(&self) -> Option<ConnectionId> {
        let before = {
            let mut stage = self.stage.lock();
            std::mem::replace(&mut *stage, Stage::Ended)
        };
        self.changed.notify_waiters();
        match before {
            Stage::Established(established) => Some(established.id),
            _ => None,
        }
    }

    /// Closes the TCP connection. From now on, requests on it are refused. The caller must tell the node, unless the
    /// node has asked to close the connection.
    pub fn close(&self) {
        let _ = self.end();
        self.close.cancel();
    }

    /// True after [`Transport::close`].
    pub(crate) fn is_closing(&self) -> bool {
        self.close.is_cancelled()
    }

    /// Completes when [`Transport::close`] is called.
    pub async fn closing(&self) {
        self.close.cancelled().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn transport() -> Arc<Transport> {
        let remote = SocketAddr::from(([127, 0, 0, 1], 4000));
        Arc::new(Transport::new(remote, remote, Millis(17)))
    }

    fn established() -> Established {
        Established {
            id: ConnectionId(7),
            generation: Generation::Two,
        }
    }

    #[test]
    fn the_text_id_names_time_address_and_port() {
        assert_eq!(transport().text_id(), "17_127.0.0.1_4000");
    }

    #[test]
    fn only_the_third_java_generation_reads_new_names() {
        assert_eq!(
            Generation::of_client("Nacos-Java-Client:v3.0.3"),
            Generation::Three
        );
        assert_eq!(Generation::of_client("Nacos-Java-Client:v2.5.1"), Generation::Two);
        assert_eq!(
            Generation::of_client("Nacos-Python-Client:v3.0.0"),
            Generation::Two
        );
        assert_eq!(Generation::of_client(""), Generation::Two);
    }

    #[tokio::test]
    async fn a_call_waits_for_the_setup_of_an_open_stream() {
        let transport = transport();
        transport.stream_opens();
        let waiting = tokio::spawn({
            let transport = transport.clone();
            async move { transport.wait_established().await }
        });
        tokio::task::yield_now().await;
        assert!(transport.establish(established()));
        assert_eq!(waiting.await.ok().flatten(), Some(established()));
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_without_a_stream_does_not_wait() {
        let started = tokio::time::Instant::now();
        assert_eq!(transport().wait_established().await, None);
        assert!(started.elapsed() < SETUP_TIMEOUT);
    }

    #[tokio::test]
    async fn a_closed_transport_is_a_strangers() {
        let transport = transport();
        assert!(transport.establish(established()));
        transport.close();
        assert_eq!(transport.wait_established().await, None);
        assert_eq!(transport.end(), None);
    }

    #[test]
    fn an_ended_transport_cannot_be_set_up() {
        let transport = transport();
        assert_eq!(transport.end(), None);
        assert!(!transport.establish(established()));
    }
}
