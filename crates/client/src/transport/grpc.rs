//! One gRPC connection: its handshake, its unary requests and its stream of pushes.
//!
//! The server ties instances and subscriptions to the HTTP/2 connection. So this uses a single connection of `h2`, and no
//! channel that would reconnect unnoticed. The client of hyper would also spawn a task for each request.

use std::future::poll_fn;
use std::net::IpAddr;
use std::time::Duration;

use bytes::Bytes;
use h2::client::{ResponseFuture, SendRequest};
use h2::{RecvStream, SendStream};
use http::{Extensions, HeaderMap, Uri};
use hyper_util::client::legacy::connect::{Connection, HttpInfo};
use hyper_util::rt::TokioIo;
use serde_json::{Value as Json, json};
use tokio::sync::{mpsc, oneshot};
use tokio_util::task::AbortOnDropHandle;
use tower::ServiceExt;
use tracing::warn;

use crate::error::{Error, Result};
use crate::machine::{Input, LinkId, Request, Response, Server};
use crate::transport::conditions::ConditionSupport;
use crate::transport::frames::{self, Decoder, PREFIX_BYTES, Received};
use crate::transport::grpc_messages::{self, Abilities, Body};
use crate::transport::network::{Network, broken, too_large};
use crate::wire::{error_of, parse};

const CLIENT_VERSION: &str = concat!("rollcall-client:v", env!("CARGO_PKG_VERSION"));
const UNARY_PATH: &str = "/Request/request";
const STREAM_PATH: &str = "/BiRequestStream/requestBiStream";
/// Bytes that the server may send ahead on one stream, and on all streams together.
const STREAM_WINDOW: u32 = 2 << 20;
const CONNECTION_WINDOW: u32 = 5 << 20;
const MAX_HEADER_BYTES: u32 = 16 << 10;
/// Most bytes of acknowledgements that wait for a server that does not read them. Then the client stops reading pushes.
const MAX_ACK_BYTES: usize = 64 << 10;
/// Pause between two questions whether a server without acknowledgements has processed the setup.
const SETUP_POLL: Duration = Duration::from_millis(20);

/// A connection that the server has registered. Dropping it closes the socket.
pub(crate) struct GrpcConnection {
    sender: SendRequest<Bytes>,
    base_url: String,
    namespace: String,
    app_name: String,
    local_ip: IpAddr,
    max_response_bytes: usize,
    abilities: Abilities,
    /// The one that drives the socket, and the one that reads the pushes.
    tasks: Vec<AbortOnDropHandle<()>>,
}

impl GrpcConnection {
    pub(crate) async fn open(
        network: &Network,
        server: &Server,
        port: u16,
        id: LinkId,
        inputs: mpsc::Sender<Input>,
    ) -> Result<Self> {
        let base_url = network.base_url(server, port);
        let url: Uri = base_url.parse().map_err(Error::unreachable)?;
        let socket = Box::pin(network.connector(server, "h2")?.oneshot(url))
            .await
            .map_err(|error| broken(&*error))?;
        let mut extensions = Extensions::new();
        socket.connected().get_extras(&mut extensions);
        let addresses = extensions
            .get::<HttpInfo>()
            .ok_or_else(|| Error::unreachable("the socket has no address"))?;
        let local_ip = network.client_ip.unwrap_or(addresses.local_addr().ip());
        let handshake = h2::client::Builder::new()
            .initial_window_size(STREAM_WINDOW)
            .initial_connection_window_size(CONNECTION_WINDOW)
            .max_header_list_size(MAX_HEADER_BYTES)
            .max_send_buffer_size(MAX_ACK_BYTES)
            .enable_push(false)
            .handshake(TokioIo::new(Box::new(socket)));
        let (sender, driver) = handshake.await.map_err(lost)?;
        // Each open stream gets the error too.
        let driver = tokio::spawn(async move { drop(driver.await) });
        let mut connection = GrpcConnection {
            sender,
            base_url,
            namespace: network.namespace.clone(),
            app_name: network.app_name.clone(),
            local_ip,
            max_response_bytes: network.max_response_bytes,
            abilities: Abilities::default(),
            tasks: vec![AbortOnDropHandle::new(driver)],
        };
        let check =
            grpc_messages::successful(&connection.unary("ServerCheckRequest", &json!({}), None).await?)?;
        let acknowledged = connection.open_stream(id, inputs).await?;
        if check.support_ability_negotiation == Some(true) {
            connection.abilities = acknowledged
                .await
                .map_err(|_| Error::unreachable("the server refuses the connection"))?;
        } else {
            // The machine ends this loop when the attempt has taken too long.
            while let Err(error) = connection.send(&Request::HealthCheck, None).await {
                if !matches!(error, Error::Unreachable { .. }) {
                    return Err(error);
                }
                tokio::time::sleep(SETUP_POLL).await;
            }
        }
        Ok(connection)
    }

    /// Nacos before 2.3 takes persistent instances over HTTP only.
    pub(crate) fn can_send(&self, request: &Request) -> bool {
        match request {
            Request::Register(_, instance) | Request::Deregister(_, instance) => {
                instance.is_ephemeral || self.abilities.persistent_instances
            }
            _ => true,
        }
    }

    /// Each Nacos with gRPC checks conditions, but only from 2.3 on can its handshake be told from that of r-nacos.
    pub(crate) fn condition_support(&self) -> ConditionSupport {
        if self.abilities.persistent_instances {
            ConditionSupport::Checked
        } else {
            ConditionSupport::Unknown
        }
    }

    pub(crate) async fn send(&self, request: &Request, token: Option<&str>) -> Result<Response> {
        let (kind, json) = grpc_messages::encode(request, &self.namespace)?;
        let response = grpc_messages::decode(request, &self.unary(kind, &json, token).await?)?;
        Ok(if *request == Request::HealthCheck {
            Response::Alive(self.local_ip)
        } else {
            response
        })
    }

    async fn unary(&self, kind: &str, json: &Json, token: Option<&str>) -> Result<Received> {
        let mut headers = vec![("app", self.app_name.as_str())];
        headers.extend(token.map(|token| ("accessToken", token)));
        let frame = frames::encode(kind, json, &self.local_ip.to_string(), &headers);
        let (response, mut request) = self.post(UNARY_PATH).await?;
        request.send_data(frame, true).map_err(lost)?;
        let (head, mut body) = response.await.map_err(lost)?.into_parts();
        if !head.status.is_success() {
            return Err(Error::unreachable(format!(
                "HTTP status {} instead of gRPC",
                head.status
            )));
        }
        let (mut decoder, mut n_bytes) = (Decoder::new(self.max_response_bytes), 0);
        while let Some(chunk) = next_chunk(&mut body).await? {
            n_bytes += chunk.len();
            if n_bytes > self.max_response_bytes + PREFIX_BYTES {
                return Err(too_large(self.max_response_bytes));
            }
            decoder.push(&chunk);
        }
        let trailers = body.trailers().await.ok().flatten();
        decoder
            .pop()
            .unwrap_or_else(|| Err(status_error(trailers.as_ref().unwrap_or(&head.headers))))
    }

    /// Opens the stream with the setup request. The receiver gets the server's acknowledgement, if it sends one.
    async fn open_stream(
        &mut self,
        id: LinkId,
        inputs: mpsc::Sender<Input>,
    ) -> Result<oneshot::Receiver<Abilities>> {
        let client_ip = self.local_ip.to_string();
        // Only a connection of the module `naming` may register. Configurations need no label.
        let labels = json!({"source": "sdk", "module": "naming", "AppName": self.app_name});
        let setup = json!({"clientVersion": CLIENT_VERSION, "tenant": self.namespace, "labels": labels, "abilityTable": {}});
        let setup = frames::encode("ConnectionSetupRequest", &setup, &client_ip, &[]);
        let (response, mut acks) = self.post(STREAM_PATH).await?;
        acks.send_data(setup, false).map_err(lost)?;
        let (abilities, acknowledged) = oneshot::channel();
        let mut reader = PushReader {
            id,
            inputs,
            acks,
            client_ip,
            abilities: Some(abilities),
        };
        let mut decoder = Decoder::new(self.max_response_bytes);
        self.tasks.push(AbortOnDropHandle::new(tokio::spawn(async move {
            let read = async {
                let mut body = response.await.map_err(lost)?.into_body();
                while let Some(chunk) = next_chunk(&mut body).await? {
                    decoder.push(&chunk);
                    while let Some(message) = decoder.pop() {
                        reader.take(message).await;
                    }
                }
                Ok(Error::unreachable("the server has ended the stream"))
            };
            let (Ok(error) | Err(error)) = read.await;
            reader.inputs.send(Input::Disconnected(id, error)).await.ok();
        })));
        Ok(acknowledged)
    }

    /// Opens an HTTP/2 stream.
    async fn post(&self, path: &str) -> Result<(ResponseFuture, SendStream<Bytes>)> {
        let head = http::Request::post(format!("{}{path}", self.base_url))
            .header("content-type", "application/grpc")
            .header("te", "trailers")
            .header("grpc-accept-encoding", "gzip")
            .body(())
            .map_err(Error::unreachable)?;
        let mut sender = self.sender.clone().ready().await.map_err(lost)?;
        sender.send_request(head, false).map_err(lost)
    }
}

/// The next bytes of a body, or `None` at its end.
async fn next_chunk(body: &mut RecvStream) -> Result<Option<Bytes>> {
    match body.data().await {
        Some(Ok(chunk)) => {
            body.flow_control().release_capacity(chunk.len()).ok();
            Ok(Some(chunk))
        }
        // With NO_ERROR a server that has responded only asks for no more of the request (RFC 9113, 8.1).
        Some(Err(error)) if error.reason() != Some(h2::Reason::NO_ERROR) || !error.is_reset() => {
            Err(lost(error))
        }
        _ => Ok(None),
    }
}

fn lost(error: h2::Error) -> Error {
    broken(&error)
}

/// Passes the messages of the stream on, and acknowledges them.
struct PushReader {
    id: LinkId,
    inputs: mpsc::Sender<Input>,
    acks: SendStream<Bytes>,
    client_ip: String,
    abilities: Option<oneshot::Sender<Abilities>>,
}

impl PushReader {
    async fn take(&mut self, message: Result<Received>) {
        let (kind, mut body) =
            match message.and_then(|message| Ok((message.kind, parse::<Body>(&message.json)?))) {
                Ok(parsed) => parsed,
                Err(error) => return warn!(%error, "ignoring a push"),
            };
        if kind == "SetupAckRequest" {
            if let Some(abilities) = self.abilities.take() {
                abilities.send(body.ability_table.unwrap_or_default()).ok();
            }
            return;
        }
        let request_id = body.request_id.take();
        if let Some(push) = grpc_messages::decode_push(&kind, body) {
            self.inputs.send(Input::Push(self.id, push)).await.ok();
            // The application gets the change first. The acknowledgement costs a system call, and is in no hurry.
            tokio::task::yield_now().await;
        }
        if let (Some(stem), Some(request_id)) = (kind.strip_suffix("Request"), request_id)
            && stem.len() + request_id.len() <= 256
        {
            let ack = json!({"resultCode": 200, "errorCode": 0, "success": true, "requestId": request_id});
            self.acknowledge(frames::encode(
                &format!("{stem}Response"),
                &ack,
                &self.client_ip,
                &[],
            ))
            .await;
        }
    }

    /// Waits until the server takes more. The reading side reports a stream that has failed.
    async fn acknowledge(&mut self, frame: Bytes) {
        self.acks.reserve_capacity(frame.len());
        while self.acks.capacity() == 0 {
            let Some(Ok(_)) = poll_fn(|cx| self.acks.poll_capacity(cx)).await else {
                return;
            };
        }
        self.acks.send_data(frame, false).ok();
    }
}

/// The error for a response without a message.
fn status_error(headers: &HeaderMap) -> Error {
    let text = |name| {
        headers
            .get(name)
            .and_then(|value| value.to_str().ok())
            .unwrap_or_default()
    };
    let message = percent_encoding::percent_decode_str(text("grpc-message")).decode_utf8_lossy();
    match text("grpc-status") {
        // RESOURCE_EXHAUSTED and OUT_OF_RANGE: the request is too large.
        "8" | "11" => error_of(413, &message),
        "" | "0" => Error::bad_response("a gRPC response has no complete message"),
        status => Error::unreachable(format!("gRPC status {status}: {message}")),
    }
}
