//! Questions to other members. Members are known by their numbers; this file knows at which address each one answers now.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::RwLock;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

use crate::identity::Identity;
use crate::messages::{Answer, Envelope, Hello, Question, decode, encode};
use crate::raft_types::NodeId;

/// Time for which a member counts as there after its last answer.
pub(crate) const PRESENT: Duration = Duration::from_millis(2_500);
/// Time after which a member that only answers cannot reach this node. Members introduce themselves at least every 1.8 s.
const ONE_WAY: Duration = Duration::from_secs(4);

/// The answer of another member, or why there is none.
pub type Sending = Pin<Box<dyn Future<Output = Result<Bytes, SendError>> + Send>>;

/// Reason why a [`Transport`] has no answer.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct SendError(Box<dyn std::error::Error + Send + Sync>);

impl SendError {
    /// The error with this cause.
    pub fn new(cause: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> Self {
        SendError(cause.into())
    }
}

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
    /// The member has refused the question, or its answer cannot be read.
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
        self.at.elapsed() < PRESENT
    }

    /// True when the member runs and answers, but its own questions do not arrive here.
    pub(crate) fn cannot_reach_this_node(&self) -> bool {
        let since = self.only_answers_since;
        self.is_present() && since.is_some_and(|since| self.at - since >= ONE_WAY)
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
    introduced: Notify,
}

impl Peers {
    pub(crate) fn new(transport: Arc<dyn Transport>, identity: Arc<Identity>) -> Peers {
        Peers(Arc::new(Shared {
            transport,
            identity,
            seen: RwLock::default(),
            introduced: Notify::new(),
        }))
    }

    /// Notes where a member is that has introduced itself in a question.
    pub(crate) fn note_question(&self, hello: Hello) {
        self.note(hello, |_| None);
    }

    /// Notes where a member is that has answered an introduction.
    pub(crate) fn note_answer(&self, hello: Hello) {
        self.note(hello, |since| since.or(Some(Instant::now())));
    }

    fn note(&self, hello: Hello, only_answers_since: impl FnOnce(Option<Instant>) -> Option<Instant>) {
        let mut seen = self.0.seen.write();
        seen.retain(|address, other| other.hello.id != hello.id || *address == hello.address);
        let before = seen.get(&hello.address).filter(|before| before.is_present());
        let now = Seen {
            only_answers_since: only_answers_since(before.and_then(|before| before.only_answers_since)),
            at: Instant::now(),
            hello,
        };
        seen.insert(now.hello.address.clone(), now);
        self.0.introduced.notify_one();
    }

    /// Completes when a member has introduced itself since the last call. For one task only.
    pub(crate) async fn introduced(&self) {
        self.0.introduced.notified().await;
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
            Ok(Err(error)) => Err(AskError::Unreachable(error.to_string())),
            Ok(Ok(answer)) => match decode(&answer).map_err(|error| AskError::Refused(error.to_string()))? {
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
