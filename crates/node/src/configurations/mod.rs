//! Tells clients that a configuration has changed. The texts are in the replicated store; the server tells this component which
//! configuration has changed on this member.
//!
//! A client of 2.x and 3.x listens over its connection until it says otherwise, and gets a message with each change, again
//! and again until it acknowledges one. The message has no text: the client then asks for the configuration, and
//! is reminded if it does not. A 1.x client sends a request that waits for the next change ([`Configurations::poll`]).

mod endings;
mod listener;
mod listener_set;
mod polls;
mod progress;
mod state;
mod traces;
mod withholding;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use foldhash::fast::FixedState;
use rollcall_core::model::audience::Channel;
use rollcall_core::sync::Mutex;
use rollcall_core::{ConfigurationKey, Count, Limit, Metrics, Millis, Now};
use smol_str::SmolStr;

use crate::action::{Action, CorrelationId};
use crate::clients::close_reason::CloseReason;
use crate::clients::connection::Awaited;
use crate::clients::connections::Connections;
use crate::component::Component;
use crate::configurations::listener::{ByKey, Listener, Message};
pub use crate::configurations::listener::{Heard, Md5};
use crate::configurations::listener_set::ListenerKey;
pub use crate::configurations::polls::{ListeningClient, POLL_SERIES_GAP};
pub use crate::configurations::progress::{ListenerProgress, PollAges};
use crate::configurations::state::State;
pub use crate::configurations::traces::{Trace, TraceCursor, TraceKind, TracedContent};
use crate::context::NodeContext;
use crate::error::NodeError;
use crate::request::ConnectionId;
use crate::turn::Turn;

/// Accepts some clients by IP address and channel; `None` stands for all.
pub type ClientFilter<'a> = Option<&'a dyn Fn(&SmolStr, Channel) -> bool>;

/// Who listens to configurations.
pub struct Configurations {
    context: Arc<NodeContext>,
    connections: Arc<Connections>,
    state: Mutex<State>,
    sent: Count,
    repeated: Count,
}

/// A client that listens to a configuration, for operators.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListenerStatus {
    /// IP address of the client.
    pub ip: SmolStr,
    /// The configuration.
    pub key: ConfigurationKey,
    /// MD5 of the text that the client has.
    pub md5: Md5,
}

/// A client that is asked what it holds of a configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AskedClient {
    /// Its connection.
    pub connection: ConnectionId,
    /// Id that the answer repeats.
    pub request_id: u64,
    /// As in [`Heard`].
    pub namespace: Option<SmolStr>,
}

impl Configurations {
    pub(crate) fn new(context: &Arc<NodeContext>, connections: &Arc<Connections>) -> Self {
        Configurations {
            context: context.clone(),
            connections: connections.clone(),
            state: Mutex::new(State::new(context.config.seed)),
            sent: Count::default(),
            repeated: Count::default(),
        }
    }

    fn new_map(&self, capacity: usize) -> ByKey<Heard> {
        ByKey::with_capacity_and_hasher(capacity, FixedState::with_seed(self.context.config.seed))
    }

    /// Notes that the client of a connection listens to these configurations. Compare the texts afterwards, so that no
    /// change between the two is missed.
    ///
    /// Returns others that have changed, and for which the client has not asked. Name them in the answer too: clients of Go
    /// forget a change that they hear of while they wait for this answer.
    ///
    /// # Errors
    /// [`NodeError::UnknownConnection`], and [`NodeError::AboveLimit`] for too many configurations.
    pub fn listen(
        &self,
        id: ConnectionId,
        heard: Vec<(ConfigurationKey, Heard)>,
        now: Now,
    ) -> Result<Vec<(ConfigurationKey, Heard)>, NodeError> {
        let connection = self.connections.get(id).ok_or(NodeError::UnknownConnection)?;
        connection.touch(now.mono);
        let mut state = self.state.lock();
        let own = state.connections.get(&id).map(|listener| &listener.heard);
        let is_new = |key: &ConfigurationKey| own.is_none_or(|own| !own.contains_key(key));
        let n_new = heard.iter().filter(|(key, _)| is_new(key)).count();
        let n_keys = own.map_or(0, |own| own.len()) + n_new;
        self.context
            .limits
            .check(Limit::SubscriptionsPerConnection, n_keys)?;
        for (key, _) in &heard {
            let listeners = state.by_key.entry(key.clone()).or_default();
            listeners.insert(ListenerKey::Connection(id));
        }
        let mut others = Vec::new();
        if !heard.is_empty() {
            let listener = state
                .connections
                .entry(id)
                .or_insert_with(|| Listener::new(self.new_map(n_new)));
            for (key, heard) in heard {
                listener.hear(key, heard);
            }
            others = listener.take_unread();
        }
        drop(state);
        // The connection may have ended meanwhile. Then nobody else would forget it.
        if self.connections.get(id).is_none() {
            self.state.lock().end_connection(id);
            return Err(NodeError::UnknownConnection);
        }
        Ok(others)
    }

    /// Notes that the response to [`Configurations::listen`] names these configurations as changed, so that the next reads of
    /// the client count as its progress.
    pub fn expect_fetches(&self, id: ConnectionId, keys: &[&ConfigurationKey], now: Now) {
        let Some(connection) = self.connections.get(id).filter(|_| !keys.is_empty()) else {
            return;
        };
        if let Some(listener) = self.state.lock().connections.get_mut(&id) {
            keys.iter().for_each(|key| listener.expect_fetch(key, now.mono));
            connection.may_have_unread.store(true, Ordering::Relaxed);
        }
    }

    /// Notes that a client asks for a configuration over its connection, and gets the text with `md5`. Only a client that was
    /// told of a change waits for the lock of all listeners.
    pub fn read(&self, id: ConnectionId, key: &ConfigurationKey, md5: impl FnOnce() -> Md5) {
        let connection = self.connections.get(id);
        let Some(connection) = connection.filter(|found| found.may_have_unread.load(Ordering::Relaxed))
        else {
            return;
        };
        let md5 = md5();
        let mut state = self.state.lock();
        let has_unread = state.connections.get_mut(&id).is_some_and(|listener| {
            listener.fetched(key, md5);
            listener.has_unread()
        });
        connection.may_have_unread.store(has_unread, Ordering::Relaxed);
    }

    /// Notes a request of a 1.x client that waits for a change of one of these configurations. Asks for
    /// [`Action::ConfigurationChanged`] then. As with [`Configurations::listen`], compare the texts afterwards.
    pub fn poll(
        &self,
        correlation_id: CorrelationId,
        client: ListeningClient,
        heard: Vec<(ConfigurationKey, Heard)>,
        now: Now,
    ) {
        let mut by_key = self.new_map(heard.len());
        by_key.extend(heard);
        let mut state = self.state.lock();
        for key in by_key.keys() {
            let listeners = state.by_key.entry(key.clone()).or_default();
            listeners.insert(ListenerKey::Poll(correlation_id));
        }
        let poll = state.answered.follow(client, by_key, now.mono);
        state.polls.insert(correlation_id, poll);
    }

    /// Ends the wait of a request that gets its response now. Its client stays listed for a while.
    pub fn poll_answered(&self, correlation_id: CorrelationId, now: Now) {
        let mut state = self.state.lock();
        if let Some(poll) = state.end_poll(correlation_id) {
            state.answered.add(correlation_id, poll, now.mono);
        }
    }

    /// Tells everybody who listens to this configuration that clients may read another text now.
    pub fn changed(&self, key: &ConfigurationKey, turn: &mut Turn<'_>) {
        self.changed_for(key, None, turn);
    }

    /// The same for the listeners that `picks` accepts.
    pub fn changed_for(&self, key: &ConfigurationKey, picks: ClientFilter<'_>, turn: &mut Turn<'_>) {
        let mut state = self.state.lock();
        let mut listeners = Vec::from_iter(state.listeners_to(key));
        if let Some(picks) = picks {
            listeners.retain(|listener_key| match listener_key {
                ListenerKey::Connection(id) => {
                    let connection = self.connections.get(*id);
                    connection.is_some_and(|found| picks(&found.info.client_ip, found.channel()))
                }
                ListenerKey::Poll(correlation_id) => {
                    let poll = state.polls.get(correlation_id);
                    poll.is_some_and(|poll| picks(&poll.client.ip, Channel::Http))
                }
            });
        }
        for listener in listeners {
            match listener {
                ListenerKey::Poll(correlation_id) => {
                    if let Some(mut poll) = state.end_poll(correlation_id) {
                        poll.since = turn.now.mono;
                        state.answered.add(correlation_id, poll, turn.now.mono);
                    }
                    let key = key.clone();
                    turn.ask(Action::ConfigurationChanged { correlation_id, key });
                }
                ListenerKey::Connection(id) => self.tell(&mut state, id, key, turn),
            }
        }
        turn.wake();
    }

    /// Takes the answer of a client to a message about a configuration.
    pub(crate) fn answered(
        &self,
        id: ConnectionId,
        request_id: u64,
        key: &ConfigurationKey,
        is_ok: bool,
        turn: &mut Turn<'_>,
    ) {
        self.state.lock().with(id, |listener| {
            listener.acknowledged(key, request_id, is_ok, turn.now.mono);
            self.send_next(id, listener, turn);
        });
    }

    /// The clients of this member that listen to a configuration.
    pub fn listeners_to(&self, key: &ConfigurationKey) -> Vec<ListenerStatus> {
        let state = self.state.lock();
        state
            .listeners_to(key)
            .filter_map(|listener_key| {
                let (ip, heard) = self.heard(&state, listener_key)?;
                let md5 = heard.get(key)?.md5;
                let key = key.clone();
                Some(ListenerStatus { ip, key, md5 })
            })
            .collect()
    }

    /// What each connection and each waiting poll that listens to a configuration has of it.
    pub fn progress(&self, key: &ConfigurationKey, now: Now) -> Vec<ListenerProgress> {
        let state = self.state.lock();
        let of = |listener_key| match listener_key {
            ListenerKey::Connection(id) => {
                let connection = self.connections.get(id)?;
                ListenerProgress::of_connection(&connection, state.connections.get(&id)?, key, now.mono)
            }
            ListenerKey::Poll(correlation_id) => ListenerProgress::of_poll(
                correlation_id,
                None,
                state.polls.get(&correlation_id)?,
                key,
                now.mono,
            ),
        };
        state.listeners_to(key).filter_map(of).collect()
    }

    /// The same for the polls that were answered in the last minute, and whose clients have not polled here since.
    pub fn progress_of_answered(&self, key: &ConfigurationKey, now: Now) -> Vec<ListenerProgress> {
        let state = self.state.lock();
        let all = state.answered.all();
        all.filter_map(|(correlation_id, at, poll)| {
            ListenerProgress::of_poll(correlation_id, Some(at), poll, key, now.mono)
        })
        .collect()
    }

    /// The configurations to which a connection or a waiting poll listens.
    pub fn listened(&self) -> Vec<ConfigurationKey> {
        let mut keys = Vec::from_iter(self.state.lock().by_key.keys().cloned());
        keys.sort_unstable();
        keys
    }

    /// The configurations to which a connection listens.
    pub fn keys_of(&self, id: ConnectionId) -> Vec<ConfigurationKey> {
        let state = self.state.lock();
        let listener = state.connections.get(&id).into_iter();
        listener
            .flat_map(|listener| sorted(&listener.heard))
            .map(|(key, _)| key.clone())
            .collect()
    }

    /// The client and the configurations of each long poll from a wanted IP address, also of the polls that were
    /// answered in the last minute.
    pub fn polls(&self, is_wanted: impl Fn(&str) -> bool) -> Vec<(ListeningClient, Vec<ConfigurationKey>)> {
        let state = self.state.lock();
        let polls = state.recent_polls().filter(|poll| is_wanted(&poll.client.ip));
        let keys = |poll: &polls::Poll| sorted(&poll.heard).map(|(key, _)| key.clone()).collect();
        polls.map(|poll| (poll.client.clone(), keys(poll))).collect()
    }

    /// The IP addresses of all [`polls`](Self::polls).
    pub fn polling_ips(&self) -> BTreeSet<SmolStr> {
        let state = self.state.lock();
        state.recent_polls().map(|poll| poll.client.ip.clone()).collect()
    }

    /// The configurations to which the clients at an IP address listen at this member.
    pub fn listeners_at(&self, ip: &str) -> Vec<ListenerStatus> {
        let state = self.state.lock();
        let connections = state.connections.keys().copied().map(ListenerKey::Connection);
        let polls = state.polls.keys().copied().map(ListenerKey::Poll);
        let here = connections.chain(polls).filter_map(|listener_key| {
            let (own, heard) = self.heard(&state, listener_key)?;
            (own == ip).then_some(heard)
        });
        here.flat_map(sorted)
            .map(|(key, heard)| ListenerStatus {
                ip: ip.into(),
                key: key.clone(),
                md5: heard.md5,
            })
            .collect()
    }

    /// The clients at an IP address that listen to anything, each with the id for a question and the namespace of this
    /// configuration as the client writes it. At most `most` clients.
    pub fn clients_at(&self, ip: &str, key: &ConfigurationKey, most: usize) -> Vec<AskedClient> {
        let state = self.state.lock();
        let here = state.connections.iter().filter(|(id, _)| {
            let connection = self.connections.get(**id);
            connection.is_some_and(|connection| connection.info.client_ip == ip)
        });
        let asked = here.take(most).map(|(id, listener)| AskedClient {
            connection: *id,
            request_id: self.connections.next_request(),
            namespace: listener.heard.get(key).and_then(|heard| heard.namespace.clone()),
        });
        asked.collect()
    }

    fn heard<'a>(&self, state: &'a State, listener_key: ListenerKey) -> Option<(SmolStr, &'a ByKey<Heard>)> {
        match listener_key {
            ListenerKey::Connection(id) => {
                let connection = self.connections.get(id)?;
                Some((
                    connection.info.client_ip.clone(),
                    &state.connections.get(&id)?.heard,
                ))
            }
            ListenerKey::Poll(correlation_id) => {
                let poll = state.polls.get(&correlation_id)?;
                Some((poll.client.ip.clone(), &poll.heard))
            }
        }
    }

    fn send_next(&self, id: ConnectionId, listener: &mut Listener, turn: &mut Turn<'_>) {
        while let Some(message) = listener.next(turn.now.mono) {
            self.send(id, listener, message, turn);
        }
        if let Some(at) = listener.resume_at {
            turn.wake_at(at);
        }
    }

    fn send(&self, id: ConnectionId, listener: &mut Listener, message: Message, turn: &mut Turn<'_>) {
        let awaited = Awaited::Configuration(message.key.clone());
        let Some(request_id) = self.connections.expect(id, awaited) else {
            return; // The connection ends, and is forgotten in a moment.
        };
        if let Some(connection) = self.connections.get(id) {
            connection.may_have_unread.store(true, Ordering::Relaxed);
            // Only the repetition counts. The former message would take each acknowledgement without an id from it.
            if let Some(former) = listener.unacknowledged(&message.key) {
                connection.answered(former);
            }
        }
        listener.sent(&message, request_id, turn.now.mono);
        self.sent.add();
        if message.is_repeated() {
            self.repeated.add();
        }
        turn.ask(Action::TellConfiguration {
            connection: id,
            request_id,
            key: message.key,
            namespace: message.namespace,
        });
    }
}

/// The configurations of a listener in the order of their keys.
fn sorted(heard: &ByKey<Heard>) -> std::vec::IntoIter<(&ConfigurationKey, &Heard)> {
    let mut all = Vec::from_iter(heard);
    all.sort_unstable_by_key(|(key, _)| *key);
    all.into_iter()
}

impl Component for Configurations {
    fn tick(&self, turn: &mut Turn<'_>) -> Option<Millis> {
        let mut state = self.state.lock();
        self.follow_rights(&mut state, turn);
        while let Some((at, id)) = state.due.first().copied()
            && at <= turn.now.mono
        {
            state.due.remove(&(at, id));
            let answers = state.with(id, |listener| {
                let Some(messages) = listener.due(turn.now.mono) else {
                    return false;
                };
                for message in messages {
                    self.send(id, listener, message, turn);
                }
                listener.remind(turn.now.mono);
                self.send_next(id, listener, turn);
                // A message that could not be sent belongs to a connection that has ended.
                listener.next_due().is_none_or(|at| at > turn.now.mono)
            });
            if answers != Some(true) {
                state.end_connection(id);
                turn.close(id, CloseReason::Unacknowledged);
            }
        }
        let expires = state.answered.expire(turn.now.mono);
        state
            .due
            .first()
            .map(|(at, _)| *at)
            .into_iter()
            .chain(expires)
            .min()
    }

    fn metrics(&self, out: &mut Metrics, _: Now) {
        let (n_connections, n_polls, n_keys) = {
            let state = self.state.lock();
            (state.connections.len(), state.polls.len(), state.by_key.len())
        };
        out.gauge(
            "rollcall_configuration_listeners",
            "Clients that listen to configurations at this node",
            n_connections + n_polls,
        );
        out.gauge(
            "rollcall_configuration_long_polls",
            "HTTP requests that wait at this node for a change of a configuration",
            n_polls,
        );
        out.gauge(
            "rollcall_configuration_long_polls_answered",
            "Answered long polls that stay listed at this node until their clients poll again",
            self.state.lock().answered.all().len(),
        );
        out.gauge(
            "rollcall_configurations_listened",
            "Configurations to which clients listen at this node",
            n_keys,
        );
        out.gauge(
            "rollcall_rollout_traces_kept",
            "Fetches and ends of listeners that this node keeps for open rollouts",
            self.state.lock().traces.len(),
        );
        out.counter(
            "rollcall_configuration_messages_sent",
            "Messages to clients that a configuration has changed",
            &self.sent,
        );
        out.counter(
            "rollcall_configuration_messages_repeated",
            "Messages about configurations that were sent again, because a client had not acknowledged them or had not asked \
             for the configuration",
            &self.repeated,
        );
    }
}
