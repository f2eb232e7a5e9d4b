//! Lists events, page by page.

use rollcall_api_types::events::{EventPage, EventsQuery};
use rollcall_api_types::{ApiError, ColdSort, Cursor, ErrorCode, Time};
use rollcall_journal::{EventId, Found};

use crate::application::Application;
use crate::events::convert;
use crate::events::encoded_events::EventJson;
use crate::events::history::{self, EventSearch, Excerpt};
use crate::request::sender::Sender;

/// An [`EventPage`] in JSON: the events that the sender may see, the newest first.
///
/// # Errors
/// 400 for a wrong filter, cursor or range of times.
pub async fn page(app: &Application, sender: &Sender, query: EventsQuery) -> Result<String, ApiError> {
    convert::filter(&query.filter)?;
    let (since, until) = (
        query.since.unwrap_or_default(),
        query.until.unwrap_or(Time(u64::MAX)),
    );
    if until < since {
        return Err(ApiError::invalid("until", "it is before `since`"));
    }
    let before = query.paging.after::<(u64, u32)>()?;
    let mut filter = query.filter;
    // The question to other members stays small.
    filter.kind.cold_sort_by_key(|kind| *kind as u8);
    filter.kind.dedup();
    let search = EventSearch {
        filter,
        times: vec![(since, until)],
        before: before.map(|(time, subject)| EventId { time, subject }.to_string()),
        limit: query.paging.limit.get(),
        each: None,
    };
    let (asked, journal) = (search.clone(), app.events().clone());
    // A page that only the own journal fills has its events from the shared JSON.
    let finish = move |own: Found| match asked.needs_others(&own) {
        true => (Excerpt::of(own), Vec::new()),
        false => {
            let shared = own.records.iter().map(|record| journal.encoded().json(record));
            (Excerpt::without_events(&own), shared.collect())
        }
    };
    let own = search.clone().find(app, sender.scope.clone(), finish).await;
    let (own, shared) = own.unwrap_or_default();
    let found = history::fill_gaps(app, sender, search, own).await;
    let next = found.reached.as_deref().and_then(EventId::parse);
    let page = EventPage {
        items: found.events,
        next: next.map(|id| Cursor::of(&(id.time, id.subject))),
        missing: found.missing,
        gaps: found.gaps,
        history_begins: found.begins,
    };
    encode(&page, &shared).map_err(|error| ApiError::new(ErrorCode::Internal, error))
}

/// The JSON of a page. Only one without items may have `shared` events.
fn encode(page: &EventPage, shared: &[EventJson]) -> serde_json::Result<String> {
    const BEFORE_ITEMS: &str = r#"{"items":["#;
    let frame = serde_json::to_string(page)?;
    let (before, after) = frame.split_at(BEFORE_ITEMS.len());
    let items = shared.iter().flat_map(|event| [",", event]).skip(1);
    let pieces: Vec<_> = [before].into_iter().chain(items).chain([after]).collect();
    Ok(pieces.concat())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::encoded_events::EncodedEvents;
    use crate::events::encoded_events::tests::record;

    #[test]
    fn a_page_around_shared_events_is_that_of_the_api() {
        let (events, records) = (EncodedEvents::default(), [record(2), record(1)]);
        let page = |items| EventPage {
            items,
            next: Some(Cursor::of(&(1, 2))),
            missing: Vec::new(),
            gaps: Vec::new(),
            history_begins: None,
        };
        for records in [&records[..0], &records[..1], &records] {
            let shared: Vec<_> = records.iter().map(|record| events.json(record)).collect();
            let typed = page(records.iter().map(convert::event).collect());
            let json = serde_json::to_string(&typed).unwrap();
            assert_eq!(encode(&page(Vec::new()), &shared).unwrap(), json);
            assert_eq!(encode(&typed, &[]).unwrap(), json);
        }
    }
}
