//! The client protocol on one HTTP/2 connection: the envelope, unary calls and the stream.
//!
//! This module never reconnects or retries. Dropping the connection closes its TCP connection.

use std::future::Future;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context as TaskContext, Poll};

use anyhow::{Context, Result, ensure};
use http::uri::PathAndQuery;
use hyper::client::conn::http2::{Builder, SendRequest};
use hyper_util::rt::{TokioExecutor, TokioIo};
use serde_json::Value;
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::task::{AbortHandle, JoinHandle};
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::Streaming;

use crate::gzip::Gzip;

use pb::bi_request_stream_client::BiRequestStreamClient;
use pb::request_client::RequestClient;
pub use pb::{Metadata, Payload};

#[allow(
    missing_docs,
    non_camel_case_types,
    unreachable_pub,
    unused_qualifications,
    clippy::all
)]
mod pb {
    include!("../generated/_.rs");
}

/// Largest answer that a client reads.
const MAX_ANSWER: usize = 64 * 1024 * 1024;

/// A payload with a JSON body.
pub fn payload(kind: &str, body: &Value) -> Payload {
    payload_of_text(kind, body.to_string())
}

/// A payload with any text as its body.
pub fn payload_of_text(kind: &str, body: impl Into<Vec<u8>>) -> Payload {
    Payload {
        metadata: Some(Metadata {
            r#type: kind.into(),
            client_ip: "127.0.0.1".into(),
            headers: Default::default(),
        }),
        body: Some(prost_types::Any {
            type_url: String::new(),
            value: body.into(),
        }),
    }
}

/// An answer or a push: its type and its body.
#[derive(Clone, Debug)]
pub struct Answer {
    /// Type of the body.
    pub kind: String,
    /// The body.
    pub body: Value,
}

impl Answer {
    /// Reads the type and the body from the envelope.
    ///
    /// # Errors
    /// The metadata is missing, or the body is not JSON.
    pub fn open(payload: Payload) -> Result<Self> {
        let kind = payload.metadata.context("a payload without metadata")?.r#type;
        let body = payload.body.unwrap_or_default();
        ensure!(body.type_url.is_empty(), "{kind} has a type url");
        let body = serde_json::from_slice(&body.value).with_context(|| format!("body of {kind}"))?;
        Ok(Answer { kind, body })
    }

    /// `resultCode`.
    pub fn result_code(&self) -> i64 {
        self.body["resultCode"].as_i64().unwrap_or(i64::MIN)
    }

    /// `errorCode`.
    pub fn error_code(&self) -> i64 {
        self.body["errorCode"].as_i64().unwrap_or(i64::MIN)
    }

    /// `message`, or an empty text.
    pub fn message(&self) -> &str {
        self.body["message"].as_str().unwrap_or_default()
    }

    /// Checks that the request was accepted.
    ///
    /// # Errors
    /// The request was refused, or fields that every answer needs are missing.
    pub fn accepted(self) -> Result<Self> {
        let is_accepted =
            self.result_code() == 200 && self.error_code() == 0 && self.body["success"] == Value::Bool(true);
        ensure!(is_accepted, "refused: {} {}", self.kind, self.body);
        Ok(self)
    }

    /// Checks that the request was refused with this code.
    ///
    /// # Errors
    /// The request was accepted, or refused with another code.
    pub fn refused(self, error_code: i64) -> Result<Self> {
        let is_refused = self.result_code() != 200
            && self.error_code() == error_code
            && self.body["success"] == Value::Bool(false);
        ensure!(
            is_refused,
            "wanted error {error_code}, got {} {}",
            self.kind,
            self.body
        );
        Ok(self)
    }
}

/// One HTTP/2 connection to a node's gRPC port.
#[derive(Debug)]
pub struct Connection {
    wire: Wire,
    origin: http::Uri,
    local: SocketAddr,
    task: AbortHandle,
    token: OnceLock<String>,
}

impl Connection {
    /// Opens a connection.
    ///
    /// # Errors
    /// No server listens, or the server does not support HTTP/2.
    pub async fn open(address: SocketAddr) -> Result<Self> {
        Self::open_with_window(address, None).await
    }

    /// Opens a connection with this flow-control window: the number of bytes that the node may send before the client
    /// reads. `None` is the usual window.
    ///
    /// # Errors
    /// As [`Connection::open`].
    pub async fn open_with_window(address: SocketAddr, window: Option<u32>) -> Result<Self> {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        let local = stream.local_addr()?;
        let mut builder = Builder::new(TokioExecutor::new());
        if let Some(window) = window {
            builder.initial_stream_window_size(window);
        }
        let (sender, connection) = builder.handshake(TokioIo::new(stream)).await?;
        let task = tokio::spawn(connection).abort_handle();
        let origin = format!("http://{address}").parse()?;
        Ok(Connection {
            wire: Wire(sender, Arc::default()),
            origin,
            local,
            task,
            token: OnceLock::new(),
        })
    }

    /// Sends this token with each later call whose answer is read. A connection keeps its first token.
    pub fn use_token(&self, token: &str) {
        self.token.get_or_init(|| token.to_owned());
    }

    /// Whether calls announce gzip, and what they have got.
    pub fn gzip(&self) -> &Gzip {
        &self.wire.1
    }

    /// The local address of the connection.
    pub fn local_address(&self) -> SocketAddr {
        self.local
    }

    /// Sends one request and returns its answer.
    ///
    /// # Errors
    /// The gRPC status is not OK, or the answer cannot be read.
    pub async fn call(&self, payload: Payload) -> Result<Answer> {
        Answer::open(self.call_raw(payload).await?)
    }

    /// Sends one request and returns the answer in its envelope.
    ///
    /// # Errors
    /// The gRPC status is not OK.
    pub async fn call_raw(&self, mut payload: Payload) -> Result<Payload, tonic::Status> {
        if let Some((metadata, token)) = payload.metadata.as_mut().zip(self.token.get()) {
            metadata.headers.insert("accessToken".to_owned(), token.clone());
        }
        let client = RequestClient::with_origin(self.wire.clone(), self.origin.clone());
        let mut client = client.max_decoding_message_size(MAX_ANSWER);
        Ok(client.request(payload).await?.into_inner())
    }

    /// Sends one request and returns when its answer begins, without reading the answer. Keep the returned value for as
    /// long as the answer must stay unread.
    ///
    /// # Errors
    /// The gRPC status is not OK.
    pub async fn call_unread(&self, payload: Payload) -> Result<Streaming<Payload>, tonic::Status> {
        let mut client = tonic::client::Grpc::with_origin(self.wire.clone(), self.origin.clone());
        let broken = |error| tonic::Status::unknown(format!("{error}"));
        client.ready().await.map_err(broken)?;
        let path = PathAndQuery::from_static("/Request/request");
        let codec = tonic_prost::ProstCodec::<Payload, Payload>::default();
        let answer = client.server_streaming(tonic::Request::new(payload), path, codec);
        Ok(answer.await?.into_inner())
    }

    /// Opens a stream of any service at this path, and sends nothing on it. The stream ends when the returned value is
    /// dropped.
    ///
    /// # Errors
    /// The connection is closed.
    pub async fn silent_stream(&self, path: &'static str) -> Result<SilentStream> {
        let mut client = tonic::client::Grpc::with_origin(self.wire.clone(), self.origin.clone());
        client.ready().await?;
        let nothing = tonic::Request::new(tokio_stream::pending::<Payload>());
        let codec = tonic_prost::ProstCodec::<Payload, Payload>::default();
        let task = tokio::spawn(async move {
            let path = PathAndQuery::from_static(path);
            let mut answers = client.streaming(nothing, path, codec).await?.into_inner();
            while answers.message().await?.is_some() {}
            Ok(())
        });
        Ok(SilentStream(task))
    }

    /// Sends one request with a JSON body.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub async fn send(&self, kind: &str, body: &Value) -> Result<Answer> {
        self.call(payload(kind, body)).await
    }

    /// Opens the stream. Returns a sender for messages to the node and a receiver for messages of the node.
    ///
    /// # Errors
    /// The gRPC status is not OK.
    pub async fn stream(&self) -> Result<(mpsc::UnboundedSender<Payload>, Streaming<Payload>)> {
        self.stream_with(None).await
    }

    /// The same with a first message. Nacos sends no head before it has one.
    pub(crate) async fn stream_with(
        &self,
        first: Option<Payload>,
    ) -> Result<(mpsc::UnboundedSender<Payload>, Streaming<Payload>)> {
        let client = BiRequestStreamClient::with_origin(self.wire.clone(), self.origin.clone());
        let mut client = client.max_decoding_message_size(MAX_ANSWER);
        let (up, outgoing) = mpsc::unbounded_channel();
        if let Some(first) = first {
            up.send(first)?;
        }
        let down = client
            .request_bi_stream(UnboundedReceiverStream::new(outgoing))
            .await?;
        Ok((up, down.into_inner()))
    }

    /// Closes the TCP connection now.
    pub fn close(&self) {
        self.task.abort();
    }

    /// True when either end has closed the TCP connection.
    pub fn is_closed(&self) -> bool {
        self.task.is_finished()
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.close();
    }
}

/// A stream on which nothing is sent.
#[derive(Debug)]
pub struct SilentStream(JoinHandle<Result<(), tonic::Status>>);

impl SilentStream {
    /// True when the node has ended the stream.
    pub fn is_closed(&self) -> bool {
        self.0.is_finished()
    }
}

impl Drop for SilentStream {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// The connection in the form that tonic needs.
#[derive(Clone, Debug)]
struct Wire(SendRequest<tonic::body::Body>, Arc<Gzip>);

impl tower::Service<http::Request<tonic::body::Body>> for Wire {
    type Response = http::Response<tonic::body::Body>;
    type Error = hyper::Error;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, Self::Error>> + Send>>;

    fn poll_ready(&mut self, task: &mut TaskContext<'_>) -> Poll<Result<(), Self::Error>> {
        self.0.poll_ready(task)
    }

    fn call(&mut self, mut request: http::Request<tonic::body::Body>) -> Self::Future {
        let gzip = self.1.announce_in(&mut request);
        let response = self.0.send_request(request);
        Box::pin(async move {
            Ok(match gzip {
                Some(gzip) => gzip.unpacked(response.await?),
                None => response.await?.map(tonic::body::Body::new),
            })
        })
    }
}
