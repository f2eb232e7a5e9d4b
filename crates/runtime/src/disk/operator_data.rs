//! Operator data on disk, in one redb file. One thread writes the file.
//!
//! While the disk is busy, later changes of a key replace earlier ones, so the number of waiting changes has a limit. A failed write
//! is repeated. A request waits for the disk only at a node without other members, by [`OperatorDataFile::stored`].

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use futures_util::future::BoxFuture;
use parking_lot::{Condvar, Mutex};
use redb::Database;
use rollcall_core::registry::{IndexedTombstone, Registry, RowOp, TombstoneExpiry, VersionedValue};
use rollcall_core::{Count, Millis, Now};
use rollcall_os::files::{FileId, absolute, make_private_directory, sync_directory_of};
use rollcall_platform::metrics::Sources;
use rollcall_platform::supervision::SUPERVISOR;
use tokio::time::{sleep, timeout};
use tracing::{error, info};

use super::operator_data_error::{AccessError, OperatorDataError};
use super::operator_table::{
    Batch, encoded, load, open_existing, replace, without_panic, write, write_filled,
};
use super::tenure::Tenure;
use super::tombstone_purge::Purge;

/// Pause after a failed write.
const WRITE_BACKOFF: Duration = Duration::from_secs(1);
/// Time between two looks of a request that waits for the disk.
const POLL_INTERVAL: Duration = Duration::from_millis(1);
/// Longest time of a normal write. If a write takes longer, other members take over the services of this member.
const SLOW_WRITE_THRESHOLD: Millis = Millis::secs(2);
/// Time for which the disk counts as slow after the end of a slow write.
const SLOW_HOLD_DOWN: Millis = Millis::secs(10);

#[derive(Debug, Default)]
struct Waiting {
    batch: Batch,
    /// The number of calls of [`OperatorDataFile::keep`]; those whose changes were tried; and those whose changes are written.
    n_kept: u64,
    n_tried: u64,
    n_stored: u64,
    is_closed: bool,
    /// For the last write: the overrides with an unset part, and the same filled.
    both_forms: Option<(Batch, Batch)>,
    /// The batch stays in memory, because the node has not loaded the file's rows, and would overwrite newer ones.
    is_paused: bool,
    /// Where the file goes before the next write.
    aside: Option<PathBuf>,
    purge: Option<Purge>,
    /// What the file shall have. It goes along with each write.
    tenure: Option<Tenure>,
    stored_tenure: Option<Tenure>,
    has_lapsed: bool,
}

impl Waiting {
    fn has_work(&self) -> bool {
        let is_stored = |tenure: Tenure| {
            self.stored_tenure
                .is_some_and(|stored| tenure.is_close_to(stored))
        };
        let has_changes = !self.batch.is_empty() && !self.is_paused;
        has_changes || self.aside.is_some() || self.purge.is_some() || !self.tenure.is_none_or(is_stored)
    }
}

/// The operator data with which a node starts.
#[derive(Debug, Default)]
pub struct KeptData {
    /// The settings, and the tombstones that have not expired.
    pub rows: Vec<RowOp>,
    /// The other tombstones.
    pub expired: Vec<IndexedTombstone>,
    /// The tenure, if it has lapsed. Then no change is written until [`OperatorDataFile::resume`] or
    /// [`OperatorDataFile::set_aside`].
    pub lapsed: Option<Tenure>,
}

#[derive(Debug, Default)]
struct Shared {
    waiting: Mutex<Waiting>,
    is_wanted: Condvar,
    failures: Count,
    tombstones_deleted: Count,
    /// Number of the current write; 0 for none.
    under_way: AtomicU64,
    pace: Mutex<Pace>,
    /// The file that takes the writes; `None` while it is set aside.
    file_id: Mutex<Option<FileId>>,
    is_lost: AtomicBool,
    /// True while changes may have left the registry, and have not come here yet.
    is_taking: AtomicBool,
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
        if under_way > 0 && now.since(self.since) > SLOW_WRITE_THRESHOLD {
            self.slow_until = now + SLOW_HOLD_DOWN;
        }
        now < self.slow_until
    }
}

/// The open file of operator data. Its thread ends only after [`OperatorDataFile::close`].
#[derive(Debug)]
pub struct OperatorDataFile {
    shared: Arc<Shared>,
    thread: Mutex<Option<JoinHandle<()>>>,
    path: PathBuf,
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
        Self::open_at(path, Now::default()).map(|(file, kept)| (file, kept.rows))
    }

    /// Does the same, but loads no tombstone that has expired by `now`, and checks the tenure.
    ///
    /// # Errors
    /// As [`OperatorDataFile::open`].
    pub fn open_at(path: PathBuf, now: Now) -> Result<(OperatorDataFile, KeptData), OperatorDataError> {
        let dir = path.parent().unwrap_or(Path::new(""));
        make_private_directory(dir).map_err(|error| OperatorDataError::Directory {
            path: dir.to_owned(),
            error,
        })?;
        // Only new files need this, so a later start would not notice. Other errors may pass, as that of a full disk does.
        if let Err(error) = sync_directory_of(&path)
            && error.kind() == std::io::ErrorKind::Unsupported
        {
            return Err(OperatorDataError::FileSystem {
                path: absolute(dir),
                error,
            });
        }
        let is_new = !path.exists();
        let (database, contents) = load(&path, now)?;
        let (rows, expired) = (contents.rows, contents.expired);
        info!(file = %absolute(&path).display(), n_kept = rows.len(), n_expired = expired.len(), "operator data");
        let mut store = OperatorDataFile::start(database, path, open_existing)?;
        store.is_new = is_new;
        let tenure = contents.tenure.or(contents.estimated_tenure);
        let lapsed = tenure.filter(|tenure| tenure.has_lapsed(now.wall));
        store.change(|waiting| {
            // An estimate is stored at once, since opening the file has changed its time.
            (waiting.tenure, waiting.stored_tenure) = (tenure, contents.tenure);
            (waiting.has_lapsed, waiting.is_paused) = (lapsed.is_some(), lapsed.is_some());
        });
        Ok((
            store,
            KeptData {
                rows,
                expired,
                lapsed,
            },
        ))
    }

    /// Starts the thread that writes to `database`. Without one, and after a failure, the thread opens the file again with `reopen`.
    fn start(
        database: Option<Database>,
        path: PathBuf,
        reopen: impl Fn(&Path) -> Result<Database, OperatorDataError> + Send + 'static,
    ) -> Result<OperatorDataFile, OperatorDataError> {
        let shared = Arc::new(Shared::default());
        *shared.file_id.lock() = file_id(&path);
        let thread = std::thread::Builder::new()
            .name("store".into())
            .spawn({
                let (shared, path) = (shared.clone(), path.clone());
                move || {
                    SUPERVISOR.blocking_job("operator data", || write_loop(database, &shared, &path, reopen))
                }
            })
            .map_err(OperatorDataError::Thread)?;
        Ok(OperatorDataFile {
            shared,
            thread: Mutex::new(Some(thread)),
            path,
            is_new: false,
        })
    }

    /// Takes operations to store. Never waits.
    pub fn keep(&self, ops: &[RowOp]) {
        let mut waiting = self.shared.waiting.lock();
        waiting.batch.extend(encoded(ops));
        waiting.n_kept += 1;
        self.shared.is_wanted.notify_one();
    }

    /// Takes the last changes of a node that ends, so that the previous release can open the file after [`OperatorDataFile::close`].
    pub fn keep_last(&self, registry: &Registry) {
        self.keep(&registry.take_durable());
        let (mut partial, mut filled) = (Batch::new(), Batch::new());
        for (service, over) in registry.partial_overrides() {
            let op = |value| RowOp::Versioned {
                service: service.clone(),
                row: over.row.clone(),
                stamp: over.stamp,
                value: VersionedValue::Override(value),
            };
            partial.extend(encoded(&[op(over.value.clone())]));
            filled.extend(encoded(&[op(over.filled().into())]));
        }
        let mut waiting = self.shared.waiting.lock();
        waiting.both_forms = (!partial.is_empty() && !waiting.is_paused).then_some((partial, filled));
    }

    /// Brackets the tick, which brings changes from the registry to [`OperatorDataFile::keep`].
    pub(crate) fn set_taking(&self, is_taking: bool) {
        self.shared.is_taking.store(is_taking, Ordering::SeqCst);
    }

    /// Waits until the file has all changes that `registry` has now.
    ///
    /// # Errors
    /// Why it has not.
    #[inline(never)]
    pub fn stored<'a>(&'a self, registry: &'a Registry) -> BoxFuture<'a, Result<(), &'static str>> {
        let storing = async {
            while registry.has_durable() || self.shared.is_taking.load(Ordering::SeqCst) {
                sleep(POLL_INTERVAL).await;
            }
            let wanted = self.shared.waiting.lock().n_kept;
            while self.shared.waiting.lock().n_tried < wanted {
                sleep(POLL_INTERVAL).await;
            }
            match self.shared.waiting.lock().n_stored >= wanted {
                true if self.problem().is_some() => Err("the file of operator settings was deleted or moved"),
                true => Ok(()),
                false => Err("the disk has refused the write"),
            }
        };
        Box::pin(async {
            let stored = timeout(Duration::from_millis(SLOW_WRITE_THRESHOLD.0), storing).await;
            stored.unwrap_or(Err("the disk has not taken the write in time"))
        })
    }

    fn change(&self, change: impl FnOnce(&mut Waiting)) {
        let mut waiting = self.shared.waiting.lock();
        let had_work = waiting.has_work();
        change(&mut waiting);
        if waiting.has_work() && !had_work {
            self.shared.is_wanted.notify_one();
        }
    }

    /// The running tenure; `None` for a new file and after a lapse.
    pub fn tenure(&self) -> Option<Tenure> {
        let waiting = self.shared.waiting.lock();
        waiting.tenure.filter(|_| !waiting.has_lapsed)
    }

    /// Begins or renews the tenure. A renewal alone is written once an hour, and at the end.
    pub fn set_tenure(&self, tenure: Tenure) {
        self.change(|waiting| (waiting.tenure, waiting.has_lapsed) = (Some(tenure), false));
    }

    /// Ends the running tenure if it has lapsed by `now`.
    pub fn expire_tenure(&self, now: Millis) {
        self.change(|waiting| {
            waiting.has_lapsed |= waiting.tenure.is_some_and(|tenure| tenure.has_lapsed(now))
        });
    }

    /// Goes on with a file whose tenure has lapsed.
    pub fn resume(&self) {
        self.change(|waiting| waiting.is_paused = false);
    }

    /// Goes on with an empty file instead. Returns the new name of the old one, which has the wall time `now`.
    pub fn set_aside(&self, now: Millis) -> PathBuf {
        let aside = self.path.with_extension(format!("aside-{}", now.0));
        self.change(|waiting| {
            waiting.aside = Some(aside.clone());
            waiting.is_paused = false;
            (waiting.tenure, waiting.stored_tenure) = (None, None);
        });
        aside
    }

    /// Has the expired tombstones deleted. A failure ends that until the next call.
    pub fn purge(&self, expiry: TombstoneExpiry) {
        self.change(|waiting| waiting.purge = Some(Purge::new(expiry)));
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

    /// Checks that the next start would find the open file. Blocks.
    pub fn check_path(&self) {
        let is_lost = self
            .shared
            .file_id
            .lock()
            .is_some_and(|id| id.is_gone_from(&self.path));
        let was_lost = self.shared.is_lost.swap(is_lost, Ordering::Relaxed);
        if !was_lost && let Some(problem) = self.problem() {
            error!("{problem}");
        }
    }

    /// What the last [`OperatorDataFile::check_path`] has found, with the remedy.
    pub fn problem(&self) -> Option<String> {
        self.shared.is_lost.load(Ordering::Relaxed).then(|| {
            format!(
                "{} was deleted or moved while this node runs, so it loses its operator settings when it stops. Run \
                 `rollcall backup FILE` here, and restart the node. It gets the settings from a running member; \
                 without one, run `rollcall restore --merge FILE`",
                self.path.display()
            )
        })
    }

    /// Writes all waiting data and ends the thread. Blocks until this is done or has failed. Logs the number of lost
    /// rows and records.
    pub fn close(&self) {
        self.shared.waiting.lock().is_closed = true;
        self.shared.is_wanted.notify_one();
        if let Some(thread) = self.thread.lock().take() {
            let _ = thread.join();
            let n_lost = self.n_waiting();
            if n_lost > 0 && !self.shared.waiting.lock().is_paused {
                error!(
                    n_lost,
                    "rows and records of operator data could not be stored and are lost on this node"
                );
            }
        }
    }
}

fn file_id(path: &Path) -> Option<FileId> {
    path.metadata().ok().map(|file| FileId::of(&file))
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
        while !waiting.has_work() && !waiting.is_closed {
            shared.is_wanted.wait(&mut waiting);
        }
        let is_last = waiting.is_closed;
        let (batch, n_kept) = match waiting.is_paused {
            true => (Batch::new(), waiting.n_stored),
            false => (std::mem::take(&mut waiting.batch), waiting.n_kept),
        };
        let tenure = waiting.tenure.filter(|_| waiting.tenure != waiting.stored_tenure);
        let (aside, purge) = (waiting.aside.clone(), waiting.purge.take().filter(|_| !is_last));
        let both_forms = is_last.then(|| waiting.both_forms.take()).flatten();
        drop(waiting);
        n_writes += 1;
        shared.under_way.store(n_writes, Ordering::Relaxed);
        let written = without_panic(|| {
            let failed = |error: redb::Error| AccessError::Write(error.into());
            if let Some(aside) = aside {
                drop(database.take());
                *shared.file_id.lock() = None;
                database = Some(replace(path, &aside).map_err(failed)?);
                *shared.file_id.lock() = file_id(path);
                shared.waiting.lock().aside = None;
            }
            let open = match &mut database {
                Some(open) => open,
                closed => closed.insert(reopen(path)?),
            };
            write(open, &[], &batch, tenure).map_err(failed)?;
            if let Some((partial, filled)) = both_forms {
                write_filled(open, &partial, &filled).map_err(failed)?;
            }
            shared.waiting.lock().n_stored = n_kept;
            let rest = purge
                .map_or(Ok(None), |purge| {
                    purge.step(open, path, &shared.tombstones_deleted)
                })
                .map_err(failed)?;
            let mut waiting = shared.waiting.lock();
            waiting.stored_tenure = tenure.or(waiting.stored_tenure);
            waiting.purge = waiting.purge.take().or(rest);
            Ok(())
        });
        shared.under_way.store(0, Ordering::Relaxed);
        shared.waiting.lock().n_tried = n_kept;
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
                shared.is_wanted.wait_for(&mut waiting, WRITE_BACKOFF);
            }
        }
        if is_last {
            let _ = without_panic(|| drop(database)); // All writes are committed already.
            return;
        }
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
                "rollcall_operator_tombstones_deleted",
                "Expired removals of operator settings that were deleted from the disk",
                &store.shared.tombstones_deleted,
            );
            out.counter(
                "rollcall_store_failures",
                "Writes to the disk that failed and are tried again",
                &store.shared.failures,
            );
        });
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use std::io;

    use redb::StorageBackend;
    use redb::backends::FileBackend;
    use rollcall_core::registry::{Record, RecordKey};
    use rollcall_core::{MemberId, Stamp};
    use rollcall_distro::disk_format::encode_kept;

    use super::*;
    use crate::disk::operator_data_error::RecordError;
    use crate::disk::operator_table::{OPERATOR, key_of, refusal, sealed, unsealed};

    fn day(number: u64) -> Now {
        Now::at(Millis(0), Millis::secs(number * 86_400))
    }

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
    fn expired_tombstones_are_not_loaded_and_a_purge_gives_their_space_back() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("operator-a_1.redb");
        let removal = |number: usize, now: Now| RowOp::Record {
            key: RecordKey::Namespace(format!("{number:0300}").into()),
            stamp: Stamp {
                time: now.wall.0 << 16,
                member: MemberId(7),
            },
            record: None,
        };
        let lasting = [removal(0, day(29)), switch("true", 1)];
        let (store, _) = OperatorDataFile::open(path.clone()).unwrap();
        store.keep(&Vec::from_iter((1..=5_000).map(|number| removal(number, day(1)))));
        store.keep(&lasting);
        store.close();

        let size = || path.metadata().unwrap().len();
        let before = size();
        let (store, kept) = OperatorDataFile::open_at(path.clone(), day(30)).unwrap();
        assert_eq!((&kept.rows[..], kept.expired.len()), (&lasting[..], 5_000));
        store.purge(TombstoneExpiry::at(day(30)));
        let has_shrunk = (0..6_000).any(|_| {
            std::thread::sleep(Duration::from_millis(10));
            size() < before / 10
        });
        assert!(has_shrunk, "{} of {before} bytes", size());
        store.close();
        let (store, kept) = OperatorDataFile::open(path).unwrap();
        assert_eq!(kept, lasting);
        store.close();
    }

    #[test]
    fn a_file_whose_tenure_has_lapsed_stays_as_it_is_and_is_set_aside_whole() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("operator-a_1.redb");
        let (store, _) = OperatorDataFile::open(path.clone()).unwrap();
        store.keep(&[switch("own", 2)]);
        store.close();
        // As a file of 0.4.0, it has no tenure.
        let file = std::fs::File::options().write(true).open(&path).unwrap();
        file.set_modified(std::time::UNIX_EPOCH + Duration::from_hours(24))
            .unwrap();

        let asides = [false, true].map(|decides| {
            let (store, kept) = OperatorDataFile::open_at(path.clone(), day(30)).unwrap();
            assert_eq!(kept.lapsed.map(|tenure| tenure.until), Some(day(1).wall));
            assert_eq!(store.tenure(), None);
            store.keep(&[switch("theirs", 1)]);
            let aside = decides.then(|| store.set_aside(day(30).wall));
            store.close();
            aside
        });
        for (path, row) in [
            (asides[1].clone().unwrap(), switch("own", 2)),
            (path, switch("theirs", 1)),
        ] {
            let (store, kept) = OperatorDataFile::open(path).unwrap();
            assert_eq!(kept, [row]);
            store.close();
        }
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
        fn len(&self) -> Result<u64, redb::BackendError> {
            self.file.len()
        }

        fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), redb::BackendError> {
            self.file.read(offset, out)
        }

        fn set_len(&self, len: u64) -> Result<(), redb::BackendError> {
            self.file.set_len(len)
        }

        fn sync_data(&self) -> Result<(), redb::BackendError> {
            self.file.sync_data()
        }

        fn write(&self, offset: u64, data: &[u8]) -> Result<(), redb::BackendError> {
            if self.is_broken.load(Ordering::Relaxed) {
                assert!(!self.is_panic, "the disk is broken");
                return Err(io::Error::other("the disk is broken").into());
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
                file: FileBackend::new(file),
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
