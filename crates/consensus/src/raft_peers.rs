//! Requests to other members. Members are known by their numbers; this file knows at which address each one is accepted now.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use parking_lot::{Mutex, RwLock};
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};
use tracing::warn;

use crate::error::OldRelease;
use crate::identity::Identity;
use crate::messages::{Envelope, Hello, IdentityState, RpcRequest, RpcResponse, decode, encode};
use crate::policy::admission::{Receiver, Rejection};
use crate::raft_types::NodeId;

/// Time for which a member counts as there after its last response.
pub(crate) const PRESENCE_TIMEOUT: Duration = Duration::from_millis(2_500);
/// Time after which a member that only answers cannot reach this node. Members introduce themselves at least every 1.8 s.
const ONE_WAY_TIMEOUT: Duration = Duration::from_secs(4);
/// Shortest time between two lines of the log about unlisted nodes.
const WARNING_INTERVAL: Duration = Duration::from_mins(1);

/// Tells whether a message has come from the node with this advertised address.
pub type IsSender<'a> = &'a (dyn Fn(&str) -> bool + Sync);

/// The response of another member, or why there is none.
pub type Sending = Pin<Box<dyn Future<Output = Result<Bytes, SendError>> + Send>>;

/// Reason why a [`Transport`] has no response.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct SendError(Box<dyn std::error::Error + Send + Sync>);

impl SendError {
    /// The error with this cause.
    pub fn new(cause: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> Self {
        SendError(cause.into())
    }
}

/// Carries messages between members. Both sides have proven to know the cluster secret.
pub trait Transport: Send + Sync + 'static {
    /// Sends `message` to the member at `address`, and gives back its response: what [`Store::receive`] of that member has
    /// returned. The caller gives up after its own time limit by dropping the future.
    ///
    /// [`Store::receive`]: crate::Store::receive
    fn send(&self, address: &str, message: Bytes) -> Sending;

    /// True when a process listens at `address` itself, the main port of a member, and none at its peer port.
    fn serves_alone(&self, _address: &str) -> BoxFuture<'static, bool> {
        Box::pin(async { false })
    }

    /// True while this node is so short of CPU time that messages may wait in it. It then waits longer for a silent leader.
    fn is_congested(&self) -> bool {
        false
    }
}

/// Reason why a request has no response.
#[derive(Clone, Debug, thiserror::Error)]
pub enum AskError {
    /// The member has not introduced itself.
    #[error("its address is not known")]
    Nowhere,
    /// The transport has failed.
    #[error("{0}")]
    Unreachable(String),
    /// The time is over.
    #[error("no answer in time")]
    Late,
    /// The member has refused the request, or its response cannot be read.
    #[error("{0}")]
    Refused(String),
}

/// A member, as it has last introduced itself.
#[derive(Clone, Debug)]
pub(crate) struct Seen {
    pub(crate) hello: Hello,
    pub(crate) at: Instant,
    /// Since when the member has answered without a break, while none of its own introductions has arrived.
    only_answers_since: Option<Instant>,
}

impl Seen {
    /// True when the member has answered a moment ago.
    pub(crate) fn is_present(&self) -> bool {
        self.at.elapsed() < PRESENCE_TIMEOUT
    }

    /// True when the member runs and answers, but its own requests do not arrive here.
    pub(crate) fn cannot_reach_this_node(&self) -> bool {
        let since = self.only_answers_since;
        self.is_present() && since.is_some_and(|since| self.at - since >= ONE_WAY_TIMEOUT)
    }
}

/// All other members, and how to reach them. Clones are cheap.
#[derive(Clone)]
pub(crate) struct RaftPeers(Arc<Shared>);

struct Shared {
    transport: Arc<dyn Transport>,
    identity: Arc<Identity>,
    cluster: String,
    identity_state: RwLock<IdentityState>,
    has_log_conflict: AtomicBool,
    known: RwLock<Known>,
    introduced: Notify,
    n_rejected: AtomicU64,
    next_warning: Mutex<Instant>,
}

/// Listed nodes and members, by address, because only one node can be there.
#[derive(Default)]
struct Known {
    /// Has each id once.
    accepted: BTreeMap<String, Seen>,
    rejected: BTreeMap<String, (Seen, Rejection)>,
}

impl Known {
    fn at(&self, address: &str) -> Option<&Seen> {
        let rejected = || self.rejected.get(address).map(|(seen, _)| seen);
        self.accepted.get(address).or_else(rejected)
    }

    fn accepted_as(&self, id: NodeId) -> Option<&Seen> {
        self.accepted.values().find(|seen| seen.hello.id == id)
    }
}

impl RaftPeers {
    pub(crate) fn new(
        transport: Arc<dyn Transport>,
        identity: Arc<Identity>,
        cluster: String,
        identity_state: IdentityState,
    ) -> RaftPeers {
        RaftPeers(Arc::new(Shared {
            transport,
            identity,
            cluster,
            identity_state: RwLock::new(identity_state),
            has_log_conflict: AtomicBool::new(false),
            known: RwLock::default(),
            introduced: Notify::new(),
            n_rejected: AtomicU64::new(0),
            next_warning: Mutex::new(Instant::now()),
        }))
    }

    /// The name of this node's cluster.
    pub(crate) fn cluster(&self) -> &str {
        &self.0.cluster
    }

    /// The identity state of this process.
    pub(crate) fn identity_state(&self) -> IdentityState {
        self.0.identity_state.read().clone()
    }

    pub(crate) fn set_identity_state(&self, identity_state: IdentityState) {
        *self.0.identity_state.write() = identity_state;
    }

    /// See [`Transport::serves_alone`].
    pub(crate) async fn serves_alone(&self, address: &str) -> bool {
        self.0.transport.serves_alone(address).await
    }

    /// See [`Transport::is_congested`].
    pub(crate) fn is_congested(&self) -> bool {
        self.0.transport.is_congested()
    }

    /// True when this process must neither vote, lead nor write.
    pub(crate) fn is_suspended(&self) -> bool {
        self.0.identity_state.read().is_suspended() || self.has_log_conflict()
    }

    /// True when this node has applied entries that a leader lacks.
    pub(crate) fn has_log_conflict(&self) -> bool {
        self.0.has_log_conflict.load(Ordering::Relaxed)
    }

    /// Suspends this process for that reason. True when the conflict is new.
    pub(crate) fn note_log_conflict(&self) -> bool {
        !self.0.has_log_conflict.swap(true, Ordering::Relaxed)
    }

    /// Notes a node that has introduced itself in a request.
    pub(crate) fn note_request(&self, hello: Hello, receiver: Receiver<'_>) {
        self.note(hello, receiver, |_| None);
    }

    /// Notes a node that has answered an introduction.
    pub(crate) fn note_response(&self, hello: Hello, receiver: Receiver<'_>) {
        self.note(hello, receiver, |since| since.or(Some(Instant::now())));
    }

    fn note(
        &self,
        hello: Hello,
        receiver: Receiver<'_>,
        only_answers_since: impl FnOnce(Option<Instant>) -> Option<Instant>,
    ) {
        let mut known = self.0.known.write();
        let same_id = known.accepted_as(hello.id).filter(|seen| seen.is_present());
        let verdict = receiver.accept(&hello, same_id.map(|seen| seen.hello.address.as_str()));
        let address = hello.address.clone();
        known.rejected.remove(&address);
        let before = known.accepted.remove(&address).filter(Seen::is_present);
        let now = Seen {
            only_answers_since: only_answers_since(before.and_then(|before| before.only_answers_since)),
            at: Instant::now(),
            hello,
        };
        let Err(reason) = verdict else {
            known.accepted.retain(|_, other| other.hello.id != now.hello.id);
            known.accepted.insert(address, now);
            return self.0.introduced.notify_one();
        };
        self.count_rejection();
        if reason != Rejection::Unlisted {
            known.rejected.insert(address, (now, reason));
            return;
        }
        let mut next_warning = self.0.next_warning.lock();
        if now.at >= *next_warning {
            *next_warning = now.at + WARNING_INTERVAL;
            warn!(
                address,
                "the store ignores a node that {reason}. List it, or give each cluster its own secret"
            );
        }
    }

    /// Counts a message whose sender is not accepted.
    pub(crate) fn count_rejection(&self) {
        self.0.n_rejected.fetch_add(1, Ordering::Relaxed);
    }

    /// Number of such messages since the start.
    pub(crate) fn n_rejected(&self) -> u64 {
        self.0.n_rejected.load(Ordering::Relaxed)
    }

    /// Completes when a member has introduced itself since the last call. For one task only.
    pub(crate) async fn introduced(&self) {
        self.0.introduced.notified().await;
    }

    /// All accepted nodes, by address.
    pub(crate) fn seen(&self) -> BTreeMap<String, Seen> {
        self.0.known.read().accepted.clone()
    }

    /// The accepted nodes that have answered a moment ago.
    pub(crate) fn present(&self) -> Vec<Hello> {
        let present = self.seen().into_values().filter(Seen::is_present);
        present.map(|seen| seen.hello).collect()
    }

    /// Listed nodes and members that are not accepted, by address.
    pub(crate) fn rejected(&self) -> BTreeMap<String, (Seen, Rejection)> {
        self.0.known.read().rejected.clone()
    }

    /// The refusal for the node with this id, if it has last introduced itself with an old release.
    pub(crate) fn old_release(&self, id: NodeId) -> Option<OldRelease> {
        let known = self.0.known.read();
        let mut rejected = known.rejected.iter();
        let (address, _) =
            rejected.find(|(_, (seen, reason))| seen.hello.id == id && *reason == Rejection::OldRelease)?;
        // An entry at a former address stays as long as that address is listed.
        known
            .accepted_as(id)
            .is_none()
            .then(|| OldRelease(address.clone()))
    }

    /// The nodes of this cluster that have a store, be they accepted or not.
    pub(crate) fn with_store(&self) -> impl Iterator<Item = Seen> + use<> {
        let rejected = self.rejected().into_values();
        let rejected = rejected.filter(|(_, reason)| !matches!(reason, Rejection::OtherCluster(_)));
        let all = self.seen().into_values().chain(rejected.map(|(seen, _)| seen));
        all.filter(|seen| !seen.hello.is_new)
    }

    /// Forgets nodes that are neither listed nor members.
    pub(crate) fn forget_unknown(&self, receiver: Receiver<'_>) {
        let mut known = self.0.known.write();
        known.accepted.retain(|_, seen| receiver.knows(&seen.hello));
        known.rejected.retain(|_, (seen, _)| receiver.knows(&seen.hello));
    }

    /// Where a node is accepted, if it has introduced itself.
    pub(crate) fn address_of(&self, id: NodeId) -> Option<String> {
        Some(self.0.known.read().accepted_as(id)?.hello.address.clone())
    }

    /// Who has last introduced itself at this address.
    pub(crate) fn id_at(&self, address: &str) -> Option<NodeId> {
        Some(self.0.known.read().at(address)?.hello.id)
    }

    /// Asks whoever has this address.
    pub(crate) async fn ask_at(
        &self,
        address: &str,
        to: Option<NodeId>,
        request: RpcRequest,
        limit: Duration,
    ) -> Result<RpcResponse, AskError> {
        self.send(address, self.message(to, request)?, limit).await
    }

    /// Sends a member a message of more than `size` bytes that changes nothing.
    pub(crate) async fn probe(
        &self,
        id: NodeId,
        size: usize,
        limit: Duration,
    ) -> Result<RpcResponse, AskError> {
        let address = self.address_of(id).ok_or(AskError::Nowhere)?;
        let mut message = Vec::from(self.message(Some(id), RpcRequest::PreVote(None))?);
        message.resize(message.len() + size, 0); // No version reads what follows a message.
        self.send(&address, message.into(), limit).await
    }

    fn message(&self, to: Option<NodeId>, request: RpcRequest) -> Result<Bytes, AskError> {
        let from = self.0.identity.id();
        let is_about_identity = matches!(request, RpcRequest::Hello(_)) || to == Some(from);
        if self.is_suspended() && !is_about_identity {
            return Err(AskError::Unreachable(
                "this node takes no part in the store".into(),
            ));
        }
        let envelope = Envelope {
            from,
            to,
            group: self.0.identity.group(),
            request,
            cluster: self.0.cluster.clone(),
        };
        encode(&envelope).map_err(|error| AskError::Refused(error.to_string()))
    }

    async fn send(&self, address: &str, message: Bytes, limit: Duration) -> Result<RpcResponse, AskError> {
        match timeout(limit, self.0.transport.send(address, message)).await {
            Err(_) => Err(AskError::Late),
            Ok(Err(error)) => Err(AskError::Unreachable(error.to_string())),
            Ok(Ok(response)) => {
                match decode(&response).map_err(|error| AskError::Refused(error.to_string()))? {
                    RpcResponse::Refused(reason) => Err(AskError::Refused(reason)),
                    response => Ok(response),
                }
            }
        }
    }

    /// Asks the member with this number.
    pub(crate) async fn ask(
        &self,
        id: NodeId,
        request: RpcRequest,
        limit: Duration,
    ) -> Result<RpcResponse, AskError> {
        let address = self.address_of(id).ok_or(AskError::Nowhere)?;
        self.ask_at(&address, Some(id), request, limit).await
    }
}
