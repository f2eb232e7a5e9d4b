//! Limits how much work of one kind runs at a time, and counts the callers that wait.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use rollcall_core::metrics::Value;
use rollcall_os::blocking_work::on_another_thread;
use smol_str::SmolStr;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// A fixed number of places. Callers get them in the order in which they ask.
#[derive(Debug)]
pub struct WorkLimit {
    free: Arc<Semaphore>,
    n_places: u32,
    n_waiting: AtomicUsize,
}

/// A taken place. The place is free again when this value is dropped.
#[derive(Debug)]
pub struct WorkPermit {
    _permit: Option<OwnedSemaphorePermit>,
}

/// Counts a caller as waiting, until the caller has a place or leaves.
struct Waiting<'a>(&'a AtomicUsize);

impl<'a> Waiting<'a> {
    fn begin(n_waiting: &'a AtomicUsize) -> Self {
        n_waiting.fetch_add(1, Ordering::Relaxed);
        Waiting(n_waiting)
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl WorkLimit {
    /// Creates this number of free places.
    pub fn new(n_places: u32) -> Self {
        WorkLimit {
            free: Arc::new(Semaphore::new(n_places as usize)),
            n_places,
            n_waiting: AtomicUsize::new(0),
        }
    }

    /// Waits for one place.
    pub async fn take(&self) -> WorkPermit {
        self.take_many(1).await
    }

    /// One place, if one is free now.
    pub fn try_take(&self) -> Option<WorkPermit> {
        let permit = self.free.clone().try_acquire_owned().ok()?;
        Some(WorkPermit {
            _permit: Some(permit),
        })
    }

    /// Waits for all places, so that no other work of this kind runs.
    pub async fn take_all(&self) -> WorkPermit {
        self.take_many(self.n_places).await
    }

    /// Waits for a turn in another queue, and then for one place. The caller counts as waiting in both queues.
    pub async fn take_after<T>(&self, turn: impl Future<Output = T>) -> (T, WorkPermit) {
        let waiting = Waiting::begin(&self.n_waiting);
        let turn = turn.await;
        drop(waiting);
        (turn, self.take().await)
    }

    async fn take_many(&self, n_places: u32) -> WorkPermit {
        let _waiting = Waiting::begin(&self.n_waiting);
        let permit = self.free.clone().acquire_many_owned(n_places).await; // Never closed.
        WorkPermit { _permit: permit.ok() }
    }

    /// Number of callers that wait for a place.
    pub fn n_waiting(&self) -> usize {
        self.n_waiting.load(Ordering::Relaxed)
    }

    /// The number of waiting callers, as a value of a metric with this label.
    pub fn waiting(&self, label: &'static str) -> (SmolStr, Value) {
        (SmolStr::new_static(label), Value::Gauge(self.n_waiting() as f64))
    }
}

impl WorkPermit {
    /// Runs `work` on a thread for blocking work. The work goes on when its caller leaves, so the work owns the place.
    pub async fn run<T: Send + 'static>(self, work: impl FnOnce() -> T + Send + 'static) -> T {
        on_another_thread(move || (work(), self).0).await
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn a_caller_counts_as_waiting_until_it_has_a_place_or_leaves() {
        let places = WorkLimit::new(2);
        let first = places.take().await;
        let (mut all, mut leaving) = (Box::pin(places.take_all()), Box::pin(places.take()));
        assert!((&mut all).now_or_never().is_none() && (&mut leaving).now_or_never().is_none());
        assert_eq!(places.n_waiting(), 2);
        drop(leaving);
        assert_eq!(places.n_waiting(), 1);
        drop(first);
        all.await;
        assert_eq!(places.n_waiting(), 0);
    }

    #[tokio::test]
    async fn work_keeps_its_place_when_its_caller_leaves() {
        let places = WorkLimit::new(1);
        let (end, has_ended) = mpsc::channel::<()>();
        let work = places.take().await.run(move || has_ended.recv());
        assert!(work.now_or_never().is_none());
        assert!(places.take().now_or_never().is_none());
        drop(end);
        places.take().await;
    }
}
