//! The guards against empty lists, and the services whose last list readers still see.

use std::collections::{BTreeMap, BTreeSet};

use crate::clock::Millis;
use crate::model::service_key::ServiceKey;
use crate::registry::record::Guarded;
use crate::sync::Mutex;

/// Longest time of a guard.
pub const GUARD_MAX: Millis = Millis(60_000);

/// The guards by service or namespace, and the end time of each last list.
#[derive(Debug, Default)]
pub(crate) struct HeldLists {
    pub(super) guards: Mutex<BTreeMap<Guarded, Millis>>,
    pub(super) held: Mutex<BTreeSet<(Millis, ServiceKey)>>,
}

impl HeldLists {
    /// The guard of a service, with its time. `None` when no guard is set.
    pub(super) fn guard_of(&self, service: &ServiceKey) -> Option<(Guarded, Millis)> {
        let guards = self.guards.lock();
        if guards.is_empty() {
            return None;
        }
        let own = Guarded::Service(service.clone());
        let all = Guarded::Namespace(service.namespace().into());
        [own, all].into_iter().find_map(|guarded| {
            let time = guards.get(&guarded).copied()?;
            Some((guarded, time))
        })
    }

    /// Time until which readers keep the last list of a service that becomes empty now. `None` when they see the empty
    /// list at once.
    pub(super) fn hold_until(&self, service: &ServiceKey, now: Millis) -> Option<Millis> {
        let (_, time) = self.guard_of(service)?;
        (time > Millis(0)).then(|| now + time)
    }

    pub(super) fn note_held(&self, until: Millis, service: &ServiceKey) {
        self.held.lock().insert((until, service.clone()));
    }

    pub(super) fn note_let_go(&self, until: Millis, service: &ServiceKey) {
        self.held.lock().remove(&(until, service.clone()));
    }
}
