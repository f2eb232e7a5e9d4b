//! The messages of the live stream.

#[cfg(test)]
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::event::Event;

/// The header with which a stream resumes. Its value is the last `id` line of the former stream.
pub const LAST_EVENT_ID: &str = "last-event-id";

/// The data of one server-sent event.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(tag = "type", rename_all = "camelCase")]
pub enum StreamMessage {
    /// The first message. All changes from now on follow.
    Open {
        /// The member that serves the stream.
        node: String,
    },
    /// Something has changed.
    Event {
        /// The change.
        event: Box<Event>,
    },
    /// Events were missed: fetch again what you show. The stream goes on.
    Reset,
    /// A message of a later version.
    #[serde(other)]
    #[cfg_attr(test, schemars(skip))]
    Other,
}

impl StreamMessage {
    /// The name of the server-sent event [`StreamMessage::Open`].
    pub const OPEN: &str = "open";
    /// The name of the server-sent event [`StreamMessage::Event`].
    pub const EVENT: &str = "event";
    /// The name of the server-sent event [`StreamMessage::Reset`].
    pub const RESET: &str = "reset";

    /// The name of the server-sent event.
    pub fn name(&self) -> &'static str {
        match self {
            StreamMessage::Open { .. } => Self::OPEN,
            StreamMessage::Event { .. } => Self::EVENT,
            StreamMessage::Reset => Self::RESET,
            StreamMessage::Other => "other",
        }
    }
}
