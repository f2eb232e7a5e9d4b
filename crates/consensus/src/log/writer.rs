//! The one task that changes the files of the log. It takes records in their order, and syncs each frame before it writes the next.
//!
//! A write that fails is repeated until the disk takes it: this node then neither confirms nor leads anything, and the others go on
//! without it.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use openraft::LogIdOptionExt;
use openraft::storage::IOFlushed;
use openraft::type_config::TypeConfigExt;
use parking_lot::{Mutex, RwLock};
use rollcall_os::blocking_work::run_blocking;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use tracing::error;

use super::committed::Committed;
use super::files::{Files, Place};
use super::index::Index;
use super::record::Record;
use super::slow_writes::SlowWrites;
use crate::local_faults::LocalFaults;
use crate::raft_types::{Position, Types, size_of};
use crate::supervision::supervise;

/// Largest size of the records that wait, in bytes. Beyond it, openraft waits for the disk.
const QUEUE_BYTES: u32 = 64 << 20;
/// What a record counts beside its entries, in bytes.
const RECORD_BYTES: usize = 256;
/// Size at which a frame takes no further entries, in bytes. A reader of one entry reads its whole frame.
const FRAME_BYTES: usize = 4 << 20;
/// Pause after a failed write.
const WRITE_BACKOFF: Duration = Duration::from_millis(500);
/// Longest time for a write while a majority has synced entries that this disk lacks. With an election, it stays below the
/// timeout of a client's write.
const MAX_LAG: Duration = Duration::from_secs(1);
/// Subject under which this file reports its faults.
const SUBJECT: &str = "log";

/// A record that waits for the disk.
struct Queued {
    record: Record,
    on_synced: IOFlushed<Types>,
    room: OwnedSemaphorePermit,
}

/// The way to the task. Clones are cheap, and the task ends with the last one.
#[derive(Clone, Debug)]
pub(super) struct Writer {
    /// `room` bounds it.
    queue: mpsc::UnboundedSender<Queued>,
    room: Arc<Semaphore>,
    shared: Arc<Shared>,
    _task: Arc<JoinSet<()>>,
}

#[derive(Debug)]
struct Shared {
    files: Mutex<Files>,
    index: Arc<RwLock<Index>>,
    note: Committed,
    /// The last committed entry, which the disk may lack. Held while the note is written.
    committed: Mutex<Option<Position>>,
    /// Number of entries up to the last synced one.
    n_synced: watch::Sender<u64>,
    /// When the write that is under way has begun.
    began: Mutex<Option<Instant>>,
    slow_writes: Mutex<SlowWrites>,
    /// Size of all files, in bytes.
    size: AtomicU64,
    is_closed: AtomicBool,
    faults: LocalFaults,
}

impl Writer {
    /// Spawns the task on the current runtime.
    pub(super) fn start(
        files: Files,
        index: Arc<RwLock<Index>>,
        note: Committed,
        faults: LocalFaults,
    ) -> Writer {
        let n_synced = index.read().last_synced().next_index();
        let shared = Arc::new(Shared {
            size: AtomicU64::new(files.size()),
            files: Mutex::new(files),
            index,
            committed: Mutex::new(note.read()),
            note,
            n_synced: watch::Sender::new(n_synced),
            began: Mutex::default(),
            slow_writes: Mutex::default(),
            is_closed: AtomicBool::new(false),
            faults: faults.clone(),
        });
        let ((queue, queued), mut task) = (mpsc::unbounded_channel(), JoinSet::new());
        task.spawn(supervise("writing the log", shared.clone().run(queued), faults));
        Writer {
            queue,
            room: Arc::new(Semaphore::new(QUEUE_BYTES as usize)),
            shared,
            _task: Arc::new(task),
        }
    }

    /// Queues a record. Its entries can be read at once. Waits only while the queue is full.
    pub(super) async fn push(&self, record: Record, on_synced: IOFlushed<Types>) -> io::Result<()> {
        let entries = match &record {
            Record::Entries(entries) => entries.as_slice(),
            _ => &[],
        };
        let size = RECORD_BYTES + entries.iter().map(size_of).sum::<usize>();
        let size = u32::try_from(size).unwrap_or(u32::MAX).min(QUEUE_BYTES);
        let room = self.room.clone().acquire_many_owned(size).await;
        let room = room.map_err(|_| stopped())?;
        self.shared.index.write().append(entries);
        let queued = Queued {
            record,
            on_synced,
            room,
        };
        self.queue.send(queued).map_err(|_| stopped())
    }

    /// Waits until the disk has the record, and so all before it.
    pub(super) async fn write(&self, record: Record) -> io::Result<()> {
        let (done, is_done) = Types::oneshot();
        self.push(record, IOFlushed::signal(done)).await?;
        is_done.await.map_err(|_| stopped())?
    }

    /// Waits until the disk has `n_entries` entries.
    pub(super) async fn synced(&self, n_entries: u64) -> io::Result<()> {
        let mut n_synced = self.shared.n_synced.subscribe();
        tokio::select! {
            biased;
            _ = n_synced.wait_for(|n_synced| *n_synced >= n_entries) => Ok(()),
            () = self.queue.closed() => Err(stopped()),
        }
    }

    /// Notes a committed entry as soon as the disk has it. The next start relies on this: the log has all entries up to the note.
    pub(super) fn commit(&self, position: Position) {
        let mut committed = self.shared.committed.lock();
        *committed = Some(position);
        if position.index < *self.shared.n_synced.borrow() {
            self.shared.note_committed(position);
        }
    }

    /// The position in the note.
    pub(super) fn noted(&self) -> Option<Position> {
        self.shared.note.read()
    }

    /// True while a write hangs that a majority of the other members has finished.
    pub(super) fn lags(&self) -> bool {
        let began = *self.shared.began.lock();
        began.is_some_and(|began| began.elapsed() > MAX_LAG)
            && self.shared.committed.lock().next_index() > *self.shared.n_synced.borrow()
    }

    /// True while each write takes long.
    pub(super) fn is_slow(&self) -> bool {
        self.shared.slow_writes.lock().is_slow()
    }

    /// Size of all files, in bytes.
    pub(super) fn size(&self) -> u64 {
        self.shared.size.load(Ordering::Relaxed)
    }

    /// Size of the records that wait, in bytes.
    pub(super) fn queued_bytes(&self) -> u64 {
        u64::from(QUEUE_BYTES) - self.room.available_permits() as u64
    }

    /// A path that no longer leads to its open file. Blocks.
    pub(super) fn lost_file(&self) -> Option<PathBuf> {
        self.shared.files.lock().lost_file()
    }

    /// Waits for the write that is under way. No further one follows: nobody was told that those are safe.
    pub(super) async fn close(&self) {
        self.shared.is_closed.store(true, Ordering::Relaxed);
        let shared = self.shared.clone();
        let _ = run_blocking(move || drop(shared.files.lock())).await; // Fails only when the runtime ends.
    }
}

impl Shared {
    async fn run(self: Arc<Self>, mut queue: mpsc::UnboundedReceiver<Queued>) {
        let mut left_over = None;
        loop {
            let first = match left_over.take() {
                Some(first) => first,
                None => match queue.recv().await {
                    Some(first) => first,
                    None => return std::future::pending().await,
                },
            };
            let (mut record, mut room, mut waiting) = (first.record, first.room, vec![first.on_synced]);
            while let Record::Entries(entries) = &mut record
                && room.num_permits() < FRAME_BYTES
                && let Ok(next) = queue.try_recv()
            {
                let Record::Entries(further) = next.record else {
                    left_over = Some(next);
                    break;
                };
                entries.extend(further);
                room.merge(next.room);
                waiting.push(next.on_synced);
            }
            self.write(record).await;
            waiting
                .into_iter()
                .for_each(|waiting| waiting.io_completed(Ok(())));
        }
    }

    /// Writes one frame, and brings the index in line with it.
    async fn write(self: &Arc<Self>, record: Record) {
        // Each file begins with the vote and the purged position, so that older files can go.
        if self.index.read().needs_new_file() {
            let (vote, purged) = self.index.read().head();
            self.persist(move |files| files.begin_file(&Record::Vote(vote).encode()?))
                .await;
            if let Some(purged) = purged {
                self.append(Arc::new(Record::Purge(purged))).await;
            }
        }
        let record = Arc::new(record);
        let (place, size) = self.append(record.clone()).await;
        let (last, needed) = {
            let mut index = self.index.write();
            index.note_synced(place, &record, size);
            (index.last_synced(), index.first_needed_file())
        };
        {
            // The note comes first, so that a crash of the process takes back nothing that was applied.
            let committed = self.committed.lock();
            if let Record::Entries(_) = *record
                && committed.next_index() > *self.n_synced.borrow()
                && let Some(position) = [*committed, last].into_iter().flatten().min_by_key(|it| it.index)
            {
                self.note_committed(position);
            }
            self.n_synced.send_replace(last.next_index());
        }
        if let Record::Purge(_) = *record {
            // Files that stay are removed the next time.
            self.persist(move |files| {
                files.remove_before(needed);
                Ok(())
            })
            .await;
        }
    }

    fn note_committed(&self, position: Position) {
        self.note.note(position);
        self.index.write().note_committed(position);
    }

    /// Returns the place and the size of the record.
    async fn append(self: &Arc<Self>, record: Arc<Record>) -> (Place, usize) {
        let (written, took) = self
            .persist(move |files| {
                let body = record.encode()?;
                Ok((files.append(&body)?, body.len()))
            })
            .await;
        self.slow_writes.lock().note(took);
        written
    }

    /// Repeats `work` until the disk takes it. Returns its result, and the time of the last attempt.
    async fn persist<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl Fn(&mut Files) -> io::Result<T> + Send + Sync + 'static,
    ) -> (T, Duration) {
        let work = Arc::new(work);
        self.faults.begin(SUBJECT);
        *self.began.lock() = Some(Instant::now());
        loop {
            let (shared, work, began) = (self.clone(), work.clone(), Instant::now());
            let done = run_blocking(move || shared.change_files(&*work)).await;
            match done.unwrap_or_else(|panic| Some(Err(io::Error::other(panic)))) {
                Some(Ok(done)) => {
                    *self.began.lock() = None;
                    self.faults.clear(SUBJECT);
                    self.faults.end(SUBJECT);
                    return (done, began.elapsed());
                }
                Some(Err(error)) => {
                    let what = "cannot write the log of the store";
                    if self.faults.set(SUBJECT, format!("{what}: {error}")) {
                        error!(%error, "{what}; persistent data cannot change until this works");
                    }
                    sleep(WRITE_BACKOFF).await;
                }
                None => return std::future::pending().await,
            }
        }
    }

    /// `None`: the log is closed. Blocks.
    fn change_files<T>(&self, work: impl FnOnce(&mut Files) -> T) -> Option<T> {
        let mut files = self.files.lock();
        if self.is_closed.load(Ordering::Relaxed) {
            return None;
        }
        let done = work(&mut files);
        self.size.store(files.size(), Ordering::Relaxed);
        files.all().clone_into(&mut self.index.write().files);
        Some(done)
    }
}

fn stopped() -> io::Error {
    io::Error::other("the writer of the log has stopped")
}
