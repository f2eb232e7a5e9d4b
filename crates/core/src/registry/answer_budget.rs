//! Bounds the memory that lists keep for further readers.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use bytes::Bytes;

/// Limit for the bytes of encoded answers, over all services of a registry.
#[derive(Debug)]
pub struct AnswerBudget {
    used: AtomicUsize,
    limit: usize,
}

impl AnswerBudget {
    /// A budget of `limit` bytes.
    pub fn new(limit: usize) -> Self {
        AnswerBudget {
            used: AtomicUsize::new(0),
            limit,
        }
    }

    /// The number of bytes in use.
    pub fn used(&self) -> usize {
        self.used.load(Relaxed)
    }

    pub(super) fn has_room_for(&self, n_bytes: usize) -> bool {
        self.used() + n_bytes <= self.limit
    }

    /// Counts a value for as long as the result lives. `None` if it does not fit.
    pub(super) fn keep<T: Measured>(self: &Arc<Self>, value: T) -> Option<Kept<T>> {
        let n_bytes = value.n_bytes();
        let fits = self.used.fetch_add(n_bytes, Relaxed) + n_bytes <= self.limit;
        let kept = Kept {
            value,
            budget: self.clone(),
        };
        fits.then_some(kept)
    }
}

/// A value whose memory is known, and never changes.
pub(super) trait Measured {
    fn n_bytes(&self) -> usize;
}

impl Measured for Bytes {
    fn n_bytes(&self) -> usize {
        self.len()
    }
}

/// A value that counts against the budget until it is dropped.
#[derive(Debug)]
pub(super) struct Kept<T: Measured = Bytes> {
    pub(super) value: T,
    budget: Arc<AnswerBudget>,
}

impl<T: Measured> Drop for Kept<T> {
    fn drop(&mut self) {
        self.budget.used.fetch_sub(self.value.n_bytes(), Relaxed);
    }
}
