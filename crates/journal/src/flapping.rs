//! Merges the events of a subject that flaps, so that it cannot push the history of others out.

use std::collections::BTreeMap;

use rollcall_api_types::events::EventKind;
use rollcall_core::events::{Cause, SET_BACK};
use rollcall_core::{Millis, clock};

use crate::record::Record;

/// Number of events of one subject in a minute that are not merged.
const FREE: u32 = 10;
const MINUTE: u64 = clock::ticks(Millis::secs(60));
/// Number of subjects whose events are counted. Subjects that share a slot reset each other's count.
const N_SLOTS: usize = 16_384;
/// Largest number of subjects that flap at a time. The events of further ones are not merged.
const MAX_HELD: usize = 1024;

/// The number of events of a subject in its present minute.
#[derive(Clone, Copy, Debug, Default)]
struct Rate {
    subject: u32,
    count: u32,
    since: u64,
}

/// Passes events on, and holds back the last one of each subject that flaps.
#[derive(Debug)]
pub(crate) struct Merger {
    /// Time for which an event is held back.
    period: u64,
    rates: Box<[Rate]>,
    /// By the hash of the subject: when the event is due, and the event.
    held: BTreeMap<u32, (u64, Record)>,
}

/// What operators and authors do is never merged: each event has its own author.
fn may_merge(record: &Record) -> bool {
    !matches!(record.kind, EventKind::Override | EventKind::Configuration)
        && record.cause != Cause::Operator as u8
}

impl Merger {
    pub(crate) fn new(period: u64) -> Self {
        Merger {
            period,
            rates: vec![Rate::default(); N_SLOTS].into(),
            held: BTreeMap::new(),
        }
    }

    /// Takes an event. Calls `pass` with the events that go on now, in order.
    pub(crate) fn push(&mut self, mut record: Record, now: u64, mut pass: impl FnMut(Record)) {
        let subject = record.id.subject;
        let flaps = may_merge(&record) && self.count(&record, now) > FREE;
        let mut due = now + self.period;
        match self.held.remove(&subject) {
            Some((held_due, held)) if flaps && held.subject == record.subject => {
                record.repetitions = record.repetitions.saturating_add(held.repetitions);
                record.first_time = held.first_time.or(Some(held.id.time));
                due = held_due;
            }
            Some((_, held)) => pass(held),
            None => {}
        }
        if flaps && self.held.len() < MAX_HELD {
            self.held.insert(subject, (due, record));
        } else {
            pass(record);
        }
    }

    /// Counts an event. Returns the number of events of its subject in the present minute.
    fn count(&mut self, record: &Record, now: u64) -> u32 {
        let subject = record.id.subject;
        let rate = &mut self.rates[subject as usize % N_SLOTS];
        if rate.subject != subject || now.abs_diff(rate.since) >= MINUTE {
            *rate = Rate {
                subject,
                count: 0,
                since: now,
            };
        }
        rate.count = rate.count.saturating_add(record.repetitions);
        rate.count
    }

    /// Takes the events that are due at this time, or that were held back before the clock was set back.
    pub(crate) fn take_due(&mut self, time: u64) -> Vec<Record> {
        let latest = time.saturating_add(self.period + SET_BACK);
        let due = self
            .held
            .extract_if(.., |_, (due, _)| *due <= time || *due > latest);
        let mut due: Vec<_> = due.map(|(_, (_, record))| record).collect();
        due.sort_unstable_by_key(|record| record.id);
        due
    }

    /// The events that are held back.
    pub(crate) fn held(&self) -> impl Iterator<Item = &Record> {
        self.held.values().map(|(_, record)| record)
    }
}
