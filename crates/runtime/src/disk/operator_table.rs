//! The format of the file of operator data: opens, reads and writes its tables.
//!
//! redb checks its pages when the file is opened, and each record has its own checksum. A node does not start with a
//! damaged file, because without its data the node could bring back settings that operators have removed. redb panics
//! on some damage, so every call of redb goes through [`without_panic`].

use std::collections::BTreeMap;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::time::UNIX_EPOCH;

use redb::backends::InMemoryBackend;
use redb::{Database, ReadableDatabase, ReadableTable, StorageBackend, TableDefinition};
use rollcall_core::registry::{IndexedTombstone, OVERRIDE_LETTER, RecordKind, RowOp, TombstoneExpiry};
use rollcall_core::{Millis, Now, RowKey};
use rollcall_distro::disk_format::{decode_kept, encode_kept, is_outdated};
use rollcall_os::files::sync_directory_of;
use rollcall_platform::files::private_files;
use tracing::{info, warn};
use xxhash_rust::xxh3::Xxh3;

use super::operator_data_error::{AccessError, OperatorDataError, RecordError};
use super::tenure::Tenure;

/// The table: from the key of a row or record to a checksum and the bytes of the newest version.
pub(super) const OPERATOR: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("operator");
/// After an orderly end, the overrides with an unset part. [`OPERATOR`] then has them filled, so that the previous release opens the
/// file. A row counts only while that table has the same version.
const PARTIAL_OVERRIDES: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("partial overrides");
/// Size of the checksum of a record, in bytes.
const CHECKSUM: usize = 8;
/// One row: the start and the end of the [`Tenure`]. Releases before 0.5.0 ignore this table.
const TENURE: TableDefinition<'_, (), (u64, u64)> = TableDefinition::new("tenure");
/// Most bytes that redb caches. No request reads the file.
const CACHE_BYTES: usize = 2 << 20;

/// Encoded rows and records that wait for the disk, by key. Also has removals.
pub(super) type Batch = BTreeMap<Vec<u8>, Vec<u8>>;

/// What a file holds.
#[derive(Debug, Default)]
pub(super) struct Contents {
    /// All but the expired tombstones.
    pub(super) rows: Vec<RowOp>,
    pub(super) expired: Vec<IndexedTombstone>,
    pub(super) tenure: Option<Tenure>,
    /// For a file without a tenure: from its oldest stamp to its last change.
    pub(super) estimated_tenure: Option<Tenure>,
    /// The keys of the records in an outdated format.
    outdated: Vec<Vec<u8>>,
    /// The same records in the present format.
    converted: Batch,
}

fn builder() -> redb::Builder {
    let mut builder = Database::builder();
    builder.set_cache_size(CACHE_BYTES);
    builder
}

/// Runs `work`. If `work` panics, returns the text of the panic.
pub(super) fn without_panic<T>(work: impl FnOnce() -> T) -> Result<T, AccessError> {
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
pub(super) fn load(path: &Path, now: Now) -> Result<(Option<Database>, Contents), OperatorDataError> {
    let modified = match std::fs::metadata(path) {
        Ok(file) if file.len() == 0 => return Err(damaged(path, "it is empty")),
        Ok(file) => {
            private_files::protect(path); // An earlier version has let others read it.
            file.modified()
                .ok()
                .and_then(|time| time.duration_since(UNIX_EPOCH).ok())
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            let unfinished = path.with_extension("new");
            let error = match without_panic(|| create(&unfinished, path)) {
                Ok(Ok(database)) => return Ok((Some(database), Contents::default())),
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
    };
    let modified = modified.map_or(now.wall, |time| Millis(time.as_millis() as u64).min(now.wall));
    let read = |database: &Database| {
        read(database, TombstoneExpiry::at(now), modified).map_err(|error| damaged(path, error))
    };
    without_panic(|| {
        let database = match open_existing(path) {
            Err(error @ OperatorDataError::Full { .. }) => {
                warn!(%error, "changes of operator data wait in memory");
                let contents = read(&open_in_memory(path)?)?;
                // Records in an outdated format would stay beside their successors.
                return contents.outdated.is_empty().then_some((None, contents)).ok_or(error);
            }
            opened => opened?,
        };
        let contents = read(&database)?;
        let outdated = &contents.outdated;
        if !outdated.is_empty() {
            write(&database, outdated, &contents.converted, None).map_err(|error| OperatorDataError::NotConverted {
                path: path.to_owned(),
                error: error.to_string(),
            })?;
            info!(file = %path.display(), n_converted = outdated.len(), "converted operator data of an earlier release");
        }
        Ok((Some(database), contents))
    })
    .unwrap_or_else(|panic| Err(damaged(path, panic)))
}

/// Opens the file after reading and checking all of it.
pub(super) fn open_existing(path: &Path) -> Result<Database, OperatorDataError> {
    let database = builder().set_check_integrity_on_open(true).open(path);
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
    let database = builder()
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
    let database = builder().create(unfinished)?;
    private_files::protect(unfinished);
    std::fs::rename(unfinished, path)?;
    sync_directory_of(path)?;
    Ok(database)
}

/// Moves the closed file to `aside`, and creates an empty one. Can be repeated after a failure.
pub(super) fn replace(path: &Path, aside: &Path) -> Result<Database, redb::Error> {
    if !aside.try_exists()? {
        std::fs::rename(path, aside)?;
    }
    create(&path.with_extension("new"), path)
}

pub(super) fn refusal(path: &Path, error: redb::DatabaseError) -> OperatorDataError {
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

/// Reads all of a file that was last changed at `modified`.
fn read(database: &Database, expiry: TombstoneExpiry, modified: Millis) -> Result<Contents, AccessError> {
    let transaction = database
        .begin_read()
        .map_err(|error| AccessError::Transaction(error.into()))?;
    let tenure = match transaction.open_table(TENURE) {
        Err(redb::TableError::TableDoesNotExist(_)) => None,
        table => table?.get(())?.map(|row| row.value()),
    };
    let mut contents = Contents {
        tenure: tenure.map(|(since, until)| Tenure {
            since: Millis(since),
            until: Millis(until),
        }),
        ..Contents::default()
    };
    let table = match transaction.open_table(OPERATOR) {
        Ok(table) => table,
        Err(redb::TableError::TableDoesNotExist(_)) => return Ok(contents),
        Err(error) => return Err(error.into()),
    };
    let partial = match transaction.open_table(PARTIAL_OVERRIDES) {
        Err(redb::TableError::TableDoesNotExist(_)) => None,
        table => Some(table?),
    };
    let mut since = modified;
    for entry in table.iter()? {
        let (key, value) = entry?;
        let decoded = |value: &[u8]| {
            unsealed(key.value(), value).map_err(|error| AccessError::Record {
                kind: kind_of(key.value()),
                error,
            })
        };
        let mut op = decoded(value.value())?;
        if let Some(partial) = &partial
            && let Some(original) = partial.get(key.value())?
            && let original = decoded(original.value())?
            && original.version() == op.version()
        {
            op = original;
        }
        since = op.version().map_or(since, |stamp| since.min(stamp.millis()));
        if value.value().get(CHECKSUM..).is_some_and(is_outdated) {
            contents.outdated.push(key.value().to_vec());
            contents.converted.extend(encoded(std::slice::from_ref(&op)));
        }
        match expiry.covers(&op) {
            true => contents.expired.extend(IndexedTombstone::of(&op)),
            false => contents.rows.push(op),
        }
    }
    contents.estimated_tenure = Some(Tenure {
        since,
        until: modified,
    });
    Ok(contents)
}

/// Checksum of a record: XXH3-64 of key and value.
fn checksum(key: &[u8], bytes: &[u8]) -> [u8; CHECKSUM] {
    let mut hasher = Xxh3::new();
    hasher.update(key);
    hasher.update(bytes);
    hasher.digest().to_be_bytes()
}

/// The value in the file: the checksum, then the bytes.
pub(super) fn sealed(key: &[u8], bytes: &[u8]) -> Vec<u8> {
    [&checksum(key, bytes), bytes].concat()
}

/// Checks and decodes a value in the file.
pub(super) fn unsealed(key: &[u8], value: &[u8]) -> Result<RowOp, RecordError> {
    match value.split_first_chunk() {
        Some((sum, bytes)) if *sum == checksum(key, bytes) => Ok(decode_kept(bytes)?),
        _ => Err(RecordError::Checksum),
    }
}

/// Removes the keys `removed`, and then writes `batch` and `tenure`, in one transaction.
pub(super) fn write(
    database: &Database,
    removed: &[Vec<u8>],
    batch: &Batch,
    tenure: Option<Tenure>,
) -> Result<(), redb::Error> {
    if removed.is_empty() && batch.is_empty() && tenure.is_none() {
        return Ok(());
    }
    let mut transaction = database.begin_write()?;
    // With one phase, redb takes a commit with damaged pages for an unfinished one, and drops it without an error.
    transaction.set_two_phase_commit(true);
    {
        let mut table = transaction.open_table(OPERATOR)?;
        for key in removed {
            table.remove(key.as_slice())?;
        }
        for (key, bytes) in batch {
            table.insert(key.as_slice(), sealed(key, bytes).as_slice())?;
        }
    }
    if let Some(Tenure { since, until }) = tenure {
        transaction.open_table(TENURE)?.insert((), (since.0, until.0))?;
    }
    transaction.commit()?;
    Ok(())
}

/// Writes overrides in both forms, in one transaction.
pub(super) fn write_filled(database: &Database, partial: &Batch, filled: &Batch) -> Result<(), redb::Error> {
    let mut transaction = database.begin_write()?;
    transaction.set_two_phase_commit(true);
    transaction.delete_table(PARTIAL_OVERRIDES)?;
    for (table, batch) in [(PARTIAL_OVERRIDES, partial), (OPERATOR, filled)] {
        let mut table = transaction.open_table(table)?;
        for (key, bytes) in batch {
            table.insert(key.as_slice(), sealed(key, bytes).as_slice())?;
        }
    }
    Ok(transaction.commit()?)
}

/// Keys and bytes of the operations that are operator data.
pub(super) fn encoded(ops: &[RowOp]) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
    ops.iter()
        .filter_map(|op| Some((key_of(op)?, encode_kept(op).ok()?)))
}

/// The key of a row or record in the file; `None` for operations that are not operator data.
pub(super) fn key_of(op: &RowOp) -> Option<Vec<u8>> {
    match op {
        RowOp::Versioned { service, row, .. } => {
            let RowKey { ip, port, cluster } = row;
            Some(format!("{OVERRIDE_LETTER}\0{service}\0{ip}\0{port}\0{cluster}").into_bytes())
        }
        RowOp::Record { key, .. } => Some(key.text().into_bytes()),
        RowOp::Publish { .. } | RowOp::Withdraw { .. } | RowOp::ClientGone { .. } => None,
    }
}

/// The kind of data of a key in the file, by its first letter.
fn kind_of(key: &[u8]) -> &'static str {
    let letter = key.first().map(|letter| char::from(*letter));
    match letter.and_then(RecordKind::of_letter) {
        Some(kind) => kind.row().noun,
        None if letter == Some(OVERRIDE_LETTER) => "row",
        None => "kind that is not known",
    }
}
