//! Sends clients to the larger side of a cut network.
//!
//! A member in the smaller part asks its clients to go to the members in the larger part. A client can often reach
//! members that its own member cannot reach. The member still serves reads and writes of clients that stay.
//!
//! A member whose address refuses connections is dead, not cut off. It counts for neither side, and no client is sent
//! there.

use std::sync::Arc;

use parking_lot::Mutex;
use rollcall_core::{Count, Metrics, Millis, Now};
use rollcall_distro::Sides;

use crate::action::MovingReport;
use crate::base::Base;
use crate::clients::connection::Connection;
use crate::clients::connections::Connections;
use crate::moving::ask_to_move::MoveRequests;
use crate::room::Room;
use crate::turn::Turn;

/// Time for which a member must be in a minority before it asks clients to move. So a short cut moves nobody.
const LASTS: Millis = Millis(3_000);
/// Time between two checks, and between two groups of requests.
const STEP: Millis = Millis(1_000);
/// Largest number of clients to ask in one step.
const MOST_IN_STEP: usize = 1_000;
/// Shortest time between two requests to the same client. The time grows with the duration of the cut.
const REST: Millis = Millis(60_000);

/// Finds out whether this member is in a minority, and then sends its clients to the others.
pub struct Minority {
    base: Arc<Base>,
    connections: Arc<Connections>,
    requests: Arc<MoveRequests>,
    state: Mutex<State>,
    moved: Count,
}

#[derive(Debug, Default)]
struct State {
    since: Option<Millis>,
    /// The member has been in a minority for [`LASTS`], and sends its clients to the others.
    is_shedding: bool,
    next_look: Millis,
    /// Number of clients to ask in one step, so that all are asked in time.
    n_in_step: usize,
    n_asked: usize,
}

impl Minority {
    pub(crate) fn new(
        base: &Arc<Base>,
        connections: &Arc<Connections>,
        requests: &Arc<MoveRequests>,
    ) -> Self {
        Minority {
            base: base.clone(),
            connections: connections.clone(),
            requests: requests.clone(),
            state: Mutex::default(),
            moved: Count::default(),
        }
    }

    /// True while this member is cut off with a minority and sends its clients to the others.
    pub fn is_here(&self) -> bool {
        self.state.lock().is_shedding
    }

    /// Asks some clients to move, after this member has been in a minority for `lasted`.
    fn send_some_away(&self, state: &mut State, sides: &Sides<'_>, lasted: Millis, turn: &mut Turn<'_>) {
        // The members on the other side keep the rows of these clients for `orphan_unreachable`. All clients are asked
        // within the first half of that time, and can register there in the second half.
        let n_steps = (self.base.config.orphan_unreachable.0 / 2 / STEP.0).max(1) as usize;
        let n_now = self.connections.count().1.div_ceil(n_steps).min(MOST_IN_STEP);
        state.n_in_step = state.n_in_step.max(n_now);
        let (now, rest) = (turn.now.mono, REST.max(Millis(lasted.0 / 2)));
        let may_go = |c: &Connection| {
            let stayed = now.since(c.last_come_or_asked());
            // Clients from before the cut are asked at once, the others after a rest.
            stayed > lasted || stayed >= rest
        };
        let all = self.connections.all().into_iter();
        for connection in { all }
            .filter(|c| c.info.is_sdk && may_go(c))
            .take(state.n_in_step)
        {
            let to = sides.beyond.get(state.n_asked % sides.beyond.len());
            if self
                .requests
                .ask_one(connection.id, to.map(|to| (*to).clone()), turn)
            {
                state.n_asked = state.n_asked.wrapping_add(1);
                self.moved.add();
            }
        }
    }
}

impl Room for Minority {
    fn tick(&self, turn: &mut Turn<'_>) -> Option<Millis> {
        let now = turn.now.mono;
        let mut state = self.state.lock();
        if now < state.next_look {
            return None;
        }
        let members = self.base.engine.members();
        let sides = Sides::of(&self.base.config.self_address, &members);
        if !sides.is_minority_here() || !self.base.engine.is_ready() {
            if state.is_shedding {
                turn.report(MovingReport::MinorityOver);
            }
            *state = State {
                next_look: now + STEP,
                ..State::default()
            };
            return None;
        }
        state.next_look = now + STEP;
        let lasted = now.since(*state.since.get_or_insert(now));
        if lasted < LASTS {
            return None;
        }
        if !state.is_shedding {
            state.is_shedding = true;
            let (n_reached, n_cut_off) = (sides.here.len() - 1, sides.beyond.len());
            turn.report(MovingReport::InMinority { n_reached, n_cut_off });
        }
        self.send_some_away(&mut state, &sides, lasted, turn);
        None
    }

    fn metrics(&self, out: &mut Metrics, _: Now) {
        out.counter(
            "rollcall_minority_moved",
            "Connections asked to move because this node was cut off with the smaller part of the cluster",
            &self.moved,
        );
        out.flag(
            "rollcall_in_minority",
            "1 while this node is cut off with the smaller part of the cluster and moves its clients",
            self.is_here(),
        );
    }
}
