//! Connections to other members. Looks up the name for each new connection.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use http::{Request, Response, Uri};
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::rt::{Read, ReadBufCursor, Write};
use hyper_util::client::legacy;
use hyper_util::client::legacy::connect::{CaptureConnection, Connected, Connection, capture_connection};
use hyper_util::rt::{TokioIo, TokioTimer};
use parking_lot::Mutex;
use rollcall_net::priority::PriorityTasks;
use rollcall_net::sockets::{Dialed, Dialer};
use rollcall_wire::peer_pb::distro_client::DistroClient;
use tonic::transport::{Channel, Endpoint};
use tower::{Service, service_fn};

use crate::protocol::{FORWARDS_AT_ONCE, MESSAGE_LIMIT};

/// Client of one connection to one member.
pub(crate) type Client = DistroClient<Channel>;

/// Receive window of a stream, in bytes. Larger than the default of 64 KiB, because snapshots are large.
const STREAM_WINDOW: u32 = 1 << 20;
/// Receive window of a connection, in bytes.
const CONNECTION_WINDOW: u32 = 2 << 20;

/// Reason why a member could not be reached.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DialError {
    /// Every address of the member refused the connection, so no process listens there.
    #[error("connection refused")]
    Refused,
    /// A process answers, but it has no TLS, or one end does not take the other for a member.
    #[error("TLS failed (peer_tls): {0}")]
    Tls(io::Error),
    /// Another error of the network.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// The connection is open, but does not speak HTTP/2.
    #[error("{0}")]
    Http(#[from] tonic::transport::Error),
}

/// Connects to `target` (`host:port`). Tries one address after the other. The caller sets the time limit.
pub(crate) async fn connect(network: &dyn Dialer, target: &str) -> Result<Dialed, DialError> {
    let mut failure = None;
    let mut is_refused = true;
    for address in network.look_up(target).await? {
        match network.connect(address).await {
            Ok(stream) => return Ok(stream),
            Err(error) if error.kind() == io::ErrorKind::InvalidData => return Err(DialError::Tls(error)),
            Err(error) => {
                is_refused &= error.kind() == io::ErrorKind::ConnectionRefused;
                failure = Some(error);
            }
        }
    }
    match failure {
        Some(_) if is_refused => Err(DialError::Refused),
        Some(error) => Err(error.into()),
        None => Err(io::Error::new(io::ErrorKind::NotFound, "the name has no address").into()),
    }
}

/// A client on an open connection. The client never opens another connection.
pub(crate) async fn client(stream: Dialed, tasks: PriorityTasks) -> Result<Client, DialError> {
    let once = Arc::new(Mutex::new(Some(TokioIo::new(stream))));
    let connector = service_fn(move |_| {
        let stream = once.lock().take();
        async move { stream.ok_or_else(|| io::Error::from(io::ErrorKind::NotConnected)) }
    });
    let channel = Endpoint::from_static("http://member.rollcall")
        .executor(tasks)
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .connect_with_connector(connector)
        .await?;
    Ok(DistroClient::new(channel).max_decoding_message_size(MESSAGE_LIMIT))
}

/// Time after which an idle connection is closed.
const IDLE: Duration = Duration::from_secs(30);

/// HTTP/1.1 client for forwarded writes, questions and Raft messages.
pub(crate) type HttpClient = legacy::Client<Connector, Full<Bytes>>;

/// Creates the HTTP/1.1 client for all members.
pub(crate) fn http_client(connector: Connector, tasks: PriorityTasks) -> HttpClient {
    legacy::Client::builder(tasks)
        .pool_timer(TokioTimer::new())
        .pool_idle_timeout(IDLE)
        .pool_max_idle_per_host(FORWARDS_AT_ONCE)
        .build(connector)
}

/// Sends a request to a member. After an error status, its connection is not used again.
///
/// The pool keeps connections by name, and an old DNS answer may have led this one to another member or program. Steady
/// traffic would keep it open for ever, while a new connection looks the name up again.
pub(crate) async fn send(
    client: &HttpClient,
    mut request: Request<Full<Bytes>>,
) -> Result<(Response<Incoming>, UsedConnection), legacy::Error> {
    let connection = UsedConnection(capture_connection(&mut request));
    let response = client.request(request).await?;
    if !response.status().is_success() {
        connection.discard();
    }
    Ok((response, connection))
}

/// The connection over which a response has come.
pub(crate) struct UsedConnection(CaptureConnection);

impl UsedConnection {
    /// Keeps the pool from using it again.
    pub(crate) fn discard(&self) {
        self.0.connection_metadata().iter().for_each(Connected::poison);
    }
}

/// Opens connections for the [`HttpClient`]. That client keeps and reuses them.
#[derive(Clone)]
pub(crate) struct Connector(pub(crate) Arc<dyn Dialer>);

impl Service<Uri> for Connector {
    type Response = HttpStream;
    type Error = DialError;
    type Future = Pin<Box<dyn Future<Output = Result<HttpStream, DialError>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), DialError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, url: Uri) -> Self::Future {
        let network = self.0.clone();
        Box::pin(async move {
            let target = url.authority().map_or("", |authority| authority.as_str());
            Ok(HttpStream(TokioIo::new(connect(&*network, target).await?)))
        })
    }
}

/// A connection for forwarded writes.
pub(crate) struct HttpStream(TokioIo<Dialed>);

impl Connection for HttpStream {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}

impl Read for HttpStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        into: ReadBufCursor<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(cx, into)
    }
}

impl Write for HttpStream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, from: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(cx, from)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }

    fn is_write_vectored(&self) -> bool {
        self.0.is_write_vectored()
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        from: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write_vectored(cx, from)
    }
}

#[cfg(test)]
mod tests {
    use rollcall_net::sockets::Tcp;
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn a_connection_is_used_again_only_after_a_success() {
        use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};

        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap());
        // Each connection has a status of its own, and stays open.
        tokio::spawn(async move {
            for status in [401, 404, 200, 500] {
                let mut lines = BufReader::new(listener.accept().await.unwrap().0).lines();
                let response = format!("HTTP/1.1 {status} X\r\ncontent-length: 0\r\n\r\n");
                tokio::spawn(async move {
                    while let Ok(Some(line)) = lines.next_line().await {
                        if line.is_empty() {
                            lines.get_mut().write_all(response.as_bytes()).await.unwrap();
                        }
                    }
                });
            }
        });
        let client = http_client(Connector(Arc::new(Tcp)), PriorityTasks::default());
        for expected in [401, 404, 200, 200] {
            let request = Request::get(&url).body(Full::default()).unwrap();
            assert_eq!(send(&client, request).await.unwrap().0.status(), expected);
        }
    }

    #[tokio::test]
    async fn each_address_of_a_name_is_tried_whenever_it_is_dialed() {
        // On many machines, this name also has an IPv6 address, and nobody listens there.
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let target = format!("localhost:{}", listener.local_addr().unwrap().port());
        for _ in 0..2 {
            let (dialed, accepted) = tokio::join!(connect(&Tcp, &target), listener.accept());
            assert!(dialed.is_ok() && accepted.unwrap().1.ip().is_loopback());
        }
        drop(listener);
        assert!(matches!(connect(&Tcp, &target).await, Err(DialError::Refused)));
    }
}
