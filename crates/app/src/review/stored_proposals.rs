//! The open and the closed proposals in this member's copy of the store, without their texts.

use std::sync::Arc;

use rollcall_consensus::parts::configurations::rules::Reach;
use rollcall_consensus::parts::proposals::closed::{self, ClosedProposal, Ending};
use rollcall_consensus::parts::proposals::{Change, Command, Dismissal, Outcome, Proposal};
use rollcall_consensus::{Store, StoreError};
use rollcall_platform::metrics::counters;
use rollcall_runtime::executor::Executor;
use smol_str::SmolStr;

use crate::store::store_map::StoreMap;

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

/// An open or a closed proposal.
#[derive(Clone, Debug)]
pub(super) enum StoredProposal {
    Open(Arc<Proposal>),
    Closed(Arc<ClosedProposal>),
}

impl StoredProposal {
    pub(super) fn proposal(&self) -> &Proposal {
        match self {
            StoredProposal::Open(open) => open,
            StoredProposal::Closed(closed) => &closed.proposal,
        }
    }

    pub(super) fn closed(&self) -> Option<&ClosedProposal> {
        match self {
            StoredProposal::Open(_) => None,
            StoredProposal::Closed(closed) => Some(closed),
        }
    }
}

/// All proposals.
pub struct StoredProposals {
    store: Store,
    pub(super) open: StoreMap<u64, Proposal>,
    pub(super) closed: StoreMap<u64, ClosedProposal>,
    counts: Counts,
}

impl StoredProposals {
    pub(crate) fn new(store: Store, exec: &Executor) -> Arc<Self> {
        let proposals = Arc::new(StoredProposals {
            store,
            open: StoreMap::default(),
            closed: StoreMap::default(),
            counts: Counts::default(),
        });
        let source = proposals.clone();
        exec.sources().add(move |_, out| {
            out.gauge(
                "rollcall_proposals_open",
                "Proposals that wait for a review",
                source.open.count(|_| true),
            );
            source.counts.metrics(out);
        });
        proposals
    }

    pub(crate) fn begin_reload(&self) {
        self.open.begin_reload();
        self.closed.begin_reload();
    }

    pub(crate) fn apply_change(&self, Change { id, now }: Change) {
        self.open.set(id, now.map(|proposal| *proposal));
    }

    pub(crate) fn apply_closed_change(&self, closed::Change { id, now }: closed::Change) {
        self.closed.set(id, now.map(|proposal| *proposal));
    }

    pub(crate) fn complete(&self) {
        self.closed.complete();
        self.open.complete();
    }

    /// True when an open or a closed proposal is about this namespace.
    pub fn has_any_in(&self, namespace: &str) -> bool {
        let is_in = |proposal: &Proposal| proposal.files.first().key.namespace == namespace;
        self.open.all().values().any(|open| is_in(open))
            || self.closed.all().values().any(|closed| is_in(&closed.proposal))
    }

    /// The proposal with this id. The caller may have learnt of it at a member that is ahead of this one.
    pub(super) async fn find(&self, id: u64) -> Result<Option<StoredProposal>, StoreError> {
        let get = || {
            let open = self.open.get(&id).map(StoredProposal::Open);
            self.closed.get(&id).map(StoredProposal::Closed).or(open)
        };
        if get().is_none() {
            self.store.catch_up().await?;
        }
        Ok(get())
    }

    /// Who has made the machine token that has proposed the content of a rollout.
    pub(crate) fn maker_behind(&self, rollout: u64) -> Option<SmolStr> {
        let mut closed = self.closed.all().into_values();
        let approved = closed.find(|closed| closed.ending == Ending::RolledOut(rollout))?;
        approved.proposal.maker.clone()
    }

    /// Writes a command whose decision does not depend on listeners.
    pub(super) async fn write(&self, command: Command) -> Result<Outcome, StoreError> {
        self.write_with(command, Reach::Listeners).await
    }

    pub(super) async fn write_with(&self, command: Command, reach: Reach) -> Result<Outcome, StoreError> {
        let count = match &command {
            Command::Approve(..) => Some(&self.counts.approved),
            Command::Dismiss(_, Dismissal::Rejected) => Some(&self.counts.rejected),
            Command::Dismiss(_, Dismissal::Expired) => Some(&self.counts.expired),
            Command::Dismiss(_, Dismissal::Withdrawn) | Command::Open { .. } => None,
        };
        let outcome = self.store.execute(closed::Command::Keep(command, reach)).await?;
        if let (Some(count), Outcome::Closed(_)) = (count, &outcome) {
            count.add();
        }
        Ok(outcome)
    }
}
