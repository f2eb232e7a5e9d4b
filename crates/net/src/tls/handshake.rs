//! The first bytes of an accepted connection: tells TLS from clear text, and limits the time of a handshake.
//!
//! `listen` calls this in the task of the connection, which has a socket of its address and a place for newcomers. So
//! these limits also bound the number of handshakes.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use rollcall_core::Count;
use rollcall_platform::clock::Clock;
use tokio::time::timeout;
use tracing::{debug, warn};

use super::certificate::CertifiedUser;
use crate::bad_request;
use crate::log_pause::LogPause;
use crate::sockets::{Dialed, Dialing};

/// Longest time of a handshake, from its first byte.
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// First byte of each TLS connection. No HTTP request begins with this byte.
pub(super) const HANDSHAKE: u8 = 0x16;

/// How a connection is protected.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Protection {
    /// Not at all.
    ClearText,
    /// By TLS, with the user that the certificate of the caller names.
    Tls(Option<CertifiedUser>),
}

/// The accepting end of TLS.
pub(super) trait Acceptor: Send + Sync {
    /// Does the handshake. Returns the decrypted stream, and the user that the caller has proven to be.
    fn accept(&self, stream: Dialed) -> Dialing<'_, (Dialed, Option<CertifiedUser>)>;
}

/// Counts and logs how connections begin.
pub(super) struct Handshakes {
    pub(super) done: Count,
    pub(super) failed: Count,
    pub(super) clear_text: Count,
    clear_text_open: AtomicU32,
    clock: Clock,
    pause: LogPause,
}

impl Handshakes {
    pub(super) fn new(clock: Clock) -> Self {
        Handshakes {
            done: Count::default(),
            failed: Count::default(),
            clear_text: Count::default(),
            clear_text_open: AtomicU32::new(0),
            clock,
            pause: LogPause::default(),
        }
    }

    pub(super) fn n_clear_text_open(&self) -> u32 {
        self.clear_text_open.load(Ordering::Relaxed)
    }

    fn log(&self, remote: SocketAddr, reason: &str) {
        match self.pause.is_over(self.clock.now().mono) {
            true => warn!(%remote, reason, "TLS handshake failed"),
            false => debug!(%remote, reason, "TLS handshake failed"),
        }
    }
}

/// Counts a connection without TLS as open until it is dropped.
pub(crate) struct ClearTextGuard(Arc<Handshakes>);

impl Drop for ClearTextGuard {
    fn drop(&mut self) {
        self.0.clear_text_open.fetch_sub(1, Ordering::Relaxed);
    }
}

/// TLS of one port. Clones are cheap.
#[derive(Clone)]
pub struct PortTls {
    acceptor: Arc<dyn Acceptor>,
    takes_clear_text: bool,
    handshakes: Arc<Handshakes>,
}

impl PortTls {
    pub(super) fn new(
        acceptor: Arc<dyn Acceptor>,
        takes_clear_text: bool,
        handshakes: Arc<Handshakes>,
    ) -> Self {
        PortTls {
            acceptor,
            takes_clear_text,
            handshakes,
        }
    }

    /// Counts an open connection, unless it has TLS.
    pub(crate) fn count_clear_text(&self, protection: &Protection) -> Option<ClearTextGuard> {
        (*protection == Protection::ClearText).then(|| {
            self.handshakes.clear_text_open.fetch_add(1, Ordering::Relaxed);
            ClearTextGuard(self.handshakes.clone())
        })
    }

    /// Returns the stream for requests, or `None` when the connection must end. `first` is the first byte of `stream`.
    pub async fn open(&self, first: u8, stream: Dialed, remote: SocketAddr) -> Option<(Dialed, Protection)> {
        if first != HANDSHAKE {
            self.handshakes.clear_text.add();
            if self.takes_clear_text {
                return Some((stream, Protection::ClearText));
            }
            self.handshakes.log(remote, "the caller sends clear text");
            let _ = timeout(
                HANDSHAKE_TIMEOUT,
                bad_request::refuse(stream, "this port takes only TLS: use https"),
            )
            .await;
            return None;
        }
        let accepted = timeout(HANDSHAKE_TIMEOUT, self.acceptor.accept(stream)).await;
        match accepted.unwrap_or_else(|late| Err(late.into())) {
            Ok((stream, user)) => {
                self.handshakes.done.add();
                Some((stream, Protection::Tls(user)))
            }
            Err(error) => {
                self.handshakes.failed.add();
                self.handshakes.log(remote, &error.to_string());
                None
            }
        }
    }
}
