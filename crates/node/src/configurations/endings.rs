//! The ways in which a listener ends, and which of them leave a trace for a rollout.

use rollcall_core::events::Cause;
use rollcall_core::model::audience::Channel;
use rollcall_core::{ConfigurationKey, Now};
use smol_str::SmolStr;

use crate::action::CorrelationId;
use crate::clients::connection::{Connection, MOVE_WINDOW};
use crate::configurations::Configurations;
use crate::configurations::listener_set::ListenerKey;
use crate::configurations::state::State;
use crate::configurations::traces::{Act, Trace, TraceCursor, TracedContent};
use crate::request::ConnectionId;

impl Configurations {
    /// Notes that the client of a connection no longer listens to these configurations.
    pub fn end(&self, id: ConnectionId, keys: &[ConfigurationKey], now: Now) {
        let connection = self.connections.get(id);
        let mut state = self.state.lock();
        if let Some(connection) = connection {
            trace_end(&mut state, Act::End, &connection, &|key| keys.contains(key), now);
        }
        for key in keys {
            state.forget(key, ListenerKey::Connection(id));
        }
        state.with(id, |listener| keys.iter().for_each(|key| listener.forget(key)));
    }

    /// Forgets a connection that has ended.
    pub(crate) fn connection_ended(&self, connection: &Connection, cause: Cause, now: Now) {
        let is_own_end = matches!(cause, Cause::ConnectionClosed | Cause::ConnectionSilent);
        let asked = connection.moving_since(now.mono);
        let act = self.meaning_of_close(now).filter(|_| is_own_end);
        let act = act.map(|act| asked.map_or(act, Act::EndAfterRequest));
        let mut state = self.state.lock();
        if let Some(act) = act {
            trace_end(&mut state, act, connection, &|_| true, now);
        }
        state.end_connection(connection.id);
    }

    /// Ends the wait of a request whose client has gone. Does nothing for a request that has its response.
    pub fn end_poll(&self, correlation_id: CorrelationId, now: Now) {
        let Some(poll) = self.state.lock().end_poll(correlation_id) else {
            return;
        };
        if let Some(act) = self.meaning_of_close(now) {
            let has = |key: &ConfigurationKey| poll.heard.get(key)?.md5;
            self.state
                .lock()
                .traces
                .add(act, &poll.client.ip, Channel::Http, &has, now);
        }
    }

    /// What it means that a client goes away now. Nothing while this node leaves.
    fn meaning_of_close(&self, now: Now) -> Option<Act> {
        if self.context.engine.is_leaving() {
            None
        } else if self.context.was_unresponsive(now, MOVE_WINDOW) {
            Some(Act::SupposedMove)
        } else {
            Some(Act::End)
        }
    }

    /// Keeps traces of the contents of these rollouts from now on, and of no others.
    pub fn trace(&self, contents: Vec<(ConfigurationKey, TracedContent)>, now: Now) {
        self.state.lock().traces.follow(contents, now);
    }

    /// Notes that a client, which need not listen, gets a gray release.
    pub fn gray_served(&self, key: &ConfigurationKey, md5: [u8; 16], client: (&SmolStr, Channel), now: Now) {
        let (ip, channel) = client;
        let has = |traced: &ConfigurationKey| (traced == key).then_some(md5);
        self.state.lock().traces.add(Act::Fetch, ip, channel, &has, now);
    }

    /// The traces of a rollout after a cursor, the oldest first, and the next cursor. `None` unless the rollout is traced.
    pub fn traces(&self, rollout: u64, cursor: TraceCursor) -> Option<(Vec<Trace>, TraceCursor)> {
        self.state.lock().traces.after(rollout, cursor)
    }

    /// The ends between two cursors that [`Configurations::traces`] leaves out, because this node was unresponsive, and their
    /// clients have probably gone to another one.
    pub fn supposed_moves(&self, rollout: u64, after: TraceCursor, until: TraceCursor) -> Vec<Trace> {
        self.state.lock().traces.supposed_moves(rollout, after, until)
    }
}

fn trace_end(
    state: &mut State,
    act: Act,
    connection: &Connection,
    ends: &dyn Fn(&ConfigurationKey) -> bool,
    now: Now,
) {
    if let Some(listener) = state.connections.get(&connection.id) {
        let ip = &connection.info.client_ip;
        let channel = connection.channel();
        let has = |key: &ConfigurationKey| listener.progress(key).filter(|_| ends(key))?.0;
        state.traces.add(act, ip, channel, &has, now);
    }
}
