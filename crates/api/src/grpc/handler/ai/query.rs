//! `QueryMcpServerRequest` and `QueryAgentCardRequest`. A subscription of an SDK repeats them.

use rollcall_ai::AiKind;
use rollcall_ai::agent::{CardReader, RegistrationType};
use rollcall_app::ai::queries::{self, AiSelector};
use rollcall_node::{Subject, Verb};
use rollcall_wire::grpc::lenient_json::{Text, object};

use super::{answer, subject};
use crate::grpc::handler::{Context, Later, Request};
use crate::status_codes::GrpcFailure;

object! {
    /// A question for an MCP server.
    QueryMcpServerRequest<'a> {
        /// Namespace.
        namespace ("namespaceId"): Text<'a> = Text(None),
        /// Name of the server.
        name ("mcpName"): Text<'a> = Text(None),
        /// Version; by default the latest.
        version ("version"): Text<'a> = Text(None),
    }
}

object! {
    /// A question for an agent.
    QueryAgentCardRequest<'a> {
        /// Namespace.
        namespace ("namespaceId"): Text<'a> = Text(None),
        /// Name of the agent.
        name ("agentName"): Text<'a> = Text(None),
        /// Version; by default the latest.
        version ("version"): Text<'a> = Text(None),
        /// `URL` or `SERVICE`.
        registration ("registrationType"): Text<'a> = Text(None),
    }
}

impl<'a> Request<'a> for QueryMcpServerRequest<'a> {
    type Done = Later;
    const VERB: Verb = Verb::Read;

    fn subject(&self) -> Subject<'_> {
        subject(&self.namespace, self.name.as_str())
    }

    fn handle(self, context: &Context<'_>) -> Result<Later, GrpcFailure> {
        let wanted = AiSelector::new(
            AiKind::Mcp,
            self.namespace.as_str(),
            (self.name.as_str(), ""),
            self.version.as_str(),
        )?;
        Ok(detail(
            context,
            wanted,
            CardReader::default(),
            "mcpServerDetailInfo",
        ))
    }
}

impl<'a> Request<'a> for QueryAgentCardRequest<'a> {
    type Done = Later;
    const VERB: Verb = Verb::Read;

    fn subject(&self) -> Subject<'_> {
        subject(&self.namespace, self.name.as_str())
    }

    fn handle(self, context: &Context<'_>) -> Result<Later, GrpcFailure> {
        let (mut version, mut registration) = (self.version.as_str(), self.registration.as_str());
        // `get_agent_card` of the Python SDK 3.2.0 swaps the two.
        if matches!(
            (
                RegistrationType::parse(version),
                RegistrationType::parse(registration)
            ),
            (Ok(_), Err(_)) | (Ok(Some(_)), Ok(None))
        ) {
            (version, registration) = (registration, version);
        }
        let wanted = AiSelector::new(
            AiKind::Agent,
            self.namespace.as_str(),
            (self.name.as_str(), ""),
            version,
        )?;
        let reader = CardReader {
            registration: RegistrationType::parse(registration)?,
            seed: context.connection.id.0,
        };
        Ok(detail(context, wanted, reader, "agentCardDetailInfo"))
    }
}

fn detail(context: &Context<'_>, wanted: AiSelector, reader: CardReader, field: &'static str) -> Later {
    let (app, sender) = (context.app.clone(), context.sender.clone());
    Box::pin(async move {
        let (entry, prepared) = queries::find(&app, &sender, &wanted).await?;
        Ok(answer(field, |out| {
            queries::write_detail(&app, &sender, (&entry, &prepared), reader, out)
        }))
    })
}
