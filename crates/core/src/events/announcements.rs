//! The provenance of writes of persistent instances.
//!
//! The commands of the replicated store have no author. So the member that takes such a write announces it to the
//! others before it hands the command to the store. The announcement takes one hop and the command at least two and an
//! fsync. If the command is faster all the same, its event has no author at that member.

use std::collections::VecDeque;

use crate::clock::Millis;
use crate::events::provenance::{Cause, Provenance};
use crate::sync::Mutex;

/// Largest number of announcements that wait. A further one replaces the oldest.
const CAPACITY: usize = 1024;
/// Time after which an announced write counts as failed.
const WRITE_TIMEOUT: Millis = Millis::secs(10);

/// Announced writes that the store has not applied here yet, the newest last.
#[derive(Debug, Default)]
pub struct Announcements(Mutex<VecDeque<(u64, Millis, Provenance)>>);

impl Announcements {
    /// Notes a write of the row with this hash.
    pub fn add(&self, row_hash: u64, provenance: Provenance, now: Millis) {
        let mut waiting = self.0.lock();
        while waiting.len() >= CAPACITY
            || waiting
                .front()
                .is_some_and(|(_, at, _)| now.since(*at) > WRITE_TIMEOUT)
        {
            waiting.pop_front();
        }
        waiting.push_back((row_hash, now, provenance));
    }

    /// Takes the newest announcement of a registration of a row, or for any other `cause` of its removal. Forgets earlier
    /// ones.
    pub(crate) fn take(&self, row_hash: u64, cause: Cause, now: Millis) -> Option<Provenance> {
        let mut found = None;
        self.0.lock().retain(|(hash, at, provenance)| {
            let is_meant =
                *hash == row_hash && (provenance.cause == Cause::Registered) == (cause == Cause::Registered);
            if is_meant && now.since(*at) <= WRITE_TIMEOUT {
                found = Some(provenance.clone());
            }
            !is_meant
        });
        found
    }
}
