//! Serves the streams of an HTTP/2 connection in the task of the connection, as far as they need not wait.
//!
//! Most requests have arrived whole and are answered at once. Only the others get a task of their own.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Waker};

use crate::priority::PriorityTasks;

/// Largest number of streams that one poll of a connection serves itself. Further ones queue behind other tasks.
const AT_A_TIME: usize = 16;

/// The executor of one connection.
#[derive(Clone)]
pub(super) struct InlineStreams {
    n_served: Arc<AtomicUsize>,
    tasks: PriorityTasks,
}

impl InlineStreams {
    pub(super) fn new(tasks: PriorityTasks) -> Self {
        InlineStreams {
            n_served: Arc::default(),
            tasks,
        }
    }

    /// Notes that the connection is polled anew.
    pub(super) fn begin_poll(&self) {
        self.n_served.store(0, Ordering::Relaxed);
    }
}

impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for InlineStreams {
    fn execute(&self, stream: F) {
        let mut stream = Box::pin(stream);
        let has_turn = self.n_served.fetch_add(1, Ordering::Relaxed) < AT_A_TIME;
        // No wake is lost: a new task is polled in any case.
        let mut context = Context::from_waker(Waker::noop());
        if !has_turn || stream.as_mut().poll(&mut context).is_pending() {
            self.tasks.spawn(stream);
        }
    }
}
