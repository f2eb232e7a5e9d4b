//! Ends an override that was set through the Nacos API soon after its instance has gone. Deploy scripts disable an instance and
//! then kill it, and the next process at that address must not start disabled.
//!
//! An instance that lives can be missing while a member is down or cut off. So the time counts only while all members serve.

use std::sync::Arc;

use rollcall_core::registry::Override;
use rollcall_core::sync::Mutex;
use rollcall_core::{Metrics, Millis, Now, RowKey, ServiceKey};

use crate::component::Component;
use crate::context::NodeContext;
use crate::turn::Turn;

/// Time between two checks of the members.
const CHECK_INTERVAL: Millis = Millis::secs(1);
/// Time for which the other members leave an override to the owner of its service. They act too, because the owner may have
/// started after the instance had gone.
const NON_OWNER_DELAY: Millis = Millis::secs(5);

/// Ends overrides after `nacos_override_life`.
pub struct OverrideExpiry {
    context: Arc<NodeContext>,
    stability: Mutex<Stability>,
}

#[derive(Default)]
struct Stability {
    /// Since when the same processes of all members have served, and been heard here.
    since: Option<Millis>,
    /// The epochs of the other members, which show a restart between two checks.
    epochs: Vec<u64>,
    next_check: Millis,
}

impl OverrideExpiry {
    pub(crate) fn new(context: &Arc<NodeContext>) -> Self {
        OverrideExpiry {
            context: context.clone(),
            stability: Mutex::default(),
        }
    }

    /// Ends the overrides that are due. Those for which `is_native` is true stay for `override_life`; only the server can read
    /// the notes that tell them apart.
    pub fn end_due(&self, is_native: &dyn Fn(&ServiceKey, &RowKey, &Override) -> bool, turn: &mut Turn<'_>) {
        let NodeContext {
            config,
            registry,
            engine,
            ..
        } = &*self.context;
        let gone_before = turn.now.mono - config.nacos_override_life;
        if self
            .check_members(turn.now)
            .is_none_or(|since| since >= gone_before)
        {
            return;
        }
        let view = engine.view();
        for service in registry.overridden_services() {
            let gone_before = match view.owner(&service) == Some(engine.me()) {
                true => gone_before,
                false => gone_before - NON_OWNER_DELAY,
            };
            registry.end_abandoned_overrides(
                &service,
                gone_before,
                &|row, over| is_native(&service, row, over),
                turn,
            );
        }
    }

    /// Returns since when the cluster has been stable, if it is.
    fn check_members(&self, now: Now) -> Option<Millis> {
        let engine = &self.context.engine;
        let mut members = engine.members();
        members.retain(|member| member.is_listed);
        let is_whole = engine.is_ready_at(now)
            && !engine.has_stood_still(now, CHECK_INTERVAL)
            && members
                .iter()
                .all(|member| member.takes_clients() && engine.hears(member, now));
        let epochs: Vec<_> = members
            .iter()
            .filter_map(|member| Some(member.said?.epoch))
            .collect();
        let mut stability = self.stability.lock();
        let since = stability.since.filter(|_| stability.epochs == epochs);
        *stability = Stability {
            since: is_whole.then(|| since.unwrap_or(now.mono)),
            epochs,
            next_check: now.mono + CHECK_INTERVAL,
        };
        stability.since
    }
}

impl Component for OverrideExpiry {
    fn tick(&self, turn: &mut Turn<'_>) -> Option<Millis> {
        if turn.now.mono >= self.stability.lock().next_check {
            self.check_members(turn.now);
        }
        None
    }

    fn metrics(&self, _: &mut Metrics, _: Now) {}
}
