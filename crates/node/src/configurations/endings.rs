//! The ways in which a listener ends, and which of them leave a trace for a rollout.

use rollcall_core::events::Cause;
use rollcall_core::model::audience::Channel;
use rollcall_core::{ConfigurationKey, Now};
use smol_str::SmolStr;

use crate::action::CorrelationId;
use crate::clients::connection::{Connection, MOVE_WINDOW};
use crate::configurations::Configurations;
use crate::configurations::state::{ListenerKey, State};
use crate::configurations::traces::{Trace, TraceCursor, TraceKind, TracedContent};
use crate::request::ConnectionId;

impl Configurations {
    /// Notes that the client of a connection no longer listens to these configurations.
    pub fn end(&self, id: ConnectionId, keys: &[ConfigurationKey], now: Now) {
        let connection = self.connections.get(id);
        let mut state = self.state.lock();
        if let Some(connection) = connection {
            trace_end(&mut state, &connection, &|key| keys.contains(key), now);
        }
        for key in keys {
            state.forget(key, ListenerKey::Connection(id));
        }
        state.with(id, |listener| keys.iter().for_each(|key| listener.forget(key)));
    }

    /// Forgets a connection that has ended.
    pub(crate) fn connection_ended(&self, connection: &Connection, cause: Cause, now: Now) {
        let is_own_end = matches!(cause, Cause::ConnectionClosed | Cause::ConnectionSilent)
            && !connection.is_moving(now.mono)
            && !self.drives_clients_away(now);
        let mut state = self.state.lock();
        if is_own_end {
            trace_end(&mut state, connection, &|_| true, now);
        }
        state.end_connection(connection.id);
    }

    /// Ends the wait of a request whose client has gone. Does nothing for a request that has its response.
    pub fn end_poll(&self, correlation_id: CorrelationId, now: Now) {
        let Some(poll) = self.state.lock().end_poll(correlation_id) else {
            return;
        };
        if !self.drives_clients_away(now) {
            let has = |key: &ConfigurationKey| poll.heard.get(key)?.md5;
            self.state
                .lock()
                .traces
                .add(TraceKind::Ended, &poll.client.ip, Channel::Http, &has, now);
        }
    }

    /// True when clients leave because of this node.
    fn drives_clients_away(&self, now: Now) -> bool {
        self.context.engine.is_leaving() || self.context.was_unresponsive(now, MOVE_WINDOW)
    }

    /// Keeps traces of the contents of these rollouts from now on, and of no others.
    pub fn trace(&self, contents: Vec<(ConfigurationKey, TracedContent)>, now: Now) {
        self.state.lock().traces.follow(contents, now);
    }

    /// Notes that a client, which need not listen, gets a gray release.
    pub fn gray_served(&self, key: &ConfigurationKey, md5: [u8; 16], client: (&SmolStr, Channel), now: Now) {
        let (ip, channel) = client;
        let has = |traced: &ConfigurationKey| (traced == key).then_some(md5);
        self.state
            .lock()
            .traces
            .add(TraceKind::Fetched, ip, channel, &has, now);
    }

    /// The traces of a rollout after a cursor, the oldest first, and the next cursor. `None` unless the rollout is traced.
    pub fn traces(&self, rollout: u64, cursor: TraceCursor) -> Option<(Vec<Trace>, TraceCursor)> {
        self.state.lock().traces.after(rollout, cursor)
    }
}

fn trace_end(state: &mut State, connection: &Connection, ends: &dyn Fn(&ConfigurationKey) -> bool, now: Now) {
    if let Some(listener) = state.connections.get(&connection.id) {
        let ip = &connection.info.client_ip;
        let channel = connection.channel();
        let has = |key: &ConfigurationKey| listener.progress(key).filter(|_| ends(key))?.0;
        state.traces.add(TraceKind::Ended, ip, channel, &has, now);
    }
}
