//! The open proposals in this member's copy of the store, without their texts.

use std::sync::Arc;

use rollcall_consensus::parts::proposals::{Change, Command, Dismissal, Outcome, Proposal};
use rollcall_consensus::{Store, StoreError};
use rollcall_platform::metrics::counters;
use rollcall_runtime::executor::Executor;

use crate::store_map::StoreMap;

counters! {
    struct Counts {
        /// Proposals that were approved at this node.
        approved = "rollcall_proposals_approved",
        /// Proposals that were rejected at this node.
        rejected = "rollcall_proposals_rejected",
        /// Proposals that this node has closed because of their age.
        expired = "rollcall_proposals_expired",
    }
}

/// All open proposals.
pub struct OpenProposals {
    store: Store,
    pub(crate) rows: StoreMap<u64, Proposal>,
    counts: Counts,
}

impl OpenProposals {
    pub(crate) fn new(store: Store, exec: &Executor) -> Arc<Self> {
        let proposals = Arc::new(OpenProposals {
            store,
            rows: StoreMap::default(),
            counts: Counts::default(),
        });
        let source = proposals.clone();
        exec.sources().add(move |_, out| {
            out.gauge(
                "rollcall_proposals_open",
                "Proposals that wait for a review",
                source.rows.count(|_| true),
            );
            source.counts.metrics(out);
        });
        proposals
    }

    pub(crate) fn take(&self, Change { id, now }: Change) {
        self.rows.set(id, now.map(|proposal| *proposal));
    }

    /// The proposal with this id. The caller may have learnt of it at a member that is ahead of this one.
    pub(super) async fn find(&self, id: u64) -> Result<Option<Arc<Proposal>>, StoreError> {
        if self.rows.get(&id).is_none() {
            self.store.catch_up().await?;
        }
        Ok(self.rows.get(&id))
    }

    pub(super) async fn write(&self, command: Command) -> Result<Outcome, StoreError> {
        let count = match &command {
            Command::Approve(..) => Some(&self.counts.approved),
            Command::Dismiss(_, Dismissal::Rejected) => Some(&self.counts.rejected),
            Command::Dismiss(_, Dismissal::Expired) => Some(&self.counts.expired),
            Command::Dismiss(_, Dismissal::Withdrawn) | Command::Open { .. } => None,
        };
        let outcome = self.store.execute(command).await?;
        if let (Some(count), Outcome::Closed(_)) = (count, &outcome) {
            count.add();
        }
        Ok(outcome)
    }
}
