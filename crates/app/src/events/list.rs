//! Lists events, page by page.

use rollcall_api_types::events::{EventPage, EventsQuery};
use rollcall_api_types::{ApiError, ColdSort, Cursor, Time};
use rollcall_journal::EventId;

use crate::application::Application;
use crate::events::convert;
use crate::events::history::{self, EventSearch};
use crate::sender::Sender;

/// One page of the events that the sender may see, the newest first.
///
/// # Errors
/// 400 for a wrong filter, cursor or range of times.
pub async fn page(app: &Application, sender: &Sender, query: EventsQuery) -> Result<EventPage, ApiError> {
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
    let found = history::search(app, sender, search).await;
    let next = found.reached.as_deref().and_then(EventId::parse);
    Ok(EventPage {
        items: found.events,
        next: next.map(|id| Cursor::of(&(id.time, id.subject))),
        missing: found.missing,
        gaps: found.gaps,
        history_begins: found.begins,
    })
}
