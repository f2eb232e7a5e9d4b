//! Readiness: collects the reasons why the node is unready. Without one, it is ready.

use rollcall_distro::GateWait;

use crate::node::Node;
use crate::operators::status::ServerStatus;
use crate::unready_reason::UnreadyReason;

impl Node {
    /// Why the node fails its readiness check; empty when it passes.
    pub fn unready_reasons(&self) -> Vec<UnreadyReason> {
        let engine = &self.context.engine;
        if engine.is_leaving() {
            return vec![UnreadyReason::Leaving];
        }
        let wait = engine.gate_wait();
        let mut reasons = wait.map_or_else(Vec::new, |_| self.persistent.objections());
        match wait {
            _ if engine.is_unlisted() => reasons.push(UnreadyReason::Unlisted),
            Some(GateWait::Store) if !reasons.is_empty() => {}
            wait => reasons.extend(wait.map(UnreadyReason::from)),
        }
        if self.context.rights.is_waiting() {
            reasons.push(UnreadyReason::PermissionsUnknown);
        }
        // A node that starts is expected to be behind.
        if reasons.is_empty() && self.context.is_outdated() {
            reasons.push(UnreadyReason::StoreOutdated);
        }
        if !matches!(
            self.switches.effective().status,
            None | Some(ServerStatus::ReadOnly)
        ) {
            reasons.push(UnreadyReason::SwitchedOff);
        }
        reasons
    }

    /// True when the node does the work of a member. A switch or an outdated store may still make it refuse some calls.
    pub fn is_ready(&self) -> bool {
        let is_partial = |reason| matches!(reason, UnreadyReason::StoreOutdated | UnreadyReason::SwitchedOff);
        self.unready_reasons().into_iter().all(is_partial)
    }

    /// True when the node has all lists and the rights that it needs. A node may begin to leave before that.
    pub fn is_complete(&self) -> bool {
        self.context.engine.is_complete() && !self.context.rights.is_waiting()
    }
}
