//! Makes the Go SDK repeat the registrations and subscriptions that were refused.
//!
//! It repeats them only after connecting. A `ConnectResetRequest` without an address makes it check its connection, keep it, and
//! then do the same. So this is no move. It runs on a timer, because a connection does not show that its client has logged in again.

use std::collections::BTreeMap;
use std::sync::Arc;

use rollcall_core::sync::Mutex;
use rollcall_core::{Count, Metrics, Millis};

use crate::action::Action;
use crate::clients::connection::Connection;
use crate::clients::connections::Connections;
use crate::request::ConnectionId;
use crate::turn::Turn;

/// Start of the version text of that SDK. The others retry by themselves, and Java would reconnect.
const GO_SDK: &str = "Nacos-Go-Client";
/// Time from a refusal to the request.
const REDO_DELAY: Millis = Millis::secs(30);

/// The connections that will be asked.
pub(super) struct RedoRequests {
    connections: Arc<Connections>,
    /// The time of the request for each.
    due: Mutex<BTreeMap<ConnectionId, Millis>>,
    sent: Count,
}

impl RedoRequests {
    pub(super) fn new(connections: &Arc<Connections>) -> Self {
        RedoRequests {
            connections: connections.clone(),
            due: Mutex::default(),
            sent: Count::default(),
        }
    }

    /// Schedules a request, unless the client needs none or one is scheduled.
    pub(super) fn schedule(&self, connection: &Connection, now: Millis) {
        if connection.info.is_naming && connection.info.client_version.starts_with(GO_SDK) {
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
        for (connection, due) in scheduled {
            if self.connections.get(connection).is_none() {
                self.due.lock().remove(&connection);
            } else if due <= time && self.due.lock().remove(&connection).is_some() {
                turn.ask(Action::Reset {
                    connection,
                    request_id: self.connections.next_request(),
                    to: None,
                });
                self.sent.add();
            }
        }
    }

    pub(super) fn metrics(&self, out: &mut Metrics) {
        out.counter(
            "rollcall_redo_requests_sent",
            "Requests to Go clients to repeat refused registrations and subscriptions",
            &self.sent,
        );
        out.gauge(
            "rollcall_redo_requests_waiting",
            "Connections of refused Go clients that will be asked to repeat their requests within 30 s",
            self.due.lock().len(),
        );
    }
}
