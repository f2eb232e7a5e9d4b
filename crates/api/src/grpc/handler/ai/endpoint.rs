//! `McpServerEndpointRequest`, `AgentEndpointRequest` and its batch form: endpoints are instances of the connection.

use rollcall_ai::agent::endpoint_metadata;
use rollcall_ai::endpoints::instance;
use rollcall_ai::{AiKind, SpecError, layout};
use rollcall_app::ai::endpoints;
use rollcall_app::ai::queries::AiSelector;
use rollcall_core::{Instance, Metadata};
use rollcall_node::{Subject, Verb};
use rollcall_wire::document::Document;
use rollcall_wire::grpc::lenient_json::{Bool, Int, List, Text, object};
use rollcall_wire::json;

use super::{answer, subject};
use crate::grpc::handler::instance::reply_when_removed;
use crate::grpc::handler::{Context, Later, Reply, Request};
use crate::status_codes::GrpcFailure;

const REGISTER: &str = "registerEndpoint";
const DEREGISTER: &str = "deregisterEndpoint";

object! {
    /// An endpoint of an MCP server.
    McpServerEndpointRequest<'a> {
        /// Namespace.
        namespace ("namespaceId"): Text<'a> = Text(None),
        /// Name of the server.
        name ("mcpName"): Text<'a> = Text(None),
        /// Version; by default the latest.
        version ("version"): Text<'a> = Text(None),
        /// What to do.
        operation ("type"): Text<'a> = Text(None),
        /// IP address or host name.
        address ("address"): Text<'a> = Text(None),
        /// Port.
        port ("port"): Int = Int(0),
    }
}

object! {
    /// Where an agent serves.
    AgentEndpoint<'a> {
        /// IP address or host name.
        address ("address"): Text<'a> = Text(None),
        /// Port.
        port ("port"): Int = Int(0),
        /// Version of the agent.
        version ("version"): Text<'a> = Text(None),
        /// Transport of A2A.
        transport ("transport"): Text<'a> = Text(None),
        /// Scheme of the URL.
        protocol ("protocol"): Text<'a> = Text(None),
        /// Makes `https` of `http`.
        has_tls ("supportTls"): Bool = Bool(false),
        /// Path of the URL.
        path ("path"): Text<'a> = Text(None),
        /// Query of the URL.
        query ("query"): Text<'a> = Text(None),
    }
}

object! {
    /// One endpoint of an agent, or a batch.
    AgentEndpointRequest<'a> {
        /// Namespace.
        namespace ("namespaceId"): Text<'a> = Text(None),
        /// Name of the agent.
        name ("agentName"): Text<'a> = Text(None),
        /// What to do.
        operation ("type"): Text<'a> = Text(None),
        /// The endpoint.
        endpoint ("endpoint"): Option<AgentEndpoint<'a>> = None,
        /// The batch.
        batch ("endpoints"): Option<List<AgentEndpoint<'a>>> = None,
    }
}

impl<'a> Request<'a> for McpServerEndpointRequest<'a> {
    type Done = Later;
    const VERB: Verb = Verb::Write;
    const REGISTERS: bool = true;

    fn verb(&self) -> Verb {
        verb(&self.operation)
    }

    fn subject(&self) -> Subject<'_> {
        subject(&self.namespace, self.name.as_str())
    }

    fn subject_of_refusal(&self) -> Subject<'_> {
        as_service(AiKind::Mcp, &self.namespace, &self.name)
    }

    fn address(&self) -> Option<(&str, u16)> {
        Some((self.address.as_str(), self.port.0.try_into().ok()?))
    }

    fn handle(self, context: &Context<'_>) -> Result<Later, GrpcFailure> {
        let wanted = AiSelector::new(
            AiKind::Mcp,
            self.namespace.as_str(),
            (self.name.as_str(), ""),
            self.version.as_str(),
        )?;
        let mut instance = instance("endpoint", self.address.as_str(), self.port.0.into())?;
        if !wanted.version.is_empty() {
            instance.metadata =
                Metadata::from_pairs([("_mcp_server_version".into(), wanted.version.clone())]);
        }
        let registers = registers(&self.operation)?;
        let (app, sender) = (context.app.clone(), context.sender.clone());
        let (connection, metadata_limit) = (context.connection, context.metadata_limit);
        Ok(Box::pin(async move {
            let context = Context {
                exec: app.executor(),
                app: &app,
                sender,
                connection,
                metadata_limit,
            };
            if registers {
                context.register(
                    &endpoints::target(&app, &context.sender, &wanted).await?,
                    vec![instance],
                )?;
                return Ok(done(REGISTER));
            }
            let row = instance.row_key();
            for service in endpoints::holding(&app, &context.sender, &wanted, &row).await? {
                let pending = context.deregister(&service, &row)?;
                reply_when_removed(&context, pending, Document::default())
                    .answer()
                    .await?;
            }
            Ok(done(DEREGISTER))
        }))
    }
}

impl AgentEndpoint<'_> {
    fn instance(&self, version: &str) -> Result<Instance, SpecError> {
        if self.version.as_str() != version {
            return Err(SpecError::invalid("endpoints", "all must have the same version"));
        }
        let (transport, protocol) = (self.transport.as_str(), self.protocol.as_str());
        Ok(Instance {
            metadata: endpoint_metadata(
                transport,
                protocol,
                self.has_tls.0,
                self.path.as_str(),
                self.query.as_str(),
            ),
            ..instance("endpoint", self.address.as_str(), self.port.0.into())?
        })
    }
}

impl<'a> AgentEndpointRequest<'a> {
    fn endpoints(&self) -> &[AgentEndpoint<'a>] {
        self.batch
            .as_ref()
            .map_or(self.endpoint.as_slice(), |List(all)| all)
    }
}

impl<'a> Request<'a> for AgentEndpointRequest<'a> {
    type Done = Reply;
    const VERB: Verb = Verb::Write;
    const REGISTERS: bool = true;

    fn verb(&self) -> Verb {
        verb(&self.operation)
    }

    fn subject(&self) -> Subject<'_> {
        subject(&self.namespace, self.name.as_str())
    }

    fn subject_of_refusal(&self) -> Subject<'_> {
        as_service(AiKind::Agent, &self.namespace, &self.name)
    }

    fn address(&self) -> Option<(&str, u16)> {
        let first = self.endpoints().first()?;
        Some((first.address.as_str(), first.port.0.try_into().ok()?))
    }

    fn handle(self, context: &Context<'_>) -> Result<Reply, GrpcFailure> {
        let first = self
            .endpoints()
            .first()
            .ok_or_else(|| SpecError::Missing("endpoint".into()))?;
        let (name, version) = (self.name.as_str(), first.version.as_str());
        layout::check_name(AiKind::Agent, "agentName", name)?;
        layout::check_version("endpoint.version", version)?;
        let service = layout::own_service(
            AiKind::Agent,
            layout::namespace(self.namespace.as_str())?,
            name,
            version,
        );
        if self.batch.is_some() && self.verb() == Verb::Write {
            let all: Result<_, _> = self.endpoints().iter().map(|one| one.instance(version)).collect();
            let pending = context.register_batch(&service, all?)?;
            return Ok(reply_when_removed(
                context,
                pending,
                done("batchRegisterEndpoint"),
            ));
        }
        let instance = first.instance(version)?;
        if registers(&self.operation)? {
            context.register(&service, vec![instance])?;
            return Ok(done(REGISTER).into());
        }
        let pending = context.deregister(&service, &instance.row_key())?;
        Ok(reply_when_removed(context, pending, done(DEREGISTER)))
    }
}

fn verb(operation: &Text<'_>) -> Verb {
    if operation.as_str() == DEREGISTER {
        Verb::Remove
    } else {
        Verb::Write
    }
}

fn registers(operation: &Text<'_>) -> Result<bool, SpecError> {
    match operation.as_str() {
        REGISTER => Ok(true),
        DEREGISTER => Ok(false),
        _ => Err(SpecError::invalid(
            "type",
            format_args!("want {REGISTER} or {DEREGISTER}"),
        )),
    }
}

/// A refused endpoint may have no service at all. `why` finds it by the plain name.
fn as_service<'a>(kind: AiKind, namespace: &'a Text<'_>, name: &'a Text<'_>) -> Subject<'a> {
    Subject::Service {
        namespace: namespace.as_str(),
        group: layout::endpoint_group(kind),
        name: name.as_str(),
    }
}

fn done(operation: &str) -> Document {
    answer("type", |out| json::string(out, operation))
}
