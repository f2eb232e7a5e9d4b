//! One stream of live events. It has no queue of its own, only a position in the latest events of the journal.

use std::collections::VecDeque;
use std::sync::Arc;

use rollcall_api_types::ApiError;
use rollcall_api_types::events::{EventFilter, StreamMessage};
use rollcall_journal::{Behind, Filter};
use rollcall_node::rights::Scope;
use tokio::sync::{OwnedSemaphorePermit, watch};

use crate::application::Application;
use crate::events::convert;
use crate::events::encoded_events::EventJson;
use crate::events::event_journal::{EventJournal, MAX_STREAMS};

/// Largest number of messages that are made at a time, so that a reader that stops holds little memory.
const BATCH: usize = 32;

/// The position of a reader whose id is not of this process. The journal never has it, so the reader gets `reset`, also if it
/// loses the connection after `open` and comes back with the id of that message.
const UNKNOWN_POSITION: u64 = u64::MAX;

/// A [`StreamMessage`] that is ready to be sent.
pub struct EncodedMessage {
    /// The name of its server-sent event.
    pub name: &'static str,
    /// The message in JSON.
    pub json: String,
}

impl EncodedMessage {
    fn of(message: &StreamMessage) -> Self {
        EncodedMessage {
            name: message.name(),
            json: serde_json::to_string(message).unwrap_or_default(),
        }
    }

    fn of_event(event: &EventJson) -> Self {
        EncodedMessage {
            name: StreamMessage::EVENT,
            json: [r#"{"type":"event","event":"#, event, "}"].concat(),
        }
    }
}

/// A stream of live events.
pub struct Subscription {
    journal: Arc<EventJournal>,
    filter: Filter,
    news: watch::Receiver<(u64, bool)>,
    /// The events up to here are done.
    position: u64,
    /// Messages with their positions.
    ready: VecDeque<(u64, EncodedMessage)>,
    _place: OwnedSemaphorePermit,
}

impl Subscription {
    /// Opens a stream. `last_id` is the id of the last message of a former one.
    ///
    /// # Errors
    /// 400 for a wrong filter; 503 when the node has too many streams, or no journal.
    pub fn open(app: &Application, filter: &EventFilter, last_id: Option<&[u8]>) -> Result<Self, ApiError> {
        let (filter, journal) = (convert::filter(filter)?, app.events().clone());
        if !journal.is_on() {
            return Err(ApiError::unavailable(
                "this node records no events, because events_size is 0",
            ));
        }
        let too_many =
            || ApiError::unavailable(format_args!("this node serves {MAX_STREAMS} streams already"));
        let place = journal.stream_place().ok_or_else(too_many)?;
        let resumed = last_id.and_then(|id| {
            let (boot, position) = str::from_utf8(id).ok()?.split_once('-')?;
            position
                .parse()
                .ok()
                .filter(|_| u64::from_str_radix(boot, 16) == Ok(journal.boot()))
        });
        let position = match last_id {
            Some(_) => resumed.unwrap_or(UNKNOWN_POSITION),
            None => journal.live().head(),
        };
        let node = app.executor().node().address().to_owned();
        let ready = VecDeque::from([(position, EncodedMessage::of(&StreamMessage::Open { node }))]);
        Ok(Subscription {
            news: journal.subscribe_stream(),
            journal,
            filter,
            position,
            ready,
            _place: place,
        })
    }

    /// The next message for a caller who may see `scope`, with its id. After `None`, wait for [`Subscription::news`].
    pub fn next(&mut self, scope: &Scope) -> Option<(String, EncodedMessage)> {
        if self.ready.is_empty() {
            self.read(scope);
        }
        let (position, message) = self.ready.pop_front()?;
        Some((format!("{:x}-{position}", self.journal.boot()), message))
    }

    fn read(&mut self, scope: &Scope) {
        self.news.mark_unchanged();
        let records = self
            .journal
            .live()
            .after(self.position)
            .unwrap_or_else(|Behind(head)| {
                self.position = head;
                self.ready
                    .push_back((head, EncodedMessage::of(&StreamMessage::Reset)));
                Vec::new()
            });
        for record in records {
            self.position += 1;
            if self.filter.matches(&record) && convert::is_shown(scope, &record) {
                let message = EncodedMessage::of_event(&self.journal.encoded().json(&record));
                self.ready.push_back((self.position, message));
                if self.ready.len() == BATCH {
                    return;
                }
            }
        }
    }

    /// Completes when there may be new messages, or the node begins to leave.
    pub async fn news(&mut self) {
        let _ = self.news.changed().await; // The journal has the sender, and this type keeps the journal.
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::encoded_events::EncodedEvents;
    use crate::events::encoded_events::tests::record;

    #[test]
    fn a_message_around_a_shared_event_is_that_of_the_api() {
        let shared = EncodedMessage::of_event(&EncodedEvents::default().json(&record(1)));
        let event = Box::new(convert::event(&record(1)));
        let typed = EncodedMessage::of(&StreamMessage::Event { event });
        assert_eq!((shared.name, shared.json), (typed.name, typed.json));
    }
}
