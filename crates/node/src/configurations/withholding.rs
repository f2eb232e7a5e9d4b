//! Keeps changes from listeners that may not get them, until their rights change.

use rollcall_core::ConfigurationKey;

use crate::configurations::Configurations;
use crate::configurations::state::State;
use crate::request::ConnectionId;
use crate::turn::Turn;

impl Configurations {
    /// Tells a client of a change. Withholds the change while the client may not read the configuration.
    pub(super) fn tell(
        &self,
        state: &mut State,
        id: ConnectionId,
        key: &ConfigurationKey,
        turn: &mut Turn<'_>,
    ) {
        if !self
            .connections
            .scope(id, &self.context.rights, turn.now)
            .shows(key)
        {
            state.withheld.entry(id).or_default().insert(key.clone());
            return;
        }
        state.with(id, |listener| {
            listener.changed(key, turn.now.mono);
            self.send_next(id, listener, turn);
        });
    }

    /// Notes that a listening client has not been told of a change, because its query would be refused. It is told after the
    /// next change of rights.
    pub fn withhold(&self, id: ConnectionId, key: &ConfigurationKey) {
        let mut state = self.state.lock();
        if state
            .connections
            .get(&id)
            .is_some_and(|listener| listener.heard.contains_key(key))
        {
            state.withheld.entry(id).or_default().insert(key.clone());
        }
    }

    /// Tells the withheld changes to the clients that have got the right meanwhile.
    pub(super) fn follow_rights(&self, state: &mut State, turn: &mut Turn<'_>) {
        let version = self.context.rights.version();
        if std::mem::replace(&mut state.rights_version, version) == version {
            return;
        }
        for (id, keys) in std::mem::take(&mut state.withheld) {
            for key in keys {
                self.tell(state, id, &key, turn);
            }
        }
    }

    /// True when a client has not been told of a change, because the client lacked the right.
    pub(crate) fn withholds_from(&self, id: ConnectionId) -> bool {
        self.state.lock().withheld.contains_key(&id)
    }
}
