//! Events, their live stream, and why an instance is in its state.

mod advice;
mod event;
mod list;
mod refusal;
mod stream;
mod why;

pub use advice::Advice;
pub use event::{Cause, Event, EventAuthor, EventKind, EventSubject, EventValues};
pub use list::{EventFilter, EventPage, EventsQuery, Gap, GapReason, SubjectFilter};
pub use refusal::{RefusalInfo, RefusedRequest};
pub use stream::{LAST_EVENT_ID, StreamMessage};
pub use why::{
    CheckFailure, ExplainedState, Explanation, FetchedConfiguration, ForeignFetch, InstanceExplanation,
    ServiceExplanation, WaitingSubscriber, WhyQuery,
};

use crate::{EventStream, Json, Nothing};

crate::endpoints! {
    /// Lists events, the newest first.
    ///
    /// Other members fill the times in which this node has recorded nothing. The caller sees the events of services and
    /// configurations that it may read, and those of members if it may read the state of the cluster.
    ListEvents: GET "events" (EventsQuery, Nothing) -> Json<EventPage>;

    /// Streams events as they happen.
    ///
    /// The name of each server-sent event is the `type` of its data. A comment comes every 15 s. A request with the header
    /// `Last-Event-ID` resumes at the same process; at another one, or more than 1,000 events behind, it gets `reset`. The
    /// stream ends when the node stops, and when the caller loses its rights. A node serves 256 streams.
    StreamEvents: GET "stream" (EventFilter, Nothing) -> EventStream<StreamMessage>;

    /// Explains the state of each instance of a service or at an IP address, also of instances that are gone.
    Why: GET "why" (WhyQuery, Nothing) -> Json<Explanation>;
}
