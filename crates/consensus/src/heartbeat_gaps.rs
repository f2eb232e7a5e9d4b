//! Tells from the gaps between a leader's messages whether its silence may only be a delay, as under a CPU quota.

use std::time::Duration;

use tokio::time::Instant;

/// Gap above which a heartbeat is late. They are 200 ms apart, and a CPU quota delays them in steps of 100 ms.
const LATE_GAP: Duration = Duration::from_millis(280);
/// Time for which a late heartbeat counts.
const MEMORY: Duration = Duration::from_secs(15);

/// When the messages of the present leader have arrived.
#[derive(Default)]
pub(crate) struct HeartbeatGaps {
    term: u64,
    last: Option<Instant>,
    last_late: Option<Instant>,
    previous_late: Option<Instant>,
}

impl HeartbeatGaps {
    /// Notes a message of the leader of `term`.
    pub(crate) fn note(&mut self, term: u64, now: Instant) {
        if term != self.term {
            *self = HeartbeatGaps {
                term,
                ..HeartbeatGaps::default()
            };
        }
        if self.last.replace(now).is_some_and(|last| now - last > LATE_GAP) {
            self.previous_late = self.last_late.replace(now);
        }
    }

    /// True when the leader has lately been late, and not only once.
    pub(crate) fn are_irregular(&self, now: Instant) -> bool {
        self.previous_late.is_some_and(|at| now - at < MEMORY)
    }
}
