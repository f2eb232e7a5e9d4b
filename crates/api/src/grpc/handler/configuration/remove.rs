//! `ConfigRemoveRequest`: removes a configuration, or its gray release for a tag.

use rollcall_configs::draft;
use rollcall_consensus::parts::configurations::ReleaseKey;
use rollcall_node::{Subject, Verb};
use rollcall_wire::grpc::lenient_json::{Text, object};
use rollcall_wire::grpc::payload::{OK_HEAD, OK_TAIL};
use smol_str::SmolStr;

use super::{reader, subject};
use crate::grpc::handler::{Context, Later, Request};
use crate::status_codes::GrpcFailure;

object! {
    /// A configuration to remove.
    ConfigRemoveRequest<'a> {
        /// Data id.
        data_id ("dataId"): Text<'a> = Text(None),
        /// Group.
        group ("group"): Text<'a> = Text(None),
        /// Namespace.
        tenant ("tenant"): Text<'a> = Text(None),
        /// Tag of the gray release to remove.
        tag ("tag"): Text<'a> = Text(None),
    }
}

impl<'a> Request<'a> for ConfigRemoveRequest<'a> {
    type Done = Later;
    const VERB: Verb = Verb::Remove;
    const IS_CONFIGURATION: bool = true;
    const IS_AUDITED: bool = true;

    fn subject(&self) -> Subject<'_> {
        subject(&self.tenant, &self.group, &self.data_id)
    }

    fn handle(self, context: &Context<'_>) -> Result<Later, GrpcFailure> {
        let key = draft::key(self.tenant.as_str(), self.group.as_str(), self.data_id.as_str())?;
        let which = match self.tag.as_str() {
            "" => ReleaseKey::Formal,
            tag => ReleaseKey::Tag(SmolStr::new(tag)),
        };
        let author = context
            .sender
            .writer(context.sender.author(None), reader(context).ip);
        let app = context.app.clone();
        Ok(Box::pin(async move {
            // A configuration that does not exist is removed already.
            app.configurations()
                .writes
                .remove(&key, which, author, app.executor())
                .await?;
            Ok([OK_HEAD, OK_TAIL].concat().into())
        }))
    }
}
