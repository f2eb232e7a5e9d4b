//! Filters for events, and a page of them with the gaps in its history.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::event::{Event, EventKind};
use crate::{Cursor, MissingMember, Paging, Time};

/// Selects what events are about. A subject must match all parameters that are present.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct SubjectFilter {
    /// The id of a namespace. Without it: all namespaces, and among events also those of members.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub namespace: Option<String>,
    /// A group. Without it: all groups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// The name of a service, or among events also the data id of a configuration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The IP address or host name of an instance, as it was registered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ip: Option<String>,
    /// The port of an instance.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
}

/// Which events are wanted. An event must match all parameters that are present.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct EventFilter {
    /// What they are about.
    #[serde(flatten)]
    pub subject: SubjectFilter,
    /// One of these kinds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kind: Vec<EventKind>,
}

/// The query for a page of events.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct EventsQuery {
    /// Which events are wanted.
    #[serde(flatten)]
    pub filter: EventFilter,
    /// Only events at or after this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<Time>,
    /// Only events at or before this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Time>,
    /// Which page is wanted.
    #[serde(flatten)]
    pub paging: Paging,
}

/// One page of events.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct EventPage {
    /// The events, the newest first. A page may be short, or even empty, although more follow.
    pub items: Vec<Event>,
    /// The `cursor` for the page of older events; null at the end of the history.
    pub next: Option<Cursor>,
    /// The members that were asked to fill a gap, and have not responded.
    pub missing: Vec<MissingMember>,
    /// The times on this page of which no member that responded has all events, the newest first.
    pub gaps: Vec<Gap>,
    /// When the history begins; present on a page that reaches back to there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history_begins: Option<Time>,
}

/// A time of which events may be missing.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct Gap {
    /// Its begin.
    pub from: Time,
    /// Its end.
    pub to: Time,
    /// Why the node that responds lacks the events.
    pub reason: GapReason,
}

/// Why a node lacks events.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum GapReason {
    /// It did not run, or did not serve yet.
    NodeDown,
    /// Events came faster than it could record them.
    Overflow,
    /// It could not write to its disk.
    DiskFailed,
    /// A file of its journal is damaged or missing.
    Damaged,
    /// It was not a member yet, has removed the events because of their age or size, or keeps no journal.
    #[serde(other)]
    NotKept,
}
