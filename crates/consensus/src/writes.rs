//! Brings writes to the leader, and waits until this node has applied them.
//!
//! A client may write at any node, gives up after 3 s, and expects to read its write at that node afterwards. A change
//! of the leader within that time should not fail the write. But when a leader does not respond, nobody knows whether
//! it has stored the write. So each write has an id, and is sent again until a leader confirms it or 2.4 s have
//! passed. The state machine keeps the outcomes of recent ids (`state/once.rs`), and so does a repeated write only
//! once.
//!
//! For example, the leader A is cut off at 0 s. At 0.5 s, node B takes a write and sends it to A, which does not
//! respond. Soon afterwards B and C elect a new leader. B does not wait for the end of its attempt, which may take
//! 1.2 s, but sends the write with the same id to the new leader. It responds to its client when it has applied the
//! entry itself. The test `a_write_does_not_wait_for_a_silent_leader_when_another_member_leads_in_time` plays this, and
//! `a_leader_that_does_not_know_a_repeated_write_is_noticed` shows that the simulation fails without the ids.
//!
//! It would be simpler to send each write once, but then every election would fail writes. Repeating it without an id
//! is worse: if A had already replicated the write, the repetition could undo a later write of another client, or
//! report a conflict with itself.
//!
//! The 2.4 s include the wait for this node. If the leader confirms a write at 2.3 s, and B has not applied it by
//! 2.4 s, the client gets `StoreError::NoLeader` although the write is stored. So that error does not mean that nothing
//! has changed.
//!
//! Two batches of writes of this node are under way at a time, and more only if these are slow. Writes that come meanwhile
//! share the next entry of the log. A write that does not fit into an entry of 256 KiB travels in pieces, so that it does
//! not hold up the heartbeats of the leader, and gets more time while it makes progress.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use futures_util::stream::{FuturesUnordered, StreamExt};
use openraft::errors::{ClientWriteError, RaftError};
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

use crate::disk_guard;
use crate::error::StoreError;
use crate::messages::{RpcRequest, RpcResponse};
use crate::parts::{Command, Outcome};
use crate::raft_node::{LeaderError, RaftNode};
use crate::raft_peers::AskError;
use crate::raft_types::{ENTRY_MAX, Piece, Proposal, Write, WriteId};
use crate::status::Figures;

/// Largest encoded command, in bytes.
pub const COMMAND_MAX: usize = 11 << 20;
/// Room for numbers and lengths in an entry, in bytes.
const ROOM: usize = 1 << 10;
/// Longest time for a write. Clients give up after 3 s.
pub(crate) const WRITE_TIMEOUT: Duration = Duration::from_millis(2_400);
/// Longest time for one attempt.
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(1_200);
/// Pause between two attempts.
const RETRY_BACKOFF: Duration = Duration::from_millis(25);
/// Largest number of writes that wait.
const QUEUE: usize = 10_000;
/// Number of entries that are under way at a time. Writes that come meanwhile share the next one.
const UNDER_WAY: usize = 2;
/// Time after which a further one begins all the same. On a slow disk it joins the next fsync, and need not wait for a third.
const BATCH_DELAY: Duration = Duration::from_millis(100);
/// Largest number of entries that are under way then.
const MAX_UNDER_WAY: usize = 8;
/// Largest number of bytes of large writes that wait.
const LARGE: usize = 64 << 20;
/// Number of pieces of a large write that are under way at a time.
const PIECES: usize = 4;

/// The number of entries up to a write, and its outcome.
type Done = (u64, Outcome);

/// A write that waits for its outcome.
struct Waiting {
    write: Write,
    deadline: Instant,
    done: oneshot::Sender<Done>,
}

/// Takes writes. Clones are cheap.
#[derive(Clone)]
pub(crate) struct Writes(Arc<Shared>);

struct Shared {
    node: Arc<RaftNode>,
    queue: mpsc::Sender<Waiting>,
    /// Random number of this process, and the number of its last write.
    process: u64,
    last: AtomicU64,
    large: Semaphore,
    n_begun: AtomicU64,
    n_done: AtomicU64,
    n_failed: AtomicU64,
}

impl Writes {
    /// Begins to take writes.
    pub(crate) fn start(node: Arc<RaftNode>, process: u64) -> (Writes, impl Future<Output = ()>) {
        let (queue, waiting) = mpsc::channel(QUEUE);
        let writes = Writes(Arc::new(Shared {
            node: node.clone(),
            queue,
            process,
            last: AtomicU64::new(0),
            large: Semaphore::new(LARGE),
            n_begun: AtomicU64::new(0),
            n_done: AtomicU64::new(0),
            n_failed: AtomicU64::new(0),
        }));
        (writes, run(node, waiting))
    }

    fn new_id(&self) -> WriteId {
        WriteId {
            process: self.0.process,
            number: self.0.last.fetch_add(1, Ordering::Relaxed),
        }
    }

    /// Numbers for the status.
    pub(crate) fn figures(&self) -> Figures {
        let read = |count: &AtomicU64| count.load(Ordering::Relaxed);
        let (done, failed) = (read(&self.0.n_done), read(&self.0.n_failed));
        Figures {
            waiting: read(&self.0.n_begun).saturating_sub(done + failed),
            done,
            failed,
        }
    }

    /// Does a command, as [`Store::write`](crate::Store::write) says.
    pub(crate) async fn write(&self, command: &Command) -> Result<Outcome, StoreError> {
        self.0.n_begun.fetch_add(1, Ordering::Relaxed);
        // Counts a write as failed when the caller gives up.
        let mut counted = Counted {
            shared: &self.0,
            is_done: false,
        };
        let result = self.write_now(command).await;
        counted.is_done = result.is_ok();
        result
    }

    async fn write_now(&self, command: &Command) -> Result<Outcome, StoreError> {
        self.0.node.check_level(command.level())?;
        let_caller_cancel().await;
        let mut deadline = Instant::now() + WRITE_TIMEOUT;
        let bytes = postcard::to_vec(command).map_err(|error| StoreError::NoLeader(error.to_string()))?;
        if bytes.len() <= COMMAND_MAX {
            disk_guard::admit(&self.0.node, command, bytes.len()).await?;
        }
        let command = Bytes::from(bytes);
        let write = Write {
            id: self.new_id(),
            command,
        };
        let (n_entries, outcome) = match write.command.len() {
            size if size > COMMAND_MAX => {
                return Err(StoreError::TooLarge {
                    size,
                    limit: COMMAND_MAX,
                });
            }
            size if size > ENTRY_MAX - ROOM => {
                let done = self.write_large(write, deadline).await?;
                // The pieces may have used all the time, and this node must still apply the write.
                deadline = Instant::now() + WRITE_TIMEOUT;
                done
            }
            // An attempt may last beyond the deadline, so the caller has a time-out of its own.
            _ => match timeout_at(deadline, self.enqueue(write, deadline)?).await {
                Ok(Ok(done)) => done,
                _ => return Err(self.0.node.no_leader()),
            },
        };
        let taken = timeout_at(deadline, self.0.node.state.feed().taken(n_entries)).await;
        taken.map_err(|_| self.0.node.no_leader())?;
        Ok(outcome)
    }

    fn enqueue(&self, write: Write, deadline: Instant) -> Result<oneshot::Receiver<Done>, StoreError> {
        let (done, receiver) = oneshot::channel();
        let waiting = Waiting {
            write,
            deadline,
            done,
        };
        match self.0.queue.try_send(waiting) {
            Ok(()) => Ok(receiver),
            Err(TrySendError::Full(_)) => Err(StoreError::Busy),
            Err(TrySendError::Closed(_)) => Err(self.0.node.no_leader()),
        }
    }

    /// Sends a write in pieces. Sends all of them again when a new leader lacks some.
    async fn write_large(&self, write: Write, deadline: Instant) -> Result<Done, StoreError> {
        let size = u32::try_from(write.command.len()).unwrap_or(u32::MAX);
        let _place = self
            .0
            .large
            .try_acquire_many(size)
            .map_err(|_| StoreError::Busy)?;
        while Instant::now() < deadline {
            let parcel = self.new_id();
            let pieces = pieces(&write, parcel);
            for (some, n_stored) in pieces.chunks(PIECES).zip(0..) {
                let kept = some
                    .iter()
                    .map(|piece| propose(&self.0.node, Proposal::Piece(piece.clone())));
                // A write that makes progress gets more time. Otherwise a slow disk would never take a large one.
                let kept = timeout_at(deadline + ATTEMPT_TIMEOUT * n_stored, join_all(kept)).await;
                let kept = kept.map_err(|_| self.0.node.no_leader())?;
                let kept: Result<Vec<_>, _> = kept.into_iter().collect();
                let Ok(kept) = kept else {
                    sleep(RETRY_BACKOFF).await;
                    break;
                };
                if let Some((n_entries, outcome)) = kept
                    .into_iter()
                    .find_map(|(n, outcomes)| Some((n, outcomes.into_iter().next()?)))
                {
                    return Ok((n_entries, outcome));
                }
            }
        }
        Err(self.0.node.no_leader())
    }

    /// Does writes of another member, at the leader.
    pub(crate) async fn write_for_other(&self, writes: Vec<Write>) -> RpcResponse {
        let deadline = Instant::now() + ATTEMPT_TIMEOUT;
        let waiting: Result<Vec<_>, _> = writes
            .into_iter()
            .map(|write| self.enqueue(write, deadline))
            .collect();
        let Ok(waiting) = waiting else {
            return RpcResponse::Refused("too many writes wait".into());
        };
        let (mut n_entries, mut outcomes) = (0, Vec::with_capacity(waiting.len()));
        for done in waiting {
            let Ok((n, outcome)) = done.await else {
                return RpcResponse::NotLeader;
            };
            n_entries = n_entries.max(n);
            outcomes.push(outcome);
        }
        RpcResponse::Written(n_entries, outcomes)
    }

    /// Keeps a piece of a large write of another member, at the leader.
    pub(crate) async fn keep_piece(&self, piece: Piece) -> RpcResponse {
        match propose(&self.0.node, Proposal::Piece(piece)).await {
            Ok((n_entries, outcomes)) => RpcResponse::Written(n_entries, outcomes),
            Err(reason) => RpcResponse::refused(reason),
        }
    }
}

/// Yields to the caller's task once, so that it can cancel the write. An HTTP connection then reads its socket, and
/// drops the request if the client has closed it. Such a client may have written something newer at another node since.
///
/// `tokio::task::yield_now` would not keep the order of writes that one task begins together.
async fn let_caller_cancel() {
    let mut has_yielded = false;
    std::future::poll_fn(|context| {
        if std::mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        context.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

/// Counts the end of a write.
struct Counted<'a> {
    shared: &'a Shared,
    is_done: bool,
}

impl Drop for Counted<'_> {
    fn drop(&mut self) {
        let count = if self.is_done {
            &self.shared.n_done
        } else {
            &self.shared.n_failed
        };
        count.fetch_add(1, Ordering::Relaxed);
    }
}

/// Cuts a write into pieces that fit into entries.
fn pieces(write: &Write, parcel: WriteId) -> Vec<Piece> {
    let size = ENTRY_MAX - ROOM;
    let n_pieces = u32::try_from(write.command.len().div_ceil(size)).unwrap_or(u32::MAX);
    let piece = |number: u32| {
        let start = number as usize * size;
        let end = write.command.len().min(start + size);
        Piece {
            write: write.id,
            parcel,
            number,
            n_pieces,
            bytes: write.command.slice(start..end),
        }
    };
    (0..n_pieces).map(piece).collect()
}

/// Puts writes together into entries, as long as the store runs.
async fn run(node: Arc<RaftNode>, mut queue: mpsc::Receiver<Waiting>) {
    // The batches are futures of this one task. Tasks of their own would begin in any order, and so would the writes of
    // one import.
    let (mut under_way, mut left_over) = (FuturesUnordered::new(), None);
    let mut last_begun = Instant::now();
    loop {
        let n_under_way = under_way.len();
        let next = async {
            if n_under_way >= UNDER_WAY {
                sleep_until(last_begun + BATCH_DELAY).await;
            }
            next_batch(&mut queue, &mut left_over).await
        };
        tokio::select! {
            biased;
            Some(()) = under_way.next() => {}
            batch = next, if n_under_way < MAX_UNDER_WAY => match batch {
                Some(batch) => {
                    last_begun = Instant::now();
                    under_way.push(send(&node, batch));
                }
                None => return,
            },
        }
    }
}

/// Waits for writes, and takes as many as fit into an entry. `left_over` keeps the first one that does not fit.
///
/// # Cancellation
/// Nothing is lost.
async fn next_batch(
    queue: &mut mpsc::Receiver<Waiting>,
    left_over: &mut Option<Waiting>,
) -> Option<Vec<Waiting>> {
    let first = match left_over.take() {
        Some(first) => first,
        None => queue.recv().await?,
    };
    let mut size = size_of(&first);
    let mut batch = vec![first];
    while let Ok(waiting) = queue.try_recv() {
        size += size_of(&waiting);
        if size > ENTRY_MAX - ROOM {
            *left_over = Some(waiting);
            break;
        }
        batch.push(waiting);
    }
    Some(batch)
}

/// Size of a write in an entry, in bytes.
fn size_of(waiting: &Waiting) -> usize {
    waiting.write.command.len() + 32
}

/// Sends writes to the leader until it has done them, or nobody waits for them any more.
async fn send(node: &RaftNode, mut batch: Vec<Waiting>) {
    loop {
        let now = Instant::now();
        batch.retain(|waiting| waiting.deadline > now && !waiting.done.is_closed());
        if batch.is_empty() {
            return;
        }
        let writes = batch.iter().map(|waiting| waiting.write.clone()).collect();
        match propose(node, Proposal::Writes(writes)).await {
            Ok((n_entries, outcomes)) if outcomes.len() == batch.len() => {
                for (waiting, outcome) in batch.into_iter().zip(outcomes) {
                    let _ = waiting.done.send((n_entries, outcome)); // The client may have gone.
                }
                return;
            }
            _ => sleep(RETRY_BACKOFF).await,
        }
    }
}

/// Asks the leader once to do what `proposal` says. Gives back the number of entries up to it, and the outcomes.
pub(crate) async fn propose(node: &RaftNode, proposal: Proposal) -> Result<(u64, Vec<Outcome>), LeaderError> {
    let leader = node.leader().ok_or(LeaderError::Unknown)?;
    if leader != node.id() {
        let request = match proposal {
            Proposal::Writes(writes) => RpcRequest::Writes(writes),
            Proposal::Piece(piece) => RpcRequest::Piece(piece),
        };
        return match node.ask_leader(leader, request, ATTEMPT_TIMEOUT).await {
            Ok(RpcResponse::Written(n_entries, outcomes)) => Ok((n_entries, outcomes)),
            Ok(_) => Err(LeaderError::Changed),
            Err(error) => {
                if matches!(error, AskError::Late) {
                    node.lost_to_leader.raise(leader, 1);
                }
                Err(LeaderError::Unanswered(error))
            }
        };
    }
    if !node.may_append() {
        return Err(LeaderError::Unknown);
    }
    if node.is_leaving() || node.is_draining.load(Ordering::Relaxed) {
        return Err(LeaderError::Leaving);
    }
    match timeout(ATTEMPT_TIMEOUT, node.raft.client_write(proposal)).await {
        Ok(Ok(response)) => Ok((response.log_id.index + 1, response.data.0)),
        Ok(Err(RaftError::APIError(ClientWriteError::ForwardToLeader(_)))) => Err(LeaderError::Changed),
        Ok(Err(error)) => Err(LeaderError::Raft(error.into())),
        Err(_) => Err(LeaderError::NoQuorum),
    }
}
