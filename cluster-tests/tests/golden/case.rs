//! A recorded case in a form that is the same for all files: the request, and the answer as one JSON value.
//!
//! The answer of an HTTP request and of a unary call is `{"response": {...}}`. Messages from a stream are `{"received":
//! {"0": {...}, "1": {...}}}`. This is an object instead of an array, so that a missing or additional message is one
//! difference and does not shift the others. Pointers begin at the answer in every file.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Map, Value, json};

use crate::long_poll::{self, Meanwhile};
use crate::placeholders::{map_texts, shortened};
use crate::{headers, udp, zip_file};

/// The kind of a case.
#[derive(Clone, Debug)]
pub(crate) enum Call {
    /// One HTTP request.
    Http,
    /// One HTTP request whose answer may wait, and the requests that are sent while it waits.
    LongPoll(Vec<Meanwhile>),
    /// One unary call on a connection.
    Unary {
        /// Letter of the connection.
        connection: String,
    },
    /// Messages sent on the stream of a connection, then a wait for answers.
    Stream {
        /// Letter of the connection.
        connection: String,
        /// Messages to send.
        sent: Vec<Value>,
        /// Time for which the recorder listened.
        waited: Duration,
    },
    /// Datagrams, with or without a request before them.
    Udp {
        /// Time for which the recorder listened.
        listened: Duration,
        /// The `User-Agent` of each listening client, in the order of their ports.
        agents: Vec<Value>,
    },
    /// A table of acknowledgements of datagrams, each for a separate port.
    Acks(Vec<Value>),
}

/// A recorded case.
#[derive(Clone, Debug)]
pub(crate) struct Case {
    /// Name, unique in the file.
    pub(crate) name: String,
    /// The kind of the case.
    pub(crate) call: Call,
    /// The request of an HTTP or unary call.
    pub(crate) request: Value,
    /// The recorded answer.
    pub(crate) answer: Value,
    /// Pointers into the answer whose values differ from run to run.
    pub(crate) volatile: Vec<String>,
    /// Pointers to arrays whose order has no meaning.
    pub(crate) unordered: Vec<String>,
    /// A wait that is part of the case.
    pub(crate) wait: Duration,
    /// Names for values of the answer, with the pointers to the values. Later requests have these names.
    pub(crate) captured: Vec<(String, String)>,
    /// True when the number of messages depends on time, so that the whole time must pass.
    pub(crate) is_heard_whole: bool,
    /// True when the list of differences has this case, so that a recorded message may never come.
    pub(crate) may_differ: bool,
}

impl Case {
    /// The time that the recorder let pass in this case, without the time that it waited for a response.
    pub(crate) fn waiting_time(&self) -> Duration {
        let listened = match &self.call {
            Call::Stream { waited, .. } => *waited,
            Call::Udp { listened, .. } => *listened,
            Call::LongPoll(meanwhile) => meanwhile.last().map_or(Duration::ZERO, |other| other.after),
            Call::Http | Call::Unary { .. } | Call::Acks(_) => Duration::ZERO,
        };
        self.wait + listened
    }
}

/// Known fields of a case, of its request and of its response. Any other field stops the replay.
const KNOWN: [&str; 24] = [
    "name",
    "conn",
    "call",
    "request",
    "response",
    "sent",
    "received",
    "waited_ms",
    "wait_ms",
    "settle_ms",
    "volatile",
    "unordered",
    "note",
    "listened_ms",
    "datagrams",
    "user_agents",
    "acks",
    "token",
    "volatile_status",
    "volatile_headers",
    "capture",
    "meanwhile",
    "took_ms",
    "at_ms",
];

/// The remark of the recorder on cases whose number of messages depends on time.
const NUMBER_VARIES: &str = "their number may vary";

/// Reads a case. `has_headers`: its file has the headers of answers.
///
/// # Errors
/// The case has an unknown field, or lacks one.
pub(crate) fn parse(raw: &Value, has_headers: bool) -> Result<Case> {
    let name = raw["name"].as_str().context("a case without a name")?.to_owned();
    let fields = raw.as_object().context("a case is not an object")?;
    if let Some(unknown) = fields.keys().find(|key| !KNOWN.contains(&key.as_str())) {
        bail!("{name}: field {unknown} is not known");
    }
    for header in list(raw, "volatile_headers") {
        ensure!(
            header.as_str().is_some_and(headers::may_vary),
            "{name}: the header {header} is compared, but varies"
        );
    }
    let (call, base) = call(raw).with_context(|| name.clone())?;
    let pointers = |field: &str| -> Vec<String> {
        let list = list(raw, field);
        let list = list.iter().filter_map(Value::as_str);
        list.map(|pointer| format!("{base}{pointer}")).collect()
    };
    let mut volatile = pointers("volatile");
    let mut unordered = pointers("unordered");
    if points_at_the_case(raw) {
        // Nacos keeps hosts in hash maps in all files, but only the UDP file marks them as unordered.
        unordered.push("/response/body/hosts".into());
        unordered.push("/response/body/data/hosts".into());
    }
    if name.starts_with(udp::AGEING) {
        volatile.push("/response/body/hosts".into());
    }
    unordered.push(format!("/response/zip/{}/metadata", zip_file::METADATA));
    let answer = answer(raw, &call, has_headers, &mut volatile, &mut unordered);
    // Pages that the recorder did not store.
    if answer
        .pointer("/response/body")
        .and_then(Value::as_str)
        .is_some_and(|b| b.ends_with("not kept)") || b == "<page>")
    {
        volatile.push("/response/body".into());
    }
    if raw["volatile_status"] == true {
        volatile.extend(["/response/status".into(), "/response/content_type".into()]);
    }
    let captured = raw["capture"].as_object().into_iter().flatten();
    let captured = captured.filter_map(|(name, at)| Some((name.clone(), format!("{base}{}", at.as_str()?))));
    Ok(Case {
        name,
        call,
        request: raw["request"].clone(),
        answer,
        volatile,
        unordered,
        wait: millis(raw, "wait_ms"),
        captured: captured.collect(),
        is_heard_whole: raw["note"] == NUMBER_VARIES,
        may_differ: false,
    })
}

/// The kind of a case, and the place where its pointers begin: at the body in HTTP files, which have no `call`, and at the
/// case in the others.
fn call(raw: &Value) -> Result<(Call, &'static str)> {
    let connection = || raw["conn"].as_str().map(str::to_owned).context("no connection");
    Ok(match raw["call"].as_str() {
        None if raw["acks"].is_array() => (Call::Acks(list(raw, "acks")), ""),
        None if raw["listened_ms"].is_u64() => {
            let (listened, agents) = (millis(raw, "listened_ms"), list(raw, "user_agents"));
            (Call::Udp { listened, agents }, "")
        }
        None if points_at_the_case(raw) => (Call::Http, ""),
        None if raw["took_ms"].is_u64() => {
            let others = list(raw, "meanwhile");
            let others = others.iter().map(|other| Meanwhile {
                after: millis(other, "after_ms"),
                request: other["request"].clone(),
            });
            (Call::LongPoll(others.collect()), "/response/body")
        }
        None => (Call::Http, "/response/body"),
        Some("http") => (Call::Http, ""),
        Some("unary") => {
            let connection = connection()?;
            (Call::Unary { connection }, "")
        }
        Some("stream") => {
            ensure!(raw["received"].is_array(), "nothing received");
            let stream = Call::Stream {
                connection: connection()?,
                sent: raw["sent"].as_array().context("nothing sent")?.clone(),
                waited: millis(raw, "waited_ms"),
            };
            (stream, "")
        }
        Some(other) => bail!("call {other} is not known"),
    })
}

/// The recorded answer. Adds places that its messages mark.
fn answer(
    raw: &Value,
    call: &Call,
    has_headers: bool,
    volatile: &mut Vec<String>,
    unordered: &mut Vec<String>,
) -> Value {
    let response = |raw: &Value| response(&raw["response"], has_headers);
    match call {
        Call::Acks(table) => json!({ "acks": numbered(table) }),
        Call::Udp { agents, .. } => {
            let mut answer = Map::new();
            if raw["response"].is_object() {
                answer.insert("response".into(), response(raw));
            }
            if agents.is_empty() {
                let datagrams = udp::recorded(raw, volatile, unordered);
                answer.insert("received".into(), numbered(&datagrams));
            } else {
                answer.insert("user_agents".into(), numbered(agents));
            }
            Value::Object(answer)
        }
        Call::Stream { .. } => {
            let messages = list(raw, "received");
            let ids = (0..messages.len()).map(|i| format!("/received/{i}/body/requestId"));
            volatile.extend(ids);
            json!({ "received": numbered(&messages) })
        }
        Call::LongPoll(meanwhile) => {
            let answers: Vec<_> = list(raw, "meanwhile").iter().map(response).collect();
            json!({
                "response": response(raw),
                "waited_for": long_poll::recorded(millis(raw, "took_ms"), meanwhile),
                "meanwhile": numbered(&answers),
            })
        }
        Call::Http | Call::Unary { .. } => json!({ "response": response(raw) }),
    }
}

/// A recorded response in the form for the comparison.
fn response(recorded: &Value, has_headers: bool) -> Value {
    let mut response = map_texts(recorded, &shortened);
    let is_http = recorded["status"].is_u64();
    if let Some(fields) = response.as_object_mut() {
        // This field shows the order of keys, and keys that appear twice. The test compares neither.
        fields.remove("body_raw");
        if has_headers && is_http {
            let header = |name: &str| recorded["headers"][name].as_str().map(str::to_owned);
            fields.insert("headers".into(), headers::compared(header));
        }
        if let Some(entries) = recorded["zip"].as_array() {
            fields.insert("zip".into(), zip_file::recorded(entries));
        }
    }
    response
}

fn millis(raw: &Value, field: &str) -> Duration {
    Duration::from_millis(raw[field].as_u64().unwrap_or(0))
}

fn list(raw: &Value, field: &str) -> Vec<Value> {
    raw[field].as_array().cloned().unwrap_or_default()
}

/// True for the UDP file, also for its cases without a datagram.
fn points_at_the_case(raw: &Value) -> bool {
    list(raw, "volatile")
        .iter()
        .filter_map(Value::as_str)
        .any(|pointer| pointer.starts_with("/response/"))
}

/// Converts an array to an object with the positions as keys.
pub(crate) fn numbered(items: &[Value]) -> Value {
    Value::Object(
        items
            .iter()
            .enumerate()
            .map(|(i, item)| (i.to_string(), item.clone()))
            .collect::<Map<_, _>>(),
    )
}

/// A case with only an answer, for tests.
#[cfg(test)]
pub(crate) fn answered(answer: Value) -> Case {
    Case {
        name: "case".into(),
        call: Call::Http,
        request: Value::Null,
        answer,
        volatile: Vec::new(),
        unordered: Vec::new(),
        wait: Duration::ZERO,
        captured: Vec::new(),
        is_heard_whole: false,
        may_differ: false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pointers_of_http_files_start_at_the_body() {
        let case = parse(
            &json!({"name": "n", "request": {}, "response": {"status": 200, "body": {}}, "volatile": ["/a", ""]}),
            false,
        );
        assert_eq!(case.unwrap().volatile, ["/response/body/a", "/response/body"]);
    }

    #[test]
    fn a_field_that_is_not_known_stops_the_replay() {
        assert!(
            parse(
                &json!({"name": "n", "request": {}, "response": {}, "retries": 3}),
                false
            )
            .is_err()
        );
    }
}
