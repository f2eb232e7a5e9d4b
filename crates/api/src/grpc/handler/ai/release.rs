//! `ReleaseMcpServerRequest` and `ReleaseAgentCardRequest`: add a version.
//!
//! Specifications become trees in memory, so they are read from the body only after the request is admitted.

use rollcall_ai::agent::{RegistrationType, check_card};
use rollcall_ai::json::{or, parse};
use rollcall_ai::layout::ATTACHMENTS;
use rollcall_ai::mcp::Specifications;
use rollcall_app::ai::changes::{ReleaseMode, release};
use rollcall_node::{Subject, Verb};
use rollcall_wire::grpc::lenient_json::{Bool, Text, object};
use rollcall_wire::grpc::payload::{OK_HEAD, OK_TAIL};
use rollcall_wire::json;
use serde_json::Value;

use super::specification_name::SpecificationName;
use super::{answer, subject};
use crate::grpc::handler::{Context, Later, Request};
use crate::status_codes::GrpcFailure;

object! {
    /// A version of an MCP server.
    ReleaseMcpServerRequest<'a> {
        /// Namespace.
        namespace ("namespaceId"): Text<'a> = Text(None),
        /// Name of the server.
        name ("mcpName"): Text<'a> = Text(None),
        /// The name in its specification.
        server ("serverSpecification"): SpecificationName<'a> = SpecificationName::default(),
    }
}

object! {
    /// A version of an agent.
    ReleaseAgentCardRequest<'a> {
        /// Namespace.
        namespace ("namespaceId"): Text<'a> = Text(None),
        /// The name in the card.
        card ("agentCard"): SpecificationName<'a> = SpecificationName::default(),
        /// `URL` or `SERVICE`.
        registration ("registrationType"): Text<'a> = Text(None),
        /// Makes it the latest.
        as_latest ("setAsLatest"): Bool = Bool(true),
    }
}

impl<'a> Request<'a> for ReleaseMcpServerRequest<'a> {
    type Done = Later;
    const VERB: Verb = Verb::Write;
    const IS_AUDITED: bool = true;

    fn subject(&self) -> Subject<'_> {
        subject(&self.namespace, or(self.server.0.as_str(), self.name.as_str()))
    }

    fn handle(self, context: &Context<'_>) -> Result<Later, GrpcFailure> {
        let mut body = parse("ReleaseMcpServerRequest", context.body)?;
        let mut take = |field: &str| body.get_mut(field).map(Value::take).unwrap_or_default();
        let sent = Specifications {
            server: take("serverSpecification"),
            attachments: ATTACHMENTS.map(|attachment| take(attachment.parameter)),
            endpoint: take("endpointSpecification"),
            needs_endpoint: false,
        };
        let new = sent.check(self.namespace.as_str(), self.name.as_str())?;
        let (app, sender) = (context.app.clone(), context.sender.clone());
        Ok(Box::pin(async move {
            let id = release(&app, &sender, new, ReleaseMode::Add).await?;
            Ok(answer("mcpId", |out| json::string(out, &id)))
        }))
    }
}

impl<'a> Request<'a> for ReleaseAgentCardRequest<'a> {
    type Done = Later;
    const VERB: Verb = Verb::Write;
    const IS_AUDITED: bool = true;

    fn subject(&self) -> Subject<'_> {
        subject(&self.namespace, self.card.0.as_str())
    }

    fn handle(self, context: &Context<'_>) -> Result<Later, GrpcFailure> {
        let registration =
            RegistrationType::parse(self.registration.as_str())?.unwrap_or(RegistrationType::Service);
        let mut body = parse("ReleaseAgentCardRequest", context.body)?;
        let card = body.get_mut("agentCard").map(Value::take).unwrap_or_default();
        let mut new = check_card(self.namespace.as_str(), card, registration)?;
        new.as_latest = self.as_latest.0;
        let (app, sender) = (context.app.clone(), context.sender.clone());
        Ok(Box::pin(async move {
            release(&app, &sender, new, ReleaseMode::Add).await?;
            Ok([OK_HEAD, OK_TAIL].concat().into())
        }))
    }
}
