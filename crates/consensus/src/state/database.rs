//! The rows on disk, in one redb file, together with the position up to which the log is applied.
//!
//! Most changes stay in a buffer at first, because the log has them: the file is written and synced after a second or
//! some megabytes, before a snapshot, and at the end. After a crash, openraft applies the rest of the log again.

mod shrinking;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use openraft::EntryPayload;
use parking_lot::{Mutex, RwLock};
use redb::{ReadTransaction, ReadableDatabase, ReadableTable, TableDefinition, TableError, WriteTransaction};
use tokio::time::Instant;

use crate::damage::OpenError;
use crate::local_faults::LocalFaults;
use crate::raft_types::{Applied, Entry, StoredMembership, size_of};
use crate::state::batch::Batch;
use crate::state::deferred_texts::{self, DeferredTexts, NextRow};
use crate::state::disk_rows::{Buffers, DiskRows, Moment, Reached, Unwritten};
use crate::state::redb_file::{RedbFile, WriteError, begin, classify};
use crate::state::texts::{self, TextFile};
use crate::state::write_buffer::{BufferedRows, WriteBuffer};
use crate::state::{ROWS, machine};
use crate::tables::{ReadRows, Rows, RowsError};

/// What openraft wants back after a start.
const RAFT: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("raft");
const APPLIED: &str = "applied";
/// Takes the place of [`APPLIED`] when texts have moved to their own file.
const APPLIED_WITH_TEXTS: &str = "applied, with a file of texts";
/// Memory for pages of the file, in bytes. The default of redb is 1 GiB.
const CACHE: usize = 32 << 20;

/// Largest size of the entries that are applied and not synced, in bytes.
const UNSYNCED: usize = 8 << 20;
/// Size from which they are synced in the background, so that further entries need not wait.
const BACKLOG: usize = 2 << 20;
/// Time after which the next change starts such a sync.
const SYNC_INTERVAL: Duration = Duration::from_secs(1);

/// What applied entries have given.
pub(super) struct Done {
    /// One for each entry.
    pub(super) outcomes: Vec<Applied>,
    pub(super) changes: Batch,
}

/// Applied entries that the disk may not have.
#[derive(Debug, Default)]
struct Unsynced {
    entries: Vec<Entry>,
    size: usize,
    /// Time of the first one.
    since: Option<Instant>,
}

impl Unsynced {
    fn add(&mut self, entries: &[Entry]) {
        self.entries.extend_from_slice(entries);
        self.size += entries.iter().map(size_of).sum::<usize>();
        self.since.get_or_insert_with(Instant::now);
    }

    /// True when it is time to sync them.
    fn is_due(&self) -> bool {
        self.size >= BACKLOG || self.since.is_some_and(|since| since.elapsed() > SYNC_INTERVAL)
    }
}

/// The open files.
#[derive(Debug)]
pub(super) struct Database {
    file: RedbFile,
    /// What the file has only in memory, and must get again when it is opened again.
    unsynced: Mutex<Unsynced>,
    /// Each counts only while it is ahead of the file. So any thread may write it there, or open the file again.
    unwritten: Mutex<Buffers>,
    /// Held while entries go to the newer buffer.
    buffering: Mutex<()>,
    /// Held while the older one is written.
    flushing: Mutex<()>,
    texts: Arc<TextFile>,
    /// Size of the texts that move to their own file at a time, in bytes.
    batch: u64,
    /// Bytes that were applied since the last look for such texts.
    grown: AtomicU64,
    /// Held during a move of texts.
    moving: Mutex<()>,
    /// Shared by those who have a view of the state, and none of the texts yet.
    viewing: RwLock<()>,
}

impl Database {
    /// Opens the file, or makes it. Checks all of it. Texts move to a file beside it when they have `batch` bytes.
    pub(super) fn open(path: &Path, batch: u64, faults: LocalFaults) -> Result<Database, OpenError> {
        let file = RedbFile::open(path, CACHE, true)?;
        let has_moved = |open: &redb::Database| match texts::sums(&open.begin_read()?)? {
            Some(sums) => Ok(sums.first()?.is_some()),
            None => Ok(false),
        };
        let has_moved = file.work(|_| Ok(()), has_moved);
        let has_moved = has_moved.map_err(|error| OpenError::damaged(path, error))?;
        let texts = TextFile::open(&path.with_file_name("texts.redb"), has_moved, batch, faults)?;
        Ok(Database {
            file,
            unsynced: Mutex::default(),
            unwritten: Mutex::default(),
            buffering: Mutex::default(),
            flushing: Mutex::default(),
            texts: Arc::new(texts),
            batch,
            grown: AtomicU64::new(batch),
            moving: Mutex::default(),
            viewing: RwLock::default(),
        })
    }

    /// A path that no longer leads to its open file.
    pub(super) fn lost_file(&self) -> Option<PathBuf> {
        self.file.lost_file().or_else(|| self.texts.lost_file())
    }

    /// Runs `work` on the open file.
    fn work<T>(&self, work: impl FnOnce(&redb::Database) -> Result<T, RowsError>) -> Result<T, WriteError> {
        self.file.work(|open| self.restore(open), work)
    }

    /// Applies again what the file has lost when it was closed.
    fn restore(&self, open: &redb::Database) -> Result<(), RowsError> {
        match self.unsynced.lock().entries.as_slice() {
            [] => Ok(()),
            entries => self.write(open, &[], entries, true).map(drop),
        }
    }

    /// Closes the files for ever. Waits for calls that are under way.
    pub(super) fn close(&self) {
        let _moving = self.moving.lock();
        let _ = self.sync(); // After an error, the log still has everything.
        self.file.close();
        self.texts.close();
    }

    /// True when enough was applied that [`Database::move_texts`] may find work. Counts anew then.
    pub(super) fn take_growth(&self) -> bool {
        let has_grown = self.grown.load(Ordering::Relaxed) >= self.batch / 2;
        if has_grown {
            self.grown.store(0, Ordering::Relaxed);
        }
        has_grown
    }

    /// Moves some texts to their own file, and removes unused ones there. True when a further call may find
    /// more than the writes have brought meanwhile.
    pub(super) fn move_texts(&self) -> Result<bool, RowsError> {
        let _moving = self.moving.lock();
        if self.unsynced.lock().size > 0 {
            self.flush(false)?;
        }
        let Some(batch) = self.work(|open| texts::gather(&open.begin_read()?, self.batch))? else {
            return Ok(false);
        };
        let unused = self.work(|open| {
            let transaction = begin(open, true)?;
            let unused = texts::plan(&transaction, &batch)?;
            transaction.commit()?;
            Ok(unused)
        })?;
        // A view of an earlier state may need the texts that go now.
        drop(self.viewing.write());
        self.texts.write(&unused, &batch)?;
        self.work(|open| {
            let transaction = begin(open, false)?;
            texts::finish(&transaction, &unused, &batch)?;
            keep_earlier_builds_out(&transaction)?;
            Ok(transaction.commit()?)
        })?;
        Ok(!batch.is_empty() || unused.len() == texts::AT_A_TIME)
    }

    fn unwritten(&self) -> Buffers {
        self.unwritten.lock().clone()
    }

    fn moment(&self, open: &redb::Database) -> Result<Moment, RowsError> {
        let _viewing = self.viewing.read();
        // In this order, the file has all that came before the buffer.
        let (mut unwritten, state) = (self.unwritten(), open.begin_read()?);
        let mut reached = reached(&state)?;
        for buffer in &mut unwritten {
            if buffer.reached.0 <= reached.0 {
                let rows = WriteBuffer::default();
                *buffer = Arc::new(Unwritten { rows, reached });
            }
            reached = buffer.reached.clone();
        }
        let texts = self.texts.view();
        Ok(Moment {
            state,
            texts,
            unwritten,
        })
    }

    /// How far the log is applied.
    pub(super) fn reached(&self) -> Result<Reached, WriteError> {
        Ok(self.view()?.reached())
    }

    /// A view of all rows at this moment.
    pub(super) fn view(&self) -> Result<Moment, WriteError> {
        self.file
            .read(|open| self.restore(open), |open| self.moment(open))
    }

    /// Reads rows of this moment.
    pub(super) fn read<T>(
        &self,
        read: impl FnOnce(&dyn ReadRows) -> Result<T, RowsError>,
    ) -> Result<T, WriteError> {
        self.file.read(
            |open| self.restore(open),
            |open| read(&self.moment(open)?.rows()?),
        )
    }

    /// Applies entries. Changes nothing after an error. Entries may come again.
    pub(super) fn apply(&self, entries: &[Entry]) -> Result<Done, WriteError> {
        let size: usize = entries.iter().map(size_of).sum();
        // So the state of each member of a group is on disk, and a start notices when the log is missing.
        let has_members = entries
            .iter()
            .any(|entry| matches!(entry.payload, EntryPayload::Membership(_)));
        let is_synced = has_members || self.unsynced.lock().size + size > UNSYNCED;
        let done = self.work(|open| {
            let buffered = match is_synced {
                true => None,
                false => self.buffer(open, entries)?,
            };
            let done = match buffered {
                Some(done) => done,
                None => {
                    let done = self.write(open, &self.unwritten(), entries, is_synced)?;
                    *self.unwritten.lock() = Buffers::default();
                    done
                }
            };
            // Before another thread can open the file again.
            let mut unsynced = self.unsynced.lock();
            match is_synced {
                true => *unsynced = Unsynced::default(),
                false => unsynced.add(entries),
            }
            Ok(done)
        })?;
        self.grown.fetch_add(size as u64, Ordering::Relaxed);
        Ok(done)
    }

    /// Applies entries to the buffer. `None`: a view still reads the buffer, and nothing has changed.
    fn buffer(&self, open: &redb::Database, entries: &[Entry]) -> Result<Option<Done>, RowsError> {
        let _buffering = self.buffering.lock();
        let moment = self.moment(open)?;
        let mut reached = moment.reached();
        let (done, changed) = {
            let mut rows = BufferedRows {
                buffer: WriteBuffer::default(),
                stored: moment.rows()?,
            };
            (apply(&mut rows, &mut reached, entries)?, rows.buffer)
        };
        let mut unwritten = self.unwritten.lock();
        let [_, newer] = moment.unwritten;
        unwritten[1] = newer;
        Ok(Arc::get_mut(&mut unwritten[1]).map(|unwritten| {
            unwritten.rows.extend(changed);
            unwritten.reached = reached;
            done
        }))
    }

    /// Writes all that is applied to the file. Entries go to a new buffer meanwhile.
    fn flush(&self, is_synced: bool) -> Result<(), WriteError> {
        let _flushing = self.flushing.lock();
        self.work(|open| {
            let due = {
                let (_buffering, mut buffers) = (self.buffering.lock(), self.unwritten.lock());
                match buffers[0].reached.0 {
                    Some(_) => buffers.to_vec(), // The last attempt has failed.
                    None => {
                        buffers.swap(0, 1);
                        vec![buffers[0].clone()]
                    }
                }
            };
            self.write(open, &due, &[], is_synced)?;
            self.unwritten.lock()[0] = Arc::default();
            Ok(())
        })
    }

    /// True when it is time for [`Database::sync`] in the background.
    pub(super) fn has_backlog(&self) -> bool {
        self.unsynced.lock().is_due()
    }

    /// Writes buffers and applies the entries after them, in one transaction. With `is_synced`, the disk then has everything.
    fn write(
        &self,
        open: &redb::Database,
        buffers: &[Arc<Unwritten>],
        entries: &[Entry],
        is_synced: bool,
    ) -> Result<Done, RowsError> {
        let transaction = begin(open, is_synced)?;
        let (mut reached, mut rows) = (
            reached_in(&transaction)?,
            DiskRows::of(&transaction, &self.texts)?,
        );
        for buffer in buffers {
            if buffer.reached.0 > reached.0 {
                rows.set_sorted(buffer.rows.changes())?;
                reached = buffer.reached.clone();
            }
        }
        let done = apply(&mut rows, &mut reached, entries)?;
        drop(rows);
        set_reached(&transaction, &reached)?;
        transaction.commit()?;
        Ok(done)
    }

    /// Takes entries that [`Database::apply`] has just failed to write. Readers see them at once, and the file gets them when
    /// it is opened again.
    pub(super) fn apply_later(&self, entries: &[Entry]) {
        self.unsynced.lock().add(entries);
        self.file.end_overlay();
    }

    /// Waits until the disk has everything that is applied.
    pub(super) fn sync(&self) -> Result<(), WriteError> {
        let last = self
            .unsynced
            .lock()
            .entries
            .last()
            .map(|entry| entry.log_id.index);
        // Also without any: an entry is applied a moment before it is noted.
        self.flush(true)?;
        let mut unsynced = self.unsynced.lock();
        // Meanwhile further entries may have come.
        unsynced.entries.retain(|entry| Some(entry.log_id.index) > last);
        unsynced.size = unsynced.entries.iter().map(size_of).sum();
        unsynced.since = (!unsynced.entries.is_empty()).then(Instant::now);
        Ok(())
    }

    /// Replaces everything by the rows that `next` gives. Call [`Database::add_deferred_texts`] next.
    pub(super) fn replace(
        &self,
        reached: &Reached,
        mut next: impl FnMut() -> std::io::Result<Option<(Vec<u8>, Vec<u8>)>>,
    ) -> Result<(), WriteError> {
        let moving = self.moving.lock();
        self.work(|open| {
            let transaction = begin(open, true)?;
            transaction.delete_table(ROWS)?;
            texts::forget_all(&transaction)?;
            let mut rows = transaction.open_table(ROWS)?;
            let mut deferred = DeferredTexts::new(&transaction, self.batch)?;
            while let Some((key, value)) = next()? {
                if !deferred.takes(&key, &value)? {
                    rows.insert(key.as_slice(), value.as_slice())?;
                }
            }
            drop(rows);
            if deferred.finish() {
                self.expect_texts();
                self.texts.write(&[], &Vec::new())?; // A state with checksums needs the file.
                keep_earlier_builds_out(&transaction)?;
            }
            set_reached(&transaction, reached)?;
            transaction.commit()?;
            Ok(())
        })?;
        *self.unsynced.lock() = Unsynced::default();
        self.grown.store(self.batch, Ordering::Relaxed);
        drop(moving);
        // Before readers begin anew, because their views would hold the pages of old texts. The next call reports an error.
        if self.texts.is_incomplete.load(Ordering::SeqCst) {
            while matches!(self.move_texts(), Ok(true)) {}
        }
        Ok(())
    }

    /// Notes that a missing text is no damage until [`Database::add_deferred_texts`] has run.
    pub(super) fn expect_texts(&self) {
        self.texts.is_incomplete.store(true, Ordering::SeqCst);
    }

    /// Writes the texts that [`Database::replace`] has left out of the same rows.
    pub(super) fn add_deferred_texts(&self, next: NextRow<'_>) -> Result<(), WriteError> {
        while self.texts.is_incomplete.load(Ordering::SeqCst) {
            while self.move_texts().map_err(classify)? {}
            let _moving = self.moving.lock();
            let batch = deferred_texts::next_batch(&self.view()?, next, self.batch).map_err(classify)?;
            // A view of an earlier state may need another text under the same key.
            drop(self.viewing.write());
            match batch.is_empty() {
                true => self.texts.is_incomplete.store(false, Ordering::SeqCst),
                false => self.texts.write(&[], &batch).map_err(classify)?,
            }
        }
        Ok(())
    }
}

/// Applies entries to `rows`, and moves `reached` past them.
#[inline(never)] // The test of instruction counts finds this function by its name.
fn apply(rows: &mut dyn Rows, reached: &mut Reached, entries: &[Entry]) -> Result<Done, RowsError> {
    let mut done = Done {
        outcomes: Vec::with_capacity(entries.len()),
        changes: Batch::default(),
    };
    for entry in entries {
        let (outcomes, changes) = match &entry.payload {
            EntryPayload::Blank => Default::default(),
            EntryPayload::Normal(proposal) => machine::apply(rows, proposal.clone())?,
            EntryPayload::Membership(new) => {
                reached.1 = StoredMembership::new(Some(entry.log_id), new.clone());
                Default::default()
            }
        };
        done.outcomes.push(Applied(outcomes));
        changes.iter().for_each(|row| done.changes.add(row));
        reached.0 = Some(entry.log_id);
    }
    Ok(done)
}

/// How far the log is applied in this view of the file.
fn reached(view: &ReadTransaction) -> Result<Reached, RowsError> {
    match view.open_table(RAFT) {
        Ok(table) => read_reached(&table),
        Err(TableError::TableDoesNotExist(_)) => Ok(Reached::default()),
        Err(error) => Err(error.into()),
    }
}

fn reached_in(transaction: &WriteTransaction) -> Result<Reached, RowsError> {
    read_reached(&transaction.open_table(RAFT)?)
}

fn read_reached(table: &impl ReadableTable<&'static str, &'static [u8]>) -> Result<Reached, RowsError> {
    match table.get(applied_key(table)?)? {
        Some(bytes) => Ok(postcard::from_bytes(bytes.value())?),
        None => Ok(Reached::default()),
    }
}

fn set_reached(transaction: &WriteTransaction, reached: &Reached) -> Result<(), RowsError> {
    let bytes = postcard::to_vec(reached)?;
    let mut table = transaction.open_table(RAFT)?;
    table.insert(applied_key(&table)?, bytes.as_slice())?;
    Ok(())
}

fn applied_key(table: &impl ReadableTable<&'static str, &'static [u8]>) -> Result<&'static str, RowsError> {
    Ok(table
        .get(APPLIED_WITH_TEXTS)?
        .map_or(APPLIED, |_| APPLIED_WITH_TEXTS))
}

/// Makes builds that know no file of texts refuse the state. They would send snapshots without the texts to other members.
fn keep_earlier_builds_out(transaction: &WriteTransaction) -> Result<(), RowsError> {
    let bytes = postcard::to_vec(&reached_in(transaction)?)?;
    let mut table = transaction.open_table(RAFT)?;
    table.insert(APPLIED_WITH_TEXTS, bytes.as_slice())?;
    table.insert(APPLIED, [].as_slice())?;
    Ok(())
}
