//! The log as openraft wants it.
//!
//! Entries and purges return when they are queued, so heartbeats never wait behind an fsync, and entries travel while the leader syncs
//! them. Votes and truncations, which come only with an election, wait for the disk.
//!
//! The state gets only entries that this disk has. So no crash leaves it ahead of the log, which a start on a full disk could not mend.

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, Range, RangeBounds};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures_util::{Stream, TryFutureExt, stream};
use openraft::storage::{IOFlushed, RaftLogStorage};
use openraft::{EntryPayload, LogIdOptionExt, LogState, OptionalSend, RaftLogReader};
use parking_lot::RwLock;
use rollcall_os::blocking_work::run_blocking;
use tokio::sync::watch;

use super::committed::Committed;
use super::index::Index;
use super::open;
use super::record::Record;
use super::writer::Writer;
use crate::damage::OpenError;
use crate::error::Failure;
use crate::local_faults::LocalFaults;
use crate::parts::{Command, configurations};
use crate::raft_types::{Entry, NodeId, Position, Proposal, Types, Vote, fatal, no_vote, size_of};

/// Largest size of the entries that another member gets at a time, in bytes. One entry may be larger.
const MESSAGE: usize = 512 << 10;

/// The log of this node. Clones are cheap.
#[derive(Clone, Debug)]
pub(crate) struct RaftLog {
    index: Arc<RwLock<Index>>,
    writer: Writer,
    /// Number of entries that the state has.
    applied: watch::Receiver<u64>,
    /// The directory of the whole store.
    store_dir: Arc<Path>,
    faults: LocalFaults,
}

impl RaftLog {
    /// Opens the log in `dir`, or begins one. `applied` is the number of entries that the state has. Blocks, and needs a runtime.
    pub(crate) fn open(
        dir: &Path,
        applied: watch::Receiver<u64>,
        faults: LocalFaults,
    ) -> Result<RaftLog, OpenError> {
        let (files, mut index) = open(dir)?;
        let committed = Committed::open(dir).map_err(|error| OpenError::io(dir, error))?;
        // An entry is on disk before this node notes it as committed. So no crash can take such an entry.
        let n_lost = committed
            .read()
            .next_index()
            .saturating_sub(index.last().next_index());
        if n_lost > 0 {
            return Err(OpenError::damaged(
                &files.last_path(),
                format!("the last {n_lost} committed entries are missing"),
            ));
        }
        files
            .repair()
            .map_err(|error| OpenError::io(&files.last_path(), error))?;
        if let Some(position) = committed.read() {
            index.note_committed(position);
        }
        let index = Arc::new(RwLock::new(index));
        Ok(RaftLog {
            writer: Writer::start(files, index.clone(), committed, faults.clone()),
            index,
            applied,
            store_dir: dir.parent().unwrap_or(dir).into(),
            faults,
        })
    }

    /// True when this node has never taken part in a group.
    pub(crate) fn is_pristine(&self) -> bool {
        let index = self.index.read();
        index.vote.is_none_or(|vote| vote.leader_id.term == 0) && index.last().is_none()
    }

    /// True when the log proves that its group never had another member than `own`, nor a write but marks of names. May read the disk.
    pub(crate) fn is_unused(&self, own: NodeId) -> bool {
        let n_entries = self.last().next_index();
        if n_entries == 0 || self.index.read().purged.is_some() {
            return false;
        }
        let is_own = |entry: &Entry| match &entry.payload {
            EntryPayload::Blank => true,
            EntryPayload::Membership(members) => members.nodes().all(|(id, _)| *id == own),
            // Listeners cause these, for example at a member's replacement that has first started without its list.
            EntryPayload::Normal(Proposal::Writes(writes)) => {
                writes.iter().all(|write| {
                    let command = postcard::from_bytes(&write.command);
                    matches!(
                        command,
                        Ok(Command::Configurations(configurations::Command::Mark(_)))
                    )
                }) && !writes.is_empty()
            }
            EntryPayload::Normal(Proposal::Piece(_)) => false,
        };
        let found = self.index.read().entries(0, n_entries);
        let entries = found.or_else(|reading| reading.read(MESSAGE));
        entries.is_ok_and(|entries| entries.len() as u64 == n_entries && entries.iter().all(is_own))
    }

    /// Position of the last entry, also if it is removed.
    pub(crate) fn last(&self) -> Option<Position> {
        self.index.read().last()
    }

    /// Position of the last entry that is removed.
    pub(crate) fn purged(&self) -> Option<Position> {
        self.index.read().purged
    }

    /// A path that no longer leads to its open file. Blocks.
    pub(crate) fn lost_file(&self) -> Option<PathBuf> {
        self.writer.lost_file()
    }

    /// Size of all files, in bytes.
    pub(crate) fn size(&self) -> u64 {
        self.writer.size()
    }

    /// The number of entries that begin before the last `n_bytes` of the files.
    pub(crate) fn n_entries_before_last(&self, n_bytes: u64) -> u64 {
        self.index.read().n_entries_before_last(n_bytes)
    }

    /// Size of the records that wait for the disk, in bytes.
    pub(crate) fn queued_bytes(&self) -> u64 {
        self.writer.queued_bytes()
    }

    /// True while a write hangs that a majority of the other members has finished. One of them should lead then.
    pub(crate) fn lags(&self) -> bool {
        self.writer.lags()
    }

    /// Ends all writing. Call this when openraft has ended.
    pub(crate) async fn close(&self) {
        self.writer.close().await;
    }

    /// True while each write takes long.
    pub(crate) fn is_slow(&self) -> bool {
        self.writer.is_slow()
    }

    /// Turns an election that `own` has won into its mere vote. openraft would campaign at once, without a pre-vote and before the
    /// node knows that it is no copy.
    pub(crate) fn forget_leadership(&self, own: NodeId) {
        if let Some(vote) = &mut self.index.write().vote
            && vote.leader_id.node_id == own
        {
            vote.committed = false;
        }
    }

    /// Notes that the entries up to this one are final.
    pub(crate) fn note_committed(&self, position: Position) {
        self.index.write().note_committed(position);
    }

    /// The vote, and the last committed entry. Each leader with at least this vote must have that entry.
    pub(crate) fn vote_and_committed(&self) -> (Vote, Option<Position>) {
        let index = self.index.read();
        (index.vote.unwrap_or_else(no_vote), index.committed())
    }

    /// True when an entry of a leader contradicts those that are committed here. If that entry is not committed, `proposed_with`
    /// is the leader's vote: a deposed leader may have any such entries.
    pub(crate) fn contradicts(&self, position: Position, proposed_with: Option<Vote>) -> bool {
        let index = self.index.read();
        proposed_with.is_none_or(|vote| Some(vote) >= index.vote) && index.contradicts(position)
    }

    async fn read(&self, start: u64, end: u64, limit: usize) -> io::Result<Vec<Entry>> {
        let found = self.index.read().entries(start, end);
        match found {
            Ok(entries) => Ok(entries),
            Err(reading) => {
                let read = run_blocking(move || reading.read(limit)).await;
                let read = read.unwrap_or_else(|panic| Err(io::Error::other(panic)));
                read.inspect_err(|error| {
                    self.faults.fail(Failure::Storage {
                        dir: self.store_dir.to_path_buf(),
                        cause: error.to_string(),
                    });
                })
            }
        }
    }
}

fn indexes(range: &impl RangeBounds<u64>) -> Range<u64> {
    let start = match range.start_bound() {
        Bound::Included(start) => *start,
        Bound::Excluded(start) => start.saturating_add(1),
        Bound::Unbounded => 0,
    };
    let end = match range.end_bound() {
        Bound::Included(end) => end.saturating_add(1),
        Bound::Excluded(end) => *end,
        Bound::Unbounded => u64::MAX,
    };
    start..end
}

impl RaftLogReader<Types> for RaftLog {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> io::Result<Vec<Entry>> {
        let Range { start, end } = indexes(&range);
        self.read(start, end, usize::MAX).await
    }

    /// openraft reads in this way what it applies.
    async fn entries_stream<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> impl Stream<Item = io::Result<Entry>> + OptionalSend {
        let Range { start, end } = indexes(&range);
        let entries = async move {
            self.writer.synced(end).await?;
            let entries = self.read(start, end, usize::MAX).await?;
            Ok(stream::iter(entries.into_iter().map(Ok)))
        };
        std::future::ready(entries.await).try_flatten_stream()
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        Ok(self.index.read().vote)
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        let mut entries = self.read(start, end, MESSAGE).await?;
        let mut size = 0;
        let n_fitting = entries.iter().take_while(|entry| {
            let fits = size < MESSAGE;
            size += size_of(entry);
            fits
        });
        let n_fitting = n_fitting.count().max(1);
        entries.truncate(n_fitting);
        Ok(entries)
    }
}

impl RaftLogStorage<Types> for RaftLog {
    type LogReader = RaftLog;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let index = self.index.read();
        Ok(LogState {
            last_purged_log_id: index.purged,
            last_log_id: index.last(),
        })
    }

    async fn get_log_reader(&mut self) -> RaftLog {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        self.writer.write(Record::Vote(*vote)).await
    }

    async fn save_committed(&mut self, committed: Option<Position>) -> io::Result<()> {
        if let Some(position) = committed {
            self.writer.commit(position);
        }
        Ok(())
    }

    async fn read_committed(&mut self) -> io::Result<Option<Position>> {
        Ok(self.writer.noted())
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let record = Record::Entries(entries.into_iter().collect());
        self.writer.push(record, callback).await
    }

    async fn truncate_after(&mut self, last: Option<Position>) -> io::Result<()> {
        // A snapshot may follow. No crash must leave it beside entries that contradict it.
        self.writer.write(Record::Truncate(last.next_index())).await
    }

    async fn purge(&mut self, log_id: Position) -> io::Result<()> {
        // openraft asks for this while the state still installs a snapshot. A crash must not leave the entries in neither.
        tokio::select! {
            biased;
            _ = self.applied.wait_for(|applied| *applied > log_id.index) => {}
            failure = self.faults.failed() => return Err(fatal(failure)),
        }
        self.writer.push(Record::Purge(log_id), IOFlushed::noop()).await
    }
}
