//! Data of one call to the registry.

use std::sync::Arc;

use crate::clock::Now;
use crate::events::{Author, Provenance};
use crate::model::service_key::ServiceKey;
use crate::registry::digest::Digests;
use crate::registry::entry_ops::OpWithEntries;
use crate::registry::operation::RowOp;

/// Log of the writes of this member, in the order in which the rows change.
///
/// The caller has the lock of the service, so that the log has the same order as the changes. An implementation may
/// use one lock of its own but no other, and must not call the registry.
pub trait ReplicationLog: Sync {
    /// Adds one operation to the log, and `delta` to the digest of this member in `bucket`. Both become visible
    /// together, so that a digest read at a position of the log covers exactly the operations up to there.
    fn record(&self, op: RowOp, provenance: Provenance, digests: &Digests, bucket: usize, delta: u64);

    /// Does the same for an operation with further entries. A log that others read adds the whole run in one step.
    fn record_run(
        &self,
        run: OpWithEntries,
        provenance: Provenance,
        digests: &Digests,
        bucket: usize,
        mut delta: u64,
    ) {
        for op in run.into_run() {
            self.record(
                op,
                provenance.clone(),
                digests,
                bucket,
                std::mem::take(&mut delta),
            );
        }
    }
}

/// Services whose lists have changed for readers. A service may appear several times.
pub type Changes = Vec<ServiceKey>;

/// Data of one call: its time, the log for writes, and the changes so far.
pub struct Turn<'a> {
    /// Time when the call began.
    pub now: Now,
    /// The replication log of this member, not the event journal.
    pub journal: &'a dyn ReplicationLog,
    /// Services whose lists have changed for readers so far.
    pub changes: Changes,
    /// The author of the request that this call serves.
    pub by: Option<Arc<Author>>,
    /// While true, rows change, but lists keep their entries until [`Registry::show_deferred`](crate::Registry::show_deferred).
    pub defers: bool,
    /// True when this member has changed an override or a record in this turn.
    pub sets_operator_data: bool,
    /// The provenance of the changes that are being made, if the caller knows it better than the registry.
    pub(crate) provenance: Option<Provenance>,
}

impl<'a> Turn<'a> {
    /// Creates a turn that begins now.
    pub fn new(now: Now, journal: &'a dyn ReplicationLog) -> Self {
        Turn {
            now,
            journal,
            changes: Changes::new(),
            by: None,
            defers: false,
            sets_operator_data: false,
            provenance: None,
        }
    }

    /// Gives the changes in `write` a provenance.
    pub fn with_provenance<R>(&mut self, provenance: Provenance, write: impl FnOnce(&mut Self) -> R) -> R {
        let outer = self.provenance.replace(provenance);
        let result = write(self);
        self.provenance = outer;
        result
    }
}
