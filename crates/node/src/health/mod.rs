//! Finds instances without beats and clients with idle connections.

mod hidden_instances;
mod idle_connections;
mod mass_expiry;

use std::sync::Arc;

use rollcall_core::registry::Judge;
use rollcall_core::sync::Mutex;
use rollcall_core::{Count, Metrics, Millis, Now, ServiceKey};
use rollcall_distro::Fault;

use crate::action::Silenced;
use crate::clients::close_reason::CloseReason;
use crate::clients::connections::Connections;
use crate::component::Component;
use crate::context::NodeContext;
use crate::health::hidden_instances::HiddenInstances;
use crate::health::idle_connections::IdleWatch;
use crate::health::mass_expiry::{Brake, is_suspect};
use crate::operators::switches::Switches;
use crate::request::ConnectionId;
use crate::turn::Turn;

/// Time without judging after which the node counts as swamped. The one long wait after a pause is over sooner.
const SWAMPED_AFTER: Millis = Millis::secs(1);

/// Removes instances and closes connections that have fallen silent.
pub(crate) struct Health {
    context: Arc<NodeContext>,
    switches: Arc<Switches>,
    idle: IdleWatch,
    hidden: HiddenInstances,
    /// Since when an overload has kept the node from judging.
    suspended_since: Mutex<Option<Millis>>,
    beats_brake: Brake,
    idle_brake: Brake,
    instances_removed: Count,
    connections_closed: Count,
}

impl Health {
    pub(crate) fn new(
        context: &Arc<NodeContext>,
        switches: &Arc<Switches>,
        connections: &Arc<Connections>,
        now: Now,
    ) -> Self {
        Health {
            context: context.clone(),
            switches: switches.clone(),
            idle: IdleWatch::new(context, connections, now.mono),
            hidden: HiddenInstances::new(context),
            suspended_since: Mutex::default(),
            beats_brake: Brake::new(Silenced::Beats),
            idle_brake: Brake::new(Silenced::Connections),
            instances_removed: Count::default(),
            connections_closed: Count::default(),
        }
    }

    /// Begins to watch a connection that has just been opened.
    pub(crate) fn watch(&self, id: ConnectionId, now: Now) {
        self.idle.watch(id, now.mono);
    }

    /// For how long an overload has kept the node from judging, if it does now.
    fn measure_suspension(&self, now: Millis) -> Option<Millis> {
        let mut since = self.suspended_since.lock();
        *since = self
            .context
            .overload
            .hides_clients()
            .then(|| since.unwrap_or(now));
        since.map(|since| now.since(since))
    }

    /// Marks instances without beats as unhealthy, and removes them later. Returns the time of the next check.
    fn expire_beats(&self, turn: &mut Turn<'_>) -> Option<Millis> {
        let NodeContext {
            config,
            registry,
            engine,
            ..
        } = &*self.context;
        let is_on = engine.is_ready() && self.switches.effective().judges_beats;
        if !is_on || config.faults.has(Fault::NoExpiry) {
            return None;
        }
        let view = engine.view();
        let may_expire = engine.may_expire();
        let judge = |service: &ServiceKey| {
            if may_expire {
                view.judge(service)
            } else {
                Judge::Elsewhere
            }
        };
        let silence = registry.beat_silence();
        // Beats arrive through any member. So a large share at one owner alone says nothing about the network: the owner
        // may have the services that have died.
        let counts = [silence, engine.share_silence(silence, turn.now)];
        let are_many = counts
            .iter()
            .all(|counts| is_suspect(*counts, config.expiry_brake));
        let is_held = self.beats_brake.holds(silence, are_many, turn);
        let n_removed = registry.judge_beats(is_held, &judge, turn);
        self.instances_removed.add_many(n_removed);
        Some(registry.next_beat_look().max(turn.now.mono + Millis(1)))
    }

    /// Asks idle clients whether they live, and closes connections that have been idle for too long. Returns the time
    /// of the next check.
    fn close_idle(&self, turn: &mut Turn<'_>) -> Option<Millis> {
        let silence = self.idle.silence();
        let are_many = is_suspect(silence, self.context.config.expiry_brake);
        let is_held = self.idle_brake.holds(silence, are_many, turn);
        for connection in self.idle.look(is_held, turn) {
            self.connections_closed.add();
            turn.close(connection, CloseReason::Silent);
        }
        self.idle.next_due()
    }
}

impl Component for Health {
    fn tick(&self, turn: &mut Turn<'_>) -> Option<Millis> {
        let suspension = self.measure_suspension(turn.now.mono);
        let is_swamped = suspension.is_some_and(|lasted| lasted >= SWAMPED_AFTER);
        self.context.engine.note_swamped(is_swamped, turn.now);
        if suspension.is_some() {
            return None;
        }
        let judges_beats = self.switches.effective().judges_beats;
        let due = [
            self.expire_beats(turn),
            self.hidden.tick(judges_beats, turn),
            self.close_idle(turn),
        ];
        due.into_iter().flatten().min()
    }

    fn metrics(&self, out: &mut Metrics, _: Now) {
        out.counter(
            "rollcall_connections_idle_closed",
            "Connections closed because the client was silent",
            &self.connections_closed,
        );
        out.counter(
            "rollcall_beat_rows_expired",
            "Instances removed because their heartbeats were missing",
            &self.instances_removed,
        );
        let n_brakes = Count::default();
        for brake in [&self.beats_brake, &self.idle_brake] {
            n_brakes.add_many(brake.n_held.get() as usize);
        }
        out.counter(
            "rollcall_expiry_brakes",
            "Times that so many clients fell silent at once that their expiry was delayed (expiry_brake)",
            &n_brakes,
        );
        let (beats, connections) = (self.context.registry.beat_silence(), self.idle.silence());
        out.gauge(
            "rollcall_beats_silent",
            "Instances watched by this node that sent heartbeats regularly before and are about to count \
             as silent",
            beats.n_silent,
        );
        out.gauge(
            "rollcall_connections_silent",
            "Connections that were active regularly before and are being asked whether their client lives",
            connections.n_silent,
        );
        out.gauge(
            "rollcall_verdicts_held",
            "Instances and connections whose timeout is over and that are kept because many fell silent \
             at once",
            beats.n_held + connections.n_held,
        );
    }
}
