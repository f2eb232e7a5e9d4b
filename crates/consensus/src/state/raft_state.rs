//! The state as openraft wants it.
//!
//! A full disk never ends the group on this node: the change is repeated until the disk takes it.

use std::fs::File;
use std::io;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::{Stream, TryStreamExt};
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::{OptionalSend, RaftSnapshotBuilder};
use rollcall_os::blocking_work::run_blocking;
use tokio::sync::Notify;
use tracing::{error, info, warn};

use super::batch::Batch;
use super::checkpoints::Checkpoints;
use super::contents::Contents;
use super::database::{Database, Done};
use super::disk_rows;
use super::feed::{Feed, Reader};
use super::redb_file::WriteError;
use super::snapshot_file;
use super::snapshots::Snapshots;
use crate::damage::OpenError;
use crate::error::Failure;
use crate::local_faults::LocalFaults;
use crate::raft_types::{
    Applied, Entry, Position, Snapshot, SnapshotMeta, StoredMembership, Types, fatal, is_checkpoint,
};
use crate::tables::{ReadRows, RowsError};

/// Pause after a failed write.
const WRITE_BACKOFF: Duration = Duration::from_millis(500);
/// Pause after a snapshot that could not be written.
const SNAPSHOT_BACKOFF: Duration = Duration::from_secs(10);
/// Subjects under which this file reports its faults.
const STATE: &str = "state";
const SNAPSHOT: &str = "snapshot";
const TEXTS: &str = "texts";
/// Time between two checks for texts that can move.
const TEXT_MOVE_INTERVAL: Duration = Duration::from_millis(500);
/// Size of the texts that are checked at a time.
const CHECK_BATCH_BYTES: usize = 1 << 20;
/// Pause after each such batch.
const CHECK_BATCH_INTERVAL: Duration = Duration::from_millis(10);

/// openraft with this state.
pub(crate) type Raft = openraft::Raft<Types, RaftState>;

/// The state of this node. Clones are cheap.
#[derive(Clone, Debug)]
pub(crate) struct RaftState(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    dir: PathBuf,
    database: Arc<Database>,
    feed: Feed,
    checkpoints: Arc<Checkpoints>,
    snapshots: Snapshots,
    snapshot_failed: Notify,
    faults: LocalFaults,
    /// True while openraft starts, and applies again what a crash has taken from the state.
    is_starting: AtomicBool,
}

impl RaftState {
    /// Opens the state in `dir`, or begins one. Texts move to their own file when they have `batch` bytes.
    pub(crate) fn open(dir: &Path, batch: u64, faults: LocalFaults) -> Result<RaftState, OpenError> {
        let path = dir.join("state.redb");
        let database = Arc::new(Database::open(&path, batch, faults.clone())?);
        let reached = database
            .reached()
            .map_err(|error| OpenError::damaged(&path, error))?;
        Ok(RaftState(Arc::new(Shared {
            dir: dir.to_owned(),
            snapshots: Snapshots::new(dir, database.clone()),
            database,
            snapshot_failed: Notify::new(),
            checkpoints: Arc::default(),
            feed: Feed::new(n_entries(reached.0)),
            faults,
            is_starting: AtomicBool::new(true),
        })))
    }

    /// Brings state and snapshot in line with the log, which has the entries after `purged` up to `last`. Call this once,
    /// before openraft starts. Blocks.
    pub(crate) fn recover(&self, purged: Option<Position>, last: Option<Position>) -> Result<(), OpenError> {
        let applied = self.0.snapshots.recover(purged, last)?;
        if let Err(error) = self.0.database.shrink() {
            warn!(%error, "cannot shrink the files of the store");
        }
        self.0.feed.restart(n_entries(applied));
        Ok(())
    }

    /// Notes that openraft has started. From now on it needs the outcome of each entry.
    pub(crate) fn note_started(&self) {
        self.0.is_starting.store(false, Ordering::Relaxed);
    }

    /// Stops the store for good, because of an error of the state that never goes away.
    pub(crate) fn fail(&self, error: &dyn std::error::Error) {
        self.0.faults.fail(Failure::Storage {
            dir: self.0.dir.clone(),
            cause: format!("its state cannot be read or changed: {error}"),
        });
    }

    /// The directory with all files of the store.
    pub(crate) fn dir(&self) -> &Path {
        &self.0.dir
    }

    /// A path that no longer leads to its open file. Blocks.
    pub(crate) fn lost_file(&self) -> Option<PathBuf> {
        self.0.database.lost_file()
    }

    /// The applied changes.
    pub(crate) fn feed(&self) -> &Feed {
        &self.0.feed
    }

    /// The digests of this replica.
    pub(crate) fn checkpoints(&self) -> &Arc<Checkpoints> {
        &self.0.checkpoints
    }

    /// A new reader of all data.
    pub(crate) fn reader(&self) -> Reader {
        Reader::new(self.0.feed.clone(), self.0.database.clone())
    }

    /// Everything at this moment.
    pub(crate) async fn contents(&self) -> Result<Contents, RowsError> {
        Contents::of(self.0.database.clone()).await
    }

    /// Reads rows of this moment.
    pub(crate) async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&dyn ReadRows) -> Result<T, RowsError> + Send + 'static,
    ) -> Result<T, RowsError> {
        let database = self.0.database.clone();
        Ok(run_blocking(move || database.read(read)).await??)
    }

    /// Size of the last snapshot, in bytes.
    pub(crate) fn snapshot_size(&self) -> u64 {
        self.0.snapshots.size()
    }

    /// Syncs the state as long as the store runs, whenever much was applied, or some time ago.
    pub(crate) async fn sync_backlog(self) {
        let mut applied = self.0.feed.watch_applied();
        while applied.changed().await.is_ok() {
            if self.0.database.has_backlog() {
                // A later entry runs into the same error, and reports it.
                let _ = self.blocking(|shared| shared.database.sync()).await;
            }
        }
    }

    /// Moves texts to their own file as long as the store runs.
    pub(crate) async fn move_texts(self) {
        let (mut has_work, mut applied) = (false, self.0.feed.watch_applied());
        applied.mark_changed();
        loop {
            while !has_work {
                let _ = applied.changed().await; // The sender lives as long as the state.
                tokio::time::sleep(TEXT_MOVE_INTERVAL).await;
                has_work = self.0.database.take_growth();
            }
            let moved = self.blocking(|shared| shared.database.move_texts()).await;
            match moved.unwrap_or_else(|panic| Err(panic.into())) {
                Ok(has_more) => {
                    self.0.faults.clear(TEXTS);
                    has_work = has_more;
                }
                Err(error) => {
                    let what = "cannot write texts.redb, so the next start may take longer";
                    if self.0.faults.set(TEXTS, format!("{what}: {error}")) {
                        warn!(%error, "{what}");
                    }
                    tokio::time::sleep(SNAPSHOT_BACKOFF).await;
                }
            }
        }
    }

    /// Gives the space of removed rows back. False when that must be tried again later.
    pub(crate) async fn reclaim(&self) -> bool {
        let done = self.blocking(|shared| shared.database.reclaim()).await;
        let done = done.unwrap_or_else(|panic| Err(panic.into()));
        done.inspect_err(|error| warn!(%error, "cannot shrink the files of the store"))
            .unwrap_or(false)
    }

    /// Reads each text in that file once, so that operators hear of damage before a client needs the text.
    pub(crate) async fn check_texts(self) {
        let mut next = Some(Vec::new());
        while let Some(after) = next {
            tokio::time::sleep(CHECK_BATCH_INTERVAL).await;
            let checked = self.blocking(move |shared| shared.check_texts(&after)).await;
            next = checked.ok().and_then(Result::ok).flatten(); // A read that finds damage reports it.
        }
    }

    /// Closes the files.
    pub(crate) async fn close(&self) {
        self.0.feed.close();
        let close = |shared: &Shared| {
            shared.checkpoints.close();
            shared.database.close();
        };
        let _ = self.blocking(close).await; // Fails only by a panic.
    }

    /// Creates the file for a snapshot that another member sends.
    pub(crate) async fn receive_snapshot(&self) -> io::Result<tokio::fs::File> {
        let create = |shared: &Shared| {
            shared
                .snapshots
                .receive()
                .map_err(|error| WriteError::Disk(error.into()))
        };
        let (file, _) = self.persist(create).await?;
        Ok(tokio::fs::File::from_std(file))
    }

    /// Reads all of a snapshot that another member has sent, and syncs it.
    pub(crate) async fn check_snapshot(&self, file: tokio::fs::File) -> Result<tokio::fs::File, RowsError> {
        let file = file.into_std().await;
        let check = move || {
            file.sync_all()?;
            snapshot_file::check(&file)?;
            io::Result::Ok(tokio::fs::File::from_std(file))
        };
        Ok(run_blocking(check).await??)
    }

    /// Removes the snapshot that another member has sent. No installation may be under way.
    pub(crate) async fn discard_received_snapshot(&self) {
        let _ = self.blocking(|shared| shared.snapshots.discard_received()).await; // Fails only by a panic.
    }

    /// True when this file of a snapshot has no rows.
    pub(crate) async fn is_marker(file: &tokio::fs::File) -> bool {
        let Ok(file) = file.try_clone().await else {
            return false;
        };
        let file = file.into_std().await;
        matches!(
            run_blocking(move || snapshot_file::is_marker(&file)).await,
            Ok(true)
        )
    }

    /// Writes a snapshot with all rows, unless this node has an intact one. True when there is a new one.
    pub(crate) async fn repair_snapshot(&self) -> bool {
        let repaired = self.blocking(|shared| shared.snapshots.repair()).await;
        match repaired.unwrap_or_else(|panic| Err(panic.into())) {
            Ok(is_new) => {
                self.0.faults.clear(SNAPSHOT);
                is_new
            }
            Err(error) => {
                self.note_unwritten_snapshot(&error);
                self.0.snapshot_failed.notify_one();
                false
            }
        }
    }

    /// Completes when [`RaftState::repair_snapshot`] has failed. For one task only.
    pub(crate) async fn snapshot_failure(&self) {
        self.0.snapshot_failed.notified().await;
    }

    /// Ends the report of that failure. Only a leader tries again, and would notice that the cause is gone.
    pub(crate) fn forget_snapshot_failure(&self) {
        self.0.faults.clear(SNAPSHOT);
    }

    fn note_unwritten_snapshot(&self, error: &RowsError) {
        let what =
            "cannot write a snapshot, so the log grows, and members that are far behind cannot catch up";
        if self.0.faults.set(SNAPSHOT, format!("{what}: {error}")) {
            error!(%error, "{what}");
        }
    }

    async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Shared) -> T + Send + 'static,
    ) -> io::Result<T> {
        let shared = self.0.clone();
        let done = run_blocking(move || work(&shared)).await;
        done.map_err(|panic| fatal(&panic))
    }

    /// Applies entries, and takes the digests at the last checkpoint among them.
    async fn apply_around_checkpoint(&self, mut entries: Vec<Entry>) -> io::Result<Vec<Applied>> {
        // While openraft starts, no task reads views, and a waiting one would keep the file from being opened again.
        let checkpoint = entries.iter().rposition(is_checkpoint);
        let Some(at) = checkpoint.filter(|_| !self.0.is_starting.load(Ordering::Relaxed)) else {
            return self.apply_batch(entries).await;
        };
        let later = entries.split_off(at + 1);
        let mut outcomes = self.apply_batch(entries).await?;
        self.blocking(|shared| shared.checkpoints.capture(&shared.database))
            .await?;
        if !later.is_empty() {
            outcomes.extend(self.apply_batch(later).await?);
        }
        Ok(outcomes)
    }

    /// Applies entries, and tells the readers.
    async fn apply_batch(&self, entries: Vec<Entry>) -> io::Result<Vec<Applied>> {
        let applied = n_entries(entries.last().map(|last| last.log_id));
        let (done, has_failed) = self.persist(move |shared| shared.apply(&entries)).await?;
        match has_failed {
            // A failed attempt may have reached the disk. Then the repeated one has changed nothing.
            true => self.0.feed.restart(applied),
            false => self.0.feed.publish(applied, done.changes),
        }
        Ok(done.outcomes)
    }

    /// Repeats `work` until the disk takes it. Returns its result, and whether an attempt has failed.
    async fn persist<T: Send + 'static>(
        &self,
        work: impl Fn(&Shared) -> Result<T, WriteError> + Send + Sync + 'static,
    ) -> io::Result<(T, bool)> {
        let (work, mut has_failed) = (Arc::new(work), false);
        self.0.faults.begin(STATE);
        loop {
            let work = work.clone();
            match self.blocking(move |shared| work(shared)).await? {
                Ok(done) => {
                    self.0.faults.clear(STATE);
                    self.0.faults.end(STATE);
                    return Ok((done, has_failed));
                }
                Err(WriteError::Disk(error)) => {
                    has_failed = true;
                    if self
                        .0
                        .faults
                        .set(STATE, format!("cannot write the state of the store: {error}"))
                    {
                        error!(%error, "cannot write the state of the store; persistent data cannot change until this works");
                    }
                    tokio::time::sleep(WRITE_BACKOFF).await;
                }
                Err(error @ WriteError::Final(_)) => {
                    self.fail(&error);
                    return Err(fatal(&error));
                }
            }
        }
    }
}

impl Shared {
    /// Applies entries. At the start, those that the disk does not take wait in memory: the log has them, and the node must
    /// serve its data although the disk is full.
    fn apply(&self, entries: &[Entry]) -> Result<Done, WriteError> {
        match self.database.apply(entries) {
            Err(WriteError::Disk(error)) if self.is_starting.load(Ordering::Relaxed) => {
                warn!(%error, "cannot write the state of the store, so its last changes are kept in memory");
                self.database.apply_later(entries);
                Ok(Done {
                    outcomes: entries.iter().map(|_| Applied(Vec::new())).collect(),
                    changes: Batch::default(),
                })
            }
            applied => applied,
        }
    }

    /// Reads some texts after a key. Returns the key of the last one.
    fn check_texts(&self, after: &[u8]) -> Result<Option<Vec<u8>>, RowsError> {
        let (mut last, mut size) = (None, 0);
        disk_rows::moved_texts_after(&self.database.view()?, after, &mut |key, text| {
            last = Some(key.to_vec());
            size += key.len() + text.len();
            match size < CHECK_BATCH_BYTES {
                true => ControlFlow::Continue(()),
                false => ControlFlow::Break(()),
            }
        })?;
        Ok(last)
    }
}

impl RaftStateMachine<Types> for RaftState {
    type SnapshotData = tokio::fs::File;
    type SnapshotBuilder = RaftState;

    async fn applied_state(&mut self) -> io::Result<(Option<Position>, StoredMembership)> {
        let (reached, _) = self.persist(|shared| shared.database.reached()).await?;
        Ok(reached)
    }

    async fn apply<S>(&mut self, entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + OptionalSend,
    {
        let (entries, responders): (Vec<_>, Vec<_>) = entries.try_collect().await?;
        let outcomes = self.apply_around_checkpoint(entries).await?;
        for (responder, outcome) in responders.into_iter().zip(outcomes) {
            if let Some(responder) = responder {
                responder.send(outcome);
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> RaftState {
        self.clone()
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, snapshot: tokio::fs::File) -> io::Result<()> {
        let file = Arc::new(snapshot.into_std().await);
        let same = file.clone();
        let position = meta.last_log_id;
        self.persist(move |shared| shared.snapshots.install(&file))
            .await?;
        self.0.feed.restart(n_entries(position));
        self.persist(move |shared| shared.snapshots.finish_installation(&same))
            .await?;
        info!(?position, "all persistent data have come from another member");
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        match self.blocking(|shared| shared.snapshots.open()).await? {
            Ok(found) => return Ok(found.map(as_snapshot)),
            Err(error) => warn!(%error, "cannot read the snapshot of the store; a new one is written"),
        }
        // No entry is applied meanwhile. If this takes long, another member must lead.
        self.0.faults.begin(STATE);
        let built = self.build_snapshot().await;
        self.0.faults.end(STATE);
        built.map(Some)
    }
}

/// Nobody waits for the tasks of openraft that apply entries, write snapshots and send to members. Each of them
/// owns a clone of the state, so this is where their panics show.
impl Drop for RaftState {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.0.faults.fail(Failure::Task {
                name: "Raft",
                cause: "it has panicked".into(),
            });
        }
    }
}

impl RaftSnapshotBuilder<Types> for RaftState {
    type SnapshotData = tokio::fs::File;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        loop {
            match self.blocking(|shared| shared.snapshots.build()).await? {
                Ok(built) => {
                    self.0.faults.clear(SNAPSHOT);
                    return Ok(as_snapshot(built));
                }
                Err(error) => {
                    self.note_unwritten_snapshot(&error);
                    tokio::time::sleep(SNAPSHOT_BACKOFF).await;
                }
            }
        }
    }
}

fn as_snapshot((file, meta): (File, SnapshotMeta)) -> Snapshot {
    Snapshot {
        meta,
        snapshot: tokio::fs::File::from_std(file),
    }
}

/// Number of entries up to this position.
fn n_entries(position: Option<Position>) -> u64 {
    position.map_or(0, |last| last.index + 1)
}
