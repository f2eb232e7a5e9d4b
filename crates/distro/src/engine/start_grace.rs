//! The time after a cold start in which clients register again.

use rollcall_core::{Millis, Now};

use crate::engine::Engine;

impl Engine {
    /// True for one grace after a cold start without a disk snapshot: instances that live may not have registered again.
    pub fn awaits_providers(&self, now: Now) -> bool {
        self.this.lifecycle.awaits_providers(now.mono)
    }

    /// The monotonic end of the grace after a cold start, or 0. Until then lists may lack instances that live, or have dead ones
    /// of a disk snapshot.
    pub fn start_grace_end(&self) -> Millis {
        self.this.lifecycle.start_grace_end()
    }

    /// The time in which all clients that live register again.
    pub fn longest_grace(&self) -> Millis {
        self.this.config.longest_grace()
    }
}
