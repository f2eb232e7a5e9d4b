//! Rows whose entry in the list is not, for a while, what their publications say. A mask changes no row: it is in no log, no
//! digest and no event.

use std::collections::BTreeSet;

use crate::clock::Millis;
use crate::model::service_key::ServiceKey;
use crate::sync::Mutex;

/// Why the list differs from a row.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Mask {
    /// The row has changed by the backlog of a member that was out of reach. The list keeps what it had until all backlogs are
    /// here: one of them may end a row that the next one brings again.
    Deferred,
    /// Its publishers are silent, and this member has no majority that could confirm their death. The list lacks the row.
    Silent,
}

/// The services that may have masks.
#[derive(Debug, Default)]
pub(crate) struct MaskedServices {
    pub(super) deferred: Mutex<BTreeSet<ServiceKey>>,
    /// When the first of them was deferred. Changes under the lock of `deferred`.
    pub(super) deferred_since: Mutex<Option<Millis>>,
    pub(super) silent: Mutex<BTreeSet<ServiceKey>>,
}

impl MaskedServices {
    #[cold]
    pub(super) fn note_deferred(&self, service: &ServiceKey, now: Millis) {
        let mut deferred = self.deferred.lock();
        deferred.insert(service.clone());
        self.deferred_since.lock().get_or_insert(now);
    }
}
