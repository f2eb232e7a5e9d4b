//! Serves a port: accepts connections and speaks HTTP/1 and HTTP/2 on each.
//!
//! An [`App`] answers the requests. The app is also told when a connection ends, because then the gRPC client has
//! gone.
//!
//! | file | contents |
//! |---|---|
//! | `protocols.rs` | the limits of hyper, and why it ends a connection |
//! | `frame_pacing.rs` | how much of HTTP/2 h2 reads at a time; floods of resets |
//! | `first_byte.rs` | waits until a connection sends anything |
//! | `deferred_eof.rs` | lets a handler begin although its caller has closed the connection |
//! | `proxy_protocol.rs` | the header in which a load balancer names its client |
//! | `newcomers.rs`, `first_request.rs` | connections that have not asked anything yet |
//! | `bytes_in_flight.rs`, `budget_sum.rs` | one budget for requests, answers and pushes of all connections |
//! | `unread_answers.rs` | clients that do not read their answers |
//! | `malformed_requests.rs` | a text for requests that are no HTTP, or whose head is too large |
//! | `long_queries.rs` | queries that are longer than hyper allows |
//! | `unread_bytes.rs` | counts what clients have not read |
//! | `sockets_per_address.rs` | limits the sockets of one address |
//! | `one_length.rs` | refuses requests that say in two ways how long they are |
//! | `inline_streams.rs`, `batched_writes.rs` | HTTP/2 without a task and a system call for each request |
//! | `when_woken.rs`, `head_timer.rs` | keep the timers and signals of a connection off the way of its requests |

mod batched_writes;
mod budget_sum;
pub mod bytes_in_flight;
mod deferred_eof;
mod first_byte;
mod first_request;
mod frame_pacing;
mod head_timer;
mod inline_streams;
pub mod long_queries;
mod malformed_requests;
pub mod newcomers;
mod one_length;
mod protocols;
pub mod proxy_protocol;
pub mod sockets_per_address;
pub mod unread_answers;
pub mod unread_bytes;
mod when_woken;

use std::future::Future;
use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::Body;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use http::{Request, Response, Uri, Version};
use hyper::body::Incoming;
use hyper_util::rt::TokioIo;
use rollcall_node::CloseReason;
use rollcall_platform::clock::Clock;
use tokio_io_timeout::TimeoutStream;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{debug, error, warn};

use self::batched_writes::BatchedWrites;
use self::bytes_in_flight::{Held, Hold, InFlight, RequestBody};
use self::deferred_eof::DeferredEof;
use self::first_request::Asked;
use self::frame_pacing::FramePacing;
use self::inline_streams::InlineStreams;
use self::long_queries::{LongQueries, Tails};
use self::malformed_requests::Explain;
use self::newcomers::{Newcomers, Place};
use self::proxy_protocol::RefusedHeaders;
use self::sockets_per_address::Sockets;
use self::unread_answers::{Unread, Watched};
use self::when_woken::when_woken;
use crate::bad_request;
use crate::caller_address::{Forwarding, TrustedProxies};
use crate::client_connection::Transport;
use crate::priority::PriorityTasks;
use crate::sockets::{Accepted, Dialed, Duplex, Listener};
use crate::tls::handshake::{PortTls, Protection};

/// Pause after a failed accept. The usual cause is that there are no free file descriptors.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(50);
/// Time for which a connection still answers after this server decides to close it. So a request that is on its way
/// gets an error, and the client registers again.
const LINGER: Duration = Duration::from_millis(300);
/// Time for the streams of a connection to end when this server closes it.
const CLOSE_GRACE: Duration = Duration::from_secs(1);
/// Longest time until the first request on a connection. Also the longest time for the head of an HTTP/1 request, and
/// between two such requests.
const HEADER_TIMEOUT: Duration = Duration::from_mins(1);
/// Default for the number of connections without a request.
const NEWCOMERS: usize = 512;
/// Longest time for which a socket may take no data before its connection is closed. Such a connection may keep a long
/// list in memory.
const UNREAD_TIMEOUT: Duration = Duration::from_secs(30);
/// Largest number of bytes that are read and dropped after a head that is too large.
const REFUSED_BYTES: u64 = 16 << 20;

/// A future that resolves to an answer.
pub type Answering = Pin<Box<dyn Future<Output = Response<Body>> + Send>>;

/// A service on a socket.
pub trait App: Send + Sync + 'static {
    /// Starts to answer a request. Called in the order in which the requests of a connection arrive.
    fn call(&self, transport: &Arc<Transport>, request: Request<RequestBody>) -> Answering;

    /// The answer to a request for `uri` that was not served.
    fn unserved(&self, uri: &Uri, why: Unserved) -> Response<Body>;

    /// Called when a connection has ended. `reason` is there if the port has ended a connection in use on its own.
    fn ended(&self, transport: &Transport, reason: Option<CloseReason>);

    /// Starts the tasks of its connections and requests; by default as ordinary ones.
    fn priority_tasks(&self) -> PriorityTasks {
        PriorityTasks::default()
    }
}

/// Reason why a request gets no answer from its handler.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unserved {
    /// Too many bytes are in flight.
    Busy,
    /// The handler has panicked.
    Broken,
}

/// Data that all connections of a listening socket share.
#[derive(Clone)]
pub struct Port {
    /// The service.
    pub app: Arc<dyn App>,
    /// The clock of the process.
    pub clock: Clock,
    /// Stops accepting connections, and asks open connections to end.
    pub stop: CancellationToken,
    /// Longest time until the first complete request, and for each head of an HTTP/1 request. Default 60 s.
    pub header_limit: Duration,
    /// Sockets of each address.
    pub sockets: Sockets,
    /// Places for connections without a request.
    pub newcomers: Newcomers,
    /// Budget for the bytes in flight.
    pub in_flight: InFlight,
    /// TLS of the port, if it has TLS.
    pub tls: Option<PortTls>,
    /// The proxies that may name a client.
    pub proxies: Arc<TrustedProxies>,
    /// Connections that break the rules of the PROXY protocol.
    pub refused_headers: Arc<RefusedHeaders>,
}

impl Port {
    /// Creates a port for `app`, with the default limits.
    pub fn new(app: impl App, clock: Clock, stop: CancellationToken) -> Self {
        Port {
            app: Arc::new(app),
            in_flight: InFlight::new(None, clock.clone()),
            clock,
            stop,
            header_limit: HEADER_TIMEOUT,
            sockets: Sockets::default(),
            newcomers: Newcomers::new(NEWCOMERS),
            tls: None,
            proxies: Arc::default(),
            refused_headers: Arc::default(),
        }
    }

    /// A port with another service that shares all limits with this one.
    #[must_use]
    pub fn with_app(&self, app: impl App) -> Self {
        Port {
            app: Arc::new(app),
            ..self.clone()
        }
    }
}

/// Accepts connections until `stop`. After that, open connections have some time to end.
///
/// # Cancellation
/// Accepts no more connections. Open connections go on in separate tasks.
pub async fn serve(listener: impl Listener, port: Port, tasks: TaskTracker) {
    let priority = port.app.priority_tasks();
    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            () = port.stop.cancelled() => return,
        };
        match accepted {
            Ok(accepted) if port.proxies.forwarding == Forwarding::ProxyProtocol => {
                let place = port.newcomers.silent.place(accepted.remote.ip());
                let serving = proxied_connection(accepted.boxed(), place, port.clone());
                priority.spawn(tasks.track_future(serving));
            }
            Ok(Accepted {
                stream,
                remote,
                local,
            }) => {
                let Some(socket) = port.sockets.open(remote.ip()) else {
                    continue; // Closes the socket.
                };
                let place = port.newcomers.silent.place(remote.ip());
                let serving = connection(stream, remote, local, place, port.clone());
                // An async block would have room for the future twice.
                priority.spawn(tasks.track_future(serving.map(|()| drop(socket))));
            }
            Err(error) => {
                warn!(%error, "cannot accept a connection");
                tokio::time::sleep(ACCEPT_BACKOFF).await;
            }
        }
    }
}

/// Serves a connection at a port with the PROXY protocol. It counts for the limits of an address only after its header, or all
/// clients would share those of their load balancer. Until then, the places bound such connections.
#[inline(never)]
fn proxied_connection(accepted: Accepted<Dialed>, place: Place, mut port: Port) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let Accepted { remote, local, .. } = accepted;
        let lost_place = place.lost();
        let opening = proxy_protocol::open(accepted, &port.proxies, &port.refused_headers, &port.clock);
        let opened = tokio::select! {
            biased;
            opened = Box::pin(tokio::time::timeout(port.header_limit, opening)) => opened.ok().flatten(),
            () = lost_place.notified() => None,
            () = port.stop.cancelled() => None,
        };
        drop(place);
        let Some((stream, client)) = opened else { return };
        if client.is_some() {
            port.proxies = Arc::default(); // A named client is no proxy, even in a network of proxies.
        }
        let remote = client.unwrap_or(remote);
        if let Some(_socket) = port.sockets.open(remote.ip()) {
            let place = port.newcomers.silent.place(remote.ip());
            connection(stream, remote, local, place, port).await;
        }
    })
}

async fn connection(stream: impl Duplex, remote: SocketAddr, local: SocketAddr, place: Place, port: Port) {
    let lost_place = place.lost();
    let first_byte = async {
        let peeked = tokio::time::timeout(port.header_limit, first_byte::peek(stream))
            .await
            .ok()?
            .ok()?;
        // While memory is short, a request frees no place.
        Some(match port.in_flight.is_memory_short() {
            true => (peeked, port.newcomers.sending.place(remote.ip())),
            false => (peeked, port.newcomers.sending.place_in_turn(remote.ip()).await),
        })
    };
    let peeked = tokio::select! {
        biased;
        // The box is free again when the connection is in use.
        peeked = Box::pin(first_byte) => peeked,
        () = lost_place.notified() => return,
        () = port.stop.cancelled() => return,
    };
    drop(place);
    // Checks of load balancers connect and leave. That is no failure.
    if let Some(((start, stream), place)) = peeked {
        let accepted = Accepted {
            stream,
            remote,
            local,
        };
        port.refused_headers
            .note_unexpected(start, &accepted, &port.proxies, &port.clock);
        handshake_and_requests(start[0], accepted, place, port).await;
    }
}

/// Serves a connection from its first byte on. The box also keeps the task of a silent connection small.
#[inline(never)]
fn handshake_and_requests(
    first: u8,
    accepted: Accepted<Dialed>,
    place: Place,
    port: Port,
) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let Accepted {
            stream,
            remote,
            local,
        } = accepted;
        let lost_place = place.lost();
        let opened = match &port.tls {
            None => Some((stream, Protection::ClearText)),
            Some(tls) => tokio::select! {
                opened = Box::pin(tls.open(first, stream, remote)) => opened,
                () = lost_place.notified() => None,
                () = port.stop.cancelled() => None,
            },
        };
        if let Some((stream, protection)) = opened {
            let _counted = port
                .tls
                .as_ref()
                .and_then(|tls| tls.count_clear_text(&protection));
            let transport = Transport::new(remote, local, port.clock.now().wall).protected_by(protection);
            let proxies = port.proxies.has(remote.ip()).then(|| port.proxies.clone());
            requests(stream, Arc::new(transport.through(proxies)), place, port).await;
        }
    })
}

/// Answers the requests of a connection until it ends.
async fn requests(stream: Dialed, transport: Arc<Transport>, place: Place, port: Port) {
    let Port {
        app,
        clock,
        stop,
        header_limit,
        in_flight,
        sockets,
        ..
    } = port;
    let shared = Arc::new(Requests {
        app,
        transport,
        held: in_flight.connection(),
        in_flight,
        asked: Asked::new(place),
        unread: Unread::default(),
        tails: Tails::default(),
    });
    let mut guard = EndGuard {
        of: &shared,
        reason: None,
    };
    let mut stream = TimeoutStream::new(stream);
    stream.set_write_timeout(Some(UNREAD_TIMEOUT));
    let socket = BatchedWrites::new(Box::pin(stream), shared.held.clone());
    let paced = FramePacing::new(socket.clone(), clock);
    let streams = InlineStreams::new(shared.app.priority_tasks());
    let builder = protocols::server(header_limit, streams.clone());
    let mut connection = pin!({
        let queries = LongQueries::new(shared.held.clone(), shared.tails.clone());
        let halves = tokio::io::join(DeferredEof::new(paced.clone()), paced.clone());
        let stream = Explain::new(halves, sockets.node()).with_long_queries(queries);
        let (shared, socket) = (shared.clone(), socket.clone());
        let service = hyper::service::service_fn(move |request: Request<Incoming>| {
            if request.version() == Version::HTTP_2 {
                socket.begin();
            }
            shared.clone().answer(request)
        });
        builder.serve_connection(TokioIo::new(stream), service)
    });
    let serve = |mut connection: Pin<&mut _>, context: &mut Context<'_>| {
        let served: Poll<Result<(), BoxError>> =
            streams.drive(|| Future::poll(Pin::as_mut(&mut connection), context));
        let sent = socket.poll_send(context);
        if served.is_pending() {
            let _ = sent?;
            paced.end_poll(context)?;
            shared.unread.end_poll();
        }
        served
    };
    let mut ending = pin!(shared.ending(&stop, header_limit));
    let result = tokio::select! {
        biased;
        ending = when_woken(|context| ending.as_mut().poll(context)) => match ending {
            Ending::AtOnce(reason) => {
                guard.reason = reason;
                Ok(())
            }
            Ending::Graceful(reason) => {
                guard.reason = reason;
                connection.as_mut().graceful_shutdown();
                let rest = when_woken(|context| serve(connection.as_mut(), context));
                Box::pin(tokio::time::timeout(CLOSE_GRACE, rest)).await.unwrap_or(Ok(()))
            }
        },
        result = when_woken(|context| serve(connection.as_mut(), context)) => result,
    };
    if let Err(error) = result {
        debug!(connection = %shared.transport.text_id(), %error, "connection broke off");
        guard.reason = guard.reason.or(protocols::close_reason(&*error));
        if protocols::is_head_too_large(&*error) {
            let rest = bad_request::discard_rest(socket.clone(), REFUSED_BYTES);
            let _ = Box::pin(tokio::time::timeout(CLOSE_GRACE, rest)).await;
        }
    }
}

type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// What the requests of one connection share.
struct Requests {
    app: Arc<dyn App>,
    transport: Arc<Transport>,
    in_flight: InFlight,
    held: Arc<Held>,
    asked: Asked,
    unread: Unread,
    tails: Tails,
}

/// How this server ends a connection, and the reason for [`App::ended`].
enum Ending {
    /// Others need the place or the memory now.
    AtOnce(Option<CloseReason>),
    /// Requests in progress get some time.
    Graceful(Option<CloseReason>),
}

impl Requests {
    /// Hands a request to the app now, and returns the future of its answer.
    fn answer(
        self: Arc<Self>,
        mut request: Request<Incoming>,
    ) -> impl Future<Output = Result<Response<Watched>, !>> {
        self.tails.attach(&mut request);
        // While memory is short, connections without a client keep their place, so their number stays small.
        self.asked
            .note(|| self.in_flight.is_memory_short() && self.transport.established().is_none());
        let hold = Arc::new(Hold::request(&self.held, &request));
        let target = request.uri().path_and_query().cloned();
        let request = request.map(|body| RequestBody::new(body, &hold));
        let answering = self.app.call(&self.transport, request);
        async move {
            let uri = || target.clone().map(Uri::from).unwrap_or_default();
            let answer = AssertUnwindSafe(answering).catch_unwind().await;
            let answer = answer.unwrap_or_else(|_| {
                let uri = uri();
                error!(path = uri.path(), "the handler of a request has panicked");
                self.app.unserved(&uri, Unserved::Broken)
            });
            let watched = self.unread.watch(answer, &hold);
            Ok(watched.unwrap_or_else(|| unread_answers::small(self.app.unserved(&uri(), Unserved::Busy))))
        }
    }

    /// Completes when this server ends the connection.
    async fn ending(&self, stop: &CancellationToken, header_limit: Duration) -> Ending {
        tokio::select! {
            () = self.asked.lost_place.notified() => {
                Ending::AtOnce(self.asked.is_so.load(Ordering::Relaxed).then_some(CloseReason::Memory))
            }
            () = self.held.must_end() => Ending::AtOnce(Some(CloseReason::Memory)),
            () = stop.cancelled() => Ending::Graceful(None),
            // hyper has a time limit only for heads of HTTP/1.
            () = self.asked.not_in_time(header_limit) => Ending::Graceful(None),
            () = self.unread.stalled() => Ending::Graceful(Some(CloseReason::Unread)),
            () = async {
                self.transport.closing().await;
                Box::pin(tokio::time::sleep(LINGER)).await;
            } => Ending::Graceful(None),
        }
    }
}

/// Tells the app that the connection has ended, even when its task is dropped or panics.
struct EndGuard<'a> {
    of: &'a Requests,
    reason: Option<CloseReason>,
}

impl Drop for EndGuard<'_> {
    fn drop(&mut self) {
        let Requests { app, transport, .. } = self.of;
        // Whoever has closed the transport had the first reason.
        app.ended(transport, self.reason.filter(|_| !transport.is_closing()));
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
    use tokio::net::TcpStream;
    use tokio::time::Instant;

    use super::newcomers::SILENT_FACTOR;
    use super::*;
    use crate::sockets::bind;

    fn place(from: SocketAddr) -> Place {
        Newcomers::new(1).silent.place(from.ip())
    }

    const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    const SETTINGS: &[u8] = &[0, 0, 0, 4, 0, 0, 0, 0, 0];
    const HEADERS: u8 = 1;

    /// Answers every request with an empty success.
    #[derive(Clone)]
    struct Empty;

    impl App for Empty {
        fn call(&self, _: &Arc<Transport>, _: Request<RequestBody>) -> Answering {
            Box::pin(async { Response::new(Body::empty()) })
        }

        fn unserved(&self, _: &Uri, _: Unserved) -> Response<Body> {
            let mut response = Response::new(Body::empty());
            *response.status_mut() = http::StatusCode::SERVICE_UNAVAILABLE;
            response
        }

        fn ended(&self, _: &Transport, _: Option<CloseReason>) {}
    }

    /// The client end of a connection.
    fn connected() -> DuplexStream {
        connected_to(Empty)
    }

    fn connected_to(app: impl App) -> DuplexStream {
        let (client, server) = tokio::io::duplex(1 << 16);
        let address = SocketAddr::from(([127, 0, 0, 1], 4000));
        let port = Port::new(app, Clock::start(), CancellationToken::new());
        tokio::spawn(connection(server, address, address, place(address), port));
        client
    }

    /// A frame with `GET /` on an HTTP/2 stream. Uses only headers of the static table.
    fn get(stream: u8) -> Vec<u8> {
        vec![0, 0, 3, HEADERS, 5, 0, 0, 0, stream, 0x82, 0x84, 0x86]
    }

    /// Reads frames until the head of the answer on `stream` has arrived.
    async fn answered(client: &mut DuplexStream, stream: u8) {
        loop {
            let mut head = [0u8; 9];
            client.read_exact(&mut head).await.unwrap();
            let length = usize::from(head[1]) << 8 | usize::from(head[2]);
            client.read_exact(&mut vec![0u8; length]).await.unwrap();
            if (head[3], head[8]) == (HEADERS, stream) {
                return;
            }
        }
    }

    /// Answers every request with more data than all buffers can take.
    #[derive(Clone)]
    struct Long;

    impl App for Long {
        fn call(&self, _: &Arc<Transport>, _: Request<RequestBody>) -> Answering {
            Box::pin(async { Response::new(Body::from(vec![b'x'; 4 << 20])) })
        }

        fn unserved(&self, _: &Uri, _: Unserved) -> Response<Body> {
            let mut response = Response::new(Body::empty());
            *response.status_mut() = http::StatusCode::SERVICE_UNAVAILABLE;
            response
        }

        fn ended(&self, _: &Transport, _: Option<CloseReason>) {}
    }

    /// Sends `first`, and waits until the server closes the connection. The client reads only with `reads`. Returns
    /// the time that this took.
    async fn closed_after(first: &[u8], reads: bool) -> Duration {
        let (mut client, server) = tokio::io::duplex(1 << 16);
        let address = SocketAddr::from(([127, 0, 0, 1], 4000));
        let port = Port::new(Long, Clock::start(), CancellationToken::new());
        let served = tokio::spawn(connection(server, address, address, place(address), port));
        let began = Instant::now();
        client.write_all(first).await.unwrap();
        if reads {
            // Read all data from the socket, but never open the window of the stream again.
            tokio::spawn(async move { tokio::io::copy(&mut client, &mut tokio::io::sink()).await });
            ended(served).await;
        } else {
            ended(served).await;
            drop(client);
        }
        began.elapsed()
    }

    async fn ended(served: tokio::task::JoinHandle<()>) {
        let patience = Duration::from_mins(10);
        tokio::time::timeout(patience, served).await.unwrap().unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn a_connection_whose_answers_are_not_read_is_closed() {
        let limit = Duration::from_secs(61); // Twice the limit, and the grace of the close.
        assert!(closed_after(b"GET / HTTP/1.1\r\nhost: x\r\n\r\n", false).await <= limit);
        let h2 = [PREFACE, SETTINGS, &get(1)].concat();
        assert!(closed_after(&h2, false).await <= limit);
        assert!(closed_after(&h2, true).await <= limit);
    }

    #[tokio::test(start_paused = true)]
    async fn who_never_asks_is_closed_at_the_limit() {
        let half_a_request = [PREFACE, SETTINGS, &get(1)[..10]].concat();
        for said in [
            &b""[..],
            b"GET / HT",
            b"PRI * HT",
            PREFACE,
            &[PREFACE, SETTINGS].concat(),
            &half_a_request,
        ] {
            let mut client = connected();
            let start = Instant::now();
            client.write_all(said).await.unwrap();
            let mut rest = Vec::new();
            let end = tokio::time::timeout(HEADER_TIMEOUT + 2 * CLOSE_GRACE, client.read_to_end(&mut rest));
            assert!(end.await.is_ok(), "{said:?} holds a connection");
            assert!(start.elapsed() >= HEADER_TIMEOUT, "{said:?}");
        }
    }

    /// When silent connections take all places, a port serves the next connection at once. A connection that has sent a
    /// request takes no place.
    #[tokio::test]
    async fn nobody_waits_for_silent_connections() {
        const PLACES: usize = 4;
        let listener = bind(SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
        let address = listener.local_addr().unwrap();
        let stop = CancellationToken::new();
        let mut port = Port::new(Empty, Clock::start(), stop.clone());
        port.newcomers = Newcomers::new(PLACES);
        let newcomers = port.newcomers.clone();
        tokio::spawn(serve(listener, port, TaskTracker::new()));
        let ask = async |client: &mut TcpStream| {
            client
                .write_all(b"GET / HTTP/1.1\r\nhost: a\r\n\r\n")
                .await
                .unwrap();
            let mut first = [0u8; 15];
            client.read_exact(&mut first).await.unwrap();
            assert_eq!(&first, b"HTTP/1.1 200 OK");
        };
        let mut asked = TcpStream::connect(address).await.unwrap();
        ask(&mut asked).await;
        assert_eq!(newcomers.n_taken(), 0);
        let mut silent = Vec::new();
        for _ in 0..2 * SILENT_FACTOR * PLACES {
            silent.push(TcpStream::connect(address).await.unwrap());
            ask(&mut TcpStream::connect(address).await.unwrap()).await;
        }
        let mut rest = Vec::new();
        silent[0].read_to_end(&mut rest).await.unwrap();
        assert!(rest.is_empty(), "the oldest silent connection is closed");
        assert!(newcomers.n_taken() <= SILENT_FACTOR * PLACES);
        stop.cancel();
    }

    #[tokio::test(start_paused = true)]
    async fn who_has_asked_over_http2_may_be_silent() {
        let mut client = connected();
        client
            .write_all(&[PREFACE, SETTINGS, &get(1)].concat())
            .await
            .unwrap();
        answered(&mut client, 1).await;
        tokio::time::sleep(100 * HEADER_TIMEOUT).await;
        client.write_all(&get(3)).await.unwrap();
        answered(&mut client, 3).await;
    }

    /// Answers every request with a stream that never has data, like the stream of an idle link.
    #[derive(Clone)]
    struct Quiet;

    impl App for Quiet {
        fn call(&self, _: &Arc<Transport>, _: Request<RequestBody>) -> Answering {
            let nothing = futures_util::stream::pending::<Result<Vec<u8>, !>>();
            Box::pin(async { Response::new(Body::from_stream(nothing)) })
        }

        fn unserved(&self, _: &Uri, _: Unserved) -> Response<Body> {
            let mut response = Response::new(Body::empty());
            *response.status_mut() = http::StatusCode::SERVICE_UNAVAILABLE;
            response
        }

        fn ended(&self, _: &Transport, _: Option<CloseReason>) {}
    }

    #[tokio::test(start_paused = true)]
    async fn a_connection_with_a_quiet_answer_stays_open() {
        let mut client = connected_to(Quiet);
        client
            .write_all(&[PREFACE, SETTINGS, &get(1)].concat())
            .await
            .unwrap();
        answered(&mut client, 1).await;
        tokio::time::sleep(100 * UNREAD_TIMEOUT).await;
        client.write_all(&get(3)).await.unwrap();
        answered(&mut client, 3).await;
    }

    #[tokio::test(start_paused = true)]
    async fn each_request_of_http1_has_the_whole_time_for_its_head() {
        let mut client = connected();
        for _ in 0..4 {
            client
                .write_all(b"GET / HTTP/1.1\r\nhost: a\r\n\r\n")
                .await
                .unwrap();
            let mut answer = Vec::with_capacity(1 << 10);
            client.read_buf(&mut answer).await.unwrap();
            assert!(answer.starts_with(b"HTTP/1.1 200 OK\r\n"));
            tokio::time::sleep(HEADER_TIMEOUT - CLOSE_GRACE).await;
        }
    }

    #[tokio::test(start_paused = true)]
    async fn all_requests_of_a_burst_are_answered() {
        let (mut client, streams) = (connected(), (1..=255).step_by(2));
        let burst: Vec<_> = streams.clone().flat_map(get).collect();
        client
            .write_all(&[PREFACE, SETTINGS, &burst].concat())
            .await
            .unwrap();
        for stream in streams {
            let answer = tokio::time::timeout(CLOSE_GRACE, answered(&mut client, stream));
            assert!(answer.await.is_ok(), "{stream}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn who_rests_between_requests_of_http1_is_closed() {
        let mut client = connected();
        client
            .write_all(b"GET / HTTP/1.1\r\nhost: a\r\n\r\n")
            .await
            .unwrap();
        let mut answer = Vec::new();
        let end = tokio::time::timeout(2 * HEADER_TIMEOUT, client.read_to_end(&mut answer));
        assert!(end.await.is_ok());
        assert!(answer.starts_with(b"HTTP/1.1 200 OK\r\n"));
    }
}
