//! A queue that every request checks, and that is nearly always empty.

use std::sync::atomic::{AtomicBool, Ordering};

use crate::sync::Mutex;

/// A queue that takes no lock to find that it is empty.
#[derive(Debug)]
pub(super) struct FlaggedQueue<T> {
    items: Mutex<Vec<T>>,
    /// Changes only under the lock.
    has_items: AtomicBool,
}

impl<T> FlaggedQueue<T> {
    pub(super) fn new() -> Self {
        FlaggedQueue {
            items: Mutex::default(),
            has_items: AtomicBool::new(false),
        }
    }

    pub(super) fn push(&self, item: T) {
        let mut items = self.items.lock();
        items.push(item);
        self.has_items.store(true, Ordering::SeqCst);
    }

    pub(super) fn has_items(&self) -> bool {
        self.has_items.load(Ordering::SeqCst)
    }

    /// Removes and returns all items, the oldest first.
    pub(super) fn take(&self) -> Vec<T> {
        if !self.has_items() {
            return Vec::new();
        }
        let mut items = self.items.lock();
        self.has_items.store(false, Ordering::SeqCst);
        std::mem::take(&mut items)
    }
}
