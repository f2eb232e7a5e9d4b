//! `ConnectionSetupRequest`: sets a connection up. It is the first message on the stream.

use rollcall_core::limits;
use rollcall_net::client_connection::Transport;
use rollcall_node::request::ConnectionInfo;
use rollcall_wire::grpc::lenient_json::{self, Pairs, Present, Text, object};
use serde_json::{Map, Value};
use smol_str::{SmolStr, format_smolstr};

use crate::status_codes::GrpcFailure;

object! {
    /// Data that a client sends to set up its connection.
    ConnectionSetupRequest<'a> {
        /// Name and version.
        client_version ("clientVersion"): Text<'a> = Text(None),
        /// Labels.
        labels ("labels"): Pairs = Pairs::default(),
        /// Abilities of the client. The server acknowledges the set-up if there is a table.
        ability_table ("abilityTable"): Present = Present(false),
    }
}

/// A decoded set-up request.
pub struct Setup {
    /// The connection, for the node.
    pub info: ConnectionInfo,
    /// The client waits for an acknowledgement.
    pub wants_ack: bool,
    /// The labels for operators, as a JSON object.
    pub labels: Box<str>,
}

/// Bytes of the labels that a connection keeps for operators.
const LABELS_KEPT: usize = 1 << 10;

/// The labels that fit into [`LABELS_KEPT`], as a JSON object. Those that the node acts on come first.
fn kept_labels(labels: &Pairs) -> Box<str> {
    let keys = labels.0.iter().map(|(key, _)| key.as_str());
    let (mut kept, mut n_bytes) = (Map::new(), 0);
    for key in ["module", "source", "AppName"].into_iter().chain(keys) {
        let Some(value) = labels.get(key).filter(|_| !kept.contains_key(key)) else {
            continue;
        };
        let more = key.len() + value.len() + r#""":"","#.len();
        if n_bytes + more <= LABELS_KEPT {
            n_bytes += more;
            kept.insert(key.to_owned(), value.into());
        }
    }
    Value::Object(kept).to_string().into()
}

/// Reads a set-up request from `transport`. `client_ip` comes from the envelope.
///
/// # Errors
/// The body is not a JSON object, a field has the wrong type, or there are too many labels.
pub fn read(transport: &Transport, client_ip: &str, body: &[u8]) -> Result<Setup, GrpcFailure> {
    let request: ConnectionSetupRequest<'_> = lenient_json::parse(body)?;
    if !request.labels.is_complete() {
        return Err(GrpcFailure::invalid("the set-up has too many labels"));
    }
    let remote_ip = format_smolstr!("{}", transport.caller(None).nearest());
    let label = |key: &str| request.labels.get(key);
    let info = ConnectionInfo {
        text_id: transport.text_id().clone(),
        client_ip: if client_ip.is_empty() {
            remote_ip.clone()
        } else {
            SmolStr::new(limits::clipped(client_ip))
        },
        remote_ip,
        client_version: SmolStr::new(limits::clipped(request.client_version.as_str())),
        app: SmolStr::new(limits::clipped(label("AppName").unwrap_or("-"))),
        tag: label("app_Vipserver-Tag").map(|tag| SmolStr::new(limits::clipped(tag))),
        is_sdk: label("source").is_some_and(|source| source.eq_ignore_ascii_case("sdk")),
        // Some SDKs send no labels. Nearly all of them are for naming.
        is_naming: label("module").is_none_or(|module| matches!(module, "naming" | "ai")),
    };
    Ok(Setup {
        info,
        wants_ack: request.ability_table.0,
        labels: kept_labels(&request.labels),
    })
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use rollcall_core::Millis;

    use super::*;

    fn setup(body: &str) -> Option<Setup> {
        let address = SocketAddr::from(([127, 0, 0, 1], 5000));
        read(&Transport::new(address, address, Millis(1)), "", body.as_bytes()).ok()
    }

    #[test]
    fn labels_say_what_a_connection_is_for() {
        let read = |labels: &str| {
            setup(&format!(r#"{{"labels":{labels}}}"#)).map(|s| (s.info.is_sdk, s.info.is_naming))
        };
        assert_eq!(read(r#"{"source":"SDK","module":"naming"}"#), Some((true, true)));
        assert_eq!(read(r#"{"source":"sdk","module":"config"}"#), Some((true, false)));
        assert_eq!(read("{}"), Some((false, true)));
        assert_eq!(read("null"), Some((false, true)));
    }

    #[test]
    fn only_an_ability_table_asks_for_an_acknowledgement() {
        assert_eq!(setup(r#"{"abilityTable":{}}"#).map(|s| s.wants_ack), Some(true));
        assert_eq!(
            setup(r#"{"abilityTable":null}"#).map(|s| s.wants_ack),
            Some(false)
        );
        assert_eq!(setup(r#"{"abilities":{}}"#).map(|s| s.wants_ack), Some(false));
        assert!(setup("{zz").is_none());
    }
}
