//! One connection of a client: its subscriptions, the messages that the client has not answered, and the time of the
//! last sign of life.

use crate::clients::application_name::ApplicationName;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use rollcall_core::model::audience::Channel;
use rollcall_core::registry::ClientId;
use rollcall_core::sdk::Sdk;
use rollcall_core::sync::Mutex;
use rollcall_core::{ClusterFilter, ConfigurationKey, Limit, Limits, Millis, ServiceKey};
use smol_str::SmolStr;

use crate::error::NodeError;
use crate::pattern_watches::watched::Kind;
use crate::request::{ConnectionId, ConnectionInfo};
use crate::rights::Identity;

/// A client counts as moving if its connection ends within this time after it was asked to move, or after this node
/// stood still.
pub(crate) const MOVE_WINDOW: Millis = Millis(30_000);

/// A message that a client has to answer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Awaited {
    /// The list of a service, for the subscription with this clusters text.
    Push(ServiceKey, Option<ClusterFilter>),
    /// The question whether the client lives, after another client has deregistered one of its rows.
    Confirmation,
    /// A request to move to another member.
    Move,
    /// A message about keys of this kind that match this pattern.
    Watch(Kind, SmolStr),
    /// A message that this configuration has changed.
    Configuration(ConfigurationKey),
}

/// What a push is about. Each kind has its own types of acknowledgements.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PushKind {
    /// The list of a service.
    List,
    /// A changed configuration.
    Configuration,
    /// Services that match a pattern.
    ServicePattern,
    /// Configurations that match a pattern.
    ConfigurationPattern,
}

impl Awaited {
    fn push_kind(&self) -> Option<PushKind> {
        match self {
            Awaited::Push(..) => Some(PushKind::List),
            Awaited::Configuration(_) => Some(PushKind::Configuration),
            Awaited::Watch(Kind::Services, _) => Some(PushKind::ServicePattern),
            Awaited::Watch(Kind::Configurations, _) => Some(PushKind::ConfigurationPattern),
            Awaited::Confirmation | Awaited::Move => None,
        }
    }
}

/// A connection of a client.
#[derive(Debug)]
pub(crate) struct Connection {
    pub(crate) id: ConnectionId,
    pub(crate) client: ClientId,
    pub(crate) info: ConnectionInfo,
    /// True when the client may have been told of a configuration for which it has not asked since.
    pub(crate) may_have_unread: AtomicBool,
    /// True when a row of the connection was deregistered elsewhere, and the client has not confirmed it since.
    pub(super) is_in_doubt: AtomicBool,
    pub(crate) opened: Millis,
    state: Mutex<State>,
    last_active: AtomicU64,
    /// The client used to send messages, and has not answered the question whether it lives.
    is_silent: AtomicBool,
    /// The number of silent connections of the node.
    n_silent: Arc<AtomicUsize>,
    /// The first and the last of the requests to move that have followed each other.
    asked_to_move: Mutex<Option<(Millis, Millis)>>,
    /// Time when the client first registered a row of its former connection.
    returned: OnceLock<Millis>,
    /// The last identity of each account that has sent requests. The newest one is at the end.
    identities: Mutex<Vec<Identity>>,
}

#[derive(Debug)]
struct State {
    /// The subscribed services, each with its number of subscriptions.
    subscriptions: BTreeMap<ServiceKey, usize>,
    n_subscriptions: usize,
    awaited: HashMap<u64, Awaited, FixedState>,
    is_closed: bool,
}

impl Connection {
    pub(super) fn new(
        id: ConnectionId,
        client: ClientId,
        info: ConnectionInfo,
        seed: u64,
        n_silent: Arc<AtomicUsize>,
        now: Millis,
    ) -> Self {
        Connection {
            id,
            client,
            info,
            may_have_unread: AtomicBool::new(false),
            is_in_doubt: AtomicBool::new(false),
            opened: now,
            state: Mutex::new(State {
                subscriptions: BTreeMap::new(),
                n_subscriptions: 0,
                awaited: HashMap::with_hasher(FixedState::with_seed(seed)),
                is_closed: false,
            }),
            last_active: AtomicU64::new(now.0),
            is_silent: AtomicBool::new(false),
            n_silent,
            asked_to_move: Mutex::new(None),
            returned: OnceLock::new(),
            identities: Mutex::default(),
        }
    }

    /// How its client reads configurations.
    pub(crate) fn channel(&self) -> Channel {
        Channel::Connection(self.client.origin.0 ^ self.client.number)
    }

    /// Who has sent the last request that needed a right.
    pub(crate) fn identity(&self) -> Identity {
        self.identities.lock().last().cloned().unwrap_or_default()
    }

    /// The name of its application.
    pub(crate) fn application(&self) -> Option<ApplicationName> {
        ApplicationName::of(&self.info.app, &self.identity())
    }

    /// What the client has sent when it connected, with the name under which lists show it.
    pub(crate) fn shown_info(&self) -> ConnectionInfo {
        let mut info = self.info.clone();
        info.app = self.application().map_or(info.app, ApplicationName::shown);
        info
    }

    /// All who have sent requests that needed a right. The instances of the connection may belong to each of them.
    pub(crate) fn identities(&self) -> Vec<Identity> {
        self.identities.lock().clone()
    }

    /// Notes who has sent a request. Returns true when the last request had another identity.
    pub(crate) fn identify(&self, identity: &Identity) -> bool {
        let mut known = self.identities.lock();
        if known.last() == Some(identity) {
            return false;
        }
        known.retain(|former| !former.has_account_of(identity));
        known.reserve_exact(1); // Most connections have one account only.
        known.push(identity.clone());
        true
    }

    /// Notes that the client lives.
    pub(crate) fn touch(&self, now: Millis) {
        self.last_active.fetch_max(now.0, Ordering::Relaxed);
        self.end_silence();
    }

    fn end_silence(&self) {
        if self.is_silent.load(Ordering::Relaxed) && self.is_silent.swap(false, Ordering::Relaxed) {
            self.n_silent.fetch_sub(1, Ordering::Relaxed);
        }
    }

    /// Notes that the client is asked whether it lives.
    pub(crate) fn note_silence(&self) {
        if self.is_regular() && !self.is_silent.swap(true, Ordering::Relaxed) {
            self.n_silent.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// True when the client has sent a message after it connected. The silence of other clients says nothing about the
    /// network.
    pub(crate) fn is_regular(&self) -> bool {
        self.last_active.load(Ordering::Relaxed) > self.opened.0
    }

    /// Time since the last message of the client.
    pub(crate) fn idle(&self, now: Millis) -> Millis {
        now.since(Millis(self.last_active.load(Ordering::Relaxed)))
    }

    /// Notes that the client is asked to go to another member.
    pub(crate) fn ask_to_move(&self, now: Millis) {
        let first = self.moving_since(now).unwrap_or(now);
        *self.asked_to_move.lock() = Some((first, now));
    }

    /// Time of the last request to go to another member, if there was any.
    pub(crate) fn asked_to_move(&self) -> Option<Millis> {
        self.asked_to_move.lock().map(|(_, last)| last)
    }

    /// While [`Connection::is_moving`]: the first of the requests that have followed each other. A drain repeats its request.
    pub(crate) fn moving_since(&self, now: Millis) -> Option<Millis> {
        let (first, last) = (*self.asked_to_move.lock())?;
        (now.since(last) <= MOVE_WINDOW).then_some(first)
    }

    /// True when the client was asked to go to another member a short time ago.
    pub(crate) fn is_moving(&self, now: Millis) -> bool {
        self.moving_since(now).is_some()
    }

    /// True when the client may be moved only to even out the load. Some would miss changed configurations for minutes.
    pub(crate) fn moves_unharmed(&self) -> bool {
        self.info.is_sdk && (self.info.is_naming || !Sdk::of(&self.info.client_version).listens_late)
    }

    /// Notes that the client has registered a row of its former connection. Only the first time counts.
    pub(super) fn note_return(&self, now: Millis) {
        self.returned.get_or_init(|| now);
    }

    /// True when the client has begun to register the rows of its former connection within this time.
    pub(super) fn has_returned(&self, now: Millis, within: Millis) -> bool {
        self.returned.get().is_some_and(|at| now.since(*at) <= within)
    }

    /// True when both connections may belong to the same process.
    pub(super) fn is_like(&self, other: &Connection) -> bool {
        let (a, b) = (&self.info, &other.info);
        (&a.remote_ip, &a.client_ip, a.is_naming) == (&b.remote_ip, &b.client_ip, b.is_naming)
            && (&a.client_version, &a.app) == (&b.client_version, &b.app)
    }

    /// Time when the client connected or was last asked to go to another member, whichever is later.
    pub(crate) fn last_come_or_asked(&self) -> Millis {
        self.asked_to_move().unwrap_or_default().max(self.opened)
    }

    /// Notes one more subscription to a service.
    ///
    /// # Errors
    /// [`NodeError::UnknownConnection`] when the connection is closed, [`NodeError::AboveLimit`] for one subscription
    /// too many.
    pub(crate) fn add_subscription(&self, service: &ServiceKey, limits: &Limits) -> Result<(), NodeError> {
        let mut state = self.state.lock();
        if state.is_closed {
            return Err(NodeError::UnknownConnection);
        }
        let n_to_service = state.subscriptions.get(service).copied().unwrap_or_default() + 1;
        limits.check(Limit::SubscriptionsToService, n_to_service)?;
        limits.check(Limit::SubscriptionsPerConnection, state.n_subscriptions + 1)?;
        state.subscriptions.insert(service.clone(), n_to_service);
        state.n_subscriptions += 1;
        Ok(())
    }

    /// Notes the end of `n_ended` subscriptions to a service.
    pub(crate) fn end_subscriptions(&self, service: &ServiceKey, n_ended: usize) {
        let mut state = self.state.lock();
        let Some(count) = state.subscriptions.get_mut(service) else {
            return;
        };
        let n_ended = n_ended.min(*count);
        *count -= n_ended;
        if *count == 0 {
            state.subscriptions.remove(service);
        }
        state.n_subscriptions -= n_ended;
    }

    pub(crate) fn n_subscriptions(&self) -> usize {
        self.state.lock().n_subscriptions
    }

    /// The services that the client subscribes to over this connection, sorted.
    pub(crate) fn subscriptions(&self) -> Vec<ServiceKey> {
        self.state.lock().subscriptions.keys().cloned().collect()
    }

    /// Notes a message that the client has to answer. Returns false when the connection is closed.
    pub(super) fn expect(&self, request_id: u64, awaited: Awaited) -> bool {
        let mut state = self.state.lock();
        if !state.is_closed {
            state.awaited.insert(request_id, awaited);
        }
        !state.is_closed
    }

    /// Removes and returns the message that an answer belongs to. `None` when nobody waits for the answer.
    pub(crate) fn answered(&self, request_id: u64) -> Option<Awaited> {
        self.state.lock().awaited.remove(&request_id)
    }

    /// The id of the oldest unanswered push of this kind. Ids rise with each message.
    pub(super) fn oldest_unanswered(&self, kind: PushKind) -> Option<u64> {
        let state = self.state.lock();
        let pushes = state
            .awaited
            .iter()
            .filter(|(_, awaited)| awaited.push_kind() == Some(kind));
        pushes.map(|(request_id, _)| *request_id).min()
    }

    pub(super) fn is_closed(&self) -> bool {
        self.state.lock().is_closed
    }

    /// Closes the connection. Returns the services that the client had subscribed to.
    pub(super) fn close(&self) -> Vec<ServiceKey> {
        self.end_silence();
        let mut state = self.state.lock();
        state.is_closed = true;
        state.awaited.clear();
        std::mem::take(&mut state.subscriptions).into_keys().collect()
    }
}
