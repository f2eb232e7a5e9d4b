//! Prevents many instances or connections from expiring at once. When a large share of all clients fall silent at the
//! same moment, the fault is probably in the network of this node. Then expiry is on hold for some seconds.

use std::sync::atomic::{AtomicU64, Ordering};

use rollcall_core::expiry::silence::Silence;
use rollcall_core::{Count, Millis};

use crate::action::{Action, Silenced};
use crate::turn::Turn;

/// Time for which expiry stays on hold after the last suspicious moment: two intervals of beats. So every client has
/// time to send a sign of life after the network is back.
const RECOVERY_GRACE: Millis = Millis(10_000);

/// Time for which a large share must be silent before [`RECOVERY_GRACE`] applies. Clients that connected together are
/// asked together whether they live, and count as silent until their answers arrive a moment later.
const MIN_SILENCE_DURATION: Millis = Millis(2_000);

/// Up to this number of silent rows never stop expiry, whatever their share. So rows of small clusters always expire
/// at their exact times.
const FREE: usize = 20;

/// True when more than [`FREE`] rows, and more than `percent` of all rows, are silent. Always false for 0 percent.
pub(super) fn is_suspect(silence: Silence, percent: usize) -> bool {
    percent > 0 && silence.n_silent > FREE && silence.n_silent * 100 > silence.n_known * percent
}

/// Puts expiry on hold, for beats or for connections.
#[derive(Debug)]
pub(super) struct Brake {
    what: Silenced,
    /// End of the time for which expiry is on hold; 0 when it is not on hold.
    until: AtomicU64,
    /// Time from which the present suspicion counts as lasting; 0 without a suspicion.
    lasting_from: AtomicU64,
    /// Number of times that expiry was put on hold.
    pub(super) n_held: Count,
}

impl Brake {
    pub(super) fn new(what: Silenced) -> Self {
        Brake {
            what,
            until: AtomicU64::new(0),
            lasting_from: AtomicU64::new(0),
            n_held: Count::default(),
        }
    }

    /// Decides whether expiry is on hold now, and reports each lasting change. `is_suspect`: too many rows are silent
    /// at this moment.
    pub(super) fn holds(&self, silence: Silence, is_suspect: bool, turn: &mut Turn<'_>) -> bool {
        let now = turn.now.mono;
        let lasting_from = match self.lasting_from.load(Ordering::Relaxed) {
            _ if !is_suspect => 0,
            0 => (now + MIN_SILENCE_DURATION).0,
            from => from,
        };
        self.lasting_from.store(lasting_from, Ordering::Relaxed);
        let before = self.until.load(Ordering::Relaxed);
        let after = match is_suspect && lasting_from <= now.0 {
            true => (now + RECOVERY_GRACE).0,
            false if before > now.0 => before,
            false => 0,
        };
        self.until.store(after, Ordering::Relaxed);
        let holds = after > 0;
        if holds != (before > 0) {
            if holds {
                self.n_held.add();
            }
            turn.ask(Action::Brake {
                what: self.what,
                silence,
                holds,
            });
        }
        holds || is_suspect
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_share_of_many_is_suspect() {
        let suspects = |n_silent, n_known, percent| {
            let silence = Silence {
                n_known,
                n_silent,
                n_held: 0,
            };
            is_suspect(silence, percent)
        };
        assert!(suspects(301, 1_000, 30) && !suspects(300, 1_000, 30));
        assert!(suspects(21, 21, 30) && !suspects(20, 20, 30));
        assert!(!suspects(1_000, 1_000, 0));
    }
}
