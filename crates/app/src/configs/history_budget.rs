//! Who keeps the history within `history_size`: evictions of their own, or each change as in earlier releases.

use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::Notify;

/// What changes of configurations share with the task in `history_eviction.rs`.
#[derive(Debug)]
pub(crate) struct HistoryBudget {
    /// `history_size`.
    pub(crate) bytes: u64,
    /// True while a member knows no evictions.
    pub(crate) has_older_member: AtomicBool,
    /// Notified before each change at this node.
    pub(crate) changing: Notify,
}

impl HistoryBudget {
    pub(super) fn new(bytes: u64) -> Self {
        HistoryBudget {
            bytes,
            has_older_member: AtomicBool::new(false),
            changing: Notify::new(),
        }
    }

    /// Announces a change. Returns the size above which the change itself removes the oldest entries.
    pub(super) fn announce_change(&self) -> u64 {
        self.changing.notify_one();
        match self.has_older_member.load(Ordering::Relaxed) {
            true => self.bytes,
            false => u64::MAX,
        }
    }
}
