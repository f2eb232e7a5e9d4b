//! Carries the messages of openraft to one other member: entries, heartbeats, snapshots and votes.
//!
//! Entries and snapshots get as much time as the link needs. openraft sends heartbeats beside them.

use std::io::SeekFrom;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{Backoff, RPCOption};
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, VoteRequest, VoteResponse,
};
use openraft::{BasicNode, LogIdOptionExt, OptionalSend, RaftNetworkFactory, RaftNetworkV2};
use tokio::io::{AsyncReadExt, AsyncSeekExt};
use tokio::time::{Instant, sleep, timeout};
use tracing::warn;

use crate::local_faults::LocalFaults;
use crate::log::RaftLog;
use crate::messages::{Appended, RpcRequest, RpcResponse, SnapshotPiece};
use crate::progress::Progress;
use crate::raft_peers::{AskError, RaftPeers};
use crate::raft_types::{NodeId, Snapshot, Types, Vote, last_of, size_of};
use crate::state::RaftState;

/// Longest time for a piece of a snapshot.
const PIECE_TIMEOUT: Duration = Duration::from_secs(10);
/// Longest time to take in the last piece of a snapshot.
const INSTALL_TIMEOUT: Duration = Duration::from_mins(2);
/// Size of the pieces of a snapshot, in bytes.
const PIECE_SIZE: u64 = 256 << 10;
/// Number of attempts to send a piece, before the whole snapshot is sent again.
const PIECE_ATTEMPTS: u32 = 5;
/// Pause before a member that cannot be reached is asked again.
const UNREACHABLE_BACKOFF: Duration = Duration::from_millis(150);
/// Longest pause after a member has refused a snapshot. The pause doubles up to this.
const MAX_SNAPSHOT_BACKOFF: Duration = Duration::from_secs(8);
/// Time between two heartbeats, also while entries are under way.
pub(crate) const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(200);
/// Longest time for a heartbeat. Entries get more, by their size.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_millis(600);
/// Time that entries get for each KiB at first (2 Mbit/s).
const MIN_TIMEOUT_PER_KIB: Duration = Duration::from_millis(4);
/// The most that they get (128 kbit/s).
const MAX_TIMEOUT_PER_KIB: Duration = Duration::from_millis(64);
/// Size from which the time of a message says something about the bandwidth, in KiB.
const LARGE_KIB: u32 = 32;

type Request = AppendEntriesRequest<Types>;
type Response = AppendResult<Types>;

/// What the links to all members share. Clones are cheap.
#[derive(Clone)]
pub(crate) struct Replication {
    pub(crate) peers: RaftPeers,
    pub(crate) log: RaftLog,
    pub(crate) state: RaftState,
    pub(crate) faults: LocalFaults,
    pub(crate) progress: Progress,
    /// Number of reasons why this node must not lead now.
    pub(crate) leaving: Arc<AtomicU32>,
}

impl RaftNetworkFactory<Types> for Replication {
    type Network = Peer;

    async fn new_client(&mut self, id: NodeId, node: &BasicNode) -> Peer {
        Peer {
            link: Link {
                shared: self.clone(),
                id,
                last_address: node.addr.clone(),
            },
            per_kib: MIN_TIMEOUT_PER_KIB,
            has_failed: false,
            is_snapshot_refused: false,
            refused_pause: UNREACHABLE_BACKOFF,
        }
    }
}

/// The way to one member.
struct Link {
    shared: Replication,
    id: NodeId,
    /// The address in the log, for a member that has not introduced itself yet.
    last_address: String,
}

impl Link {
    async fn ask(&self, request: RpcRequest, limit: Duration) -> Result<RpcResponse, AskError> {
        let peers = &self.shared.peers;
        // An old member would count for the majority, and then stop at the first command that it does not know.
        if let Some(refusal) = peers.old_release(self.id) {
            return Err(AskError::Refused(refusal.to_string()));
        }
        let address = peers.address_of(self.id);
        let address = address.unwrap_or_else(|| self.last_address.clone());
        peers.ask_at(&address, Some(self.id), request, limit).await
    }

    /// Asks what only a leader asks. Each such message renews the lease of the leader, during which nobody else can be
    /// elected. So a node that must not lead sends none, for whatever reason openraft wants to.
    async fn ask_as_leader(&self, request: RpcRequest, limit: Duration) -> Result<RpcResponse, AskError> {
        let shared = &self.shared;
        if shared.leaving.load(Ordering::Relaxed) > 0 || shared.faults.is_stuck() || shared.log.lags() {
            return Err(AskError::Unreachable("this node gives up the lead".into()));
        }
        self.ask(request, limit).await
    }

    async fn append(&self, request: Request, limit: Duration) -> Result<Response, AskError> {
        let (own, previous, last) = (request.vote, request.prev_log_id, last_of(&request));
        let response = match (
            self.ask_as_leader(RpcRequest::Append(request), limit).await,
            previous,
        ) {
            (Ok(RpcResponse::Append(Appended::All)), _) => Ok(Ok(last)),
            (Ok(RpcResponse::Append(Appended::UpTo(position))), _)
                if (previous..=last).contains(&position) =>
            {
                Ok(Ok(position))
            }
            (Ok(RpcResponse::Append(Appended::Conflict)), Some(log_id)) => {
                Ok(Err(AppendError::Conflict { log_id, hint: None }))
            }
            (Ok(RpcResponse::Append(Appended::HigherVote(vote))), _) => {
                Ok(Err(AppendError::HigherVote(without_own_lead(vote, own))))
            }
            (other, _) => Err(unexpected(other)),
        };
        self.shared.progress.note_append(self.id, response.as_ref().err());
        response
    }
}

/// A member may remember a later term of this very node, whose disk was restored. openraft would lead in that term without
/// an election, or go on with the election of an earlier one. So it gets the next term, with a vote for nobody.
fn without_own_lead(vote: Vote, own: Vote) -> Vote {
    match vote > own && vote.leader_id.node_id == own.leader_id.node_id {
        true => Vote::new(vote.leader_id.term.saturating_add(1), 0),
        false => vote,
    }
}

fn size_in_kib(request: &Request) -> u32 {
    let size: usize = request.entries.iter().map(size_of).sum();
    u32::try_from(size >> 10).unwrap_or(u32::MAX)
}

/// One other member, as openraft sees it.
pub(crate) struct Peer {
    link: Link,
    /// Time that entries get for each KiB. Follows the bandwidth of the link.
    per_kib: Duration,
    /// True when the last entries did not arrive. The next ones wait until a heartbeat does.
    has_failed: bool,
    /// True when the member has refused a piece after which the whole snapshot must be sent again.
    is_snapshot_refused: bool,
    refused_pause: Duration,
}

impl Peer {
    /// Sends entries or a heartbeat.
    async fn append(&mut self, request: Request) -> Result<Response, AskError> {
        let Some(last) = request.entries.last().map(|last| last.log_id) else {
            return self.link.append(request, HEARTBEAT_TIMEOUT).await;
        };
        // Only an error ends the stream of openraft. It then purges the entries, and sends a snapshot.
        if self
            .link
            .shared
            .progress
            .is_given_up(request.prev_log_id.next_index())
        {
            let why = "a member of the store is too slow for the log, and gets a snapshot";
            warn!(member = self.link.last_address, "{why}");
            return Err(AskError::Unreachable(why.into()));
        }
        let heartbeat_after = |prev_log_id| Request {
            vote: request.vote,
            prev_log_id,
            leader_commit: request.leader_commit,
            entries: Vec::new(),
        };
        if self.has_failed {
            let response = self
                .link
                .append(heartbeat_after(request.prev_log_id), HEARTBEAT_TIMEOUT)
                .await?;
            self.has_failed = false;
            if response.is_err() {
                return Ok(response);
            }
        }
        // A new leader searches for the end of a member's log by sending hundreds of entries from the middle of its own, and
        // commits nothing meanwhile. The member usually has them.
        let n_kib = size_in_kib(&request);
        if last.leader_id < request.vote.leader_id && n_kib >= LARGE_KIB {
            match self
                .link
                .append(heartbeat_after(Some(last)), HEARTBEAT_TIMEOUT)
                .await?
            {
                Err(AppendError::Conflict { .. }) => {}
                response => return Ok(response),
            }
        }
        let began = Instant::now();
        let response = self
            .link
            .append(request, HEARTBEAT_TIMEOUT + self.per_kib * n_kib)
            .await;
        self.has_failed = response.is_err();
        self.adapt(n_kib, began.elapsed(), &response);
        response
    }

    /// Sends a snapshot. If the member refuses it, or it cannot be read, the cause may be damage in the file of this node.
    /// Returns the vote of the member.
    async fn transfer_snapshot(&mut self, vote: Vote, snapshot: Snapshot) -> Result<Vote, AskError> {
        if RaftState::is_marker(&snapshot.snapshot).await {
            // openraft asks again, and then brings the new file with its position.
            return Err(self.prepare_snapshot().await);
        }
        self.is_snapshot_refused = false;
        let error = match self.send_pieces(vote, snapshot).await {
            Err(unread) => AskError::Unreachable(unread.to_string()),
            Ok(Err(error)) if self.is_snapshot_refused => error,
            Ok(sent) => {
                self.refused_pause = UNREACHABLE_BACKOFF;
                return sent;
            }
        };
        if self.link.shared.state.repair_snapshot().await {
            self.link.shared.progress.note_new_snapshot(self.link.id);
        }
        self.pause_after_refusal().await;
        Err(error)
    }

    /// Sends the file of a snapshot, until the member has all of it or follows a later leader.
    async fn send_pieces(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
    ) -> std::io::Result<Result<Vote, AskError>> {
        let Snapshot {
            meta,
            snapshot: mut file,
        } = snapshot;
        let (length, mut offset) = (file.metadata().await?.len(), file.seek(SeekFrom::Start(0)).await?);
        loop {
            let mut data = vec![0; PIECE_SIZE.min(length - offset) as usize];
            let end = offset + file.read_exact(&mut data).await? as u64;
            let piece = SnapshotPiece {
                vote,
                position: meta.last_log_id,
                membership: meta.last_membership.clone(),
                snapshot_id: meta.last_log_id.next_index().to_string(),
                offset,
                data: data.into(),
                done: end == length,
            };
            let mut sent = self.send_piece(piece.clone()).await;
            for _ in 1..PIECE_ATTEMPTS {
                if sent.is_err() {
                    sleep(UNREACHABLE_BACKOFF).await;
                    sent = self.send_piece(piece.clone()).await;
                }
            }
            if piece.done || sent.as_ref().ok().is_none_or(|other| *other > vote) {
                return Ok(sent);
            }
            offset = end;
        }
    }

    async fn send_piece(&mut self, piece: SnapshotPiece) -> Result<Vote, AskError> {
        let (id, progress) = (self.link.id, &self.link.shared.progress);
        // With the last piece the receiver takes in the whole snapshot, and gets a second for each MiB.
        let n_mib = if piece.done { piece.offset >> 20 } else { 0 };
        let limit = INSTALL_TIMEOUT.min(PIECE_TIMEOUT + Duration::from_secs(n_mib));
        let own = piece.vote;
        let is_costly = piece.done || piece.offset > 0;
        progress.note_piece(id, piece.offset, limit.saturating_sub(PIECE_TIMEOUT));
        let error = match self.link.ask_as_leader(RpcRequest::Snapshot(piece), limit).await {
            Ok(RpcResponse::Snapshot(vote)) => {
                self.is_snapshot_refused = false;
                return Ok(without_own_lead(vote, own));
            }
            other => unexpected(other),
        };
        // The piece is repeated, but only the first refusal has the cause.
        if !self.is_snapshot_refused {
            progress.note_failed_piece(id, &error);
            self.is_snapshot_refused = is_costly && matches!(error, AskError::Refused(_));
        }
        Err(error)
    }

    /// Writes a snapshot in the place of a marker, if the member is there to take it. Returns why nothing is sent yet.
    async fn prepare_snapshot(&mut self) -> AskError {
        let (shared, id) = (self.link.shared.clone(), self.link.id);
        if !shared.peers.present().iter().any(|hello| hello.id == id) {
            sleep(UNREACHABLE_BACKOFF).await;
            return AskError::Nowhere;
        }
        let mut writing = pin!(shared.state.repair_snapshot());
        let is_new = loop {
            match timeout(HEARTBEAT_INTERVAL, &mut writing).await {
                Ok(is_new) => break is_new,
                Err(_) => shared.progress.excuse(id, HEARTBEAT_INTERVAL),
            }
        };
        shared.progress.note_new_snapshot(id);
        if !is_new {
            self.pause_after_refusal().await;
        }
        AskError::Unreachable("the snapshot had to be written first".into())
    }

    async fn pause_after_refusal(&mut self) {
        sleep(self.refused_pause).await;
        self.refused_pause = MAX_SNAPSHOT_BACKOFF.min(self.refused_pause * 2);
    }

    /// Gives the next entries more time after a timeout, and less when the link is fast again.
    fn adapt(&mut self, n_kib: u32, took: Duration, response: &Result<Response, AskError>) {
        let per_kib = match response {
            _ if n_kib < LARGE_KIB => self.per_kib,
            Err(AskError::Late) => self.per_kib * 2,
            Ok(_) if took * 4 < self.per_kib * n_kib => self.per_kib / 2,
            _ => self.per_kib,
        };
        self.per_kib = per_kib.clamp(MIN_TIMEOUT_PER_KIB, MAX_TIMEOUT_PER_KIB);
    }
}

/// The error for anything but the response that fits the request.
fn unexpected(response: Result<RpcResponse, AskError>) -> AskError {
    match response {
        Ok(response) => AskError::Refused(format!("the answer does not fit the question: {response:?}")),
        Err(error) => error,
    }
}

fn for_library(error: AskError) -> RPCError<Types> {
    match error {
        // openraft waits after this error, and repeats a message at once after the other.
        AskError::Nowhere | AskError::Unreachable(_) | AskError::Refused(_) => {
            Unreachable::new(&error).into()
        }
        AskError::Late => NetworkError::new(&error).into(),
    }
}

impl RaftNetworkV2<Types> for Peer {
    type SnapshotData = tokio::fs::File;

    async fn append_entries(&mut self, rpc: Request, _: RPCOption) -> Result<Response, RPCError<Types>> {
        self.append(rpc).await.map_err(for_library)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        tokio::select! {
            biased;
            closed = cancel => Err(closed.into()),
            sent = self.transfer_snapshot(vote, snapshot) => match sent {
                Ok(vote) => Ok(SnapshotResponse::new(vote)),
                Err(error) => Err(Unreachable::new(&error).into()),
            },
        }
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<Types>,
        option: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        let request = RpcRequest::Vote(rpc.vote, rpc.last_log_id);
        match self.link.ask(request, option.hard_ttl()).await {
            Ok(RpcResponse::Vote(mut response)) => {
                response.vote = without_own_lead(response.vote, rpc.vote);
                Ok(response)
            }
            other => Err(for_library(unexpected(other))),
        }
    }

    fn backoff(&self) -> Option<Backoff> {
        Some(Backoff::new(std::iter::repeat(UNREACHABLE_BACKOFF)))
    }
}
