//! A future that can go on in another runtime, even while it waits in the queue of the first.

use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::task::{ArcWake, AtomicWaker, waker_ref};
use parking_lot::Mutex;
use tokio::runtime::Handle;

/// Time after which a poll hangs, and must not hold up the end of the process.
const POLL_TIMEOUT: Duration = Duration::from_secs(1);

/// A future that is polled by the newest of the tokio tasks that were started for it.
pub(super) struct MovableTask {
    /// `None` once it has completed or panicked.
    future: Mutex<Option<BoxFuture<'static, ()>>>,
    /// Number of the newest tokio task.
    generation: AtomicU64,
    relay: Arc<WakeRelay>,
}

/// The waker of the future. It stays the same across moves, because connections keep their first one.
#[derive(Default)]
struct WakeRelay(AtomicWaker);

impl ArcWake for WakeRelay {
    fn wake_by_ref(relay: &Arc<Self>) {
        relay.0.wake();
    }
}

impl MovableTask {
    pub(super) fn new(future: BoxFuture<'static, ()>) -> Arc<Self> {
        Arc::new(MovableTask {
            future: Mutex::new(Some(future)),
            generation: AtomicU64::new(0),
            relay: Arc::default(),
        })
    }

    /// Lets the future begin or go on in `runtime`.
    pub(super) fn run_on(self: &Arc<Self>, runtime: &Handle) {
        let generation = self.generation.fetch_add(1, Ordering::SeqCst) + 1;
        // The former tokio task ends at its next poll.
        self.relay.0.wake();
        let task = self.clone();
        runtime.spawn(poll_fn(move |context| task.poll_as(generation, context.waker())));
    }

    /// Blocks until a poll that has begun is over.
    pub(super) fn wait_for_poll(&self) {
        drop(self.future.try_lock_for(POLL_TIMEOUT));
    }

    fn poll_as(&self, generation: u64, waker: &Waker) -> Poll<()> {
        let is_replaced = || self.generation.load(Ordering::SeqCst) != generation;
        let mut slot = self.future.lock();
        let Some(mut future) = slot.take_if(|_| !is_replaced()) else {
            return Poll::Ready(());
        };
        self.relay.0.register(waker);
        let relay = waker_ref(&self.relay);
        if future
            .as_mut()
            .poll(&mut Context::from_waker(&relay))
            .is_pending()
        {
            *slot = Some(future);
        }
        // A move just before the registration has woken nobody.
        if slot.is_none() || is_replaced() {
            return Poll::Ready(());
        }
        Poll::Pending
    }
}
