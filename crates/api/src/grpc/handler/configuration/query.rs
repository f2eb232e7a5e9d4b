//! `ConfigQueryRequest`: returns a configuration.

use rollcall_app::application::Application;
use rollcall_app::configs::reading::fetches::FetchingListener;
use rollcall_app::secrets::listening::Listener;
use rollcall_app::secrets::serving::{Query, ServedContent};
use rollcall_configs::draft;
use rollcall_configs::table::Tag;
use rollcall_consensus::parts::configurations::Audience;
use rollcall_node::{Subject, Verb};
use rollcall_wire::document::Document;
use rollcall_wire::grpc::lenient_json::{Text, object};
use rollcall_wire::grpc::payload::{OK_HEAD, OK_TAIL};
use rollcall_wire::json;
use smol_str::SmolStr;

use super::{reader, subject};
use crate::grpc::handler::{Context, Reply, Request};
use crate::http::configs::encrypted_key;
use crate::status_codes::GrpcFailure;

object! {
    /// A question for a configuration.
    ConfigQueryRequest<'a> {
        /// Data id.
        data_id ("dataId"): Text<'a> = Text(None),
        /// Group.
        group ("group"): Text<'a> = Text(None),
        /// Namespace.
        tenant ("tenant"): Text<'a> = Text(None),
        /// Tag of a gray release. Without it, the tag of the connection counts.
        tag ("tag"): Text<'a> = Text(None),
    }
}

impl<'a> Request<'a> for ConfigQueryRequest<'a> {
    type Done = Reply;
    const VERB: Verb = Verb::Read;
    const IS_CONFIGURATION: bool = true;

    fn subject(&self) -> Subject<'_> {
        subject(&self.tenant, &self.group, &self.data_id)
    }

    fn handle(self, context: &Context<'_>) -> Result<Reply, GrpcFailure> {
        let key = draft::key(self.tenant.as_str(), self.group.as_str(), self.data_id.as_str())?;
        let mut reader = reader(context);
        if !self.tag.as_str().is_empty() {
            reader.tag = Tag::Only(SmolStr::new(self.tag.as_str()));
        }
        let app = context.app.clone();
        let md5 = || {
            let release = app.configurations().table().release(&key, &reader)?;
            let (clients, id) = (&context.exec.node().clients, context.connection.id);
            let listener = FetchingListener::new(Some(id), clients.application(id));
            app.configurations().fetches.note_of(
                listener,
                (&reader.ip, clients.remote_ip(id)),
                &key,
                &release,
                context.exec.now(),
            );
            Some(release.md5)
        };
        let listeners = &context.exec.node().configurations;
        let (identity, from) = (&context.sender.identity, context.sender.from);
        // A refused query is no fetch, so a rollout waits for this client.
        if !(Listener {
            app: &app,
            reader: &reader,
            identity,
        })
        .is_withheld(&key)
        {
            listeners.read(context.connection.id, &key, md5);
        }
        if let Some(found) = app.configurations().reads.find_now(&key, &reader) {
            let query = Query {
                key: &key,
                reader: &reader,
                identity,
                from,
            };
            return Ok(answer(&app, &query.serve(&app, found)?).into());
        }
        let identity = identity.clone();
        Ok(Reply::Later(Box::pin(async move {
            let found = app.configurations().reads.find(&key, &reader).await?;
            let query = Query {
                key: &key,
                reader: &reader,
                identity: &identity,
                from,
            };
            Ok(answer(
                &app,
                &query.serve(&app, found.ok_or_else(GrpcFailure::no_configuration)?)?,
            ))
        })))
    }
}

fn answer(app: &Application, found: &ServedContent) -> Document {
    let md5 = found.md5_text();
    let ServedContent { release, kind, .. } = found;
    let mut out = Document::default();
    out.reserve(256);
    out.extend_from_slice(OK_HEAD);
    json::member(&mut out, "content");
    found.write_text(app, &mut out);
    if let Some(key) = encrypted_key(release) {
        json::member(&mut out, "encryptedDataKey");
        json::string(&mut out, key);
    }
    json::member(&mut out, "contentType");
    json::string(&mut out, kind);
    json::member(&mut out, "md5");
    json::string(&mut out, &md5);
    json::member(&mut out, "lastModified");
    json::unsigned(&mut out, release.modified);
    if let Some(Audience::Tag(tag)) = &release.audience {
        json::member(&mut out, "tag");
        json::string(&mut out, tag);
    }
    json::member(&mut out, "beta");
    json::boolean(&mut out, matches!(release.audience, Some(Audience::Addresses(_))));
    out.extend_from_slice(OK_TAIL);
    out
}
