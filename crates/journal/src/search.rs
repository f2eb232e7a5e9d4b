//! Finds events in the segments, the newest first.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use crate::files::Files;
use crate::filter::{Filter, Keys};
use crate::gaps::Gap;
use crate::history::Sealed;
use crate::record::{EventId, Record};
use crate::segment::{self, Entry, MAGIC};

/// Number of segments that a search reads however late it is, so that it gets on also on a busy machine.
const LEAST_READ: usize = 4;

/// What to look for.
pub struct Search<'a> {
    /// Which events are wanted.
    pub filter: &'a Filter,
    /// Their times lie in one of these ranges.
    pub times: &'a [RangeInclusive<u64>],
    /// Their ids are below this one.
    pub before: Option<EventId>,
    /// Largest number of events.
    pub limit: usize,
    /// Has the last word on each event that matches. It gets them roughly in order, the newest first.
    pub accepts: &'a mut dyn FnMut(&Record) -> bool,
    /// True when the search must end with what it has.
    pub is_late: &'a dyn Fn() -> bool,
}

/// What a search has found.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Found {
    /// The events, the newest first.
    pub records: Vec<Record>,
    /// The search has not looked below this id; `None` when it has reached the end.
    pub reached: Option<EventId>,
    /// All gaps of the history, sorted by their begin.
    pub gaps: Vec<Gap>,
}

/// A search under way.
pub(crate) struct Finder<'a> {
    search: Search<'a>,
    keys: Vec<Keys>,
    /// Events before this time are too old.
    oldest: u64,
    /// The newest events so far, and one more. An event that the store has told twice counts once. Each insertion moves
    /// other entries, so the large records are boxed.
    best: BTreeMap<EventId, Box<Record>>,
    /// The segments that were damaged or missing.
    pub(crate) damaged: Vec<Sealed>,
}

impl<'a> Finder<'a> {
    pub(crate) fn new(search: Search<'a>, oldest: u64) -> Self {
        Finder {
            keys: search.filter.keys(),
            search,
            oldest,
            best: BTreeMap::new(),
            damaged: Vec::new(),
        }
    }

    /// The id that an event must exceed to be among the newest.
    fn floor(&self) -> Option<EventId> {
        let is_full = self.best.len() > self.search.limit;
        self.best.keys().next().copied().filter(|_| is_full)
    }

    fn overlaps(&self, first: u64, last: u64) -> bool {
        let mut times = self.search.times.iter();
        last >= self.oldest && times.any(|range| first <= *range.end() && *range.start() <= last)
    }

    fn wants(&self, id: EventId) -> bool {
        self.search.before.is_none_or(|before| id < before)
            && Some(id) > self.floor()
            && self.overlaps(id.time, id.time)
    }

    /// Takes an event if it is wanted.
    pub(crate) fn offer(&mut self, record: Record) {
        if self.wants(record.id) && self.search.filter.matches(&record) && (self.search.accepts)(&record) {
            self.best.insert(record.id, Box::new(record));
            if self.best.len() > self.search.limit.saturating_add(1) {
                self.best.pop_first();
            }
        }
    }

    /// Looks through the bytes of a segment. Returns false when they do not have all its events.
    fn scan(&mut self, bytes: &[u8], len: usize) -> bool {
        let (kinds, mut n_bytes) = (&self.search.filter.kinds, MAGIC.len());
        let may_match = |entry: &Entry<'_>| {
            self.keys.iter().any(|keys| keys.admit(entry.head.keys))
                && (kinds.is_empty() || kinds.iter().any(|kind| *kind as u8 == entry.head.kind))
        };
        let entries =
            segment::entries(bytes.get(..len).unwrap_or(bytes)).inspect(|entry| n_bytes += entry.len);
        let entries: Vec<_> = entries.filter(may_match).collect();
        let mut is_whole = n_bytes == len;
        for entry in entries.iter().rev() {
            if self.wants(entry.head.id) {
                match entry.record() {
                    Some(record) => self.offer(record),
                    None => is_whole = false,
                }
            }
        }
        is_whole
    }

    /// Reads the segments that may have wanted events. Returns the id below which it has not looked for lack of time.
    pub(crate) fn read(&mut self, mut segments: Vec<Sealed>, files: Option<&Files>) -> Option<EventId> {
        let before = self.search.before.map_or(u64::MAX, |before| before.time);
        segments.retain(|Sealed { summary, .. }| {
            summary.first <= before
                && self.overlaps(summary.first, summary.last)
                && self
                    .keys
                    .iter()
                    .any(|keys| summary.may_match(self.search.filter, *keys))
        });
        segments.sort_by_key(|segment| std::cmp::Reverse((segment.summary.last, segment.number)));
        let mut buffer = Vec::new();
        for (n_read, segment) in segments.into_iter().enumerate() {
            let above = segment.summary.last.saturating_add(1);
            if self.floor().is_some_and(|floor| above <= floor.time) {
                break;
            }
            if n_read >= LEAST_READ && above < before && (self.search.is_late)() {
                return Some(EventId::first_at(above));
            }
            let is_whole = match &segment.bytes {
                Some(bytes) => self.scan(bytes, segment.summary.len),
                None => {
                    files.is_some_and(|files| files.read(segment.number, &mut buffer).is_ok())
                        && self.scan(&buffer, segment.summary.len)
                }
            };
            if !is_whole {
                self.damaged.push(segment);
            }
        }
        None
    }

    /// The result. `stopped` is what [`Finder::read`] has returned.
    pub(crate) fn found(self, stopped: Option<EventId>, gaps: Vec<Gap>) -> Found {
        let newest = self.best.into_values().rev().map(|record| *record);
        let mut records = Vec::with_capacity(newest.len());
        records.extend(newest.take_while(|record| Some(record.id) >= stopped));
        let mut reached = stopped;
        if records.len() > self.search.limit {
            records.truncate(self.search.limit);
            reached = records.last().map(|last| last.id);
        }
        Found {
            records,
            reached,
            gaps,
        }
    }
}
