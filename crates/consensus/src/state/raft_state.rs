//! The state as the Raft library wants it.
//!
//! A full disk never ends the group on this node: the change is repeated until the disk takes it.

use std::fs::File;
use std::io;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use openraft::storage::RaftStateMachine;
use openraft::{OptionalSend, RaftSnapshotBuilder, Snapshot};
use parking_lot::Mutex;
use tracing::{error, info, warn};

use super::contents::Contents;
use super::database::{self, Database, Reached};
use super::disk_rows;
use super::feed::{Feed, Reader};
use super::redb_file::WriteError;
use super::snapshot_file::{self, SnapshotRows};
use crate::damage::OpenError;
use crate::raft_types::{
    Applied, Entry, Position, SnapshotMeta, StorageError, StoredMembership, Types, fatal,
};
use crate::tables::{ReadRows, RowsError};
use crate::trouble::Trouble;

/// Pause after a failed write.
const RETRY: Duration = Duration::from_millis(500);
/// Pause after a snapshot that could not be written.
const RETRY_SNAPSHOT: Duration = Duration::from_secs(10);
/// Subjects of the [`Trouble`] of this file.
const STATE: &str = "state";
const SNAPSHOT: &str = "snapshot";
const TEXTS: &str = "texts";
/// Pause between two looks for texts that can move.
const LOOK: Duration = Duration::from_millis(500);
/// Size of the texts that are checked at a time, in bytes, and the pause after them.
const CHECK: (usize, Duration) = (1 << 20, Duration::from_millis(10));

/// The state of this node. Clones are cheap.
#[derive(Clone, Debug)]
pub(crate) struct RaftState(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    dir: PathBuf,
    database: Arc<Database>,
    feed: Feed,
    /// Position of the snapshot on disk. Its lock also guards the file.
    snapshot: Mutex<Option<Position>>,
    trouble: Trouble,
}

impl RaftState {
    /// Opens the state in `dir`, or begins one. Texts move to their own file when they have `batch` bytes.
    pub(crate) fn open(dir: &Path, batch: u64, trouble: Trouble) -> Result<RaftState, OpenError> {
        let path = dir.join("state.redb");
        let database = Arc::new(Database::open(&path, batch, trouble.clone())?);
        let reached = database
            .reached()
            .map_err(|error| OpenError::damaged(&path, error))?;
        let state = RaftState(Arc::new(Shared {
            dir: dir.to_owned(),
            database,
            feed: Feed::new(n_entries(reached.0)),
            snapshot: Mutex::new(None),
            trouble,
        }));
        // A snapshot that cannot be read is written anew from the state.
        let snapshot = state.0.open_snapshot().ok().flatten();
        *state.0.snapshot.lock() = snapshot.and_then(|(_, meta)| meta.last_log_id);
        Ok(state)
    }

    /// The directory with all files of the store.
    pub(crate) fn dir(&self) -> &Path {
        &self.0.dir
    }

    /// The applied changes.
    pub(crate) fn feed(&self) -> &Feed {
        &self.0.feed
    }

    /// A new reader of all data.
    pub(crate) fn reader(&self) -> Reader {
        Reader::new(self.0.feed.clone(), self.0.database.clone())
    }

    /// Everything at this moment.
    pub(crate) async fn contents(&self) -> Result<Contents, String> {
        Contents::of(self.0.database.clone()).await
    }

    /// Reads rows of this moment.
    pub(crate) async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&dyn ReadRows) -> Result<T, RowsError> + Send + 'static,
    ) -> Result<T, String> {
        let database = self.0.database.clone();
        let found = tokio::task::spawn_blocking(move || database.read(read)).await;
        let found = found.map_err(|panic| panic.to_string())?;
        found.map_err(|error| error.to_string())
    }

    /// Size of the last snapshot, in bytes.
    pub(crate) fn snapshot_size(&self) -> u64 {
        std::fs::metadata(self.0.snapshot_path()).map_or(0, |file| file.len())
    }

    /// Moves texts to their own file as long as the store runs.
    pub(crate) async fn move_texts(self) {
        let mut has_work = false;
        loop {
            while !has_work {
                tokio::time::sleep(LOOK).await;
                has_work = self.0.database.take_growth();
            }
            let moved = self.blocking(|shared| shared.database.move_texts()).await;
            match moved.unwrap_or_else(|panic| Err(panic.into())) {
                Ok(has_moved) => {
                    self.0.trouble.clear(TEXTS);
                    has_work = has_moved;
                }
                Err(error) => {
                    let what = "cannot write texts.redb, so the next start may take longer";
                    if self.0.trouble.set(TEXTS, format!("{what}: {error}")) {
                        warn!(%error, "{what}");
                    }
                    tokio::time::sleep(RETRY_SNAPSHOT).await;
                }
            }
        }
    }

    /// Reads each text in that file once, so that operators hear of damage before a client needs the text.
    pub(crate) async fn check_texts(self) {
        let mut next = Some(Vec::new());
        while let Some(after) = next {
            tokio::time::sleep(CHECK.1).await;
            let checked = self.blocking(move |shared| shared.check_texts(&after)).await;
            next = checked.ok().and_then(Result::ok).flatten(); // A read that finds damage reports it.
        }
    }

    /// Closes the files.
    pub(crate) async fn close(&self) {
        self.0.feed.close();
        let _ = self.blocking(|shared| shared.database.close()).await; // Fails only by a panic.
    }

    /// Path for a snapshot that another member sends.
    pub(crate) fn received(&self) -> PathBuf {
        self.0.dir.join("snapshot.received")
    }

    /// Reads all of a snapshot that another member has sent, and syncs it.
    pub(crate) async fn check_snapshot(&self, file: tokio::fs::File) -> Result<tokio::fs::File, String> {
        let file = file.into_std().await;
        let check = move || {
            file.sync_all()?;
            let mut rows = SnapshotRows::read(file.try_clone()?)?;
            while rows.next()?.is_some() {}
            io::Result::Ok(tokio::fs::File::from_std(file))
        };
        let checked = tokio::task::spawn_blocking(check)
            .await
            .map_err(|panic| panic.to_string())?;
        checked.map_err(|error| error.to_string())
    }

    async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Shared) -> T + Send + 'static,
    ) -> Result<T, StorageError> {
        let shared = self.0.clone();
        let done = tokio::task::spawn_blocking(move || work(&shared)).await;
        done.map_err(|panic| fatal(&panic))
    }

    /// Repeats `work` until the disk takes it. Returns its result, and whether an attempt has failed.
    async fn persist<T: Send + 'static>(
        &self,
        work: impl Fn(&Shared) -> Result<T, WriteError> + Send + Sync + 'static,
    ) -> Result<(T, bool), StorageError> {
        let (work, mut has_failed) = (Arc::new(work), false);
        self.0.trouble.begin(STATE);
        loop {
            let work = work.clone();
            match self.blocking(move |shared| work(shared)).await? {
                Ok(done) => {
                    self.0.trouble.clear(STATE);
                    self.0.trouble.end(STATE);
                    return Ok((done, has_failed));
                }
                Err(WriteError::Disk(error)) => {
                    has_failed = true;
                    if self
                        .0
                        .trouble
                        .set(STATE, format!("cannot write the state of the store: {error}"))
                    {
                        error!(%error, "cannot write the state of the store; persistent data cannot change until this works");
                    }
                    tokio::time::sleep(RETRY).await;
                }
                Err(error @ WriteError::Final(_)) => {
                    error!(%error, "the store stops on this node");
                    self.0
                        .trouble
                        .set(STATE, format!("the store has stopped on this node: {error}"));
                    return Err(fatal(&error));
                }
            }
        }
    }
}

impl Shared {
    /// Reads some texts after a key. Returns the key of the last one.
    fn check_texts(&self, after: &[u8]) -> Result<Option<Vec<u8>>, RowsError> {
        let (mut last, mut size) = (None, 0);
        disk_rows::moved_texts_after(&self.database.view()?, after, &mut |key, text| {
            last = Some(key.to_vec());
            size += key.len() + text.len();
            match size < CHECK.0 {
                true => ControlFlow::Continue(()),
                false => ControlFlow::Break(()),
            }
        })?;
        Ok(last)
    }

    fn snapshot_path(&self) -> PathBuf {
        self.dir.join("snapshot")
    }

    fn open_snapshot(&self) -> io::Result<Option<(File, SnapshotMeta)>> {
        let file = match File::open(self.snapshot_path()) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            file => file?,
        };
        let meta = SnapshotRows::read(file.try_clone()?)?.meta;
        Ok(Some((file, meta)))
    }

    /// Makes `path` the current snapshot, unless there is a newer one.
    fn keep_snapshot(&self, path: &Path, position: Option<Position>) -> io::Result<()> {
        let mut current = self.snapshot.lock();
        if position < *current {
            return std::fs::remove_file(path);
        }
        std::fs::rename(path, self.snapshot_path())?;
        File::open(&self.dir)?.sync_all()?;
        *current = position;
        Ok(())
    }

    fn build_snapshot(&self) -> Result<(File, SnapshotMeta), RowsError> {
        let view = self.database.view()?;
        // The state on disk must have all that the snapshot has, because the log drops these entries afterwards.
        self.database.sync()?;
        let (last_log_id, last_membership) = database::reached(&view.state)?;
        let meta = SnapshotMeta {
            snapshot_id: last_log_id.map_or_else(|| "empty".into(), |last| last.to_string()),
            last_log_id,
            last_membership,
        };
        let path = self.dir.join("snapshot.new");
        let written = snapshot_file::write(&path, &meta, &view);
        if written.is_err() {
            let _ = std::fs::remove_file(&path); // The disk is probably full.
        }
        written?;
        let file = File::open(&path)?;
        self.keep_snapshot(&path, last_log_id)?;
        Ok((file, meta))
    }
}

impl RaftStateMachine<Types> for RaftState {
    type SnapshotBuilder = RaftState;

    async fn applied_state(&mut self) -> Result<(Option<Position>, StoredMembership), StorageError> {
        let (reached, _) = self.persist(|shared| shared.database.reached()).await?;
        Ok(reached)
    }

    async fn apply<I>(&mut self, entries: I) -> Result<Vec<Applied>, StorageError>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries: Vec<Entry> = entries.into_iter().collect();
        let applied = n_entries(entries.last().map(|last| last.log_id));
        let (done, has_failed) = self
            .persist(move |shared| shared.database.apply(&entries))
            .await?;
        match has_failed {
            // A failed attempt may have reached the disk. Then the repeated one has changed nothing.
            true => self.0.feed.restart(applied),
            false => self.0.feed.publish(applied, done.changes),
        }
        Ok(done.outcomes)
    }

    async fn get_snapshot_builder(&mut self) -> RaftState {
        self.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Box<tokio::fs::File>, StorageError> {
        let path = self.received();
        let file = self.blocking(move |_| snapshot_file::create(&path)).await?;
        Ok(Box::new(tokio::fs::File::from_std(
            file.map_err(|error| fatal(&error))?,
        )))
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: Box<tokio::fs::File>,
    ) -> Result<(), StorageError> {
        let file = snapshot.into_std().await;
        let reached: Reached = (meta.last_log_id, meta.last_membership.clone());
        let (position, received) = (meta.last_log_id, self.received());
        let replace = move |shared: &Shared| {
            let rows = file.try_clone().and_then(SnapshotRows::read);
            let mut rows = rows.map_err(|error| WriteError::Final(error.into()))?;
            shared.database.replace(&reached, || rows.next())?;
            // Without the file, a new one is written when a member needs it.
            if let Err(error) = shared.keep_snapshot(&received, position) {
                warn!(%error, "cannot keep the snapshot that another member has sent");
            }
            Ok(())
        };
        self.persist(replace).await?;
        self.0.feed.restart(n_entries(position));
        info!(?position, "all persistent data have come from another member");
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot<Types>>, StorageError> {
        match self.blocking(Shared::open_snapshot).await? {
            Ok(Some(found)) => return Ok(Some(as_snapshot(found))),
            Ok(None) => {}
            Err(error) => warn!(%error, "cannot read the snapshot of the store; a new one is written"),
        }
        let was_there = self.0.snapshot.lock().take().is_some();
        match was_there {
            true => self.build_snapshot().await.map(Some),
            false => Ok(None),
        }
    }
}

impl RaftSnapshotBuilder<Types> for RaftState {
    async fn build_snapshot(&mut self) -> Result<Snapshot<Types>, StorageError> {
        loop {
            match self.blocking(Shared::build_snapshot).await? {
                Ok(built) => {
                    self.0.trouble.clear(SNAPSHOT);
                    return Ok(as_snapshot(built));
                }
                Err(error) => {
                    if self.0.trouble.set(
                        SNAPSHOT,
                        format!("cannot write a snapshot, so the log grows: {error}"),
                    ) {
                        error!(%error, "cannot write a snapshot of the store, so its log grows");
                    }
                    tokio::time::sleep(RETRY_SNAPSHOT).await;
                }
            }
        }
    }
}

fn as_snapshot((file, meta): (File, SnapshotMeta)) -> Snapshot<Types> {
    Snapshot {
        meta,
        snapshot: Box::new(tokio::fs::File::from_std(file)),
    }
}

/// Number of entries up to this position.
fn n_entries(position: Option<Position>) -> u64 {
    position.map_or(0, |last| last.index + 1)
}
