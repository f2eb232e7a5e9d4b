//! The time after a cold start in which clients register again.

use rollcall_core::{Millis, Now};

use crate::engine::Engine;

impl Engine {
    /// True for one grace after a cold start without a disk snapshot: instances that live may not have registered again.
    pub fn awaits_providers(&self, now: Now) -> bool {
        self.this.lifecycle.awaits_providers(now.mono)
    }

    /// True for one grace after any cold start: lists may lack instances that live, or have dead ones of a disk snapshot.
    pub fn is_in_start_grace(&self, now: Now) -> bool {
        self.awaits_providers(now) || self.this.lifecycle.may_list_snapshot_rows(now.mono)
    }

    /// The time in which all clients that live register again.
    pub fn longest_grace(&self) -> Millis {
        self.this.config.longest_grace()
    }
}
