//! `ConfigPublishRequest`: publishes a configuration.

use rollcall_configs::draft::Draft;
use rollcall_consensus::parts::configurations::{Attributes, Condition};
use rollcall_core::Limit;
use rollcall_node::{Subject, Verb};
use rollcall_wire::grpc::lenient_json::{Pairs, Text, object};
use rollcall_wire::grpc::payload::{OK_HEAD, OK_TAIL};
use smol_str::SmolStr;

use super::{reader, subject};
use crate::grpc::handler::{Context, Later, Request, sent};
use crate::status_codes::GrpcFailure;

object! {
    /// A configuration to publish.
    ConfigPublishRequest<'a> {
        /// Data id.
        data_id ("dataId"): Text<'a> = Text(None),
        /// Group.
        group ("group"): Text<'a> = Text(None),
        /// Namespace.
        tenant ("tenant"): Text<'a> = Text(None),
        /// The text.
        content ("content"): Text<'a> = Text(None),
        /// Publish only if the present text has this MD5.
        cas_md5 ("casMd5"): Text<'a> = Text(None),
        /// What the author says about the text.
        additions ("additionMap"): Pairs = Pairs::default(),
    }
}

impl<'a> Request<'a> for ConfigPublishRequest<'a> {
    type Done = Later;
    const VERB: Verb = Verb::Write;
    const IS_CONFIGURATION: bool = true;
    const IS_AUDITED: bool = true;

    fn subject(&self) -> Subject<'_> {
        subject(&self.tenant, &self.group, &self.data_id)
    }

    fn handle(self, context: &Context<'_>) -> Result<Later, GrpcFailure> {
        // Pairs above the limit are not read, and `betaIps` may be among them.
        let limits = context.exec.node().limits();
        limits.check(Limit::MetadataPairs, self.additions.0.len())?;
        let said = |name: &str| self.additions.get(name).map(SmolStr::new);
        let draft = Draft {
            namespace: self.tenant.as_str().to_owned(),
            group: text(&self.group),
            data_id: text(&self.data_id),
            text: text(&self.content),
            attributes: Attributes {
                kind: said("type"),
                app: said("appName"),
                tags: said("config_tags"),
                description: said("desc"),
                purpose: said("use"),
                effect: said("effect"),
                schema: said("schema"),
                encrypted_key: said("encryptedDataKey"),
            },
            addresses: said("betaIps"),
            tag: said("tag"),
            condition: match self.cas_md5.as_str() {
                "" => Condition::None,
                md5 => Condition::Md5(md5.to_owned()),
            },
            author: context
                .sender
                .writer(context.sender.author(said("src_user")), reader(context).ip),
        };
        let app = context.app.clone();
        Ok(Box::pin(async move {
            app.configurations().writes.publish(draft, app.executor()).await?;
            Ok([OK_HEAD, OK_TAIL].concat().into())
        }))
    }
}

/// A text as sent; empty when it is missing.
fn text(text: &Text<'_>) -> String {
    sent(text).unwrap_or_default().to_owned()
}
