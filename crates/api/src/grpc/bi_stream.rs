//! The stream of a connection. Clients send the set-up and acknowledgements, the server sends pushes.

use std::sync::Arc;

use axum::body::Body;
use http::{Request, Response};
use rollcall_core::Limit;
use rollcall_net::client_connection::{Established, Transport};
use rollcall_net::listen::bytes_in_flight::{Hold, RequestBody};
use rollcall_net::listen::unread_answers::Lasting;
use rollcall_net::proxy_faults::GrpcFault;
use rollcall_node::clients::PushKind;
use rollcall_runtime::client_streams::Handle;
use rollcall_runtime::executor::Executor;
use rollcall_runtime::outgoing::Outgoing;
use rollcall_wire::generation::Generation;
use rollcall_wire::grpc::lenient_json::{self, Int, Text, object};
use rollcall_wire::grpc::payload;
use rollcall_wire::gzip::Coding;
use rollcall_wire::pb::Payload;
use tracing::{debug, info, warn};

use crate::grpc::down_stream::Down;
use crate::grpc::handler::setup;
use crate::grpc::incoming_messages::{IncomingMessages, Unreadable};
use crate::grpc::message;
use crate::list_compression::ListCompression;

/// Serves streams.
#[derive(Clone)]
pub(crate) struct BiStream {
    exec: Executor,
    queue_length: usize,
    compression: Arc<ListCompression>,
}

/// Handles the messages that the client sends over one stream.
struct Up {
    exec: Executor,
    stream: Handle,
    /// True once this is the stream over which the connection gets its messages.
    is_attached: bool,
    /// True when an HTTP proxy has added its header to the stream, as Envoy does.
    is_forwarded: bool,
    /// Bytes of the message that arrives.
    received: Arc<Hold>,
}

object! {
    /// An acknowledgement. Only `resultCode` counts: some clients send `success: false` when all is well.
    Ack<'a> {
        /// The id of the acknowledged message.
        request_id ("requestId"): Text<'a> = Text(None),
        /// 200 for a success.
        result_code ("resultCode"): Int = Int(200),
    }
}

impl BiStream {
    /// Creates the service. For each connection `queue_length` messages may wait, and one for each subscription.
    pub(crate) fn new(exec: Executor, queue_length: usize, compression: Arc<ListCompression>) -> Self {
        BiStream {
            exec,
            queue_length,
            compression,
        }
    }

    /// Serves a new stream, and returns the response with the messages of the server.
    pub(crate) fn open(&self, transport: &Arc<Transport>, request: Request<RequestBody>) -> Response<Body> {
        let (head, body) = request.into_parts();
        let (received, limit) = (
            body.hold().clone(),
            self.exec.node().limits().max(Limit::StreamMessage),
        );
        let messages = match IncomingMessages::new(&head.headers, body, limit) {
            Ok(messages) => messages,
            Err(unreadable) => return unreadable.into_response(),
        };
        transport.stream_opens();
        let (stream, receiver) = Handle::new(transport.clone(), self.queue_length);
        let progress = stream.progress.clone();
        let up = Up {
            exec: self.exec.clone(),
            stream,
            is_attached: false,
            is_forwarded: head.headers.contains_key("x-forwarded-proto"),
            received: received.clone(),
        };
        tokio::spawn(up.run(messages));
        let connection = received.connection().clone();
        let takes_gzip = self.compression.of_call(&head.headers) == Coding::Gzip;
        let down = Down::new(
            self.exec.clone(),
            transport.clone(),
            receiver,
            progress,
            connection,
            takes_gzip.then(|| self.compression.clone()),
        );
        let mut response = message::of_grpc(Response::new(Body::new(down)));
        response.extensions_mut().insert(Lasting);
        match takes_gzip {
            true => message::of_gzip(response),
            false => response,
        }
    }
}

impl Up {
    async fn run(mut self, mut messages: IncomingMessages<RequestBody>) {
        let last = loop {
            match messages.next().await {
                Ok(Some(message)) => {
                    self.take(&message);
                    self.received.shrink(usize::MAX);
                    // A refused acknowledgement would end the stream. A client has one such stream, with small messages.
                    if self.is_attached {
                        messages.body_mut().stop_counting();
                    }
                }
                Ok(None) => break Outgoing::End,
                Err(error) => break self.broke_off(&error),
            }
        };
        if self.is_attached && !self.stream.transport.has_calls() {
            self.report(GrpcFault::Split);
        }
        self.stream.transport.stream_without_setup();
        // The client's half of the stream has ended, so the server ends the other half. The connection stays until the TCP
        // connection ends.
        self.stream.end_with(last);
    }

    fn report(&self, fault: GrpcFault) {
        self.exec
            .proxy_faults()
            .note_grpc(&self.stream.transport, fault, self.exec.now().mono);
    }

    /// Logs why the stream cannot be read, and returns its last message.
    fn broke_off(&self, error: &Unreadable) -> Outgoing {
        let connection = self.stream.transport.text_id();
        if error.is_too_large() {
            self.exec.node().limits().refuse(Limit::StreamMessage);
        }
        match self.is_attached && !matches!(error, Unreadable::Incomplete) {
            true => warn!(%connection, %error, "the node ends the stream of a client"),
            false => debug!(%connection, %error, "stream broke off"),
        }
        Outgoing::Fail(error.code().into(), error.to_string().into())
    }

    fn take(&mut self, message: &Payload) {
        let type_name = payload::type_name(message);
        match type_name {
            "ConnectionSetupRequest" => self.set_up(message),
            "NotifySubscriberResponse"
            | "ClientDetectionResponse"
            | "ConnectResetResponse"
            | "NamingFuzzyWatchSyncResponse"
            | "NamingFuzzyWatchChangeNotifyResponse"
            | "ConfigChangeNotifyResponse"
            | "ConfigFuzzyWatchSyncResponse"
            | "ConfigFuzzyWatchChangeNotifyResponse"
            | "ErrorResponse"
            | "SetupAckResponse" => self.acknowledged(type_name, payload::body(message)),
            "ClientConfigMetricResponse" => {
                self.acknowledged(type_name, payload::body(message));
                if let Some(established) = self.stream.transport.established() {
                    let questions = self.exec.questions();
                    questions.answered(established.id, payload::body(message));
                }
            }
            _ => {
                debug!(connection = %self.stream.transport.text_id(), type_name, "message on the stream is not known")
            }
        }
        // After the first message, requests no longer wait for the set-up.
        self.stream.transport.stream_without_setup();
    }

    fn set_up(&mut self, message: &Payload) {
        let client_ip = message
            .metadata
            .as_ref()
            .map(|metadata| metadata.client_ip.as_str())
            .unwrap_or_default();
        let Ok(setup) = setup::read(&self.stream.transport, client_ip, payload::body(message)) else {
            debug!(connection = %self.stream.transport.text_id(), "set-up request is not readable");
            return;
        };
        match self.stream.transport.established() {
            Some(established) => {
                if self.is_of_second_client(&setup.info.client_ip, &setup.labels) {
                    self.report(GrpcFault::Shared);
                }
                self.attach_again(established);
            }
            None => {
                self.stream.transport.set_labels(setup.labels);
                self.stream.transport.set_client(&setup.info);
                self.is_attached = self.establish(setup.info);
                if !self.is_attached {
                    return;
                }
            }
        }
        if setup.wants_ack {
            self.stream.answer(Outgoing::SetupAck);
        }
    }

    /// Sets up the connection. If the node refuses it, ends the stream and returns false.
    fn establish(&self, info: rollcall_node::request::ConnectionInfo) -> bool {
        let generation = Generation::of_client(&info.client_version);
        let is_open = self.exec.with_node(|node, turn| {
            let id = match node.open_connection(info, turn) {
                Ok(id) => id,
                Err(error) => {
                    info!(connection = %self.stream.transport.text_id(), %error, "connection refused");
                    return false;
                }
            };
            self.exec.streams().insert(id, self.stream.clone());
            self.received.connection().note_client();
            let is_alive = self.stream.transport.establish(Established { id, generation });
            if !is_alive {
                self.exec.streams().remove(id);
                node.close_connection(id, turn);
            }
            is_alive
        });
        if !is_open {
            self.stream.answer(Outgoing::End);
        }
        is_open
    }

    /// Judges a further set-up of the connection. An SDK may repeat its own, on the same stream or on a new one.
    fn is_of_second_client(&self, ip: &str, labels: &str) -> bool {
        let transport = &self.stream.transport;
        let is_same = transport.client().is_some_and(|first| first.ip == ip) && transport.labels() == labels;
        !self.is_attached && (self.is_forwarded || !is_same)
    }

    /// Takes a second set-up of the same connection. If the former stream has ended, this one replaces it.
    fn attach_again(&mut self, established: Established) {
        if !self.exec.streams().has_stream(established.id) {
            self.exec.streams().insert(established.id, self.stream.clone());
            self.is_attached = true;
        }
    }

    fn acknowledged(&self, type_name: &str, body: &[u8]) {
        let Some(established) = self.stream.transport.established() else {
            return;
        };
        let Ok(ack) = lenient_json::parse::<Ack<'_>>(body) else {
            debug!(connection = %self.stream.transport.text_id(), type_name, "acknowledgement is not readable");
            return;
        };
        let is_ok = ack.result_code.0 == 200 && type_name != "ErrorResponse";
        let request_id = match ack.request_id.as_str() {
            // The Node SDK acknowledges pushes in their order, without their ids.
            "" => acknowledged_kind(type_name)
                .and_then(|kind| self.exec.node().clients.oldest_unanswered(established.id, kind)),
            text => text.parse().ok(),
        };
        match request_id {
            Some(request_id) => {
                self.exec.with_node(|node, turn| {
                    node.answered(established.id, request_id, is_ok, turn);
                });
            }
            // The acknowledgement of a set-up has no id, but shows that the client lives.
            None => {
                let _ = self.exec.node().clients.touch(established.id, self.exec.now());
            }
        }
    }
}

/// The kind of push that a message of this type acknowledges.
fn acknowledged_kind(type_name: &str) -> Option<PushKind> {
    match type_name {
        "NotifySubscriberResponse" => Some(PushKind::List),
        "ConfigChangeNotifyResponse" => Some(PushKind::Configuration),
        "NamingFuzzyWatchSyncResponse" | "NamingFuzzyWatchChangeNotifyResponse" => {
            Some(PushKind::ServicePattern)
        }
        "ConfigFuzzyWatchSyncResponse" | "ConfigFuzzyWatchChangeNotifyResponse" => {
            Some(PushKind::ConfigurationPattern)
        }
        _ => None,
    }
}
