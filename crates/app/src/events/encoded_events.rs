//! The JSON of recent events, which all streams and lists share. It is the same for each caller: permissions decide only
//! whether somebody gets an event.

use std::sync::Arc;

use quick_cache::Weighter;
use quick_cache::sync::Cache;
use rollcall_journal::{EventId, Record};

use crate::events::convert;
use crate::support::weighted_cache::weighted_cache;

/// Memory for the events, in bytes.
const BUDGET: u64 = 4 << 20;
/// Usual memory for one event, in bytes.
const USUAL_SIZE: u64 = 1_000;

/// An [`Event`](rollcall_api_types::events::Event) in JSON.
pub type EventJson = Arc<str>;

struct Encoded {
    /// A merged event has the id of its last change, which streams may have sent by itself.
    record: Record,
    json: EventJson,
}

#[derive(Clone)]
struct BySize;

impl Weighter<EventId, Arc<Encoded>> for BySize {
    fn weight(&self, _: &EventId, encoded: &Arc<Encoded>) -> u64 {
        (size_of::<Encoded>() + encoded.json.len()) as u64
    }
}

/// The events that callers have got lately.
pub(crate) struct EncodedEvents(Cache<EventId, Arc<Encoded>, BySize>);

impl Default for EncodedEvents {
    fn default() -> Self {
        EncodedEvents(weighted_cache((BUDGET / USUAL_SIZE) as usize, BUDGET, BySize))
    }
}

impl EncodedEvents {
    /// The JSON of an event. The caller has checked who may see it.
    pub(crate) fn json(&self, record: &Record) -> EventJson {
        if let Some(known) = self.0.get(&record.id).filter(|known| known.record == *record) {
            return known.json.clone();
        }
        let json = EventJson::from(serde_json::to_string(&convert::event(record)).unwrap_or_default());
        let encoded = Encoded {
            record: record.clone(),
            json: json.clone(),
        };
        self.0.insert(record.id, Arc::new(encoded));
        json
    }
}

#[cfg(test)]
pub(super) mod tests {
    use rollcall_api_types::events::EventKind;
    use rollcall_core::{Millis, clock};
    use rollcall_journal::Subject;

    use super::*;

    pub(in crate::events) fn record(time: u64) -> Record {
        Record {
            id: EventId::first_at(clock::ticks(Millis(time))),
            kind: EventKind::MemberDown,
            subject: Subject::Member("a\"\n:1".into()),
            cause: 0,
            by: None,
            node: None,
            before: None,
            after: None,
            repetitions: 1,
            first_time: None,
            codes: None,
            set: None,
        }
    }

    #[test]
    fn an_event_is_encoded_once_and_another_one_with_its_id_gets_its_own_text() {
        let (events, single) = (EncodedEvents::default(), record(1));
        let merged = Record {
            repetitions: 7,
            ..record(1)
        };
        for record in [&single, &merged, &single] {
            let json = events.json(record);
            assert_eq!(*json, serde_json::to_string(&convert::event(record)).unwrap());
            assert!(Arc::ptr_eq(&json, &events.json(record)));
        }
    }
}
