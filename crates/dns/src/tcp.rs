//! Serves queries over TCP (RFC 7766): any number on a connection, answered in their order.

use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use rollcall_core::Limit;
use rollcall_net::listen::newcomers::{Place, Places};
use rollcall_net::sockets::{Accepted, Listener};
use rollcall_os::sockets::n_open_files;
use rollcall_platform::clock::Clock;
use socket2::SockRef;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::warn;

use crate::metrics::{Dropped, Transport};
use crate::query::MAX_QUERY;
use crate::responder::{Responder, Scratch};

/// Longest time until the next query is complete, and longest time for the client to take a response.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);
/// Pause after a failed accept. The usual cause is that there are no free file descriptors.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(50);
/// Memory in the kernel for the responses that a client has not taken, in bytes.
const SEND_BUFFER: usize = 64 << 10;

/// What all connections share.
#[derive(Clone)]
pub(crate) struct TcpServer {
    pub(crate) responder: Arc<Responder>,
    pub(crate) clock: Clock,
    pub(crate) stop: CancellationToken,
}

impl TcpServer {
    /// Accepts connections until `stop`. A response that has begun is still sent after that.
    pub(crate) async fn serve(self, listener: TcpListener, tasks: TaskTracker) {
        let limit = self.responder.node().limits().max(Limit::DnsConnections);
        let places = Places::new(limit.min(n_open_files() / 8), Arc::default());
        while let Some(accepted) = self.stop.run_until_cancelled(Listener::accept(&listener)).await {
            match accepted {
                Ok(Accepted { stream, remote, .. }) if self.responder.admits(remote.ip()) => {
                    tasks.spawn(
                        self.clone()
                            .connection(stream, remote.ip(), places.place(remote.ip())),
                    );
                }
                Ok(_) => {}
                Err(error) => {
                    warn!(%error, "cannot accept a connection for DNS");
                    tokio::time::sleep(ACCEPT_BACKOFF).await;
                }
            }
        }
    }

    async fn connection(self, mut stream: TcpStream, source: IpAddr, place: Place) {
        let _ = SockRef::from(&stream).set_send_buffer_size(SEND_BUFFER); // Without it, the system sets the bound.
        let (_open, lost) = (OpenConnection::count(&self.responder), place.lost());
        tokio::select! {
            _ = self.exchange(&mut stream, source) => {}
            () = lost.notified() => {
                self.responder.node().limits().refuse(Limit::DnsConnections);
            }
        }
    }

    /// Answers queries until the connection must end. Nobody needs the reason.
    async fn exchange(&self, stream: &mut TcpStream, source: IpAddr) -> Option<()> {
        loop {
            let reading = timeout(IDLE_TIMEOUT, self.read_query(stream));
            let query = self.stop.run_until_cancelled(reading).await?.ok()?.ok()??;
            let framed = self.framed_response(&query, source)?;
            timeout(IDLE_TIMEOUT, stream.write_all(&framed))
                .await
                .ok()?
                .ok()?;
            // The largest response takes about a millisecond, so queries that come together must not run in a row.
            tokio::task::yield_now().await;
        }
    }

    /// Returns `None` for a query that is too long.
    async fn read_query(&self, stream: &mut TcpStream) -> io::Result<Option<Vec<u8>>> {
        let n_bytes = usize::from(stream.read_u16().await?);
        if n_bytes > MAX_QUERY {
            self.responder.metrics.note_dropped(Dropped::Malformed);
            return Ok(None);
        }
        let mut query = vec![0; n_bytes];
        stream.read_exact(&mut query).await?;
        Ok(Some(query))
    }

    /// The response with its length before it. The scratch memory ends here, so an idle connection holds none.
    fn framed_response(&self, query: &[u8], source: IpAddr) -> Option<Vec<u8>> {
        let (mut scratch, now) = (Scratch::default(), self.clock.now());
        let response = self
            .responder
            .respond(query, (source, Transport::Tcp), now, &mut scratch)?;
        Some([&u16::try_from(response.len()).ok()?.to_be_bytes(), response].concat())
    }
}

/// Counts a connection until it is dropped.
struct OpenConnection<'a>(&'a Responder);

impl<'a> OpenConnection<'a> {
    fn count(responder: &'a Responder) -> Self {
        responder.metrics.n_connections.fetch_add(1, Ordering::Relaxed);
        OpenConnection(responder)
    }
}

impl Drop for OpenConnection<'_> {
    fn drop(&mut self) {
        self.0.metrics.n_connections.fetch_sub(1, Ordering::Relaxed);
    }
}
