//! Asks idle clients whether they live, and finds the connections of clients that do not answer.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use rollcall_core::Millis;
use rollcall_core::expiry::silence::Silence;
use rollcall_core::expiry::wheel::Wheel;
use rollcall_core::sync::Mutex;

use crate::action::Action;
use crate::clients::connection::Connection;
use crate::clients::connections::Connections;
use crate::context::NodeContext;
use crate::overload::Overload;
use crate::request::ConnectionId;
use crate::turn::Turn;

/// Time between two questions to an idle client.
const PROBE_INTERVAL: Millis = Millis(2_000);
/// A check that comes so long after a question shows that the node stood still. The answer may be unread.
const STALL_THRESHOLD: Millis = Millis(3_000);
/// Time until the first check of a connection that stays open because many others are silent too.
const HELD_CHECK_DELAY: Millis = Millis(500);
/// Largest number of connections to check in one call.
const LOOKS_AT_A_TIME: usize = 128;

/// The time of the next check of each connection.
pub(super) struct IdleWatch {
    connections: Arc<Connections>,
    overload: Arc<Overload>,
    looks: Mutex<Wheel<Look>>,
    n_held: AtomicUsize,
    detect_after: Millis,
    drop_after: Millis,
}

/// The next check of a connection.
#[derive(Debug)]
struct Look {
    id: ConnectionId,
    /// When the client was last asked whether it lives.
    asked: Option<Millis>,
    /// The connection has been idle for too long, but stays open because many others are silent too.
    is_held: bool,
}

impl IdleWatch {
    pub(super) fn new(context: &NodeContext, connections: &Arc<Connections>, now: Millis) -> Self {
        IdleWatch {
            connections: connections.clone(),
            overload: context.overload.clone(),
            looks: Mutex::new(Wheel::new(now)),
            n_held: AtomicUsize::new(0),
            detect_after: context.config.detect_after,
            drop_after: context.config.drop_after,
        }
    }

    /// Begins to watch a connection that has just been opened.
    pub(super) fn watch(&self, id: ConnectionId, now: Millis) {
        self.look_again(now + self.detect_after, id, None, false);
    }

    pub(super) fn silence(&self) -> Silence {
        Silence {
            n_known: self.connections.len(),
            n_silent: self.connections.n_silent(),
            n_held: self.n_held.load(Ordering::Relaxed),
        }
    }

    pub(super) fn next_due(&self) -> Option<Millis> {
        let looks = self.looks.lock();
        (!looks.is_empty()).then(|| looks.next_due())
    }

    /// Asks idle clients whether they live, and returns the connections that have been idle for too long. Checks at
    /// most [`LOOKS_AT_A_TIME`] connections. With `is_suspect`, clients that used to send messages get twice the time.
    pub(super) fn look(&self, is_suspect: bool, turn: &mut Turn<'_>) -> Vec<ConnectionId> {
        let due = self.looks.lock().advance(turn.now.mono, LOOKS_AT_A_TIME);
        let idle_limit = self.idle_limit();
        let mut dead = Vec::new();
        for look in due {
            let was_held = usize::from(look.is_held);
            self.n_held.fetch_sub(was_held, Ordering::Relaxed);
            if let Some(connection) = self.connections.get(look.id)
                && !self.look_at(&connection, look.asked, idle_limit, is_suspect, turn)
            {
                dead.push(look.id);
            }
        }
        dead
    }

    /// Checks one connection. Returns false when it has been idle for too long.
    fn look_at(
        &self,
        connection: &Connection,
        asked: Option<Millis>,
        idle_limit: Millis,
        is_suspect: bool,
        turn: &mut Turn<'_>,
    ) -> bool {
        let (id, now) = (connection.id, turn.now.mono);
        let idle = connection.idle(now);
        let was_asked = asked.is_some_and(|at| now.since(at) <= STALL_THRESHOLD);
        let is_over = was_asked && idle >= idle_limit;
        let may_be_held = connection.is_regular() && idle < self.drop_after + self.drop_after;
        let is_held = is_over && is_suspect && may_be_held;
        if idle < self.detect_after {
            self.look_again(now + (self.detect_after - idle), id, None, is_held);
            return true;
        }
        if is_over && !is_held {
            return false;
        }
        connection.note_silence();
        turn.ask(Action::Detect {
            connection: id,
            request_id: self.connections.next_request(),
        });
        let left = match is_held {
            // The first hold may be over at once.
            true if idle < self.drop_after + HELD_CHECK_DELAY => HELD_CHECK_DELAY,
            true => PROBE_INTERVAL,
            false if was_asked => idle_limit.since(idle),
            // However late the first question is, the client gets time to answer.
            false => self.drop_after.since(self.detect_after).max(Millis(1)),
        };
        self.look_again(now + left.min(PROBE_INTERVAL), id, Some(now), is_held);
        true
    }

    /// A question and its answer pass the queue of tasks four times, so a congested node allows twice the time.
    fn idle_limit(&self) -> Millis {
        if self.overload.is_congested() {
            self.drop_after + self.drop_after
        } else {
            self.drop_after
        }
    }

    fn look_again(&self, at: Millis, id: ConnectionId, asked: Option<Millis>, is_held: bool) {
        self.n_held.fetch_add(usize::from(is_held), Ordering::Relaxed);
        let look = Look { id, asked, is_held };
        self.looks.lock().add(at, look);
    }
}
