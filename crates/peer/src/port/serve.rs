//! The peer port: HTTP/2 for links and probes, and HTTP/1.1 for forwarded writes.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::State;
use axum::response::IntoResponse;
use axum::routing::post;
use http::header::CONTENT_TYPE;
use http::{HeaderMap, StatusCode, Uri};
use rollcall_distro::message::Seal;
use rollcall_net::client_connection::Transport;
use rollcall_net::listen::bytes_in_flight::RequestBody;
use rollcall_net::listen::{self, Answering, App, Port, Unserved};
use rollcall_net::priority::PriorityTasks;
use rollcall_net::sockets::Listener;
use rollcall_net::tls::handshake::PortTls;
use rollcall_net::tls::options::PeerMode;
use rollcall_node::CloseReason;
use rollcall_wire::grpc::content_type::is_grpc;
use rollcall_wire::peer_pb::Envelope;
use rollcall_wire::peer_pb::distro_server::{Distro, DistroServer};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::task::TaskTracker;
use tonic::{Request, Response, Status, Streaming};
use tower::ServiceExt;
use tracing::info;

use crate::link::inbound;
use crate::peering::Peering;
use crate::port::listed_members_only::ListedMembersOnly;
use crate::port::unproven_body::{Gate, UnprovenBody};
use crate::probe;
use crate::protocol::{MESSAGE_LIMIT, ONLY_TLS, PROBE_LIMIT, STREAM_DEPTH};
use crate::raft::transport;
use crate::requests::forward_framing::{BATCH_PATH, SINGLE_PATH};
use crate::requests::{questions, received_writes};

/// Path of links.
const LINK: &str = "/rollcall.distro.v1.Distro/Link";
/// Path of probes.
const PROBE: &str = "/rollcall.distro.v1.Distro/Probe";

/// Serves the peer port until shutdown. `guard` decides who may use the port, when there is no cluster secret.
pub(crate) async fn run(
    peering: Arc<Peering>,
    listener: impl Listener,
    guard: Option<Arc<ListedMembersOnly>>,
    tls: Option<PortTls>,
) {
    info!(address = ?listener.local_addr().ok(), "peer port is open");
    let clock = peering.executor.clock().clone();
    let stop = peering.shutdown.clone();
    let app = PeerPort {
        router: router(&peering),
        peering,
        guard,
    };
    let port = Port {
        tls,
        ..Port::new(app, clock, stop)
    };
    listen::serve(listener, port, TaskTracker::new()).await;
}

fn router(peering: &Arc<Peering>) -> Router {
    let distro = |limit| DistroServer::new(Members(peering.clone())).max_decoding_message_size(limit);
    let store = |State(peering): State<Arc<Peering>>, headers: HeaderMap, body: Body| {
        transport::receive(peering, headers, body)
    };
    Router::new()
        .route(SINGLE_PATH, post(received_writes::single))
        .route(BATCH_PATH, post(received_writes::batch))
        .route(transport::PATH, post(store))
        .with_state(peering.clone())
        .route_service(LINK, distro(MESSAGE_LIMIT))
        .route_service(PROBE, distro(PROBE_LIMIT))
}

/// The service on the peer port. Takes at most [`MAX_UNPROVEN`](rollcall_distro::codec::MAX_UNPROVEN) bytes of a
/// request before its sender has proven the cluster secret.
#[derive(Clone)]
struct PeerPort {
    peering: Arc<Peering>,
    router: Router,
    guard: Option<Arc<ListedMembersOnly>>,
}

impl PeerPort {
    /// Runs `answer`, unless the guard refuses the sender. Work for the clients of other members gets no priority.
    fn guarded<B: Send + 'static, F: Future<Output = http::Response<Body>> + Send + 'static>(
        &self,
        remote: SocketAddr,
        request: http::Request<B>,
        answer: impl FnOnce(http::Request<B>) -> F + Send + 'static,
    ) -> Answering {
        let guard = self.guard.clone();
        let seal = request.extensions().get::<Seal>();
        let is_own_check = seal.is_some_and(|seal| seal.from == self.peering.own.member.0);
        let has_priority = matches!(
            request.uri().path(),
            LINK | PROBE | transport::PATH | questions::PATH
        );
        let tasks = self.peering.priority.clone();
        Box::pin(async move {
            // Before any wait for the workers, because probes need the lock of the guard too.
            if let Some(guard) = guard
                && let Some(reason) = guard.refusal(remote.ip(), is_own_check).await
            {
                return forbidden(request.uri(), reason);
            }
            let answering: Answering = Box::pin(answer(request));
            if has_priority {
                return answering.await;
            }
            let response = tasks.run_on_workers(answering).await;
            response.unwrap_or_else(|| StatusCode::INTERNAL_SERVER_ERROR.into_response())
        })
    }
}

/// A refusal in the protocol of the path, so that the sender can read the reason.
fn forbidden(uri: &Uri, reason: String) -> http::Response<Body> {
    match uri.path() {
        LINK | PROBE => Status::permission_denied(reason).into_http(),
        _ => (StatusCode::FORBIDDEN, reason).into_response(),
    }
}

impl App for PeerPort {
    fn priority_tasks(&self) -> PriorityTasks {
        self.peering.priority.clone()
    }

    fn call(&self, transport: &Arc<Transport>, request: http::Request<RequestBody>) -> Answering {
        let remote = transport.remote();
        if self.peering.tls_mode == PeerMode::Required && !transport.has_tls() {
            self.peering.metrics.handshakes_refused.add();
            let refusal = forbidden(request.uri(), ONLY_TLS.into());
            return Box::pin(async move { refusal });
        }
        let mut request = request.map(RequestBody::lasting);
        request.extensions_mut().insert(Remote(remote));
        let request = match request.uri().path() {
            PROBE => match probe::admit(&self.peering, remote, request.headers()) {
                Ok(seal) => {
                    request.extensions_mut().insert(seal);
                    request.map(Body::new)
                }
                Err(refusal) => return Box::pin(async move { refusal.into_http::<Body>() }),
            },
            LINK => {
                let gate = Gate::default();
                request.extensions_mut().insert(gate.clone());
                request.map(|body| Body::new(UnprovenBody::new(body, gate)))
            }
            // These check the seal before they read the body.
            SINGLE_PATH | BATCH_PATH | transport::PATH => request.map(Body::new),
            questions::PATH => {
                let peering = self.peering.clone();
                return self.guarded(remote, request, |request| async move {
                    questions::answer(&peering, request).await
                });
            }
            _ if request.headers().get(CONTENT_TYPE).is_some_and(is_grpc) => {
                return Box::pin(async { Status::unimplemented("this port is for members").into_http() });
            }
            _ => return Box::pin(async { StatusCode::NOT_FOUND.into_response() }),
        };
        let router = self.router.clone();
        self.guarded(remote, request, |request| async move {
            let answer = router.oneshot(request).await;
            answer.unwrap_or_else(|never| match never {})
        })
    }

    fn unserved(&self, _: &Uri, _: Unserved) -> http::Response<Body> {
        let mut response = http::Response::new(Body::empty());
        *response.status_mut() = StatusCode::INTERNAL_SERVER_ERROR;
        response
    }

    fn ended(&self, transport: &Transport, reason: Option<CloseReason>) {
        self.peering.executor.transport_ended(transport, reason);
    }
}

/// Address of the sender, as an extension of each request.
#[derive(Clone, Copy)]
struct Remote(SocketAddr);

/// Reads what [`PeerPort`] has added to a request.
fn extension<T: Clone + Send + Sync + 'static>(extensions: &tonic::Extensions) -> Result<T, Status> {
    let found = extensions.get::<T>().cloned();
    found.ok_or_else(|| Status::internal("the request has not come through the peer port"))
}

/// The gRPC service of the peer port.
struct Members(Arc<Peering>);

#[tonic::async_trait]
impl Distro for Members {
    type LinkStream = ReceiverStream<Result<Envelope, Status>>;

    async fn link(
        &self,
        request: Request<Streaming<Envelope>>,
    ) -> Result<Response<Self::LinkStream>, Status> {
        let Remote(remote) = extension(request.extensions())?;
        let gate = extension::<Gate>(request.extensions())?;
        let place = self.0.inbound.handshakes.place(remote.ip());
        let (answers, outgoing) = mpsc::channel(STREAM_DEPTH);
        // Serve the stream in a separate task, because the dialer needs the head of the answer during the handshake.
        self.0.priority.spawn(inbound::accept(
            self.0.clone(),
            remote,
            request.into_inner(),
            answers,
            (place, gate),
        ));
        Ok(Response::new(ReceiverStream::new(outgoing)))
    }

    async fn probe(&self, request: Request<Envelope>) -> Result<Response<Envelope>, Status> {
        let Remote(remote) = extension(request.extensions())?;
        let seal = extension::<Seal>(request.extensions())?;
        probe::answer(&self.0, remote, &seal, request.get_ref()).map(Response::new)
    }
}
