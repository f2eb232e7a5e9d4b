//! What the parts of the mirror share, and its metrics.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use rollcall_core::{Count, MemberId, Metrics};
use rollcall_migration::Nacos;
use rollcall_mirror::{Machine, Totals};
use rollcall_platform::metrics::Sources;

use crate::mirror::reach_state::ReachState;

/// The mirror of this member, with or without a bridge.
#[derive(Default)]
pub(crate) struct Mirror {
    pub(super) running: Mutex<Weak<Running>>,
    pub(super) n_lists: Count,
    pub(super) n_batches: Count,
    pub(super) n_failures: Count,
    /// The copies of persistent instances in the store, as the leader has last seen them.
    pub(super) n_stored: AtomicUsize,
}

/// The way to the Nacos that is mirrored.
pub(crate) struct MirroredNacos {
    /// Its nodes are in the same order on all members.
    pub(crate) nacos: Arc<Nacos>,
    /// Namespaces beside those that either side lists.
    pub(crate) namespaces: Vec<String>,
}

/// The mirror while a bridge runs.
pub(super) struct Running {
    pub(super) machine: Mutex<Machine>,
    pub(super) source: Mutex<Arc<MirroredNacos>>,
    /// The result of the last poll for names; `None` before the first.
    pub(super) names: Mutex<Option<Result<(), String>>>,
    pub(super) reach: Mutex<ReachState>,
    /// The members that leave their services to others, because they have lost Nacos.
    pub(super) without_nacos: Mutex<BTreeSet<MemberId>>,
    /// True while this member is cut off from a majority that exports to Nacos.
    pub(super) yields_exports: AtomicBool,
}

impl Running {
    pub(super) fn source(&self) -> Arc<MirroredNacos> {
        self.source.lock().clone()
    }

    /// The totals of the machine, with the failure of the poll for names.
    pub(super) fn totals(&self) -> Totals {
        let mut totals = self.machine.lock().totals();
        totals.error = totals.error.or_else(|| self.names.lock().clone()?.err());
        totals
    }
}

impl Mirror {
    pub(crate) fn start(sources: &Sources) -> Arc<Self> {
        let mirror = Arc::new(Mirror::default());
        let counted = mirror.clone();
        sources.add(move |_, out| counted.metrics(out));
        mirror
    }

    pub(crate) fn is_running(&self) -> bool {
        self.running().is_some()
    }

    pub(super) fn running(&self) -> Option<Arc<Running>> {
        self.running.lock().upgrade()
    }

    pub(crate) fn totals(&self) -> Totals {
        self.running().map(|running| running.totals()).unwrap_or_default()
    }

    fn metrics(&self, out: &mut Metrics) {
        let totals = self.totals();
        out.flag(
            "rollcall_bridge_mirror_failing",
            "1 while this node cannot read a list from Nacos or register instances there",
            totals.error.is_some(),
        );
        out.gauge(
            "rollcall_bridge_mirror_connections",
            "Open connections of this node to Nacos for instances",
            totals.n_connections,
        );
        out.gauge(
            "rollcall_bridge_mirrored_instances",
            "Instances of clients of Nacos in the services that this node owns",
            totals.n_imported,
        );
        out.gauge(
            "rollcall_bridge_exported_instances",
            "Instances of this cluster that Nacos lists in the services that this node owns",
            totals.n_exported,
        );
        out.gauge(
            "rollcall_bridge_refused_instances",
            "Instances that one side refuses in the services that this node owns",
            totals.n_refused,
        );
        out.gauge(
            "rollcall_bridge_held_instances",
            "Instances whose removal or change at Nacos waits for an operator, in the services that this node owns",
            totals.n_held,
        );
        out.gauge(
            "rollcall_bridge_stored_instances",
            "Persistent instances of Nacos that have a copy in the store; 0 except at the leader",
            if self.is_running() {
                self.n_stored.load(Ordering::Relaxed)
            } else {
                0
            },
        );
        out.gauge(
            "rollcall_bridge_pending_services",
            "Services that wait for a comparison, or for a response of Nacos",
            totals.n_pending,
        );
        out.counter(
            "rollcall_bridge_lists",
            "Lists of instances that Nacos has sent to this node",
            &self.n_lists,
        );
        out.counter(
            "rollcall_bridge_batches",
            "Batches of instances that this node has sent to Nacos",
            &self.n_batches,
        );
        out.counter(
            "rollcall_bridge_mirror_failures",
            "Lost connections and failed requests of the mirror",
            &self.n_failures,
        );
    }
}
