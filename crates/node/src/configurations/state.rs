//! All listeners of this node, by client and by configuration.

use std::collections::{BTreeMap, BTreeSet};

use foldhash::fast::FixedState;
use hashbrown::hash_map::EntryRef;
use rollcall_core::{ConfigurationKey, Millis};

use crate::action::CorrelationId;
use crate::configurations::listener::{ByKey, Listener};
use crate::configurations::listener_set::{ListenerKey, ListenerSet};
use crate::configurations::polls::{AnsweredPolls, Poll};
use crate::configurations::traces::Traces;
use crate::request::ConnectionId;

#[derive(Debug, Default)]
pub(super) struct State {
    pub(super) connections: BTreeMap<ConnectionId, Listener>,
    pub(super) polls: BTreeMap<CorrelationId, Poll>,
    pub(super) answered: AnsweredPolls,
    pub(super) by_key: ByKey<ListenerSet>,
    /// Times at which messages must be repeated, at most one for each connection.
    pub(super) due: BTreeSet<(Millis, ConnectionId)>,
    /// Changes of which a client is not told, because the client may not read the configuration now.
    pub(super) withheld: BTreeMap<ConnectionId, BTreeSet<ConfigurationKey>>,
    /// The version of the rights with which `withheld` was last checked.
    pub(super) rights_version: u64,
    pub(super) traces: Traces,
}

impl State {
    pub(super) fn new(seed: u64) -> Self {
        State {
            by_key: ByKey::with_hasher(FixedState::with_seed(seed)),
            ..State::default()
        }
    }

    pub(super) fn listeners_to(&self, key: &ConfigurationKey) -> impl Iterator<Item = ListenerKey> {
        self.by_key.get(key).into_iter().flat_map(ListenerSet::iter)
    }

    /// The polls that wait, and those that were answered in the last minute.
    pub(super) fn recent_polls(&self) -> impl Iterator<Item = &Poll> {
        let answered = self.answered.all().map(|(.., poll)| poll);
        self.polls.values().chain(answered)
    }

    pub(super) fn forget(&mut self, key: &ConfigurationKey, listener_key: ListenerKey) {
        if let ListenerKey::Connection(id) = listener_key
            && let Some(keys) = self.withheld.get_mut(&id)
            && keys.remove(key)
            && keys.is_empty()
        {
            self.withheld.remove(&id);
        }
        if let EntryRef::Occupied(mut listeners) = self.by_key.entry_ref(key) {
            listeners.get_mut().remove(listener_key);
            if listeners.get().is_empty() {
                listeners.remove();
            }
        }
    }

    /// Runs `work` on a connection, and keeps the time of its next repetition up to date.
    pub(super) fn with<T>(&mut self, id: ConnectionId, work: impl FnOnce(&mut Listener) -> T) -> Option<T> {
        let listener = self.connections.get_mut(&id)?;
        if let Some(at) = listener.next_due() {
            self.due.remove(&(at, id));
        }
        let done = work(listener);
        if listener.heard.is_empty() {
            self.connections.remove(&id);
        } else if let Some(at) = listener.next_due() {
            self.due.insert((at, id));
        }
        Some(done)
    }

    pub(super) fn end_connection(&mut self, id: ConnectionId) {
        let Some(listener) = self.connections.remove(&id) else {
            return;
        };
        if let Some(at) = listener.next_due() {
            self.due.remove(&(at, id));
        }
        for key in listener.heard.keys() {
            self.forget(key, ListenerKey::Connection(id));
        }
    }

    pub(super) fn end_poll(&mut self, correlation_id: CorrelationId) -> Option<Poll> {
        let poll = self.polls.remove(&correlation_id)?;
        for key in poll.heard.keys() {
            self.forget(key, ListenerKey::Poll(correlation_id));
        }
        Some(poll)
    }
}
