//! `ConfigBatchListenRequest`: begins or ends to listen to configurations, and returns those whose text is another one than
//! the client has. The answer also has changes of other configurations that the client may have missed.

use rollcall_app::secrets::listening::Listener;
use rollcall_consensus::parts::configurations::hex;
use rollcall_core::{ConfigurationKey, Limit};
use rollcall_domain::configs::draft;
use rollcall_node::{Heard, Md5, Subject, Verb};
use rollcall_wire::document::Document;
use rollcall_wire::grpc::lenient_json::{Bool, List, Text, object};
use rollcall_wire::grpc::payload::{OK_HEAD, OK_TAIL};
use rollcall_wire::json;
use smol_str::SmolStr;

use super::{reader, subject};
use crate::grpc::handler::{Answer, Context, Request, sent};
use crate::status_codes::GrpcFailure;

object! {
    /// Configurations to which a client listens.
    ConfigBatchListenRequest<'a> {
        /// False to end.
        listen ("listen"): Bool = Bool(true),
        /// The configurations.
        contexts ("configListenContexts"): List<ListenContext<'a>> = List(Vec::new()),
    }
}

object! {
    /// One configuration.
    ListenContext<'a> {
        /// Data id.
        data_id ("dataId"): Text<'a> = Text(None),
        /// Group.
        group ("group"): Text<'a> = Text(None),
        /// Namespace.
        tenant ("tenant"): Text<'a> = Text(None),
        /// MD5 of the text that the client has; empty when the client has none.
        md5 ("md5"): Text<'a> = Text(None),
    }
}

impl<'a> Request<'a> for ConfigBatchListenRequest<'a> {
    type Done = Document;
    const VERB: Verb = Verb::Subscribe;
    const IS_CONFIGURATION: bool = true;

    fn verb(&self) -> Verb {
        match self.listen.0 {
            true => Verb::Subscribe,
            false => Verb::Unsubscribe,
        }
    }

    fn subject(&self) -> Subject<'_> {
        // A request may name configurations of several namespaces.
        match self.contexts.0.as_slice() {
            [only] => subject(&only.tenant, &only.group, &only.data_id),
            _ => Subject::Configurations(None),
        }
    }

    fn handle(self, context: &Context<'_>) -> Answer {
        let (id, node) = (context.connection.id, context.exec.node());
        let contexts = self.contexts.0;
        node.limits().check(Limit::Batch, contexts.len())?;
        let mut contexts = possible(contexts)?;
        if !self.listen.0 {
            let keys: Vec<_> = contexts.into_iter().map(|(key, _)| key).collect();
            node.configurations.end(id, &keys, context.exec.now());
            return Ok(answer(std::iter::empty()));
        }
        context.sender.keep_allowed(&mut contexts, |(key, _)| key)?;
        let configurations = context.app.configurations();
        let (table, reader) = (configurations.table(), reader(context));
        let listener = Listener {
            app: context.app,
            reader: &reader,
            identity: &context.sender.identity,
        };
        let mut withheld = Vec::new();
        for (key, context) in &mut contexts {
            if let Some(stored) = listener.stored_md5(key, read_md5(context.md5.as_str())) {
                context.md5 = Text(Some(hex(&stored).into()));
            }
            withheld.extend(listener.is_withheld(key).then(|| key.clone()));
        }
        let heard = contexts
            .iter()
            .map(|(key, context)| (key.clone(), context.heard()));
        let others = node
            .configurations
            .listen(id, heard.collect(), context.exec.now())?;
        withheld
            .iter()
            .for_each(|key| node.configurations.withhold(id, key));
        let changed = contexts.iter().filter(|(key, context)| {
            let now = table.release(key, &reader).map(|release| release.md5_text());
            // A text that is still on the former server has not changed.
            let is_known = now.is_some() || configurations.check_imported().is_ok();
            is_known
                && sent(&context.md5) != Some(now.as_deref().unwrap_or_default())
                && !listener.is_withheld(key)
        });
        let changed: Vec<_> = changed.collect();
        let keys: Vec<_> = changed.iter().map(|(key, _)| key).collect();
        node.configurations.expect_fetches(id, &keys, context.exec.now());
        let changed = changed.iter().map(|(_, context)| Changed {
            data_id: context.data_id.as_str(),
            group: context.group.as_str(),
            namespace: sent(&context.tenant),
        });
        // Do not compare these with the MD5 that the client has last named: it may have fetched another content since.
        let others = others
            .iter()
            .filter(|(key, _)| context.sender.scope.shows(key) && !listener.is_withheld(key));
        let others = others.map(|(key, heard)| Changed {
            data_id: key.data_id(),
            group: key.group(),
            namespace: heard.namespace.as_deref(),
        });
        Ok(answer(changed.chain(others)))
    }
}

/// Leaves out names that no configuration can have, and returns an error if there are no others. Otherwise one such name
/// would hide all changes from the client. Dubbo listens to such names for references with wildcards.
fn possible(
    contexts: Vec<ListenContext<'_>>,
) -> Result<Vec<(ConfigurationKey, ListenContext<'_>)>, GrpcFailure> {
    let (mut possible, mut refused) = (Vec::with_capacity(contexts.len()), None);
    for context in contexts {
        match context.key() {
            Ok(key) => possible.push((key, context)),
            Err(error) => refused = Some(error),
        }
    }
    match refused {
        Some(error) if possible.is_empty() => Err(error),
        _ => Ok(possible),
    }
}

impl ListenContext<'_> {
    fn key(&self) -> Result<ConfigurationKey, GrpcFailure> {
        Ok(draft::key(
            self.tenant.as_str(),
            self.group.as_str(),
            self.data_id.as_str(),
        )?)
    }

    fn heard(&self) -> Heard {
        Heard {
            md5: read_md5(self.md5.as_str()),
            namespace: sent(&self.tenant).map(SmolStr::new),
        }
    }
}

/// Reads an MD5 in hexadecimal digits.
pub(crate) fn read_md5(text: &str) -> Md5 {
    let digits = (text.len() == 32).then(|| u128::from_str_radix(text, 16).ok());
    digits.flatten().map(u128::to_be_bytes)
}

/// A changed configuration, named as the client has named it.
struct Changed<'a> {
    data_id: &'a str,
    group: &'a str,
    namespace: Option<&'a str>,
}

fn answer<'a>(changed: impl Iterator<Item = Changed<'a>>) -> Document {
    let mut out = Document::default();
    out.extend_from_slice(OK_HEAD);
    json::member(&mut out, "changedConfigs");
    json::list(&mut out, changed, |out, changed| {
        out.extend_from_slice(b"{\"group\":");
        json::string(out, changed.group);
        json::member(out, "dataId");
        json::string(out, changed.data_id);
        if let Some(namespace) = changed.namespace {
            json::member(out, "tenant");
            json::string(out, namespace);
        }
        out.push(b'}');
    });
    out.extend_from_slice(OK_TAIL);
    out
}
