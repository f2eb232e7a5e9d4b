//! Sends recorded gRPC calls unchanged, with any type name and body.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::connection::{self, Payload, payload_of_text};
use cluster_tests::wait::try_eventually;
use parking_lot::Mutex;
use serde_json::{Map, Value, json};
use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tonic::Code;

use crate::answers::Answering;
use crate::case::{Case, numbered};
use crate::compare::has_all_messages;
use crate::node_clock::NodeClock;
use crate::placeholders::shortened;
use crate::pushes::{overtime, without_superseded};

/// Longest wait for an answer.
const PATIENCE: Duration = Duration::from_mins(1);
/// Additional time to listen for messages that were not recorded.
const LINGER: Duration = Duration::from_millis(200);

/// One recorded connection: one TCP connection, at most one stream.
#[derive(Debug)]
pub(crate) struct Connection {
    /// The connection id from `ServerCheckResponse`.
    pub(crate) id: String,
    wire: connection::Connection,
    stream: Option<Stream>,
    /// Recorded request ids, with the ids of this run.
    ids: HashMap<String, String>,
    /// The address that the client claims to have, in each message.
    client_ip: String,
}

#[derive(Debug)]
struct Stream {
    outbox: Outbox,
    inbox: UnboundedReceiver<Value>,
    answering: Arc<Answering>,
    reader: JoinHandle<()>,
}

type Outbox = Arc<Mutex<Option<UnboundedSender<Payload>>>>;

impl Drop for Stream {
    fn drop(&mut self) {
        self.reader.abort();
    }
}

impl Connection {
    /// Connects and asks for the connection id, without any setup.
    ///
    /// # Errors
    /// The server cannot be reached or does not answer `ServerCheckRequest`.
    pub(crate) async fn open(address: SocketAddr) -> Result<Self> {
        let wire = connection::Connection::open(address).await?;
        let mut connection = Connection {
            id: String::new(),
            wire,
            stream: None,
            ids: HashMap::new(),
            client_ip: "127.0.0.1".into(),
        };
        let check = connection
            .unary(&json!({"type": "ServerCheckRequest", "body": {}}))
            .await;
        let id = check
            .pointer("/response/body/connectionId")
            .and_then(Value::as_str);
        connection.id = id
            .with_context(|| format!("no connection id in {check}"))?
            .to_owned();
        Ok(connection)
    }

    /// Sets the connection up as the recorder did before the cases, with `client` as the client version, and reads the
    /// answer.
    ///
    /// # Errors
    /// The server does not acknowledge the setup.
    pub(crate) async fn set_up(&mut self, is_sdk: bool, client: &str) -> Result<()> {
        let labels = match is_sdk {
            true => json!({"source": "sdk", "module": "naming"}),
            false => json!({"module": "naming"}),
        };
        let setup = json!({"type": "ConnectionSetupRequest", "body": {
            "clientVersion": client, "tenant": "",
            "labels": labels, "abilityTable": {},
        }});
        self.open_stream(true).await?;
        self.send_on_stream(&setup)?;
        let stream = self.stream.as_mut().context("no stream")?;
        let ack = timeout(PATIENCE, stream.inbox.recv())
            .await?
            .context("the stream ended")?;
        ensure!(
            ack["type"] == "SetupAckRequest",
            "the answer to the set-up is {ack}"
        );
        Ok(())
    }

    /// Opens the stream if there is none. `is_answering`: detection requests are answered and not shown.
    ///
    /// # Errors
    /// The server refuses the stream.
    pub(crate) async fn open_stream(&mut self, is_answering: bool) -> Result<()> {
        if self.stream.is_some() {
            return Ok(());
        }
        let (up, mut down) = timeout(PATIENCE, self.wire.stream()).await??;
        let (incoming, inbox) = mpsc::unbounded_channel();
        let outbox: Outbox = Arc::new(Mutex::new(Some(up)));
        let answering = Arc::new(Answering::new(is_answering));
        let (acks, answers, client_ip) = (
            Arc::clone(&outbox),
            Arc::clone(&answering),
            self.client_ip.clone(),
        );
        let reader = tokio::spawn(async move {
            while let Ok(Some(payload)) = down.message().await {
                let message = shown(payload);
                if let Some(answer) = answers.to(&message) {
                    // Ignores errors: the sending half of the stream may be closed.
                    let _ = post(&acks, payload_of(&answer, &client_ip));
                }
                if answers.is_shown(&message) && incoming.send(message).is_err() {
                    return;
                }
            }
            let _ = incoming.send(json!({"stream": "END"}));
        });
        self.stream = Some(Stream {
            outbox,
            inbox,
            answering,
            reader,
        });
        Ok(())
    }

    /// Closes the sending half of the stream.
    pub(crate) fn close_half(&mut self) {
        if let Some(stream) = &self.stream {
            stream.outbox.lock().take();
        }
    }

    /// Stops acknowledging pushes, after the push that follows the last subscription.
    ///
    /// # Errors
    /// No push follows the subscription.
    pub(crate) async fn stop_acking(&mut self) -> Result<()> {
        let stream = self.stream.as_ref().context("no stream")?;
        let arrived = || async {
            ensure!(!stream.inbox.is_empty(), "no push after the subscription");
            Ok(())
        };
        try_eventually(PATIENCE, arrived).await?;
        self.acknowledge_pushes(false);
        Ok(())
    }

    /// Switches the acknowledgements of pushes on or off.
    pub(crate) fn acknowledge_pushes(&self, is_on: bool) {
        if let Some(stream) = &self.stream {
            stream.answering.pushes.store(is_on, Ordering::SeqCst);
        }
    }

    /// Switches the answers to requests to move on or off.
    pub(crate) fn answer_resets(&self, is_on: bool) {
        if let Some(stream) = &self.stream {
            stream.answering.resets.store(is_on, Ordering::SeqCst);
        }
    }

    fn send_on_stream(&self, message: &Value) -> Result<()> {
        let stream = self.stream.as_ref().context("no stream")?;
        post(&stream.outbox, payload_of(message, &self.client_ip))
    }

    /// Sends a unary call. Returns the answer in the recorded form: a message, or a gRPC status.
    pub(crate) async fn unary(&self, request: &Value) -> Value {
        let call = self.wire.call_raw(payload_of(request, &self.client_ip));
        let response = match timeout(PATIENCE, call).await {
            Ok(Ok(answer)) => shown(answer),
            Ok(Err(status)) => {
                json!({"grpc_status": name_of(status.code()), "grpc_message": status.message()})
            }
            Err(_) => json!({ "none_within": format!("{PATIENCE:?}") }),
        };
        json!({ "response": response })
    }

    /// Sends messages on the stream and listens as long as the recorder did, or until all recorded messages have
    /// arrived and a little longer.
    ///
    /// # Errors
    /// The stream cannot be written.
    pub(crate) async fn exchange(
        &mut self,
        case: &Case,
        sent: &[Value],
        waited: Duration,
        clock: &NodeClock,
    ) -> Result<Value> {
        if let Some(ip) = sent.iter().find_map(|message| message["clientIp"].as_str()) {
            self.client_ip = ip.to_owned();
        }
        self.open_stream(true).await?;
        for message in sent {
            let mut message = message.clone();
            if let Some(id) = message.pointer_mut("/body/requestId")
                && let Some(actual) = id.as_str().and_then(|recorded| self.ids.get(recorded))
            {
                *id = json!(actual);
            }
            self.send_on_stream(&message)?;
        }
        let recorded = case.answer["received"].as_object().map_or(0, Map::len);
        let is_open_end = case.is_heard_whole || case.volatile.iter().any(|place| place == "/received");
        let stream = self.stream.as_mut().context("no stream")?;
        let mut messages: Vec<Value> = Vec::new();
        let mut deadline = clock.now() + waited;
        let mut is_lingering = false;
        while let Some(Some(message)) = clock
            .run_until(deadline + overtime(case, &messages), stream.inbox.recv())
            .await?
        {
            messages.push(message);
            if !is_lingering && !is_open_end && recorded > 0 && has_all_messages(case, &messages) {
                is_lingering = true;
                deadline = deadline.min(clock.now() + LINGER);
            }
        }
        Ok(json!({ "received": numbered(&without_superseded(case, messages)) }))
    }

    /// Remembers which of our request ids correspond to recorded ones.
    pub(crate) fn learn_ids(&mut self, recorded: &Value, ours: &Value) {
        let id = |message: Option<&Value>| message?.pointer("/body/requestId")?.as_str().map(str::to_owned);
        for (place, message) in recorded["received"].as_object().into_iter().flatten() {
            if let (Some(was), Some(is)) = (id(Some(message)), id(ours["received"].get(place))) {
                self.ids.insert(was, is);
            }
        }
    }
}

fn post(outbox: &Outbox, payload: Payload) -> Result<()> {
    let outbox = outbox.lock();
    outbox
        .as_ref()
        .context("the client's half is closed")?
        .send(payload)
        .context("the stream is closed")
}

/// A message with its headers, from a client that claims to have this address.
fn payload_of(message: &Value, client_ip: &str) -> Payload {
    let text = match &message["body_text"] {
        Value::String(text) => text.clone(),
        _ => message["body"].to_string(),
    };
    let mut payload = payload_of_text(message["type"].as_str().unwrap_or_default(), text);
    if let Some(metadata) = &mut payload.metadata {
        metadata.client_ip = client_ip.to_owned();
        let headers = message["headers"].as_object().into_iter().flatten();
        let headers = headers.filter_map(|(name, value)| Some((name.clone(), value.as_str()?.to_owned())));
        metadata.headers = headers.collect();
    }
    payload
}

/// The name of a gRPC status in the recorded form: `RESOURCE_EXHAUSTED`.
fn name_of(code: Code) -> String {
    let mut name = String::new();
    for letter in format!("{code:?}").chars() {
        if letter.is_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_uppercase());
    }
    name
}

/// A message in the recorded form, without empty fields.
fn shown(payload: Payload) -> Value {
    let metadata = payload.metadata.unwrap_or_default();
    let mut out = Map::from_iter([("type".to_owned(), json!(metadata.r#type))]);
    if !metadata.client_ip.is_empty() {
        out.insert("clientIp".into(), json!(metadata.client_ip));
    }
    if !metadata.headers.is_empty() {
        out.insert("headers".into(), json!(metadata.headers));
    }
    let body = payload.body.unwrap_or_default();
    if !body.type_url.is_empty() {
        out.insert("type_url".into(), json!(body.type_url));
    }
    let text = shortened(&String::from_utf8_lossy(&body.value));
    match serde_json::from_str(&text) {
        Ok(value) => out.insert("body".into(), value),
        Err(_) => out.insert("body_text".into(), json!(text)),
    };
    Value::Object(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_keeps_its_headers_and_the_address_of_its_client() {
        let message = json!({"type": "ConfigQueryRequest", "body": {}, "headers": {"notify": "true"}});
        let metadata = payload_of(&message, "127.0.0.9").metadata.unwrap();
        assert_eq!(metadata.client_ip, "127.0.0.9");
        assert_eq!(metadata.headers.get("notify").map(String::as_str), Some("true"));
    }

    #[test]
    fn a_status_has_the_recorded_name() {
        assert_eq!(name_of(Code::ResourceExhausted), "RESOURCE_EXHAUSTED");
        assert_eq!(name_of(Code::Ok), "OK");
    }
}
