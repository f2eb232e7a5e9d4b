//! What the comparisons of this replica with the others have found.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::parts::Part;
use crate::raft_types::NodeId;

/// Time for which equal digests count. A difference counts until a later comparison finds none.
const EQUALITY_LIFETIME: Duration = Duration::from_mins(5);

/// The last comparison with each member.
#[derive(Debug, Default)]
pub(crate) struct Verdicts(Mutex<BTreeMap<NodeId, Verdict>>);

#[derive(Debug)]
struct Verdict {
    /// The index of the checkpoint.
    index: u64,
    at: Instant,
    differing: BTreeSet<Part>,
}

impl Verdicts {
    /// Notes a comparison at the checkpoint `index`. To repeat one renews it only while the store `is_unchanged` since then. True
    /// when it has found a new difference.
    pub(crate) fn note(&self, id: NodeId, index: u64, is_unchanged: bool, differing: BTreeSet<Part>) -> bool {
        let mut all = self.0.lock();
        let before = all.get(&id);
        let is_new = !differing.is_empty() && before.is_none_or(|before| before.differing != differing);
        let repeated = before.filter(|before| before.index == index && !is_unchanged);
        let at = repeated.map_or_else(Instant::now, |before| before.at);
        all.insert(id, Verdict { index, at, differing });
        is_new
    }

    /// Forgets all members but these.
    pub(crate) fn retain(&self, members: &[NodeId]) {
        self.0.lock().retain(|id, _| members.contains(id));
    }

    /// `None`: the member is away or lags, or the leader has written no checkpoint.
    pub(crate) fn is_equal(&self, id: NodeId) -> Option<bool> {
        match self.0.lock().get(&id)? {
            verdict if !verdict.differing.is_empty() => Some(false),
            verdict => (verdict.at.elapsed() < EQUALITY_LIFETIME).then_some(true),
        }
    }

    /// The parts in which a member differs, if it does.
    pub(crate) fn differing_parts(&self, id: NodeId) -> Option<BTreeSet<Part>> {
        let parts = self.0.lock().get(&id)?.differing.clone();
        (!parts.is_empty()).then_some(parts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn equality_expires_while_writes_go_on_without_a_checkpoint_but_a_difference_stays() {
        let verdicts = Verdicts::default();
        assert!(verdicts.note(3, 5, false, [Part::Users].into()));
        for pause in [Duration::ZERO, EQUALITY_LIFETIME] {
            tokio::time::advance(pause).await;
            verdicts.note(1, 5, true, BTreeSet::new());
            verdicts.note(2, 5, false, BTreeSet::new());
        }
        assert_eq!(
            [1, 2, 3].map(|id| verdicts.is_equal(id)),
            [Some(true), None, Some(false)]
        );
    }
}
