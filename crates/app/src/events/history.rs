//! Searches the journal of this node, and lets other members fill its gaps.

use std::collections::{BTreeMap, BTreeSet};

use rollcall_api_types::events::{Event, EventFilter, EventSubject, Gap};
use rollcall_api_types::{ColdSort, MissingMember, Time};
use rollcall_core::{Millis, clock};
use rollcall_journal::{EventId, Found, Record, Search};
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};

use crate::application::Application;
use crate::events::convert;
use crate::request::member_questions::{Question, ask_others};
use crate::request::sender::Sender;

/// Time after which a search ends with what it has.
const SEARCH_TIME: Millis = Millis(150);
/// Largest number of events in one search.
pub(crate) const MAX_EVENTS: usize = 5000;
/// Members may give one change times that differ by so many milliseconds. A write that was on its way when a gap began
/// has a time that much before the gap.
const SKEW: u64 = 2_000;

/// A search in the journal of one member.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct EventSearch {
    pub(crate) filter: EventFilter,
    /// The events lie in one of these ranges, both ends included.
    pub(crate) times: Vec<(Time, Time)>,
    /// Their ids are below this one.
    pub(crate) before: Option<String>,
    pub(crate) limit: usize,
    /// Largest number of events of one subject.
    pub(crate) each: Option<usize>,
}

/// A part of the history.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Excerpt {
    /// The events, the newest first.
    pub(crate) events: Vec<Event>,
    /// The search has not looked below this id; `None` when it has reached the end.
    pub(crate) reached: Option<String>,
    /// The gaps. The one that begins at 0 is the time before the history.
    pub(crate) gaps: Vec<Gap>,
}

impl Question for EventSearch {
    const NAME: &'static str = "events";
    /// `None` when this release cannot apply the filter.
    type Answer = Option<Excerpt>;

    async fn answer(self, app: &Application, scope: Scope) -> Option<Excerpt> {
        self.find(app, scope, Excerpt::of).await
    }
}

impl EventSearch {
    /// Searches the own journal, and runs `finish` on the same thread. `None` when this release cannot apply the filter.
    pub(super) async fn find<T: Send + 'static>(
        self,
        app: &Application,
        scope: Scope,
        finish: impl FnOnce(Found) -> T + Send + 'static,
    ) -> Option<T> {
        let filter = convert::filter(&self.filter).ok()?;
        let (journal, exec) = (app.events().clone(), app.executor().clone());
        let shifted = |time: Time| clock::saturating_ticks(Millis(time.0));
        let times: Vec<_> = self
            .times
            .iter()
            .map(|(from, to)| shifted(*from)..=shifted(*to) | 0xffff)
            .collect();
        let search = move || {
            let (deadline, mut counts) = (exec.now().mono + SEARCH_TIME, BTreeMap::new());
            let mut has_room = |record: &Record, each| {
                let count: &mut usize = counts.entry(record.id.subject).or_default();
                *count += 1;
                *count <= each
            };
            journal.search(Search {
                filter: &filter,
                times: &times,
                before: self.before.as_deref().and_then(EventId::parse),
                limit: self.limit.clamp(1, MAX_EVENTS),
                accepts: &mut |record| {
                    convert::is_shown(&scope, record) && self.each.is_none_or(|each| has_room(record, each))
                },
                is_late: &|| exec.now().mono >= deadline,
            })
        };
        Some(app.scans().page(move |_, _| finish(search())).await)
    }

    /// The first range of times, as far as it lies before the cursor.
    fn range(&self) -> (Time, Time) {
        let (since, until) = self.times.first().copied().unwrap_or_default();
        (
            since,
            time_of(self.before.as_deref()).map_or(until, |before| before.min(until)),
        )
    }

    /// True when other members must fill gaps in what the own journal has found.
    pub(super) fn needs_others(&self, own: &Found) -> bool {
        let ((since, until), mut excerpt) = (self.range(), Excerpt::without_events(own));
        excerpt.keep_gaps_within(since, until);
        !excerpt.gaps.is_empty()
    }
}

/// A part of the history of the cluster.
#[derive(Debug)]
pub(crate) struct ClusterHistory {
    /// The events, the newest first.
    pub(crate) events: Vec<Event>,
    /// Older events follow below this id; `None` at the end.
    pub(crate) reached: Option<String>,
    /// The gaps in this part that no member has filled, the newest first.
    pub(crate) gaps: Vec<Gap>,
    /// When the history begins, if this part reaches back to there.
    pub(crate) begins: Option<Time>,
    pub(crate) missing: Vec<MissingMember>,
}

/// The time in an id.
pub(crate) fn time_of(id: Option<&str>) -> Option<Time> {
    id.and_then(EventId::parse).map(|id| convert::time(id.time))
}

/// Searches the own journal, and those of the other members for the times that the own one lacks. `search` has one range
/// of times.
pub(crate) async fn search(app: &Application, sender: &Sender, search: EventSearch) -> ClusterHistory {
    let own = search.clone().answer(app, sender.scope.clone()).await;
    fill_gaps(app, sender, search, own.unwrap_or_default()).await
}

/// The second half of [`search`], for what the own journal has found.
pub(super) async fn fill_gaps(
    app: &Application,
    sender: &Sender,
    search: EventSearch,
    mut excerpt: Excerpt,
) -> ClusterHistory {
    let ((since, until), mut missing) = (search.range(), Vec::new());
    excerpt.keep_gaps_within(since, until);
    if !excerpt.gaps.is_empty() {
        let times = excerpt.gaps.iter().map(around);
        let question = EventSearch {
            times: times.map(|(from, to)| (from.max(since), to.min(until))).collect(),
            ..search.clone()
        };
        let others = ask_others(app, sender, question).await;
        missing = others.missing;
        for other in others.answers.into_iter().filter_map(|(_, answer)| answer) {
            excerpt.fill(other);
        }
    }
    if excerpt.events.len() > search.limit {
        excerpt.events.truncate(search.limit);
        excerpt.reached = excerpt.events.last().map(|last| last.id.clone());
    }
    excerpt.keep_gaps_within(since, until);
    let (before, mut gaps): (Vec<_>, Vec<_>) = excerpt.gaps.into_iter().partition(|gap| gap.from == Time(0));
    gaps.cold_sort_by_key(|gap| std::cmp::Reverse((gap.from, gap.to)));
    gaps.dedup();
    ClusterHistory {
        begins: before
            .iter()
            .map(|gap| gap.to)
            .max()
            .filter(|_| excerpt.reached.is_none()),
        events: excerpt.events,
        reached: excerpt.reached,
        gaps,
        missing,
    }
}

/// The times of the events that a gap may lack.
fn around(gap: &Gap) -> (Time, Time) {
    (Time(gap.from.0.saturating_sub(SKEW)), gap.to)
}

impl Excerpt {
    pub(super) fn of(found: Found) -> Self {
        Excerpt {
            events: found.records.iter().map(convert::event).collect(),
            ..Excerpt::without_events(&found)
        }
    }

    pub(super) fn without_events(found: &Found) -> Self {
        Excerpt {
            events: Vec::new(),
            reached: found.reached.map(|id| id.to_string()),
            gaps: found.gaps.iter().copied().map(convert::gap).collect(),
        }
    }

    /// Keeps the gaps that touch this range and the part of it that was searched.
    fn keep_gaps_within(&mut self, since: Time, until: Time) {
        let since = time_of(self.reached.as_deref()).map_or(since, |reached| reached.max(since));
        self.gaps.retain(|gap| since <= gap.to && around(gap).0 <= until);
    }

    /// Takes the events that another member has of the own gaps. What it lacks too stays a gap.
    fn fill(&mut self, other: Excerpt) {
        if self.gaps.is_empty() {
            return;
        }
        let is_lacking = |event: &Event| {
            self.gaps
                .iter()
                .map(around)
                .any(|(from, to)| (from..=to).contains(&event.time))
        };
        let theirs: BTreeSet<_> = other.events.iter().map(|event| event.id.as_str()).collect();
        let ours: BTreeSet<_> = self.events.iter().map(|event| event.id.as_str()).collect();
        // Each member gives its own time to what it decides for itself, such as the loss of a node.
        let mut only_ours: BTreeMap<&EventSubject, Vec<&Event>> = BTreeMap::new();
        for event in self
            .events
            .iter()
            .filter(|event| !theirs.contains(event.id.as_str()))
        {
            only_ours.entry(&event.subject).or_default().push(event);
        }
        let is_new = |event: &&Event| {
            let is_same = |own: &&Event| {
                (own.kind, own.cause) == (event.kind, event.cause)
                    && own.time.0.abs_diff(event.time.0) <= SKEW
            };
            let has_twin = only_ours
                .get(&event.subject)
                .is_some_and(|own| own.iter().any(is_same));
            is_lacking(event) && !ours.contains(event.id.as_str()) && !has_twin
        };
        let new: Vec<_> = other.events.iter().filter(is_new).cloned().collect();
        self.events.extend(new);
        self.events.cold_sort_by(|a, b| b.id.cmp(&a.id));
        self.reached = self.reached.take().max(other.reached);
        if let Some(reached) = &self.reached {
            self.events.retain(|event| event.id >= *reached);
        }
        let shared = |own: &Gap, theirs: &Gap| {
            let (from, to) = (own.from.max(theirs.from), own.to.min(theirs.to));
            (from <= to).then_some(Gap { from, to, ..*own })
        };
        let pairs = self
            .gaps
            .iter()
            .flat_map(|own| other.gaps.iter().map(move |theirs| (own, theirs)));
        self.gaps = pairs.filter_map(|(own, theirs)| shared(own, theirs)).collect();
    }
}

#[cfg(test)]
mod tests {
    use rollcall_api_types::events::{Cause, EventKind, GapReason};

    use super::*;

    fn id(time: u64) -> String {
        EventId::first_at(time << 16).to_string()
    }

    fn excerpt(times: &[u64], gaps: &[(u64, u64)], reached: Option<u64>) -> Excerpt {
        let event = |time: &u64| Event {
            change: None,
            id: id(*time),
            time: Time(*time),
            kind: EventKind::MemberDown,
            subject: EventSubject::Member {
                address: "a:1".into(),
            },
            cause: Cause::NodeLost,
            by: None,
            reason: None,
            node: None,
            before: None,
            after: None,
            repetitions: 1,
            first_time: None,
        };
        let gap = |(from, to): &(u64, u64)| Gap {
            from: Time(*from),
            to: Time(*to),
            reason: GapReason::NodeDown,
        };
        Excerpt {
            events: times.iter().map(event).collect(),
            reached: reached.map(id),
            gaps: gaps.iter().map(gap).collect(),
        }
    }

    #[test]
    fn each_member_fills_its_part_of_a_gap_and_no_change_is_told_twice() {
        let mut own = excerpt(&[90_000, 19_000], &[(20_000, 80_000)], None);
        own.fill(excerpt(&[70_000, 19_500], &[(30_000, 60_000)], None));
        assert_eq!(own, excerpt(&[90_000, 70_000, 19_000], &[(30_000, 60_000)], None));
        own.fill(excerpt(&[70_300, 50_000, 49_000], &[(10_000, 40_000)], None));
        assert_eq!(
            own,
            excerpt(
                &[90_000, 70_000, 50_000, 49_000, 19_000],
                &[(30_000, 40_000)],
                None
            )
        );
    }

    #[test]
    fn a_page_ends_where_the_member_that_fills_it_has_stopped() {
        let mut own = excerpt(&[90_000, 10_000], &[(20_000, 80_000)], None);
        own.fill(excerpt(&[70_000, 60_000], &[], Some(60_000)));
        assert_eq!(own, excerpt(&[90_000, 70_000, 60_000], &[], Some(60_000)));
    }
}
