//! Keeps overrides in the form that all members know. The previous release has none with an unset part.
//!
//! Suppose that all members are new, and an operator sets a weight. `enabled` stays unset, and follows the registration. Then a member
//! of the previous release returns. Its links bring it the override with the registered `enabled` filled in, under the same stamp, so
//! the digests agree. But after the next registration its list would differ. So the others write the filled form too.

use std::sync::Arc;

use rollcall_core::registry::Override;
use rollcall_core::sync::Mutex;
use rollcall_core::{Instance, Metrics, Millis, Now};
use rollcall_distro::message::PARTIAL_OVERRIDES;

use crate::component::Component;
use crate::context::NodeContext;
use crate::turn::Turn;

/// Time between two checks of the members.
const CHECK_INTERVAL: Millis = Millis::secs(1);

/// The form in which a node writes overrides.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OverrideForm {
    /// With unset parts.
    Partial,
    /// With the registered values in their place.
    Filled,
}

impl OverrideForm {
    /// An override in this form. `registered` is `None` while its row is gone.
    pub fn of(self, over: Override, registered: Option<&Instance>) -> Override {
        match self {
            OverrideForm::Partial => over,
            OverrideForm::Filled => over.filled(registered),
        }
    }
}

/// Chooses the form, and fills all overrides while a member of the previous release is listed.
pub struct OverrideForms {
    context: Arc<NodeContext>,
    next_check: Mutex<Millis>,
}

impl OverrideForms {
    pub(crate) fn new(context: &Arc<NodeContext>) -> Self {
        OverrideForms {
            context: context.clone(),
            next_check: Mutex::default(),
        }
    }

    /// The form for a write. A member that has said nothing may be an old one.
    pub fn present(&self) -> OverrideForm {
        let members = self.context.engine.members();
        match members.iter().all(|member| member.speaks(PARTIAL_OVERRIDES)) {
            true => OverrideForm::Partial,
            false => OverrideForm::Filled,
        }
    }
}

impl Component for OverrideForms {
    fn tick(&self, turn: &mut Turn<'_>) -> Option<Millis> {
        let NodeContext { registry, engine, .. } = &*self.context;
        if turn.now.mono < *self.next_check.lock() {
            return None;
        }
        *self.next_check.lock() = turn.now.mono + CHECK_INTERVAL;
        // A node that still loads may lack the registrations.
        if engine.is_ready_at(turn.now)
            && engine
                .members()
                .iter()
                .any(|member| member.lacks(PARTIAL_OVERRIDES))
        {
            registry.fill_overrides(turn);
        }
        None
    }

    fn metrics(&self, _: &mut Metrics, _: Now) {}
}
