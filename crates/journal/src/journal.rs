//! The journal of one node. One thread calls [`Journal::take_in`] and another one [`Journal::write`], so that a disk that
//! hangs delays no stream.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use rollcall_core::events::{Cause, Lapse, LapseReason, Recorder, SET_BACK};
use rollcall_core::{Metrics, Millis, Now, clock};
use rollcall_platform::files::private_files::way_out;
use rollcall_platform::metrics::counters;
use tracing::{debug, info, warn};

use crate::files::{Files, State};
use crate::flapping::Merger;
use crate::from_event::record_of;
use crate::gaps::{Gap, GapReason};
use crate::history::{History, Sealed};
use crate::live::LiveFeed;
use crate::record::Record;
use crate::search::{Finder, Found, Search};

const SECOND: u64 = clock::ticks(Millis::secs(1));
/// Memory for the events that wait in the queue of the registry, in bytes.
const QUEUE_BYTES: usize = 6 << 20;
/// Number of events that are taken from the queue at a time.
const BATCH: usize = 512;
/// Number of batches after which a call returns: more than the queue holds.
const MAX_BATCHES: usize = 256;
/// Time between two writes of the file `state` while events come.
const BUSY_SAVE_INTERVAL: u64 = 5 * SECOND;
/// The same while none come.
const IDLE_SAVE_INTERVAL: u64 = 60 * SECOND;

/// Where a journal keeps how many events.
#[derive(Clone, Debug)]
pub struct JournalSettings {
    /// The folder of its files; `None` keeps the latest events in memory.
    pub dir: Option<PathBuf>,
    /// Largest size of all files, in bytes; 0 for no journal.
    pub size: usize,
    /// Time for which events stay.
    pub life: Millis,
}

/// The present time.
#[derive(Clone, Copy, Debug)]
pub struct Moment {
    /// In the form that events have.
    pub time: u64,
    /// The clocks, which say what is too old.
    pub clocks: Now,
}

/// The events of one node.
#[derive(Debug)]
pub struct Journal {
    life: Millis,
    is_on: bool,
    files: Option<Files>,
    intake: Mutex<Intake>,
    live: LiveFeed,
    /// What the files have, and the `state` that was saved last.
    writer: Mutex<(State, State)>,
    is_failing: AtomicBool,
    counts: Counts,
}

#[derive(Debug)]
struct Intake {
    for_streams: Merger,
    for_history: Merger,
    history: History,
}

counters! {
    struct Counts {
        /// Events that the journal has taken, before merging.
        taken = "rollcall_events",
        /// Events that the journal has kept, after merging those of instances that flap.
        kept = "rollcall_events_kept",
        /// Failed writes of files of the event journal.
        failures = "rollcall_events_write_failures",
    }
}

impl Journal {
    /// Opens the journal, and lets `recorder` keep events for it. Never fails: what it cannot read is a gap.
    pub fn open(settings: JournalSettings, recorder: &Recorder) -> Self {
        let is_on = settings.size > 0;
        recorder.set_capacity(if is_on { QUEUE_BYTES } else { 0 });
        let files = settings.dir.filter(|_| is_on).map(Files::new);
        let mut history = History::new(settings.size, files.is_some());
        if let Some(files) = &files {
            files.load(&mut history);
        }
        let newest = history
            .sealed
            .back()
            .map(|newest| (newest.number, newest.summary.len));
        let state = State {
            written: newest.unwrap_or_default(),
            ..State::default()
        };
        Journal {
            life: settings.life,
            is_on,
            files,
            intake: Mutex::new(Intake {
                for_streams: Merger::new(SECOND),
                for_history: Merger::new(10 * SECOND),
                history,
            }),
            live: LiveFeed::default(),
            writer: Mutex::new((state, State::default())),
            is_failing: AtomicBool::new(false),
            counts: Counts::default(),
        }
    }

    /// False when the settings ask for no journal.
    pub fn is_on(&self) -> bool {
        self.is_on
    }

    /// The latest events.
    pub fn live(&self) -> &LiveFeed {
        &self.live
    }

    /// Takes the events that wait in the queue. Touches no file.
    pub fn take_in(&self, recorder: &Recorder, Moment { time: now, clocks }: Moment) {
        for _ in 0..if self.is_on { MAX_BATCHES } else { 0 } {
            let intake = &mut *self.intake.lock();
            let taken = recorder.take(BATCH);
            let is_last = taken.events.len() < BATCH;
            self.counts.taken.add_many(taken.events.len());
            let Intake {
                for_streams,
                for_history,
                history,
            } = &mut *intake;
            for record in taken
                .events
                .into_iter()
                .filter_map(|event| record_of(event, recorder))
            {
                for_streams.push(record, now, |record| self.pass(record, for_history, history, now));
            }
            for lapse in taken.lapses {
                self.note_lapse(lapse, history);
            }
            self.release(intake, now, now);
            if is_last {
                let held = intake.for_streams.held().chain(intake.for_history.held());
                let held = held.map(|record| record.first_time.unwrap_or(record.id.time));
                let ends = held.fold(taken.paused_since.unwrap_or(now), u64::min);
                let coverage = &mut intake.history.coverage;
                let is_set_back = taken.paused_since.is_none() && coverage.ends > now + SET_BACK;
                coverage.ends = if is_set_back {
                    ends
                } else {
                    coverage.ends.max(ends)
                };
                if let Some(latest) = clocks.latest() {
                    coverage.forget_after(clock::ticks(latest) + SET_BACK);
                }
                return intake.history.expire(clock::ticks(clocks.cutoff(self.life)));
            }
        }
        recorder.wake_reader(); // The queue is not empty.
    }

    /// True while events of flapping subjects wait until their time in streams.
    pub fn holds_back(&self) -> bool {
        self.intake.lock().for_streams.held().next().is_some()
    }

    /// Passes on the events of flapping subjects that are due at `due`.
    fn release(&self, intake: &mut Intake, due: u64, now: u64) {
        for record in intake.for_streams.take_due(due) {
            self.pass(record, &mut intake.for_history, &mut intake.history, now);
        }
        for record in intake.for_history.take_due(due) {
            self.keep(&record, &mut intake.history);
        }
    }

    fn pass(&self, record: Record, for_history: &mut Merger, history: &mut History, now: u64) {
        debug!(
            kind = ?record.kind,
            subject = %record.subject,
            cause = ?Cause::from_code(record.cause),
            node = record.node.as_deref(),
            repetitions = record.repetitions,
            "event"
        );
        for_history.push(record.clone(), now, |record| self.keep(&record, history));
        self.live.push(record);
    }

    fn keep(&self, record: &Record, history: &mut History) {
        self.counts.kept.add();
        history.append(record);
    }

    fn note_lapse(&self, Lapse { from, to, reason }: Lapse, history: &mut History) {
        let coverage = &mut history.coverage;
        match (reason, from, coverage.begins) {
            (LapseReason::NotServing, 0, None) => return coverage.begins = Some(to),
            (LapseReason::NotServing, 0, Some(_)) => {
                return coverage.gaps.add(coverage.ends.min(to), to, GapReason::NodeDown);
            }
            (LapseReason::NotServing, ..) => coverage.gaps.add(from, to, GapReason::NodeDown),
            (LapseReason::Overflow, ..) => coverage.gaps.add(from, to, GapReason::Overflow),
        }
        self.live.skip();
    }

    /// Notes that this node has missed events between two times, although it served.
    pub fn note_missed(&self, from: u64, to: u64) {
        let reason = LapseReason::NotServing;
        self.note_lapse(
            Lapse {
                from: from.max(1),
                to,
                reason,
            },
            &mut self.intake.lock().history,
        );
    }

    /// Writes new events to the files, and removes old files. After a failure, the next call tries again.
    pub fn write(&self, now: u64) {
        let Some(files) = &self.files else { return };
        let error = self.write_files(files, now).err();
        self.counts.failures.add_many(error.is_some().into());
        let dir = files.dir().display();
        match (self.is_failing.swap(error.is_some(), Ordering::Relaxed), error) {
            (false, Some(error)) => {
                warn!(%dir, %error, "the event journal cannot be written, so only the latest events stay{}", way_out(&error));
            }
            (true, None) => info!(%dir, "the event journal is written again"),
            _ => {}
        }
    }

    fn write_files(&self, files: &Files, now: u64) -> io::Result<()> {
        let (state, saved) = &mut *self.writer.lock();
        // Read before the events, so that the files have all that it covers.
        let (last_number, removed) = {
            let history = &mut self.intake.lock().history;
            state.coverage = history.coverage.clone();
            state.oldest = history
                .sealed
                .front()
                .map_or(history.open_number, |oldest| oldest.number);
            (history.open_number, std::mem::take(&mut history.removed))
        };
        let removals: Vec<_> = removed.into_iter().map(|number| files.remove(number)).collect();
        loop {
            let Some(next) = self.intake.lock().history.unwritten(state.written) else {
                break;
            };
            files.write(next.at, &next.bytes)?;
            state.written = (next.at.0, next.at.1 + next.bytes.len());
            if next.is_last {
                self.intake.lock().history.note_written(next.at.0);
            }
            if next.at.0 >= last_number {
                break;
            }
        }
        let period = if state.written == saved.written {
            IDLE_SAVE_INTERVAL
        } else {
            BUSY_SAVE_INTERVAL
        };
        let is_due = now.abs_diff(saved.coverage.ends) >= period && state != saved;
        if is_due
            || state.coverage.gaps != saved.coverage.gaps
            || state.coverage.begins != saved.coverage.begins
        {
            files.save(state)?;
            *saved = state.clone();
        }
        removals.into_iter().collect()
    }

    /// Writes everything, also the last state of what flaps. Call it when the node ends.
    pub fn close(&self, recorder: &Recorder, now: Moment) {
        self.take_in(recorder, now);
        self.release(&mut self.intake.lock(), u64::MAX, now.time);
        self.take_in(recorder, now);
        self.intake.lock().history.seal();
        self.write(u64::MAX);
    }

    /// Finds events. Reads files, so call it on a thread for blocking work.
    pub fn search(&self, search: Search<'_>, Moment { time: now, clocks }: Moment) -> Found {
        let oldest = clock::ticks(clocks.cutoff(self.life));
        let (held, segments) = {
            let intake = self.intake.lock();
            let held = intake.for_streams.held().chain(intake.for_history.held());
            let held: Vec<_> = held
                .filter(|record| search.filter.matches(record))
                .cloned()
                .collect();
            let History {
                sealed,
                open,
                open_number,
                ..
            } = &intake.history;
            let open = Sealed {
                number: *open_number,
                summary: Arc::new(open.summary.clone()),
                bytes: Some(Arc::new(open.bytes.clone())),
            };
            (held, sealed.iter().cloned().chain([open]).collect())
        };
        let mut finder = Finder::new(search, oldest);
        held.into_iter().for_each(|record| finder.offer(record));
        let stopped = finder.read(segments, self.files.as_ref());
        let gaps = self.gaps_with(&finder.damaged, oldest, now);
        finder.found(stopped, gaps)
    }

    /// Notes damaged segments. Returns all gaps since `oldest`, with the time before the history.
    fn gaps_with(&self, damaged: &[Sealed], oldest: u64, now: u64) -> Vec<Gap> {
        let history = &mut self.intake.lock().history;
        // The others were removed during the search.
        let is_kept = |segment: &&Sealed| history.sealed.iter().any(|kept| kept.number == segment.number);
        let mut gaps = history.coverage.gaps.clone();
        for Sealed { summary, .. } in damaged.iter().filter(is_kept) {
            gaps.add(summary.first, summary.last, GapReason::Damaged);
        }
        if gaps != history.coverage.gaps {
            warn!("a file of the event journal is damaged or missing; its time is a gap");
            history.coverage.gaps = gaps.clone();
        }
        let before = Gap {
            from: 0,
            to: history.coverage.begins.unwrap_or(now).min(now).max(oldest),
            reason: GapReason::NotKept,
        };
        [before].into_iter().chain(gaps.all().iter().copied()).collect()
    }

    /// Adds the metrics of the journal.
    pub fn metrics(&self, out: &mut Metrics) {
        self.counts.metrics(out);
        let history = &self.intake.lock().history;
        out.gauge(
            "rollcall_events_bytes",
            "Size of the event journal (events_size)",
            history.n_bytes(),
        );
        out.gauge(
            "rollcall_events_gaps",
            "Times of which this node lacks events, such as its restarts",
            history.coverage.gaps.all().len(),
        );
    }
}
