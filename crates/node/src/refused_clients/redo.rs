//! Makes SDKs that do not retry by themselves repeat the registrations, subscriptions and listeners that were refused.
//!
//! It runs on a timer, because a connection does not show that its client has logged in again.

use std::collections::BTreeMap;
use std::sync::Arc;

use rollcall_core::sdk::{Redo, Sdk};
use rollcall_core::sync::Mutex;
use rollcall_core::{Count, Metrics, Millis};

use crate::action::Action;
use crate::call::Verb;
use crate::clients::connection::Connection;
use crate::clients::connections::Connections;
use crate::moving::ask_to_move::MoveRequests;
use crate::request::ConnectionId;
use crate::turn::Turn;

/// Time from a refusal to the request.
const REDO_DELAY: Millis = Millis::secs(30);

/// The connections that will be asked.
pub(super) struct RedoRequests {
    connections: Arc<Connections>,
    moves: Arc<MoveRequests>,
    /// The time of the request for each.
    due: Mutex<BTreeMap<ConnectionId, Millis>>,
    sent: Count,
}

impl RedoRequests {
    pub(super) fn new(connections: &Arc<Connections>, moves: &Arc<MoveRequests>) -> Self {
        RedoRequests {
            connections: connections.clone(),
            moves: moves.clone(),
            due: Mutex::default(),
            sent: Count::default(),
        }
    }

    /// Schedules a request, unless the client needs none or one is scheduled.
    pub(super) fn schedule(&self, connection: &Connection, verb: Verb, now: Millis) {
        let is_repeated = verb == Verb::Subscribe || (verb == Verb::Write && connection.info.is_naming);
        if is_repeated && redo_of(connection) != Redo::Unasked {
            self.due.lock().entry(connection.id).or_insert(now + REDO_DELAY);
        }
    }

    /// Sends all requests now.
    pub(super) fn send_all(&self, turn: &mut Turn<'_>) {
        self.send_due(Millis(u64::MAX), turn);
    }

    /// Sends the requests that are due at this time, and forgets closed connections.
    pub(super) fn send_due(&self, time: Millis, turn: &mut Turn<'_>) {
        let scheduled = self.due.lock().clone();
        for (id, due) in scheduled {
            let Some(connection) = self.connections.get(id) else {
                self.due.lock().remove(&id);
                continue;
            };
            if due <= time && self.due.lock().remove(&id).is_some() {
                self.send(&connection, turn);
            }
        }
    }

    /// A client that reconnects is asked to move, so that its instances stay listed, and no rollout sees a crash.
    fn send(&self, connection: &Connection, turn: &mut Turn<'_>) {
        match redo_of(connection) {
            Redo::Unasked => return,
            Redo::OnReset => turn.ask(Action::Reset {
                connection: connection.id,
                request_id: self.connections.next_request(),
                to: None,
            }),
            Redo::OnReconnect => {
                self.moves.ask_one(connection.id, None, turn);
            }
            Redo::OnMove => {
                // Go tries a named node without end.
                let Some(to) = self.moves.nearest_destination(turn.now) else {
                    self.due.lock().insert(connection.id, turn.now.mono);
                    return;
                };
                self.moves.ask_one(connection.id, Some(to), turn);
            }
        }
        self.sent.add();
    }

    pub(super) fn metrics(&self, out: &mut Metrics) {
        out.counter(
            "rollcall_redo_requests_sent",
            "Requests to Go and C# clients to repeat refused registrations, subscriptions and listeners",
            &self.sent,
        );
        out.gauge(
            "rollcall_redo_requests_waiting",
            "Connections of refused Go and C# clients that will be asked to repeat their requests within 30 s",
            self.due.lock().len(),
        );
    }
}

fn redo_of(connection: &Connection) -> Redo {
    let sdk = Sdk::of(&connection.info.client_version);
    match connection.info.is_naming {
        true => sdk.naming_redo,
        false => sdk.listening_redo,
    }
}
