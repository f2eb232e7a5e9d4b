//! Operator data on disk, in one redb file. One thread writes the file.
//!
//! No request waits for the disk. While the disk is busy, later changes of a key replace earlier ones, so the number
//! of waiting changes has a limit. A failed write is repeated. For a few milliseconds after the answer to an operator,
//! a change is only in the memory of the members.
//!
//! redb checks its pages when the file is opened, and each record has its own checksum. A node does not start with a
//! damaged file, because without its data the node could bring back settings that operators have removed. redb panics
//! on some damage, so every call of redb goes through [`without_panic`].

use std::collections::BTreeMap;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};
use redb::backends::InMemoryBackend;
use redb::{Database, ReadableDatabase, ReadableTable, StorageBackend, TableDefinition};
use rollcall_core::registry::RowOp;
use rollcall_core::{Count, Millis};
use rollcall_distro::disk_format::{decode_kept, encode_kept, is_outdated};
use rollcall_os::files::{make_private_directory, sync_directory_of};
use rollcall_platform::files::private_files;
use rollcall_platform::metrics::Sources;
use rollcall_platform::supervision::SUPERVISOR;
use tracing::{error, info, warn};
use xxhash_rust::xxh3::Xxh3;

use super::operator_data_error::{AccessError, OperatorDataError, RecordError};

/// The table: from the key of a row or record to a checksum and the bytes of the newest version.
const OPERATOR: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("operator");
/// Size of the checksum of a record, in bytes.
const CHECKSUM: usize = 8;
/// Pause after a failed write.
const RETRY: Duration = Duration::from_secs(1);
/// Longest time of a normal write. If a write takes longer, other members take over the services of this member.
const SLOW: Millis = Millis::secs(2);
/// Time for which the disk counts as slow after the end of a slow write.
const SLOW_AFTER: Millis = Millis::secs(10);

/// Encoded rows and records that wait for the disk, by key. Also has removals.
type Batch = BTreeMap<Vec<u8>, Vec<u8>>;

#[derive(Debug, Default)]
struct Waiting {
    batch: Batch,
    is_closed: bool,
}

#[derive(Debug, Default)]
struct Shared {
    waiting: Mutex<Waiting>,
    is_wanted: Condvar,
    failures: Count,
    /// Number of the current write; 0 for none.
    under_way: AtomicU64,
    pace: Mutex<Pace>,
}

/// Measures the speed of the disk, with regular checks of the current write.
#[derive(Debug, Default)]
struct Pace {
    /// Number of the current write at the last check; 0 for none.
    seen: u64,
    /// Time when a check first saw this write.
    since: Millis,
    slow_until: Millis,
}

impl Pace {
    /// Checks the current write. Returns true when the disk is slow.
    fn look(&mut self, under_way: u64, now: Millis) -> bool {
        if under_way != self.seen {
            (self.seen, self.since) = (under_way, now);
        }
        if under_way > 0 && now.since(self.since) > SLOW {
            self.slow_until = now + SLOW_AFTER;
        }
        now < self.slow_until
    }
}

/// The open file of operator data. Its thread ends only after [`OperatorDataFile::close`].
#[derive(Debug)]
pub struct OperatorDataFile {
    shared: Arc<Shared>,
    thread: Mutex<Option<JoinHandle<()>>>,
    is_new: bool,
}

impl OperatorDataFile {
    /// True when this process has created the store: the node has never run with this directory before.
    pub fn is_new(&self) -> bool {
        self.is_new
    }

    /// Opens the store in the file `path`, and returns its data. Creates the file and its directory if they do not exist.
    ///
    /// # Errors
    /// [`OperatorDataError`]. Then nothing on disk has changed.
    pub fn open(path: PathBuf) -> Result<(OperatorDataFile, Vec<RowOp>), OperatorDataError> {
        let dir = path.parent().unwrap_or(Path::new(""));
        make_private_directory(dir).map_err(|error| OperatorDataError::Directory {
            path: dir.to_owned(),
            error,
        })?;
        let is_new = !path.exists();
        let (database, kept) = load(&path)?;
        info!(file = %path.display(), n_kept = kept.len(), "operator data");
        let mut store = OperatorDataFile::start(database, path, open_existing)?;
        store.is_new = is_new;
        Ok((store, kept))
    }

    /// Starts the thread that writes to `database`. Without one, and after a failure, the thread opens the file again with `reopen`.
    fn start(
        database: Option<Database>,
        path: PathBuf,
        reopen: impl Fn(&Path) -> Result<Database, OperatorDataError> + Send + 'static,
    ) -> Result<OperatorDataFile, OperatorDataError> {
        let shared = Arc::new(Shared::default());
        let thread = std::thread::Builder::new()
            .name("store".into())
            .spawn({
                let shared = shared.clone();
                move || {
                    SUPERVISOR.blocking_job("operator data", || write_loop(database, &shared, &path, reopen))
                }
            })
            .map_err(OperatorDataError::Thread)?;
        Ok(OperatorDataFile {
            shared,
            thread: Mutex::new(Some(thread)),
            is_new: false,
        })
    }

    /// Takes operations to store. Never waits.
    pub fn keep(&self, ops: &[RowOp]) {
        self.shared.waiting.lock().batch.extend(encoded(ops));
        self.shared.is_wanted.notify_one();
    }

    /// The number of rows and records that wait for the disk.
    pub fn n_waiting(&self) -> u64 {
        self.shared.waiting.lock().batch.len() as u64
    }

    /// The number of failed writes.
    pub fn n_failures(&self) -> u64 {
        self.shared.failures.get()
    }

    /// True while a write takes far too long, and for a while afterwards. Call this about once a second.
    pub fn is_slow(&self, now: Millis) -> bool {
        let under_way = self.shared.under_way.load(Ordering::Relaxed);
        self.shared.pace.lock().look(under_way, now)
    }

    /// Writes all waiting data and ends the thread. Blocks until this is done or has failed. Logs the number of lost
    /// rows and records.
    pub fn close(&self) {
        self.shared.waiting.lock().is_closed = true;
        self.shared.is_wanted.notify_one();
        if let Some(thread) = self.thread.lock().take() {
            let _ = thread.join();
            let n_lost = self.n_waiting();
            if n_lost > 0 {
                error!(
                    n_lost,
                    "rows and records of operator data could not be stored and are lost on this node"
                );
            }
        }
    }
}

/// Runs `work`. If `work` panics, returns the text of the panic.
fn without_panic<T>(work: impl FnOnce() -> T) -> Result<T, AccessError> {
    // A panic can only leave a broken `Database`, and callers drop the database after a panic.
    catch_unwind(AssertUnwindSafe(work)).map_err(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| panic.downcast_ref::<&str>().copied());
        AccessError::Panicked(text.unwrap_or("no text").to_owned())
    })
}

fn damaged(path: &Path, error: impl ToString) -> OperatorDataError {
    OperatorDataError::Damaged {
        path: path.to_owned(),
        error: error.to_string(),
    }
}

fn locked(path: &Path) -> OperatorDataError {
    OperatorDataError::Locked {
        path: path.to_owned(),
    }
}

/// Opens and reads the file. Creates the file if it does not exist. On a disk that is too full to open it, only reads it.
fn load(path: &Path) -> Result<(Option<Database>, Vec<RowOp>), OperatorDataError> {
    match std::fs::metadata(path) {
        Ok(file) if file.len() == 0 => return Err(damaged(path, "it is empty")),
        Ok(_) => private_files::protect(path), // An earlier version has let others read it.
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            let unfinished = path.with_extension("new");
            let error = match without_panic(|| create(&unfinished, path)) {
                Ok(Ok(database)) => return Ok((Some(database), Vec::new())),
                Ok(Err(redb::Error::DatabaseAlreadyOpen)) => return Err(locked(path)),
                Ok(Err(error)) => error.to_string(),
                Err(panic) => panic.to_string(),
            };
            let _ = std::fs::remove_file(&unfinished); // The unfinished file is useless. Usually the disk is full.
            return Err(OperatorDataError::NotMade {
                path: path.to_owned(),
                error,
            });
        }
        Err(error) => return Err(not_opened(path, error)),
    }
    without_panic(|| {
        let database = match open_existing(path) {
            Err(error @ OperatorDataError::Full { .. }) => {
                warn!(%error, "changes of operator data wait in memory");
                let (kept, outdated) = read(&open_in_memory(path)?).map_err(|error| damaged(path, error))?;
                // Records in an outdated format would stay beside their successors.
                return outdated.is_empty().then_some((None, kept)).ok_or(error);
            }
            opened => opened?,
        };
        let (kept, outdated) = read(&database).map_err(|error| damaged(path, error))?;
        if !outdated.is_empty() {
            write(&database, &outdated, &encoded(&kept).collect()).map_err(|error| OperatorDataError::NotConverted {
                path: path.to_owned(),
                error: error.to_string(),
            })?;
            info!(file = %path.display(), n_converted = outdated.len(), "converted operator data of an earlier release");
        }
        Ok((Some(database), kept))
    })
    .unwrap_or_else(|panic| Err(damaged(path, panic)))
}

/// Opens the file after reading and checking all of it.
fn open_existing(path: &Path) -> Result<Database, OperatorDataError> {
    let database = Database::builder().set_check_integrity_on_open(true).open(path);
    database.map_err(|error| refusal(path, error))
}

/// Opens a copy of the file in memory. redb writes to what it opens.
fn open_in_memory(path: &Path) -> Result<Database, OperatorDataError> {
    let bytes = std::fs::read(path).map_err(|error| not_opened(path, error))?;
    let memory = InMemoryBackend::new();
    let copied = memory
        .set_len(bytes.len() as u64)
        .and_then(|()| memory.write(0, &bytes));
    copied.map_err(|error| damaged(path, error))?;
    let database = Database::builder()
        .set_check_integrity_on_open(true)
        .create_with_backend(memory);
    database.map_err(|error| refusal(path, error))
}

/// Creates the file under the name `unfinished`, and renames it when it is complete. So a process that is killed
/// meanwhile leaves no file that looks damaged.
fn create(unfinished: &Path, path: &Path) -> Result<Database, redb::Error> {
    match std::fs::remove_file(unfinished) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error.into()),
        _ => {}
    }
    let database = Database::create(unfinished)?;
    private_files::protect(unfinished);
    std::fs::rename(unfinished, path)?;
    sync_directory_of(path)?;
    Ok(database)
}

fn refusal(path: &Path, error: redb::DatabaseError) -> OperatorDataError {
    match error {
        redb::DatabaseError::DatabaseAlreadyOpen => locked(path),
        redb::DatabaseError::Storage(redb::StorageError::Io(error)) => not_opened(path, error),
        error => damaged(path, error),
    }
}

/// The error for a file that cannot be opened. Without rights or room, nothing shows that it is damaged.
fn not_opened(path: &Path, error: io::Error) -> OperatorDataError {
    match error.kind() {
        io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => OperatorDataError::NoRight {
            path: path.to_owned(),
            error,
        },
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => OperatorDataError::Full {
            path: path.to_owned(),
            error,
        },
        _ => damaged(path, error),
    }
}

/// Returns all data, and the keys of those that are in an outdated format.
fn read(database: &Database) -> Result<(Vec<RowOp>, Vec<Vec<u8>>), AccessError> {
    let transaction = database
        .begin_read()
        .map_err(|error| AccessError::Transaction(error.into()))?;
    let table = match transaction.open_table(OPERATOR) {
        Ok(table) => table,
        Err(redb::TableError::TableDoesNotExist(_)) => return Ok(Default::default()),
        Err(error) => return Err(error.into()),
    };
    let (mut kept, mut outdated) = (Vec::new(), Vec::new());
    for entry in table.iter()? {
        let (key, value) = entry?;
        let op = unsealed(key.value(), value.value()).map_err(|error| AccessError::Record {
            kind: kind_of(key.value()),
            error,
        })?;
        kept.push(op);
        if value.value().get(CHECKSUM..).is_some_and(is_outdated) {
            outdated.push(key.value().to_vec());
        }
    }
    Ok((kept, outdated))
}

/// Checksum of a record: XXH3-64 of key and value.
fn checksum(key: &[u8], bytes: &[u8]) -> [u8; CHECKSUM] {
    let mut hasher = Xxh3::new();
    hasher.update(key);
    hasher.update(bytes);
    hasher.digest().to_be_bytes()
}

/// The value in the file: the checksum, then the bytes.
fn sealed(key: &[u8], bytes: &[u8]) -> Vec<u8> {
    [&checksum(key, bytes), bytes].concat()
}

/// Checks and decodes a value in the file.
fn unsealed(key: &[u8], value: &[u8]) -> Result<RowOp, RecordError> {
    match value.split_first_chunk() {
        Some((sum, bytes)) if *sum == checksum(key, bytes) => Ok(decode_kept(bytes)?),
        _ => Err(RecordError::Checksum),
    }
}

fn write_loop(
    mut database: Option<Database>,
    shared: &Shared,
    path: &Path,
    reopen: impl Fn(&Path) -> Result<Database, OperatorDataError>,
) {
    let (mut n_writes, mut is_failing) = (0, false);
    loop {
        let mut waiting = shared.waiting.lock();
        while waiting.batch.is_empty() && !waiting.is_closed {
            shared.is_wanted.wait(&mut waiting);
        }
        let is_last = waiting.is_closed;
        let batch = std::mem::take(&mut waiting.batch);
        drop(waiting);
        n_writes += 1;
        shared.under_way.store(n_writes, Ordering::Relaxed);
        let written = without_panic(|| {
            let open = match &mut database {
                Some(open) => open,
                closed => closed.insert(reopen(path)?),
            };
            write(open, &[], &batch).map_err(|error| AccessError::Write(error.into()))
        });
        shared.under_way.store(0, Ordering::Relaxed);
        let failure = written.flatten().err();
        match (std::mem::replace(&mut is_failing, failure.is_some()), &failure) {
            (false, Some(reason)) => {
                error!(file = %path.display(), %reason, "cannot keep operator data on disk")
            }
            (true, None) => info!(file = %path.display(), "operator data are on disk again"),
            _ => {}
        }
        if failure.is_some() {
            shared.failures.add();
            // After a failure, redb refuses all further work until the file is opened again.
            let failed = database.take();
            let _ = without_panic(|| drop(failed));
            let mut waiting = shared.waiting.lock();
            for (key, bytes) in batch {
                waiting.batch.entry(key).or_insert(bytes);
            }
            if !is_last {
                shared.is_wanted.wait_for(&mut waiting, RETRY);
            }
        }
        if is_last {
            let _ = without_panic(|| drop(database)); // All writes are committed already.
            return;
        }
    }
}

/// Removes the keys `outdated`, and then writes `batch`, in one transaction.
fn write(database: &Database, outdated: &[Vec<u8>], batch: &Batch) -> Result<(), redb::Error> {
    if batch.is_empty() {
        return Ok(());
    }
    let mut transaction = database.begin_write()?;
    // With one phase, redb takes a commit with damaged pages for an unfinished one, and drops it without an error.
    transaction.set_two_phase_commit(true);
    {
        let mut table = transaction.open_table(OPERATOR)?;
        for key in outdated {
            table.remove(key.as_slice())?;
        }
        for (key, bytes) in batch {
            table.insert(key.as_slice(), sealed(key, bytes).as_slice())?;
        }
    }
    transaction.commit()?;
    Ok(())
}

/// Keys and bytes of the operations that are operator data.
fn encoded(ops: &[RowOp]) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
    ops.iter()
        .filter_map(|op| Some((key_of(op)?, encode_kept(op).ok()?)))
}

/// The key of a row or record in the file; `None` for operations that are not operator data.
fn key_of(op: &RowOp) -> Option<Vec<u8>> {
    match op {
        RowOp::Versioned { service, row, .. } => {
            Some(format!("o\0{service}\0{}\0{}\0{}", row.ip, row.port, row.cluster).into_bytes())
        }
        RowOp::Record { key, .. } => Some(key.text().into_bytes()),
        RowOp::Publish { .. } | RowOp::Withdraw { .. } | RowOp::ClientGone { .. } => None,
    }
}

impl OperatorDataFile {
    /// Adds the metrics of the store to those of the process.
    pub fn add_metrics(self: &Arc<Self>, sources: &Sources) {
        let store = self.clone();
        sources.add(move |_, out| {
            out.gauge(
                "rollcall_store_waiting",
                "Rows and records that wait to be written to disk",
                store.n_waiting() as usize,
            );
            out.counter(
                "rollcall_store_failures",
                "Writes to the disk that failed and are tried again",
                &store.shared.failures,
            );
        });
    }
}

/// The kind of data of a key in the file, by its first letter.
fn kind_of(key: &[u8]) -> &'static str {
    match key.first() {
        Some(b'o') => "row",
        Some(b'n') => "namespace",
        Some(b's') => "service",
        Some(b'c') => "cluster",
        Some(b'q') => "quarantine",
        Some(b'g') => "guard against empty lists",
        Some(b'w') => "switch",
        _ => "kind that is not known",
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use std::sync::atomic::AtomicBool;

    use redb::StorageBackend;
    use redb::backends::FileBackend;
    use rollcall_core::registry::{Record, RecordKey};
    use rollcall_core::{MemberId, Stamp};

    use super::*;

    fn switch(value: &str, time: u64) -> RowOp {
        RowOp::Record {
            key: RecordKey::Switch("pushEnabled".into()),
            stamp: Stamp {
                time,
                member: MemberId(7),
            },
            record: Some(Record::Switch(value.into())),
        }
    }

    #[test]
    fn a_disk_is_slow_while_a_write_hangs_and_for_a_while_after_it() {
        let mut pace = Pace::default();
        assert!(!pace.look(0, Millis::secs(1)));
        assert!(!pace.look(1, Millis::secs(2)));
        assert!(!pace.look(1, Millis::secs(4)));
        assert!(pace.look(1, Millis::secs(5)));
        assert!(pace.look(2, Millis::secs(14)));
        assert!(
            !pace.look(3, Millis::secs(15)),
            "many quick writes are not a slow one"
        );
        assert!(!pace.look(4, Millis::secs(18)));
    }

    #[test]
    fn what_was_kept_is_there_again_in_its_newest_version() {
        let dir = tempfile::tempdir().unwrap();
        let (store, kept) = OperatorDataFile::open(dir.path().join("operator-10.0.0.1_8848.redb")).unwrap();
        assert_eq!(kept, []);
        store.keep(&[switch("false", 1), switch("true", 2)]);
        store.close();
        assert_eq!((store.n_waiting(), store.n_failures()), (0, 0));
        let (store, kept) = OperatorDataFile::open(dir.path().join("operator-10.0.0.1_8848.redb")).unwrap();
        assert_eq!(kept, [switch("true", 2)]);
        let (other, of_other) =
            OperatorDataFile::open(dir.path().join("operator-10.0.0.2_8848.redb")).unwrap();
        assert_eq!(of_other, []);
        other.close();
        store.close();
    }

    #[test]
    fn a_file_in_use_and_a_damaged_one_stop_the_start_and_are_named() {
        let dir = tempfile::tempdir().unwrap();
        let (store, _) = OperatorDataFile::open(dir.path().join("operator-a_1.redb")).unwrap();
        let text = OperatorDataFile::open(dir.path().join("operator-a_1.redb"))
            .unwrap_err()
            .to_string();
        assert!(text.contains("operator-a_1.redb is in use"), "{text}");
        store.close();
        std::fs::write(dir.path().join("operator-b_1.redb"), "not a database at all").unwrap();
        let text = OperatorDataFile::open(dir.path().join("operator-b_1.redb"))
            .unwrap_err()
            .to_string();
        assert!(text.contains("operator-b_1.redb cannot be read"), "{text}");
        let file = dir.path().join("file");
        std::fs::write(&file, "").unwrap();
        let text = OperatorDataFile::open(file.join("operator-c_1.redb"))
            .unwrap_err()
            .to_string();
        assert!(text.contains("cannot make the data directory"), "{text}");
    }

    #[test]
    fn an_empty_file_is_damage_and_an_unfinished_new_one_is_not() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("operator-a_1.redb");
        std::fs::write(&file, "").unwrap();
        let text = OperatorDataFile::open(dir.path().join("operator-a_1.redb"))
            .unwrap_err()
            .to_string();
        assert!(text.contains("operator-a_1.redb cannot be read"), "{text}");
        assert!(text.ends_with("it is empty"), "{text}");
        std::fs::remove_file(&file).unwrap();
        let unfinished = file.with_extension("new");
        std::fs::write(&unfinished, "cut off").unwrap();
        let (store, kept) = OperatorDataFile::open(dir.path().join("operator-a_1.redb")).unwrap();
        assert_eq!(kept, []);
        store.close();
        assert_eq!((file.exists(), unfinished.exists()), (true, false));
    }

    #[test]
    fn a_file_that_cannot_be_made_is_not_said_to_be_there() {
        let dir = tempfile::tempdir().unwrap();
        let in_the_way = dir.path().join("operator-a_1.new");
        std::fs::create_dir(&in_the_way).unwrap();
        let text = OperatorDataFile::open(dir.path().join("operator-a_1.redb"))
            .unwrap_err()
            .to_string();
        assert!(text.contains("operator-a_1.redb cannot be made"), "{text}");
        assert!(!text.contains("move it away"), "{text}");
        std::fs::remove_dir(&in_the_way).unwrap();
        OperatorDataFile::open(dir.path().join("operator-a_1.redb"))
            .unwrap()
            .0
            .close();
    }

    #[test]
    fn a_file_that_may_not_be_written_is_not_called_damaged() {
        let path = Path::new("data/operator-a_1.redb");
        for kind in [io::ErrorKind::PermissionDenied, io::ErrorKind::ReadOnlyFilesystem] {
            let error = redb::StorageError::Io(kind.into());
            let text = refusal(path, error.into()).to_string();
            let right = "operator-a_1.redb cannot be opened, the node needs the right to read and write there (data_dir)";
            assert!(text.contains(right), "{text}");
            assert!(!text.contains("move it away"), "{text}");
        }
        let error = redb::StorageError::Io(io::Error::other("broken"));
        let text = refusal(path, error.into()).to_string();
        assert!(text.contains("operator-a_1.redb cannot be read"), "{text}");
    }

    #[test]
    fn a_damaged_file_is_refused_or_read_as_it_was_written() {
        let dir = tempfile::tempdir().unwrap();
        let ops: Vec<_> = (10..50)
            .map(|i| RowOp::Record {
                key: RecordKey::Switch(format!("switch-{i}").into()),
                stamp: Stamp {
                    time: i,
                    member: MemberId(7),
                },
                record: Some(Record::Switch(format!("value-{i}").into())),
            })
            .collect();
        let (store, _) = OperatorDataFile::open(dir.path().join("operator-a_1.redb")).unwrap();
        for op in &ops {
            store.keep(std::slice::from_ref(op));
        }
        store.close();
        let file = dir.path().join("operator-a_1.redb");
        let good = std::fs::read(&file).unwrap();

        let mut n_refused = 0;
        let mut check = |what: &str, bytes: &[u8], is_damage: bool| {
            std::fs::write(&file, bytes).unwrap();
            match OperatorDataFile::open(dir.path().join("operator-a_1.redb")) {
                Ok((store, kept)) => {
                    store.close();
                    assert!(!is_damage, "{what}: read as good");
                    assert_eq!(kept, ops, "{what}");
                }
                Err(error) => {
                    let text = error.to_string();
                    assert!(
                        text.contains("operator-a_1.redb cannot be read"),
                        "{what}: {text}"
                    );
                    n_refused += 1;
                }
            }
        };
        check("nothing", &good, false);
        let header = 0..320;
        let used = (320..good.len()).filter(|&at| good[at] != 0);
        for at in header.chain(used.step_by(97)) {
            let mut bytes = good.clone();
            bytes[at] ^= 1 << (at % 8);
            check(&format!("a bit of byte {at}"), &bytes, false);
        }
        for length in [1, 100, 4096, good.len() / 2, good.len() - 1] {
            check(&format!("{length} bytes"), &good[..length], true);
        }
        assert!(n_refused > 50, "{n_refused}");
    }

    #[test]
    fn a_record_whose_checksum_is_wrong_is_refused_by_its_kind() {
        let dir = tempfile::tempdir().unwrap();
        let (store, _) = OperatorDataFile::open(dir.path().join("operator-a_1.redb")).unwrap();
        store.close();
        let op = switch("true", 1);
        let key = key_of(&op).unwrap();
        let value = sealed(&key, &encode_kept(&op).unwrap());
        assert_eq!(unsealed(&key, &value), Ok(op));
        for at in 0..value.len() {
            let mut value = value.clone();
            value[at] ^= 1;
            assert_eq!(unsealed(&key, &value), Err(RecordError::Checksum), "{at}");
        }
        let database = open_existing(&dir.path().join("operator-a_1.redb")).unwrap();
        let transaction = database.begin_write().unwrap();
        let mut table = transaction.open_table(OPERATOR).unwrap();
        table.insert(b"w\0other".as_slice(), value.as_slice()).unwrap();
        drop(table);
        transaction.commit().unwrap();
        drop(database);
        let text = OperatorDataFile::open(dir.path().join("operator-a_1.redb"))
            .unwrap_err()
            .to_string();
        assert!(text.contains("operator-a_1.redb cannot be read"), "{text}");
        assert!(
            text.ends_with("a record of a switch: the checksum is wrong"),
            "{text}"
        );
    }

    /// A file on a disk that begins to fail, or that makes redb panic.
    #[derive(Debug)]
    struct Faulty {
        file: FileBackend,
        is_broken: Arc<AtomicBool>,
        is_panic: bool,
    }

    impl StorageBackend for Faulty {
        fn len(&self) -> io::Result<u64> {
            self.file.len()
        }

        fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
            self.file.read(offset, out)
        }

        fn set_len(&self, len: u64) -> io::Result<()> {
            self.file.set_len(len)
        }

        fn sync_data(&self) -> io::Result<()> {
            self.file.sync_data()
        }

        fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
            if self.is_broken.load(Ordering::Relaxed) {
                assert!(!self.is_panic, "the disk is broken");
                return Err(io::Error::other("the disk is broken"));
            }
            self.file.write(offset, data)
        }
    }

    #[test]
    fn a_write_that_fails_or_panics_is_counted_and_tried_again() {
        for is_panic in [false, true] {
            let dir = tempfile::tempdir().unwrap();
            let (store, _) = OperatorDataFile::open(dir.path().join("operator-a_1.redb")).unwrap();
            store.close();
            let path = dir.path().join("operator-a_1.redb");
            let file = std::fs::File::options()
                .read(true)
                .write(true)
                .open(&path)
                .unwrap();
            let is_broken = Arc::new(AtomicBool::new(false));
            let backend = Faulty {
                file: FileBackend::new(file).unwrap(),
                is_broken: is_broken.clone(),
                is_panic,
            };
            let database = Database::builder().create_with_backend(backend).unwrap();
            is_broken.store(true, Ordering::Relaxed);
            let store = OperatorDataFile::start(Some(database), path, open_existing).unwrap();
            store.keep(&[switch("true", 1)]);
            while store.n_failures() == 0 {
                std::thread::yield_now();
            }
            store.close();
            assert_eq!((store.n_waiting(), store.n_failures()), (0, 1));
            let (store, kept) = OperatorDataFile::open(dir.path().join("operator-a_1.redb")).unwrap();
            assert_eq!(kept, [switch("true", 1)]);
            store.close();
        }
    }
}
