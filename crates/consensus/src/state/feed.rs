//! The applied changes for readers within the node.
//!
//! The feed keeps the last changes. A reader that begins, or that has missed some, reads all rows of one moment and goes on
//! from there. So a slow reader costs nothing but its own work.

use std::collections::{BTreeMap, VecDeque};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rollcall_os::blocking_work::run_blocking;
use tokio::sync::watch;
use tokio::task::JoinError;
use tracing::warn;

use super::batch::{Batch, OVERHEAD};
use super::database::Database;
use super::disk_rows::{self, Moment};
use super::redb_file::{WriteError, classify};
use crate::parts::Change;
use crate::tables::{ReadRows, RowsError};

/// Largest size of the changes that are kept, in bytes. The newest ones always stay.
const KEPT_BYTES: usize = 8 << 20;
/// Number of rows that a reader gets at a time.
const CHUNK: usize = 1_000;
/// Pause after the rows could not be read.
const READ_BACKOFF: Duration = Duration::from_secs(1);

/// What a reader learns next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Update {
    /// All data follow anew: every row as a change, then [`Update::Complete`]. A row that the reader knows and that does
    /// not come again is gone. This is the first update, and comes again when the reader was too slow.
    Reload,
    /// Rows that have changed, in the order of the changes.
    Changes(Vec<Change>),
    /// The reader now has all data of this node.
    Complete,
}

/// The last changes, and how far each reader is. Clones are cheap.
#[derive(Clone, Debug)]
pub(crate) struct Feed(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    recent: Mutex<Recent>,
    /// Number of applied entries.
    applied: watch::Sender<u64>,
    is_closed: watch::Sender<bool>,
    /// Number of entries that each reader has taken in, by its number.
    readers: watch::Sender<BTreeMap<u64, u64>>,
}

#[derive(Debug, Default)]
struct Recent {
    /// The changes after this number of entries are kept.
    since: u64,
    /// Changes, each with the number of applied entries after them.
    batches: VecDeque<(u64, Batch)>,
    n_bytes: usize,
    n_readers: u64,
}

impl Feed {
    /// A feed that begins after `applied` entries.
    pub(super) fn new(applied: u64) -> Feed {
        let recent = Recent {
            since: applied,
            ..Recent::default()
        };
        Feed(Arc::new(Shared {
            recent: Mutex::new(recent),
            applied: watch::Sender::new(applied),
            is_closed: watch::Sender::new(false),
            readers: watch::Sender::new(BTreeMap::new()),
        }))
    }

    /// Adds what the entries up to the number `applied` have changed.
    pub(super) fn publish(&self, applied: u64, mut batch: Batch) {
        batch.changes.shrink_to_fit();
        let mut recent = self.0.recent.lock();
        recent.n_bytes += OVERHEAD + batch.n_bytes;
        recent.batches.push_back((applied, batch));
        while recent.n_bytes > KEPT_BYTES
            && recent.batches.len() > 1
            && let Some((applied, batch)) = recent.batches.pop_front()
        {
            recent.n_bytes -= OVERHEAD + batch.n_bytes;
            recent.since = applied;
        }
        drop(recent);
        self.0.applied.send_replace(applied);
    }

    /// Notes that the rows have changed in an unknown way. All readers begin anew.
    pub(super) fn restart(&self, applied: u64) {
        let mut recent = self.0.recent.lock();
        recent.batches.clear();
        recent.n_bytes = 0;
        recent.since = applied;
        drop(recent);
        self.0.applied.send_replace(applied);
    }

    /// Ends all readers.
    pub(super) fn close(&self) {
        self.0.is_closed.send_replace(true);
    }

    /// Number of entries that this node has applied.
    pub(crate) fn applied(&self) -> u64 {
        *self.0.applied.borrow()
    }

    /// Follows the number of entries that this node has applied.
    pub(crate) fn watch_applied(&self) -> watch::Receiver<u64> {
        self.0.applied.subscribe()
    }

    /// Waits until this node has applied `n_entries` entries and all readers have taken them in.
    pub(crate) async fn taken(&self, n_entries: u64) {
        let mut applied = self.0.applied.subscribe();
        let mut readers = self.0.readers.subscribe();
        // The senders live as long as this feed.
        let _ = applied.wait_for(|applied| *applied >= n_entries).await;
        let _ = readers
            .wait_for(|readers| readers.values().all(|taken| *taken >= n_entries))
            .await;
    }

    fn add_reader(&self) -> u64 {
        let mut recent = self.0.recent.lock();
        recent.n_readers += 1;
        let number = recent.n_readers;
        drop(recent);
        self.0
            .readers
            .send_if_modified(|readers| readers.insert(number, 0).is_none());
        number
    }
}

/// A reader of the feed.
#[derive(Debug)]
pub(crate) struct Reader {
    feed: Feed,
    database: Arc<Database>,
    number: u64,
    /// Number of entries whose changes the reader has got.
    position: u64,
    step: Step,
}

/// What a reader gets next.
#[derive(Clone, Debug)]
enum Step {
    /// All rows, from the beginning.
    Begin,
    /// The rows of this view after a key.
    Rows(Arc<View>, Option<Vec<u8>>),
    /// New changes.
    Follow,
}

/// All rows of one moment.
pub(super) struct View {
    rows: Moment,
    pub(super) applied: u64,
}

impl View {
    pub(super) fn read<T>(
        &self,
        read: impl FnOnce(&dyn ReadRows) -> Result<T, RowsError>,
    ) -> Result<T, RowsError> {
        read(&self.rows.rows()?)
    }
}

impl std::fmt::Debug for View {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "View({})", self.applied)
    }
}

impl Reader {
    pub(super) fn new(feed: Feed, database: Arc<Database>) -> Reader {
        Reader {
            number: feed.add_reader(),
            feed,
            database,
            position: 0,
            step: Step::Begin,
        }
    }

    /// Waits for the next update. Says that all earlier ones are taken in. `None`: the store has stopped.
    ///
    /// # Errors
    /// The file is damaged. Errors of the disk are waited out.
    pub(crate) async fn next(&mut self) -> Result<Option<Update>, RowsError> {
        let mut is_closed = self.feed.0.is_closed.subscribe();
        loop {
            let update = tokio::select! {
                biased;
                _ = is_closed.wait_for(|is_closed| *is_closed) => return Ok(None),
                update = self.next_open() => update,
            };
            match update {
                Ok(update) => return Ok(Some(update)),
                Err(WriteError::Final(_)) if *is_closed.borrow() => return Ok(None),
                Err(WriteError::Final(error)) => return Err(error),
                Err(WriteError::Disk(error)) => warn!(%error, "cannot read the rows of the store"),
            }
            // A view does not outlast an error of its file.
            self.step = Step::Begin;
            tokio::time::sleep(READ_BACKOFF).await;
        }
    }

    async fn next_open(&mut self) -> Result<Update, WriteError> {
        let panicked = |panic: JoinError| WriteError::Final(panic.into());
        loop {
            match self.step.clone() {
                Step::Begin => {
                    let database = self.database.clone();
                    let view = run_blocking(move || view(&database)).await;
                    let view = view.map_err(panicked)??;
                    self.step = Step::Rows(Arc::new(view), None);
                    return Ok(Update::Reload);
                }
                Step::Rows(view, after) => {
                    let rows = view.clone();
                    let chunk = run_blocking(move || chunk(&rows, after)).await;
                    let (changes, last) = chunk.map_err(panicked)??;
                    if last.is_some() {
                        self.step = Step::Rows(view, last);
                        return Ok(Update::Changes(changes));
                    }
                    self.position = view.applied;
                    self.step = Step::Follow;
                    return Ok(Update::Complete);
                }
                Step::Follow => {
                    self.take_in();
                    let mut applied = self.feed.0.applied.subscribe();
                    let _ = applied.wait_for(|applied| *applied > self.position).await;
                    if let Some(update) = self.follow() {
                        return Ok(update);
                    }
                }
            }
        }
    }

    /// The changes after the current position. `None`: there are none, or the reader must begin anew.
    fn follow(&mut self) -> Option<Update> {
        let recent = self.feed.0.recent.lock();
        if self.position < recent.since {
            drop(recent);
            self.step = Step::Begin;
            return None;
        }
        let new = recent
            .batches
            .iter()
            .rev()
            .take_while(|(applied, _)| *applied > self.position);
        let n_new = new.count();
        let mut changes = Vec::new();
        for (applied, batch) in recent.batches.iter().skip(recent.batches.len() - n_new) {
            if changes.len() > CHUNK {
                break;
            }
            self.position = *applied;
            changes.extend_from_slice(&batch.changes);
        }
        (!changes.is_empty()).then_some(Update::Changes(changes))
    }

    fn take_in(&self) {
        let position = self.position;
        self.feed
            .0
            .readers
            .send_if_modified(|readers| readers.insert(self.number, position) != Some(position));
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        self.feed
            .0
            .readers
            .send_if_modified(|readers| readers.remove(&self.number).is_some());
    }
}

pub(super) fn view(database: &Database) -> Result<View, WriteError> {
    let rows = database.view()?;
    let (applied, _) = rows.reached();
    Ok(View {
        rows,
        applied: applied.map_or(0, |last| last.index + 1),
    })
}

/// The next rows as changes, and the key of the last one. `None`: there are no more rows.
pub(super) fn chunk(
    view: &View,
    after: Option<Vec<u8>>,
) -> Result<(Vec<Change>, Option<Vec<u8>>), WriteError> {
    let (mut changes, mut last) = (Vec::new(), None);
    let read = disk_rows::feed_rows_after(&view.rows, after.as_deref(), &mut |key, value| {
        changes.extend(disk_rows::as_change(key, value));
        last = Some(key.to_vec());
        if changes.len() < CHUNK {
            ControlFlow::Continue(())
        } else {
            ControlFlow::Break(())
        }
    });
    read.map_err(classify)?;
    Ok((changes, last))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parts::instances::{Command, Key};
    use crate::tables::{MemoryRows, Tables};

    fn batch(size: usize) -> Batch {
        let key = Key {
            namespace: "n".into(),
            group: "g".into(),
            service: "s".into(),
            ip: "10.0.0.1".into(),
            port: 80,
        };
        let (mut rows, mut batch, value) = (MemoryRows::new(), Batch::default(), vec![1; size]);
        let mut tables = Tables::new(&mut rows, 1);
        crate::Command::from(Command::Put { key, value }).apply(&mut tables);
        tables.finish().unwrap().iter().for_each(|row| batch.add(row));
        batch
    }

    /// SF-8
    #[test]
    fn the_feed_keeps_many_small_changes_few_large_ones_and_always_the_last() {
        let n_kept = |size, n_batches| {
            let feed = Feed::new(0);
            (1..=n_batches).for_each(|applied| feed.publish(applied, batch(size)));
            n_batches - feed.0.recent.lock().since
        };
        assert_eq!(n_kept(100, 10_000), 10_000);
        assert_eq!(n_kept(1 << 20, 20), 7);
        assert_eq!(n_kept(9 << 20, 2), 1);
    }
}
