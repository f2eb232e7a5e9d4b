//! Notices that most connections of this node end together, as when a load balancer restarts.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use rollcall_core::Millis;

/// Connections that end one after the other, each within this time after the last, have ended together.
pub(super) const BURST_GAP: Millis = Millis(100);
/// So many connections that end together have been closed by their clients: one process may have several.
pub(super) const FEW: usize = 3;
/// Longest burst. At a busy node some connection ends in each [`BURST_GAP`], and that must not add up.
const MAX_BURST_DURATION: Millis = Millis::secs(5);

/// Connections of any kind that have ended together.
#[derive(Debug, Default)]
pub(super) struct Burst {
    began: Millis,
    /// Number of connections that were open before.
    n_open: usize,
    /// Number of those that have ended.
    n_ended: AtomicUsize,
}

impl Burst {
    /// True when these are more than a few connections, and more than half of all.
    pub(super) fn is_mass_disconnect(&self) -> bool {
        self.n_ended.load(Ordering::Relaxed) > FEW.max(self.n_open / 2)
    }
}

/// Divides the ends of connections into bursts.
#[derive(Debug, Default)]
pub(super) struct Bursts {
    last_end: Option<Millis>,
    current: Arc<Burst>,
}

impl Bursts {
    /// Counts a connection that ends now and leaves `n_left` others. Returns its burst, which may still grow.
    pub(super) fn note_end(&mut self, opened: Millis, n_left: usize, now: Millis) -> Arc<Burst> {
        let is_apart = self
            .last_end
            .replace(now)
            .is_none_or(|last| now.since(last) > BURST_GAP);
        if is_apart || now.since(self.current.began) > MAX_BURST_DURATION {
            self.current = Arc::new(Burst {
                began: now,
                n_open: n_left + 1,
                n_ended: AtomicUsize::new(0),
            });
        }
        if opened <= self.current.began {
            self.current.n_ended.fetch_add(1, Ordering::Relaxed);
        }
        self.current.clone()
    }
}
