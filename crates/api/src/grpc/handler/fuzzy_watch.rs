//! `NamingFuzzyWatchRequest` and `ConfigFuzzyWatchRequest`: start or end a watch of services or configurations by a pattern.

use std::fmt;
use std::marker::PhantomData;

use bytes::Bytes;
use rollcall_core::{ConfigurationKey, ServiceKey, limits};
use rollcall_node::pattern_watches::{MAX_HELD, Watched, Watches};
use rollcall_node::{Subject, Turn, Verb};
use rollcall_wire::document::Document;
use rollcall_wire::grpc::lenient_json::{Bool, Text, object};
use serde::de::{IgnoredAny, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::{Answer, Context, Request};
use crate::status_codes::GrpcFailure;

object! {
    /// A watch of services.
    NamingFuzzyWatchRequest<'a> {
        /// `namespace>>group>>service`.
        pattern ("groupKeyPattern"): Text<'a> = Text(None),
        /// `WATCH` or `CANCEL_WATCH`.
        watch_type ("watchType"): Text<'a> = Text(None),
        /// True until the client has got all services once.
        initializing ("initializing"): Bool = Bool(false),
        /// Services that the client knows already.
        held ("receivedGroupKeys"): Held<ServiceKey> = Held(Vec::new()),
    }
}

object! {
    /// A watch of configurations.
    ConfigFuzzyWatchRequest<'a> {
        /// `namespace>>group>>data id`.
        pattern ("groupKeyPattern"): Text<'a> = Text(None),
        /// `WATCH` or `CANCEL_WATCH`.
        watch_type ("watchType"): Text<'a> = Text(None),
        /// True until the client has got all configurations once.
        initializing ("initializing"): Bool = Bool(false),
        /// Configurations that the client knows already.
        held ("receivedGroupKeys"): Held<ConfigurationKey> = Held(Vec::new()),
    }
}

/// Longest key of a client, in bytes. A character has up to three bytes for each unit of the limits.
const MAX_KEY: usize = 4 + limits::MAX_NAMESPACE + limits::MAX_GROUP + 3 * limits::MAX_SERVICE;

/// A key as clients write it.
trait ClientKey: Sized {
    /// Reads a key. `None` for another text.
    fn read(text: &str) -> Option<Self>;
}

impl ClientKey for ServiceKey {
    /// Reads `namespace@@group@@service`.
    fn read(text: &str) -> Option<Self> {
        let mut parts = text.splitn(3, "@@");
        let (namespace, group, name) = (parts.next()?, parts.next()?, parts.next()?);
        Some(ServiceKey::new(namespace, group, name))
    }
}

impl ClientKey for ConfigurationKey {
    /// Reads `data id+group+namespace`.
    fn read(text: &str) -> Option<Self> {
        let mut parts = text.splitn(3, '+');
        let (data_id, group) = (parts.next()?, parts.next()?);
        Some(ConfigurationKey::new(
            parts.next().unwrap_or_default(),
            group,
            data_id,
        ))
    }
}

/// The keys that a client knows. Skips texts of another form, texts that are too long, and keys above the limit.
#[derive(Clone, Debug)]
pub struct Held<K>(pub Vec<K>);

impl<'de, K: ClientKey> Deserialize<'de> for Held<K> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Keys<K>(PhantomData<K>);
        impl<'de, K: ClientKey> Visitor<'de> for Keys<K> {
            type Value = Held<K>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a list of texts")
            }

            fn visit_unit<E>(self) -> Result<Held<K>, E> {
                Ok(Held(Vec::new()))
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Held<K>, A::Error> {
                let mut keys = Vec::new();
                while keys.len() < MAX_HELD {
                    match list.next_element::<Text<'_>>()? {
                        Some(text) if text.as_str().len() <= MAX_KEY => keys.extend(K::read(text.as_str())),
                        Some(_) => {}
                        None => return Ok(Held(keys)),
                    }
                }
                while list.next_element::<IgnoredAny>()?.is_some() {}
                Ok(Held(keys))
            }
        }
        deserializer.deserialize_any(Keys(PhantomData))
    }
}

impl<'a> Request<'a> for NamingFuzzyWatchRequest<'a> {
    type Done = Document;
    const VERB: Verb = Verb::Subscribe;

    fn verb(&self) -> Verb {
        verb(&self.watch_type)
    }

    fn subject(&self) -> Subject<'_> {
        Subject::Services(namespace(&self.pattern))
    }

    fn handle(self, context: &Context<'_>) -> Answer {
        let watches = &context.exec.node().watches;
        serve(
            watches,
            &self.pattern,
            &self.watch_type,
            self.held.0,
            self.initializing.0,
            context,
        )
    }
}

impl<'a> Request<'a> for ConfigFuzzyWatchRequest<'a> {
    type Done = Document;
    const VERB: Verb = Verb::Subscribe;
    const IS_CONFIGURATION: bool = true;

    fn verb(&self) -> Verb {
        verb(&self.watch_type)
    }

    fn subject(&self) -> Subject<'_> {
        Subject::Configurations(namespace(&self.pattern))
    }

    fn handle(self, context: &Context<'_>) -> Answer {
        let watches = &context.exec.node().configuration_watches;
        serve(
            watches,
            &self.pattern,
            &self.watch_type,
            self.held.0,
            self.initializing.0,
            context,
        )
    }
}

fn verb(watch_type: &Text<'_>) -> Verb {
    match watch_type.as_str() {
        "CANCEL_WATCH" => Verb::Unsubscribe,
        _ => Verb::Subscribe,
    }
}

/// The namespace, which is the first part of a pattern.
fn namespace<'a>(pattern: &'a Text<'_>) -> Option<&'a str> {
    pattern.as_str().split(">>").next()
}

/// Starts or ends a watch.
fn serve<K: Watched>(
    watches: &Watches<K>,
    pattern: &Text<'_>,
    watch_type: &Text<'_>,
    held: Vec<K>,
    is_initial: bool,
    context: &Context<'_>,
) -> Answer {
    let (id, pattern) = (context.connection.id, pattern.as_str());
    let is_over = match watch_type.as_str() {
        "WATCH" => {
            let start = |turn: &mut Turn<'_>| watches.start(id, pattern, held, is_initial, turn);
            context.exec.with_node(|_, turn| start(turn))?
        }
        "CANCEL_WATCH" => {
            watches.end(id, pattern, context.exec.now())?;
            false
        }
        other => {
            return Err(GrpcFailure::error(400, 400, format!("unsupported watch type {other:?}")).typed());
        }
    };
    if is_over {
        // The watch stays, and the client gets only the largest allowed number of names.
        let text = "fuzzy watch pattern matched count over limit";
        return Err(GrpcFailure::error(500, 50311, text).typed());
    }
    Ok(Bytes::from_static(b"{\"resultCode\":200,\"errorCode\":0,\"success\":true}").into())
}

#[cfg(test)]
mod tests {
    use rollcall_wire::grpc::lenient_json;

    use super::*;

    #[test]
    fn keys_that_a_client_holds_are_read_leniently() {
        let held = |list: &str| {
            let body = format!(r#"{{"receivedGroupKeys":{list}}}"#);
            let request = lenient_json::parse::<NamingFuzzyWatchRequest<'_>>(body.as_bytes());
            request.map(|request| request.held.0).unwrap_or_default()
        };
        assert_eq!(held("null"), []);
        assert_eq!(
            held(r#"["public@@G@@a@@b","zzz",null]"#),
            [ServiceKey::new("public", "G", "a@@b")]
        );
        let many = format!("[{}\"a@@b@@c\"]", "\"a@@b@@c\",".repeat(MAX_HELD));
        assert_eq!(held(&many).len(), MAX_HELD);
        assert_eq!(held(&format!("[\"public@@G@@{}\"]", "a".repeat(2_000))), []);
    }
}
