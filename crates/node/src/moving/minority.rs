//! Sends clients to the larger side of a cut network.
//!
//! A member in the smaller part asks its clients to go to the members in the larger part. A client can often reach
//! members that its own member cannot reach. The member still serves reads and writes of clients that stay.
//!
//! A member whose address refuses connections is dead, not cut off. It counts for neither side, and no client is sent
//! there.

use std::sync::Arc;

use rollcall_core::sync::Mutex;
use rollcall_core::{Count, Metrics, Millis, Now};
use rollcall_distro::Sides;

use crate::action::MovingReport;
use crate::clients::connections::Connections;
use crate::component::Component;
use crate::context::NodeContext;
use crate::moving::ask_to_move::MoveRequests;
use crate::moving::evacuation::{BATCH_INTERVAL, Evacuation};
use crate::turn::Turn;

/// Time for which a member must be in a minority before it asks clients to move. So a short cut moves nobody.
const EVACUATION_DELAY: Millis = Millis(3_000);
/// Shortest time between two requests to the same client. The time grows with the duration of the cut.
const MIN_MOVE_BACKOFF: Millis = Millis(60_000);

/// Finds out whether this member is in a minority, and then sends its clients to the others.
pub struct Minority {
    context: Arc<NodeContext>,
    connections: Arc<Connections>,
    requests: Arc<MoveRequests>,
    state: Mutex<State>,
    moved: Count,
}

#[derive(Default)]
struct State {
    since: Option<Millis>,
    /// Present once the member has been in a minority for [`EVACUATION_DELAY`].
    evacuation: Option<Evacuation>,
    next_look: Millis,
}

impl Minority {
    pub(crate) fn new(
        context: &Arc<NodeContext>,
        connections: &Arc<Connections>,
        requests: &Arc<MoveRequests>,
    ) -> Self {
        Minority {
            context: context.clone(),
            connections: connections.clone(),
            requests: requests.clone(),
            state: Mutex::default(),
            moved: Count::default(),
        }
    }

    /// True while this member is cut off with a minority and sends its clients to the others.
    pub fn is_here(&self) -> bool {
        self.state.lock().evacuation.is_some()
    }
}

impl Component for Minority {
    fn tick(&self, turn: &mut Turn<'_>) -> Option<Millis> {
        let now = turn.now.mono;
        let mut state = self.state.lock();
        if now < state.next_look {
            return None;
        }
        let members = self.context.engine.members();
        let sides = Sides::of(&self.context.config.self_address, &members);
        if !sides.is_minority_here() || !self.context.engine.is_ready() {
            if state.evacuation.is_some() {
                turn.report(MovingReport::MinorityOver);
            }
            *state = State {
                next_look: now + BATCH_INTERVAL,
                ..State::default()
            };
            return None;
        }
        state.next_look = now + BATCH_INTERVAL;
        let lasted = now.since(*state.since.get_or_insert(now));
        if lasted < EVACUATION_DELAY {
            return None;
        }
        let evacuation = state.evacuation.get_or_insert_with(|| {
            turn.report(MovingReport::InMinority {
                n_reached: sides.here.len() - 1,
                n_cut_off: sides.beyond.len(),
            });
            Evacuation::new(&self.context, &self.connections, &self.requests)
        });
        let rest = MIN_MOVE_BACKOFF.max(Millis(lasted.0 / 2));
        self.moved
            .add_many(evacuation.step(&sides.beyond, lasted, rest, turn));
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
            "1 while this node is cut off with the smaller part of the cluster and moves its clients to \
             the other part",
            self.is_here(),
        );
    }
}
