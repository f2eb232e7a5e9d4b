//! Counts the writes and probes in a row that a leader has not answered.

use parking_lot::Mutex;

use crate::raft_types::NodeId;

/// The count holds for one leader only. A successor that was blamed for it would step down too.
#[derive(Default)]
pub(crate) struct LostMessages(Mutex<Option<Series>>);

#[derive(Clone, Copy)]
struct Series {
    leader: NodeId,
    n_lost: u8,
}

impl LostMessages {
    /// The number of messages in a row that were lost on their way to this leader.
    pub(crate) fn count(&self, leader: NodeId) -> u8 {
        let series = self.0.lock().filter(|series| series.leader == leader);
        series.map_or(0, |series| series.n_lost)
    }

    /// Raises the count for this leader to at least `n_lost`, and forgets that of another.
    pub(crate) fn raise(&self, leader: NodeId, n_lost: u8) {
        let mut series = self.0.lock();
        if series.is_none_or(|series| series.leader != leader || series.n_lost < n_lost) {
            *series = Some(Series { leader, n_lost });
        }
    }

    /// Ends the series.
    pub(crate) fn clear(&self) {
        *self.0.lock() = None;
    }
}
