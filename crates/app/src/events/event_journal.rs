//! Runs the journal of this node, and tells subscribers in the process of new events.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use rollcall_core::Millis;
use rollcall_core::events::SET_BACK;
use rollcall_journal::{Found, Journal, JournalSettings, LiveFeed, Moment, Search};
use rollcall_platform::supervision::SUPERVISOR;
use rollcall_platform::wakeup::Wakeup;
use rollcall_runtime::executor::Executor;
use rollcall_settings::features::EventSettings;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};

use crate::events::encoded_events::EncodedEvents;

/// Largest number of streams at a node.
pub const MAX_STREAMS: usize = 256;
/// Time from the first event in the queue until it is taken. Its pushes go out before streams and webhooks need the
/// processors, and further writes in this time wake nobody.
const INTAKE_DELAY: Duration = Duration::from_millis(10);
/// Longest time between two polls while events are held back.
const HELD_POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The same at other times. Old events expire also while no new ones come.
const IDLE_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Shortest time between two wake-ups of the streams. Each costs every stream a system call, whatever the number of events.
const STREAM_INTERVAL: Millis = Millis(100);
/// Number of events that wake the streams at once, long before the live feed drops any.
const STREAM_BACKLOG: u64 = 100;
/// Shortest time between two writes of the files.
const WRITE_INTERVAL: Duration = Duration::from_millis(100);
/// Longest wait for the last write.
const LAST_WRITE: Duration = Duration::from_secs(2);

/// The journal of this node with its threads.
pub struct EventJournal {
    journal: Journal,
    exec: Executor,
    /// The position of the newest event, and whether the node leaves.
    news: watch::Sender<(u64, bool)>,
    stream_news: StreamNews,
    streams: Arc<Semaphore>,
    encoded: EncodedEvents,
    /// A random number that tells the positions of this process from those of others.
    boot: u64,
    is_closed: AtomicBool,
}

/// The news for streams, which get the events of a busy node in batches.
#[derive(Default)]
struct StreamNews {
    told: watch::Sender<(u64, bool)>,
    told_at: Mutex<Option<Millis>>,
}

impl StreamNews {
    /// Passes on the news if they are due. Returns true when some must wait.
    fn offer(&self, news @ (head, is_leaving): (u64, bool), now: Millis) -> bool {
        let (mut told_at, told) = (self.told_at.lock(), *self.told.borrow());
        let is_due = told_at.is_none_or(|at| now >= at + STREAM_INTERVAL)
            || head >= told.0 + STREAM_BACKLOG
            || is_leaving;
        if is_due && news != told {
            self.told.send_replace(news);
            *told_at = Some(now);
        }
        !is_due && news != told
    }
}

impl EventJournal {
    /// Opens the journal. Until [`EventJournal::start`], only searches take events in.
    pub(crate) fn open(settings: EventSettings, exec: Executor) -> Arc<Self> {
        let EventSettings { dir, size, life } = settings;
        let journal = Journal::open(
            JournalSettings { dir, size, life },
            exec.node().registry().events(),
        );
        let events = Arc::new(EventJournal {
            journal,
            exec,
            news: watch::Sender::default(),
            stream_news: StreamNews::default(),
            streams: Arc::new(Semaphore::new(MAX_STREAMS)),
            encoded: EncodedEvents::default(),
            boot: fastrand::u64(..),
            is_closed: AtomicBool::new(false),
        });
        // The executor keeps the sources, and this type keeps the executor.
        let weak = Arc::downgrade(&events);
        events.exec.sources().add(move |_, out| {
            if let Some(events) = weak.upgrade() {
                events.journal.metrics(out);
                out.gauge(
                    "rollcall_event_streams",
                    "Open streams of events, of at most 256",
                    MAX_STREAMS - events.streams.available_permits(),
                );
            }
        });
        events
    }

    /// Starts the threads that take events in and write them.
    ///
    /// # Errors
    /// The system starts no thread.
    pub fn start(self: &Arc<Self>) -> io::Result<()> {
        if !self.is_on() {
            return Ok(());
        }
        let (recorded, taken) = (Arc::new(Wakeup::default()), Arc::new(Wakeup::default()));
        self.exec
            .node()
            .registry()
            .events()
            .set_reader(recorded.clone().into());
        let to_write = taken.clone();
        self.repeat("taking events", move |events| {
            events.take_in();
            taken.notify();
            let news = *events.news.borrow();
            let streams_wait = events.stream_news.offer(news, events.exec.now().mono);
            let limit = match streams_wait || events.journal.holds_back() {
                true => HELD_POLL_INTERVAL,
                false => IDLE_POLL_INTERVAL,
            };
            if recorded.wait(limit) {
                std::thread::sleep(INTAKE_DELAY);
            }
        })?;
        self.repeat("writing events", move |events| {
            events.journal.write(events.now());
            std::thread::sleep(WRITE_INTERVAL);
            to_write.wait(IDLE_POLL_INTERVAL);
        })
    }

    /// Runs `step` on a thread of its own until the journal closes.
    fn repeat(self: &Arc<Self>, name: &'static str, step: impl Fn(&Self) + Send + 'static) -> io::Result<()> {
        let events = self.clone();
        let work = move || {
            while !events.is_closed.load(Ordering::Relaxed) {
                step(&events);
            }
        };
        let thread = std::thread::Builder::new().name(name.into());
        thread
            .spawn(move || SUPERVISOR.blocking_job(name, work))
            .map(drop)
    }

    /// Writes all events, and ends the threads.
    pub async fn close(self: &Arc<Self>) {
        self.is_closed.store(true, Ordering::Relaxed);
        let events = self.clone();
        let close = move || {
            events
                .journal
                .close(events.exec.node().registry().events(), events.moment())
        };
        let _ = tokio::time::timeout(LAST_WRITE, tokio::task::spawn_blocking(close)).await;
    }

    /// Takes the events that wait, and tells subscribers.
    fn take_in(&self) {
        let node = self.exec.node();
        self.journal.take_in(node.registry().events(), self.moment());
        self.news.send_if_modified(|told| {
            let news = (self.journal.live().head(), node.is_leaving());
            std::mem::replace(told, news) != news
        });
    }

    /// Notes that this node has missed events since the time `from`.
    pub(crate) fn note_missed(&self, from: u64) {
        self.journal.note_missed(from, self.now());
        self.exec.node().registry().events().wake_reader();
    }

    /// The present time, in the form that events have.
    pub(crate) fn now(&self) -> u64 {
        self.moment().time
    }

    /// The latest time of events that have just happened. Later ones are old: the clock was set back since.
    pub(crate) fn horizon(&self) -> u64 {
        self.now() + SET_BACK
    }

    /// The present time with all that the journal must know of the clock.
    fn moment(&self) -> Moment {
        let clocks = self.exec.now();
        let time = self.exec.node().registry().clock().event_time(clocks);
        Moment { time, clocks }
    }

    /// False when the settings ask for no journal.
    pub fn is_on(&self) -> bool {
        self.journal.is_on()
    }

    /// The latest events. Read them whenever [`EventJournal::subscribe`] reports a change.
    pub fn live(&self) -> &LiveFeed {
        self.journal.live()
    }

    /// Changes when there are new events, and when the node begins to leave.
    pub fn subscribe(&self) -> watch::Receiver<(u64, bool)> {
        self.news.subscribe()
    }

    /// As [`EventJournal::subscribe`], but only about once in [`STREAM_INTERVAL`] while few events come.
    pub(crate) fn subscribe_stream(&self) -> watch::Receiver<(u64, bool)> {
        self.stream_news.told.subscribe()
    }

    /// The JSON of events, for streams and lists.
    pub(crate) fn encoded(&self) -> &EncodedEvents {
        &self.encoded
    }

    /// Finds events, also those of the last moment. Reads files, so call it on a thread for blocking work.
    pub(crate) fn search(&self, search: Search<'_>) -> Found {
        self.take_in();
        self.journal.search(search, self.moment())
    }

    /// One of the places for streams, if one is free.
    pub(crate) fn stream_place(&self) -> Option<OwnedSemaphorePermit> {
        self.streams.clone().try_acquire_owned().ok()
    }

    pub(crate) fn boot(&self) -> u64 {
        self.boot
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn streams_wake_at_once_after_a_quiet_time_for_a_backlog_and_at_the_end() {
        let news = StreamNews::default();
        let offer = |head, is_leaving, ms| {
            let waits = news.offer((head, is_leaving), Millis(ms));
            (news.told.borrow().0, waits)
        };
        assert_eq!(offer(1, false, 0), (1, false));
        assert_eq!(offer(1, false, 10), (1, false));
        assert_eq!(offer(2, false, 99), (1, true));
        assert_eq!(offer(3, false, 100), (3, false));
        assert_eq!(offer(102, false, 110), (3, true));
        assert_eq!(offer(103, false, 120), (103, false));
        assert_eq!(offer(104, true, 130), (104, false));
    }
}
