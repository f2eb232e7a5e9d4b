//! `ConfigBatchListenRequest`: begins or ends to listen to configurations, and returns those whose text is another one than
//! the client has. The answer also has changes of other configurations that the client may have missed.

use rollcall_app::secrets::listening::Listener;
use rollcall_configs::draft;
use rollcall_consensus::parts::configurations::hex;
use rollcall_core::{ConfigurationKey, Limit};
use rollcall_node::{Heard, Md5, Subject, Verb};
use rollcall_wire::document::Document;
use rollcall_wire::grpc::lenient_json::{Bool, List, Text, object};
use rollcall_wire::grpc::payload::{OK_HEAD, OK_TAIL};
use rollcall_wire::json;
use smol_str::SmolStr;

use super::{reader, subject};
use crate::grpc::handler::{Context, Reply, Request, sent};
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
    type Done = Reply;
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

    fn handle(self, context: &Context<'_>) -> Result<Reply, GrpcFailure> {
        let (id, node) = (context.connection.id, context.exec.node());
        let contexts = self.contexts.0;
        node.limits().check(Limit::Batch, contexts.len())?;
        let mut contexts = possible(contexts)?;
        if !self.listen.0 {
            let keys: Vec<_> = contexts.into_iter().map(|(key, _)| key).collect();
            node.configurations.end(id, &keys, context.exec.now());
            return Ok(answer(&[]).into());
        }
        context.sender.keep_allowed(&mut contexts, |(key, _)| key)?;
        let reader = reader(context);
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
        let mut others = node
            .configurations
            .listen(id, heard.collect(), context.exec.now())?;
        withheld
            .iter()
            .for_each(|key| node.configurations.withhold(id, key));
        contexts.retain(|(key, context)| listener.differs(key, sent(&context.md5)));
        // Do not compare these with the MD5 that the client has last named: it may have fetched another content since.
        others.retain(|(key, _)| context.sender.scope.shows(key) && !listener.is_withheld(key));
        let changed = contexts.into_iter().map(|(key, context)| (key, context.heard()));
        let mut changed: Vec<_> = changed.collect();
        if changed.is_empty() {
            return Ok(answer(&others).into());
        }
        let app = context.app.clone();
        Ok(Reply::Later(Box::pin(async move {
            let exec = app.executor();
            let copies = changed
                .iter()
                .filter_map(|(key, heard)| Some((key.clone(), heard.md5?)));
            let kept = app
                .configurations()
                .copies
                .copies_to_keep(copies.collect(), &reader, exec.now())
                .await;
            changed.retain(|(key, _)| !kept.contains(key));
            let keys: Vec<_> = changed.iter().map(|(key, _)| key).collect();
            exec.node().configurations.expect_fetches(id, &keys, exec.now());
            changed.append(&mut others);
            Ok(answer(&changed))
        })))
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
    // The digits are random, so a branch for each would often be mispredicted.
    let is_hex = |digits: &[u8]| {
        digits
            .iter()
            .fold(true, |all, digit| all & digit.is_ascii_hexdigit())
    };
    let value = |digit: u8| (digit & 15) + 9 * (digit >> 6);
    let (pairs, []) = text.as_bytes().as_chunks::<2>() else {
        return None;
    };
    let pairs = <[[u8; 2]; 16]>::try_from(pairs).ok()?;
    is_hex(pairs.as_flattened()).then(|| pairs.map(|[high, low]| value(high) << 4 | value(low)))
}

/// Names the changed configurations, each with its namespace as the client writes it.
fn answer(changed: &[(ConfigurationKey, Heard)]) -> Document {
    let mut out = Document::default();
    out.extend_from_slice(OK_HEAD);
    json::member(&mut out, "changedConfigs");
    json::list(&mut out, changed.iter(), |out, (key, heard)| {
        out.extend_from_slice(b"{\"group\":");
        json::string(out, key.group());
        json::member(out, "dataId");
        json::string(out, key.data_id());
        if let Some(namespace) = &heard.namespace {
            json::member(out, "tenant");
            json::string(out, namespace);
        }
        out.push(b'}');
    });
    out.extend_from_slice(OK_TAIL);
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_md5_is_read_from_32_digits_in_either_case() {
        for byte in 0..=u8::MAX {
            let md5: [u8; 16] = std::array::from_fn(|at| byte.wrapping_add(at as u8));
            assert_eq!(read_md5(&hex(&md5)), Some(md5));
            assert_eq!(read_md5(&hex(&md5).to_uppercase()), Some(md5));
        }
        for end in ["", "0", "000", "0000", "0g", "/0", "é"] {
            assert_eq!(read_md5(&("0".repeat(30) + end)), None, "{end}");
        }
    }
}
