//! Answers unary requests: reads the body, calls `Admission::admit`, and then the handler.
//!
//! The order of checks is the same as in Nacos 2.5.1: the node does not serve, the type is for members only, the type
//! is unknown, the connection is not set up, the body cannot be read.

use std::sync::Arc;

use rollcall_app::application::Application;
use rollcall_app::audit::{ChangeFailure, ChangeOutcome, run_change};
use rollcall_app::audit::{Target, Verdict};
use rollcall_app::callers::observation::Observation;
use rollcall_app::callers::request_record::RequestRecord;
use rollcall_app::events::refusals::Refused;
use rollcall_app::request::Sender;
use rollcall_core::{Limit, Limits};
use rollcall_net::client_connection::Transport;
use rollcall_node::rights::{ANONYMOUS, Denial, Identity};
use rollcall_node::{Call, CallChannel, Login, NodeError, Subject, Surface, Verb};
use rollcall_runtime::executor::Executor;
use rollcall_wire::generation::Generation;
use rollcall_wire::grpc::lenient_json;
use rollcall_wire::grpc::payload::{self, RequestType};
use rollcall_wire::gzip::Coding;
use rollcall_wire::pb::Payload;

use crate::grpc::credentials;
use crate::grpc::handler::ai::endpoint::{AgentEndpointRequest, McpServerEndpointRequest};
use crate::grpc::handler::ai::prompt::QueryPromptRequest;
use crate::grpc::handler::ai::query::{QueryAgentCardRequest, QueryMcpServerRequest};
use crate::grpc::handler::ai::release::{ReleaseAgentCardRequest, ReleaseMcpServerRequest};
use crate::grpc::handler::batch_instance::BatchInstanceRequest;
use crate::grpc::handler::configuration::listen::ConfigBatchListenRequest;
use crate::grpc::handler::configuration::publish::ConfigPublishRequest;
use crate::grpc::handler::configuration::query::ConfigQueryRequest;
use crate::grpc::handler::configuration::remove::ConfigRemoveRequest;
use crate::grpc::handler::fuzzy_watch::{ConfigFuzzyWatchRequest, NamingFuzzyWatchRequest};
use crate::grpc::handler::health_check::HealthCheckRequest;
use crate::grpc::handler::instance::InstanceRequest;
use crate::grpc::handler::persistent_instance::PersistentInstanceRequest;
use crate::grpc::handler::service_list::ServiceListRequest;
use crate::grpc::handler::service_query::ServiceQueryRequest;
use crate::grpc::handler::subscribe::SubscribeServiceRequest;
use crate::grpc::handler::{Answer, Context, Reply, Request, server_check};
use crate::grpc::message::Message;
use crate::grpc::request_metrics::GrpcCalls;
use crate::list_compression::ListCompression;
use crate::request_source;
use crate::status_codes::{GrpcFailure, text_in_v3};

/// The error code of a request that is itself at fault, so that repeating it is of no use.
const INVALID_REQUEST: i32 = 400;

/// Serves unary requests.
#[derive(Clone)]
pub struct Unary {
    exec: Executor,
    app: Application,
    calls: Arc<GrpcCalls>,
    compression: Arc<ListCompression>,
    metadata_limit: usize,
}

impl Unary {
    /// Creates the service.
    pub fn new(app: Application, metadata_limit: usize) -> Self {
        let exec = app.executor().clone();
        Unary {
            calls: GrpcCalls::start(exec.sources()),
            compression: Arc::default(),
            exec,
            app,
            metadata_limit,
        }
    }

    /// The same service with this rule for long lists.
    pub(crate) fn with_compression(self, compression: Arc<ListCompression>) -> Self {
        Unary { compression, ..self }
    }

    pub(crate) fn compression(&self) -> &ListCompression {
        &self.compression
    }

    /// The limits of the node.
    pub(crate) fn limits(&self) -> &Limits {
        self.exec.node().limits()
    }

    /// Answers a request from `transport`.
    pub async fn answer_to(&self, transport: &Transport, payload: &Payload) -> Message {
        self.answer_as(transport, payload, Coding::Plain).await
    }

    /// Does the same for a call that takes lists in this coding.
    pub(crate) async fn answer_as(
        &self,
        transport: &Transport,
        payload: &Payload,
        coding: Coding,
    ) -> Message {
        let request_type = RequestType::of(payload::type_name(payload));
        let began = self.exec.clock().fine();
        let record = RequestRecord::new(request_source::of_grpc(transport), "", request_type.name());
        let mut observed = Observation::begin(&self.app, record, began);
        let answer = self
            .answer(transport, request_type, payload, coding, &mut observed.record)
            .await;
        let ended = self.exec.clock().fine();
        let error_code = answer.as_ref().err().map_or(0, |failure| failure.error_code);
        self.calls.record(request_type, error_code, began, ended);
        observed.record.error = answer.is_err().then_some(error_code);
        observed.responded(200, ended);
        match answer {
            Ok(body) => Message::answer(request_type.answer_type(), body),
            Err(mut failure) => {
                if let Some(denial) = failure.denial {
                    Box::pin(self.note_denial(transport, &observed.record, denial)).await;
                } else if request_type == RequestType::ConfigurationListen
                    && error_code != INVALID_REQUEST
                    && let Some(connection) = transport.established()
                {
                    self.exec
                        .node()
                        .refused_clients
                        .note_failed_listening(connection.id, self.exec.now());
                }
                let is_three = transport
                    .established()
                    .is_some_and(|connection| connection.generation == Generation::Three);
                if let Some(denial) = failure.denial.filter(|_| is_three) {
                    failure.message = text_in_v3(denial);
                }
                if let Some(limit) = failure.uncounted {
                    self.exec.node().limits().refuse(limit);
                }
                Message::failure(request_type, &failure)
            }
        }
    }

    async fn answer(
        &self,
        transport: &Transport,
        request_type: RequestType,
        payload: &Payload,
        coding: Coding,
        record: &mut RequestRecord<'_>,
    ) -> Answer {
        let limits = self.exec.node().limits();
        limits.check(
            Limit::Headers,
            payload::headers(payload).map_or(0, |headers| headers.n),
        )?;
        macro_rules! serve {
            ($request:ident) => {
                self.serve::<$request<'_>>(transport, payload, coding, record)
                    .await
            };
        }
        match request_type {
            RequestType::Instance => serve!(InstanceRequest),
            RequestType::ServiceQuery => serve!(ServiceQueryRequest),
            RequestType::Subscribe => serve!(SubscribeServiceRequest),
            RequestType::FuzzyWatch => serve!(NamingFuzzyWatchRequest),
            RequestType::HealthCheck => {
                let served = serve!(HealthCheckRequest);
                served.map_err(GrpcFailure::of_health_check)
            }
            RequestType::BatchInstance => serve!(BatchInstanceRequest),
            RequestType::ServiceList => serve!(ServiceListRequest),
            RequestType::PersistentInstance => serve!(PersistentInstanceRequest),
            RequestType::ServerCheck => {
                // This is the first request of a new client. From a connected client, it only shows that the client
                // lives.
                let verb = transport.established().map_or(Verb::Connect, |_| Verb::Renew);
                record.describe(&ANONYMOUS, verb, None);
                match self.admit(transport, &ANONYMOUS, verb, None, "") {
                    Ok(_) => Ok(server_check::answer(transport)),
                    Err(refusal) => Err(server_check::paced(&self.exec, transport, refusal).await.into()),
                }
            }
            // Nothing is done for the other types, so admission control only has to say whether the node serves. Like a
            // removal, such a request costs nothing.
            RequestType::Cluster => {
                self.admit(transport, &ANONYMOUS, Verb::Remove, None, "")?;
                Err(GrpcFailure::forbidden(payload::type_name(payload)))
            }
            RequestType::ConfigurationQuery => serve!(ConfigQueryRequest),
            RequestType::ConfigurationPublish => serve!(ConfigPublishRequest),
            RequestType::ConfigurationRemove => serve!(ConfigRemoveRequest),
            RequestType::ConfigurationListen => serve!(ConfigBatchListenRequest),
            RequestType::ConfigurationFuzzyWatch => serve!(ConfigFuzzyWatchRequest),
            RequestType::McpQuery => serve!(QueryMcpServerRequest),
            RequestType::McpRelease => serve!(ReleaseMcpServerRequest),
            RequestType::McpEndpoint => serve!(McpServerEndpointRequest),
            RequestType::AgentQuery => serve!(QueryAgentCardRequest),
            RequestType::AgentRelease => serve!(ReleaseAgentCardRequest),
            RequestType::AgentEndpoint | RequestType::BatchAgentEndpoint => serve!(AgentEndpointRequest),
            RequestType::PromptQuery => serve!(QueryPromptRequest),
            RequestType::Lock | RequestType::Unknown => {
                self.admit(transport, &ANONYMOUS, Verb::Remove, None, "")?;
                Err(GrpcFailure::no_handler(payload::type_name(payload)))
            }
        }
    }

    /// Serves a request that needs a connection.
    async fn serve<'a, R: Request<'a>>(
        &self,
        transport: &Transport,
        payload: &'a Payload,
        coding: Coding,
        record: &mut RequestRecord<'_>,
    ) -> Answer {
        let (exec, name) = (&self.exec, payload::type_name(payload));
        let request = lenient_json::parse::<R>(payload::body(payload)).map_err(GrpcFailure::from);
        let subject = request.as_ref().ok().map(R::subject);
        let needs_right = exec.node().rights().login() != Login::Off
            && subject.is_some_and(|subject| subject != Subject::Public);
        let identity = match needs_right || R::IS_AUDITED {
            true => credentials::identify(&self.app, transport, payload).await,
            false => Identity::default(),
        };
        let verb = request.as_ref().map_or(R::VERB, R::verb);
        record.describe(&identity, verb, subject);
        let note = |failure: &GrpcFailure| {
            if R::REGISTERS {
                self.note_refusal::<R>(transport, payload, &identity, failure);
            }
        };
        let sender = self
            .admit(transport, &identity, verb, subject, name)
            .map_err(|error| match R::IS_CONFIGURATION {
                true => GrpcFailure::from(error).about_configuration(),
                false => error.into(),
            })
            .inspect_err(note)?;
        let connection = match transport.established() {
            Some(connection) => Some(connection),
            // Few requests wait, so the others need no room for this future.
            None => Box::pin(transport.wait_established()).await,
        };
        let connection = connection.ok_or_else(GrpcFailure::unregistered)?;
        self.exec.node().clients.touch(connection.id, sender.admitted)?;
        if needs_right {
            exec.node().identify(connection.id, &identity);
        }
        let context = Context {
            app: &self.app,
            exec,
            sender,
            connection,
            body: payload::body(payload),
            metadata_limit: self.metadata_limit,
        };
        if R::IS_AUDITED {
            return Box::pin(handle_audited(request?, &context, name))
                .await
                .inspect_err(note);
        }
        let reply: Result<Reply, _> = request?.handle_as(&context, coding).map(Into::into);
        let answer = match reply {
            Ok(reply) => reply.answer().await,
            Err(failure) => Err(failure),
        };
        if let Err(GrpcFailure {
            denial: Some(denial), ..
        }) = answer
        {
            let entry = context.sender.entry(name.to_owned(), None);
            self.app.audit().note(entry.because(denial), Verdict::Refused);
        }
        answer.inspect_err(note)
    }

    /// Tells the node of a client that is refused for its credentials or permissions.
    async fn note_denial(&self, transport: &Transport, record: &RequestRecord<'_>, denial: Denial) {
        // The only attempt of a Go client may overtake the setup of its connection.
        if let Some(connection) = transport.wait_established().await
            && let Some(verb) = record.verb()
        {
            let refused = &self.exec.node().refused_clients;
            refused.note_grpc(connection.id, record.identity(), verb, denial, self.exec.now());
        }
    }

    /// Notes a refused registration. Reads the request again, so that accepted ones need not keep their names.
    #[cold]
    fn note_refusal<'a, R: Request<'a>>(
        &self,
        transport: &Transport,
        payload: &'a Payload,
        identity: &Identity,
        failure: &GrpcFailure,
    ) {
        let Ok(request) = lenient_json::parse::<R>(payload::body(payload)) else {
            return;
        };
        let refused = Refused {
            verb: request.verb(),
            subject: request.subject_of_refusal(),
            address: request.address(),
            identity,
            from: transport.caller(None).nearest(),
            denial: failure.denial,
            message: &failure.message,
        };
        self.app.refusals().note(&refused, self.exec.now().mono);
    }

    /// Asks the node whether a request may be served now. `name` names the request in the audit log.
    fn admit(
        &self,
        transport: &Transport,
        identity: &Identity,
        verb: Verb,
        subject: Option<Subject<'_>>,
        name: &str,
    ) -> Result<Sender, NodeError> {
        let connection = transport.established();
        let call = Call {
            who: match connection {
                Some(_) => CallChannel::Connection,
                None => CallChannel::Newcomer,
            },
            verb,
            subjects: subject.as_slice(),
            surface: Surface::Clients,
            identity,
            needs_login: false,
            is_forwarded: false,
        };
        Sender::admit(
            &self.exec,
            self.app.audit(),
            &call,
            transport.caller(None).nearest(),
            || name.to_owned(),
        )
        .inspect_err(|_| {
            // The refused request still shows that the client lives.
            if let Some(connection) = connection {
                let _ = self.exec.node().clients.touch(connection.id, self.exec.now());
            }
        })
    }
}

/// Serves a change, and writes its entry in the audit log.
async fn handle_audited<'a>(request: impl Request<'a>, context: &Context<'_>, name: &str) -> Answer {
    let entry = context.sender.entry(name.to_owned(), Some(request.subject()));
    let targets = Target::of(request.subject(), request.address(), None);
    let handling = async move {
        let reply: Reply = request.handle(context)?.into();
        reply.answer().await
    };
    run_change(context.app, entry, targets, handling, |answer, _| {
        let Err(failure) = answer else {
            return ChangeOutcome::Done;
        };
        ChangeOutcome::Failed(ChangeFailure {
            denial: failure.denial,
            is_forbidden: failure.error_code == 403,
            status: failure.error_code.to_string(),
        })
    })
    .await
}

#[cfg(test)]
mod tests {
    use rollcall_core::Millis;
    use rollcall_net::client_connection::Established;
    use rollcall_node::request::ConnectionInfo;
    use serde_json::{Value, json};

    use super::*;
    use crate::http::tests::{app, fall_behind};

    fn transport() -> Transport {
        let remote = std::net::SocketAddr::from(([127, 0, 0, 1], 4000));
        Transport::new(remote, remote, Millis(17))
    }

    #[tokio::test]
    async fn a_process_that_is_far_behind_turns_newcomers_away_and_takes_removals_and_signs_of_life() {
        let app = app();
        let exec = app.exec().clone();
        let unary = Unary::new(app.application().clone(), 1024);
        let ask = async |transport: &Transport, type_name: &str, body: Value| {
            let body = serde_json::to_vec(&body).unwrap();
            let answer = unary
                .answer_to(transport, &payload::envelope(type_name, String::new(), body))
                .await;
            let body: Value = serde_json::from_slice(&answer.body.into_bytes()).unwrap();
            body["errorCode"].as_i64().unwrap_or_default()
        };
        let (here, newcomer) = (transport(), transport());
        let info = ConnectionInfo {
            is_naming: true,
            ..ConnectionInfo::default()
        };
        let opened = exec.with_node(|node, turn| node.open_connection(info, turn));
        let generation = Generation::Two;
        assert!(here.establish(Established {
            id: opened.unwrap(),
            generation
        }));
        let instance = |operation: &str| {
            let instance = json!({"ip": "10.0.0.1", "port": 80});
            json!({"namespace": "public", "serviceName": "s", "groupName": "g", "type": operation, "instance": instance})
        };
        let service = |subscribe: bool| json!({"namespace": "public", "serviceName": "s", "groupName": "g", "subscribe": subscribe});
        assert_eq!(
            ask(&here, "InstanceRequest", instance("registerInstance")).await,
            0
        );

        fall_behind(&exec).await;
        assert_eq!(ask(&newcomer, "ServerCheckRequest", json!({})).await, 300);
        // With 300, clients would delete their copies of configurations.
        for type_name in ["ConfigQueryRequest", "ConfigBatchListenRequest"] {
            assert_eq!(ask(&newcomer, type_name, json!({})).await, 503, "{type_name}");
        }
        for (type_name, body, code) in [
            ("ServerCheckRequest", json!({}), 0),
            ("HealthCheckRequest", json!({}), 0),
            ("InstanceRequest", instance("registerInstance"), 300),
            ("ServiceQueryRequest", service(false), 300),
            ("SubscribeServiceRequest", service(true), 300),
            ("SubscribeServiceRequest", service(false), 0),
            ("InstanceRequest", instance("deregisterInstance"), 0),
        ] {
            assert_eq!(
                ask(&here, type_name, body.clone()).await,
                code,
                "{type_name} {body}"
            );
        }
    }
}
