//! Sends clients away from a member whose copy of the replicated store stays behind: they would hear of no change.
//!
//! The member first tells the others that it is impaired. Its clients move only while most members say nothing of the kind. So
//! a lone survivor keeps its clients, and so do members that are all slow.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rollcall_core::sync::Mutex;
use rollcall_core::{Count, Metrics, Millis, Now};

use crate::action::MovingReport;
use crate::clients::connections::Connections;
use crate::component::Component;
use crate::context::NodeContext;
use crate::moving::ask_to_move::MoveRequests;
use crate::moving::evacuation::{BATCH_INTERVAL, Evacuation};
use crate::turn::Turn;

/// Time for which the store may say that it is behind before the member is impaired.
const IMPAIRED_AFTER: Millis = Millis::secs(5);
/// The same before clients move. Members that have fallen behind together have told each other by then.
const EVACUATION_DELAY: Millis = Millis::secs(10);
/// Time after which a client that has come back, or has stayed, is asked again. It has old configurations until then.
const MOVE_BACKOFF: Millis = Millis::secs(30);

/// Acts while this member's copy of the store is behind.
pub struct StoreLag {
    context: Arc<NodeContext>,
    connections: Arc<Connections>,
    requests: Arc<MoveRequests>,
    lag: Mutex<Option<Lag>>,
    is_behind_majority: AtomicBool,
    moved: Count,
}

struct Lag {
    since: Millis,
    next_step: Millis,
    evacuation: Option<Evacuation>,
}

impl StoreLag {
    pub(crate) fn new(
        context: &Arc<NodeContext>,
        connections: &Arc<Connections>,
        requests: &Arc<MoveRequests>,
    ) -> Self {
        StoreLag {
            context: context.clone(),
            connections: connections.clone(),
            requests: requests.clone(),
            lag: Mutex::default(),
            is_behind_majority: AtomicBool::new(false),
            moved: Count::default(),
        }
    }

    /// Notes that the store has begun or ceased to lack writes that it knows to be committed.
    pub fn changed(&self, is_behind: bool, now: Now) {
        *self.lag.lock() = is_behind.then_some(Lag {
            since: now.mono,
            next_step: now.mono,
            evacuation: None,
        });
        self.is_behind_majority.store(false, Ordering::Relaxed);
    }

    /// True while this member has been behind for some seconds, and knows that most members are well. They have the newer data.
    pub fn is_behind_majority(&self) -> bool {
        self.is_behind_majority.load(Ordering::Relaxed)
    }

    fn send_some_away(&self, lag: &mut Lag, turn: &mut Turn<'_>) {
        let members = self.context.engine.members();
        let well = members.iter().filter(|member| member.is_well());
        let mut targets: Vec<_> = well.map(|member| &member.address).collect();
        let are_most = targets.len() * 2 > self.context.engine.list().len();
        self.is_behind_majority.store(are_most, Ordering::Relaxed);
        targets.retain(|address| !self.requests.is_drained(address));
        if !are_most || targets.is_empty() {
            return;
        }
        let evacuation = lag.evacuation.get_or_insert_with(|| {
            turn.report(MovingReport::StoreBehind);
            Evacuation::new(&self.context, &self.connections, &self.requests)
        });
        self.moved
            .add_many(evacuation.step(&targets, turn.now.mono.since(lag.since), MOVE_BACKOFF, turn));
    }
}

impl Component for StoreLag {
    fn tick(&self, turn: &mut Turn<'_>) -> Option<Millis> {
        let now = turn.now.mono;
        let engine = &self.context.engine;
        let mut lag = self.lag.lock();
        let Some(lag) = lag.as_mut() else {
            engine.note_store_behind(false);
            return None;
        };
        if !engine.is_ready() {
            // A member that starts is expected to be behind.
            lag.since = now;
            self.is_behind_majority.store(false, Ordering::Relaxed);
        }
        let lasted = now.since(lag.since);
        engine.note_store_behind(lasted >= IMPAIRED_AFTER);
        if lasted >= EVACUATION_DELAY && now >= lag.next_step {
            lag.next_step = now + BATCH_INTERVAL;
            self.send_some_away(lag, turn);
        }
        None
    }

    fn metrics(&self, out: &mut Metrics, _: Now) {
        out.counter(
            "rollcall_behind_moved",
            "Connections asked to move because this node's copy of the replicated store was behind",
            &self.moved,
        );
    }
}
