//! Questions to other members. Members are known by their numbers; this file knows at which address each one answers now.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use openraft::error::{NetworkError, RPCError, RaftError, Unreachable};
use openraft::network::{Backoff, RPCOption};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse,
    VoteRequest, VoteResponse,
};
use openraft::{AnyError, BasicNode, RaftNetwork, RaftNetworkFactory};
use parking_lot::RwLock;
use tokio::time::{Instant, timeout};

use crate::identity::Identity;
use crate::messages::{Answer, Envelope, Hello, Question, decode, encode};
use crate::raft_types::{NodeId, Types};

/// Time for which a member counts as there after its last answer.
pub(crate) const PRESENT: Duration = Duration::from_millis(2_500);
/// Longest time for a piece of a snapshot.
const PIECE_LIMIT: Duration = Duration::from_secs(10);
/// Pause before a member that cannot be reached is asked again.
const PAUSE: Duration = Duration::from_millis(150);

/// The answer of another member, or why there is none.
pub type Sending = Pin<Box<dyn Future<Output = Result<Bytes, String>> + Send>>;

/// Carries messages between members. Both sides have proven to be members.
pub trait Transport: Send + Sync + 'static {
    /// Sends `message` to the member at `address`, and gives back its answer: what [`Store::receive`] of that member has
    /// returned. The caller gives up after its own time limit by dropping the future.
    ///
    /// [`Store::receive`]: crate::Store::receive
    fn send(&self, address: &str, message: Bytes) -> Sending;
}

/// Reason why a question has no answer.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum AskError {
    #[error("its address is not known")]
    Nowhere,
    #[error("{0}")]
    Unreachable(String),
    #[error("no answer in time")]
    Late,
    #[error("{0}")]
    Refused(String),
}

/// A member, as it has last introduced itself.
#[derive(Clone, Debug)]
pub(crate) struct Seen {
    pub(crate) hello: Hello,
    pub(crate) at: Instant,
}

impl Seen {
    /// True when the member has answered a moment ago.
    pub(crate) fn is_present(&self) -> bool {
        self.at.elapsed() < PRESENT
    }
}

/// All other members, and how to reach them. Clones are cheap.
#[derive(Clone)]
pub(crate) struct Peers(Arc<Shared>);

struct Shared {
    transport: Arc<dyn Transport>,
    identity: Arc<Identity>,
    /// By address, because only one member can be there.
    seen: RwLock<BTreeMap<String, Seen>>,
}

impl Peers {
    pub(crate) fn new(transport: Arc<dyn Transport>, identity: Arc<Identity>) -> Peers {
        Peers(Arc::new(Shared {
            transport,
            identity,
            seen: RwLock::default(),
        }))
    }

    /// Notes where a member is.
    pub(crate) fn note(&self, hello: Hello) {
        let mut seen = self.0.seen.write();
        seen.retain(|address, other| other.hello.id != hello.id || *address == hello.address);
        let at = Instant::now();
        seen.insert(hello.address.clone(), Seen { hello, at });
    }

    /// All members that have introduced themselves, by address.
    pub(crate) fn seen(&self) -> BTreeMap<String, Seen> {
        self.0.seen.read().clone()
    }

    /// Forgets members that are neither at one of these addresses nor present.
    pub(crate) fn forget_others(&self, is_needed: impl Fn(&str) -> bool) {
        self.0
            .seen
            .write()
            .retain(|address, seen| is_needed(address) || seen.is_present());
    }

    /// Where a member is, if it has introduced itself.
    pub(crate) fn address_of(&self, id: NodeId) -> Option<String> {
        let seen = self.0.seen.read();
        let found = seen.values().find(|seen| seen.hello.id == id);
        found.map(|seen| seen.hello.address.clone())
    }

    /// Asks whoever has this address.
    pub(crate) async fn ask_at(
        &self,
        address: &str,
        to: Option<NodeId>,
        question: Question,
        limit: Duration,
    ) -> Result<Answer, AskError> {
        let envelope = Envelope {
            from: self.0.identity.id(),
            to,
            group: self.0.identity.group(),
            question,
        };
        let message = encode(&envelope).map_err(|error| AskError::Refused(error.to_string()))?;
        match timeout(limit, self.0.transport.send(address, message)).await {
            Err(_) => Err(AskError::Late),
            Ok(Err(error)) => Err(AskError::Unreachable(error)),
            Ok(Ok(answer)) => match decode(&answer).map_err(AskError::Refused)? {
                Answer::Refused(reason) => Err(AskError::Refused(reason)),
                answer => Ok(answer),
            },
        }
    }

    /// Asks the member with this number.
    pub(crate) async fn ask(
        &self,
        id: NodeId,
        question: Question,
        limit: Duration,
    ) -> Result<Answer, AskError> {
        let address = self.address_of(id).ok_or(AskError::Nowhere)?;
        self.ask_at(&address, Some(id), question, limit).await
    }
}

impl RaftNetworkFactory<Types> for Peers {
    type Network = Peer;

    async fn new_client(&mut self, id: NodeId, node: &BasicNode) -> Peer {
        Peer {
            peers: self.clone(),
            id,
            last_address: node.addr.clone(),
        }
    }
}

/// One other member, as the Raft library sees it.
pub(crate) struct Peer {
    peers: Peers,
    id: NodeId,
    /// The address in the log, for a member that has not introduced itself yet.
    last_address: String,
}

type RpcError<E = openraft::error::Infallible> = RPCError<NodeId, BasicNode, RaftError<NodeId, E>>;

impl Peer {
    async fn ask<E: std::error::Error>(
        &self,
        question: Question,
        limit: Duration,
    ) -> Result<Answer, RpcError<E>> {
        let address = self.peers.address_of(self.id);
        let address = address.unwrap_or_else(|| self.last_address.clone());
        let answer = self.peers.ask_at(&address, Some(self.id), question, limit).await;
        answer.map_err(|error| match error {
            // The library waits after this error, and repeats a message at once after the other.
            AskError::Nowhere | AskError::Unreachable(_) | AskError::Refused(_) => {
                Unreachable::new(&error).into()
            }
            AskError::Late => NetworkError::new(&error).into(),
        })
    }
}

fn strange<E: std::error::Error>(answer: &Answer) -> RpcError<E> {
    let error = AnyError::error(format!("the answer does not fit the question: {answer:?}"));
    NetworkError::new(&error).into()
}

impl RaftNetwork<Types> for Peer {
    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<Types>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<NodeId>, RpcError> {
        match self.ask(Question::Append(rpc), option.hard_ttl()).await? {
            Answer::Append(response) => Ok(response),
            answer => Err(strange(&answer)),
        }
    }

    async fn install_snapshot(
        &mut self,
        rpc: InstallSnapshotRequest<Types>,
        option: RPCOption,
    ) -> Result<InstallSnapshotResponse<NodeId>, RpcError<openraft::error::InstallSnapshotError>> {
        // With the last piece the receiver takes in the whole snapshot, and gets a second for each MiB. If the piece is lost,
        // the receiver hears nothing of the leader for this time.
        let n_mib = if rpc.done { rpc.offset >> 20 } else { 0 };
        let limit = option.hard_ttl().min(PIECE_LIMIT + Duration::from_secs(n_mib));
        match self.ask(Question::Snapshot(rpc), limit).await? {
            Answer::Snapshot(vote) => Ok(InstallSnapshotResponse { vote }),
            answer => Err(strange(&answer)),
        }
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<NodeId>,
        option: RPCOption,
    ) -> Result<VoteResponse<NodeId>, RpcError> {
        match self.ask(Question::Vote(rpc), option.hard_ttl()).await? {
            Answer::Vote(response) => Ok(response),
            answer => Err(strange(&answer)),
        }
    }

    fn backoff(&self) -> Backoff {
        Backoff::new(std::iter::repeat(PAUSE))
    }
}
