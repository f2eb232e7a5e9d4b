//! The rows about webhooks, and their keys.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::parts::table_numbers::WEBHOOKS;
use crate::parts::users::Secret;
use crate::tables::Tables;

/// A receiver of events.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Webhook {
    /// The name.
    pub name: SmolStr,
    /// Number of the write that has created it.
    pub id: u64,
    /// Number of the write that has changed it last.
    pub version: u64,
    /// Time of the creation, in milliseconds since 1970.
    pub created: u64,
    /// False while it gets no new messages, and none are sent.
    pub is_enabled: bool,
    /// URL, secrets and filter, as the writer has encoded them.
    pub definition: Secret,
}

/// How far the deliveries to one webhook are. Times are in milliseconds since 1970.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// The number of the next message.
    pub next: u64,
    /// Number of messages that wait.
    pub n_queued: u64,
    /// Size of their bodies, in bytes.
    pub n_bytes: u64,
    /// Number of all messages that were dropped.
    pub n_dropped: u64,
    /// Number of those of which the receiver knows.
    pub n_dropped_told: u64,
    /// When the last one was dropped.
    pub dropped_at: u64,
    /// Number of attempts that have failed since the last success.
    pub n_failures: u32,
    /// No attempt begins before this time.
    pub not_before: u64,
}

/// An event on its way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// Names the event for receivers.
    pub id: String,
    /// When it was queued, in milliseconds since 1970.
    pub time: u64,
    /// It replaces a waiting message with the same topic.
    pub topic: Option<[u8; 16]>,
    /// The event.
    pub body: String,
}

/// One request to a receiver.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    /// When it began, in milliseconds since 1970.
    pub time: u64,
    /// How long it took, in milliseconds.
    pub took: u64,
    /// Address of the member that has sent it.
    pub node: SmolStr,
    /// The id of its first event.
    pub event_id: String,
    /// The type of that event.
    pub event_type: SmolStr,
    /// Number of its events.
    pub n_events: u32,
    /// Status of the response, if there was one.
    pub status: Option<u16>,
    /// Why it has failed; `None` for a success.
    pub error: Option<String>,
}

/// How far the sender has collected events.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checkpoint {
    /// Rises with each change.
    pub revision: u64,
    /// The entries of the history of configurations before this number are done.
    pub cursor: u64,
    /// Which subjects the reported states cover, as the sender has encoded it.
    pub scope: String,
}

/// The first byte of a key.
#[derive(Clone, Copy)]
pub(super) enum Kind {
    /// Then the name.
    Webhook = 0,
    /// Then the id, as for the next three.
    Progress = 1,
    Attempts = 2,
    /// After the id, the number of the message.
    Message = 3,
    /// After the id, a topic. The value is the number of its message.
    Topic = 4,
    Checkpoint = 5,
    /// Then the subject.
    Reported = 6,
}

impl Kind {
    pub(super) fn key(self, rest: &[u8]) -> Vec<u8> {
        [&[self as u8], rest].concat()
    }

    pub(super) fn key_of(self, id: u64, rest: &[u8]) -> Vec<u8> {
        self.key(&[&id.to_be_bytes(), rest].concat())
    }
}

/// The number at the end of the key of a message.
pub(super) fn number_in(key: &[u8]) -> u64 {
    key.last_chunk().copied().map_or(0, u64::from_be_bytes)
}

/// The bytes of the webhook with this name.
pub(in crate::parts) fn row(tables: &mut Tables<'_>, name: &str) -> Option<Vec<u8>> {
    tables.get(WEBHOOKS, &Kind::Webhook.key(name.as_bytes()))
}

pub(super) fn read<T: DeserializeOwned>(tables: &mut Tables<'_>, key: &[u8]) -> Option<T> {
    postcard::from_bytes(&tables.get(WEBHOOKS, key)?).ok()
}

pub(super) fn write(tables: &mut Tables<'_>, key: &[u8], row: &impl Serialize) {
    if let Ok(value) = postcard::to_vec(row) {
        tables.put(WEBHOOKS, key, value);
    }
}
