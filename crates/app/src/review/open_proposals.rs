//! The open proposals in this member's copy of the store, without their texts.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::RwLock;
use rollcall_consensus::parts::configurations::Author;
use rollcall_consensus::parts::proposals::{Change, Closing, Command, Dismissal, Outcome, Proposal};
use rollcall_consensus::{Role, Store, StoreError};
use rollcall_core::Millis;
use rollcall_platform::metrics::counters;
use rollcall_runtime::executor::Executor;
use tokio::sync::Notify;
use tracing::debug;

/// Time after which a proposal closes by itself.
pub(super) const LIFE: Millis = Millis(14 * 86_400_000);
/// Time between two looks for expired proposals, while any is open.
const EXPIRY_PERIOD: Duration = Duration::from_secs(2);

type ById = BTreeMap<u64, Arc<Proposal>>;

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
    all: RwLock<ById>,
    /// What the store has told since it began anew. Readers go on with `all` until all is told.
    anew: RwLock<Option<ById>>,
    changed: Notify,
    counts: Counts,
}

impl OpenProposals {
    pub(crate) fn new(store: Store, exec: &Executor) -> Arc<Self> {
        let proposals = Arc::new(OpenProposals {
            store,
            all: RwLock::default(),
            anew: RwLock::default(),
            changed: Notify::new(),
            counts: Counts::default(),
        });
        let source = proposals.clone();
        exec.sources().add(move |_, out| {
            out.gauge(
                "rollcall_proposals_open",
                "Proposals that wait for a review",
                source.all.read().len(),
            );
            source.counts.metrics(out);
        });
        proposals
    }

    pub(crate) fn begin_anew(&self) {
        *self.anew.write() = Some(ById::new());
    }

    pub(crate) fn take(&self, Change { id, now }: Change) {
        let (mut anew, mut all) = (self.anew.write(), self.all.write());
        let proposals = anew.as_mut().unwrap_or(&mut all);
        match now {
            Some(proposal) => proposals.insert(id, proposal.into()),
            None => proposals.remove(&id),
        };
        self.changed.notify_one();
    }

    pub(crate) fn complete(&self) {
        if let Some(anew) = self.anew.write().take() {
            *self.all.write() = anew;
            self.changed.notify_one();
        }
    }

    pub(super) fn all(&self) -> ById {
        self.all.read().clone()
    }

    /// The proposal with this id. The caller may have learnt of it at a member that is ahead of this one.
    pub(super) async fn find(&self, id: u64) -> Result<Option<Arc<Proposal>>, StoreError> {
        if !self.all.read().contains_key(&id) {
            self.store.catch_up().await?;
        }
        Ok(self.all.read().get(&id).cloned())
    }

    pub(super) async fn write(&self, command: Command) -> Result<Outcome, StoreError> {
        let count = match &command {
            Command::Approve(..) => Some(&self.counts.approved),
            Command::Dismiss(_, Dismissal::Rejected) => Some(&self.counts.rejected),
            Command::Dismiss(_, Dismissal::Expired) => Some(&self.counts.expired),
            Command::Dismiss(_, Dismissal::Withdrawn) | Command::Open { .. } => None,
        };
        let written = self
            .store
            .write(rollcall_consensus::Command::Proposals(command))
            .await?;
        let rollcall_consensus::Outcome::Proposals(outcome) = written else {
            return Err(StoreError::WrongOutcome);
        };
        if let (Some(count), Outcome::Closed(_)) = (count, &outcome) {
            count.add();
        }
        Ok(outcome)
    }

    /// Closes old proposals whenever this node leads the store. Runs until it is dropped.
    pub async fn expire(self: Arc<Self>, exec: Executor) {
        loop {
            while self.all.read().is_empty() {
                self.changed.notified().await;
            }
            tokio::time::sleep(EXPIRY_PERIOD).await;
            if self.store.status().role != Role::Leader {
                continue;
            }
            let now = exec.now();
            for (id, _) in self
                .all()
                .into_iter()
                .filter(|(_, open)| open.created < (now.earliest() - LIFE).0)
            {
                let closing = Closing {
                    id,
                    by: Author::default(),
                    time: now.wall.0,
                    remark: None,
                };
                if let Err(error) = self.write(Command::Dismiss(closing, Dismissal::Expired)).await {
                    debug!(%error, "expired proposals are closed later");
                    break;
                }
            }
        }
    }
}
