//! The configurations whose listeners wait for the leader. `listeners.rs` says why.

use std::collections::BTreeSet;

use parking_lot::Mutex;
use rollcall_core::{ConfigurationKey, Metrics};
use tokio::sync::Notify;

/// Largest number of configurations whose listeners wait for the leader. Further ones are compared when they listen again.
const MAX_UNCONFIRMED: usize = 10_000;

/// The configurations of which a listener was not told, because this node could not catch up.
#[derive(Debug, Default)]
pub(super) struct Unconfirmed {
    pub(super) keys: Mutex<BTreeSet<ConfigurationKey>>,
    pub(super) added: Notify,
}

impl Unconfirmed {
    pub(super) fn add(&self, keys: impl IntoIterator<Item = ConfigurationKey>) {
        let mut all = self.keys.lock();
        let room = MAX_UNCONFIRMED.saturating_sub(all.len());
        all.extend(keys.into_iter().take(room));
        self.added.notify_one();
    }

    pub(super) fn metrics(&self, out: &mut Metrics) {
        out.gauge(
            "rollcall_configurations_unconfirmed",
            "Configurations of which a listener has a content that this node has never had, while it cannot reach the leader",
            self.keys.lock().len(),
        );
    }
}
