//! Serves the streams of an HTTP/2 connection in the task of the connection, as far as they need not wait.
//!
//! Most requests have arrived whole and are answered at once. A response that fills its send buffer goes on once h2
//! has emptied that, so that it needs no further system call. Only the other streams get a task of their own.
//!
//! This module is for speed: `scripts/bench.sh` shows whether it still pays after an upgrade of hyper or h2.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::task::{Context, Poll, Wake, Waker};

use futures_util::future::BoxFuture;
use parking_lot::Mutex;

use crate::priority::PriorityTasks;

/// Largest number of streams that one poll of a connection serves itself. Further ones queue behind other tasks.
const AT_A_TIME: usize = 16;

type Stream = BoxFuture<'static, ()>;

/// The executor of one connection.
#[derive(Clone)]
pub(super) struct InlineStreams {
    current: Arc<CurrentPoll>,
    tasks: PriorityTasks,
}

#[derive(Default)]
struct CurrentPoll {
    n_served: AtomicUsize,
    unfinished: Mutex<Vec<Stream>>,
    woken: Arc<WakeFlag>,
}

/// The waker of streams without a task. No wake is lost: a new task is polled in any case.
#[derive(Default)]
struct WakeFlag(AtomicBool);

impl Wake for WakeFlag {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl InlineStreams {
    pub(super) fn new(tasks: PriorityTasks) -> Self {
        InlineStreams {
            current: Arc::default(),
            tasks,
        }
    }

    /// Polls the connection, which hands its new streams to this executor.
    pub(super) fn drive<T>(&self, mut poll_connection: impl FnMut() -> Poll<T>) -> Poll<T> {
        self.current.n_served.store(0, Ordering::Relaxed);
        self.current.woken.0.store(false, Ordering::Relaxed);
        let mut polled = poll_connection();
        let mut unfinished = self.take_unfinished();
        if !unfinished.is_empty() && polled.is_pending() && self.current.woken.0.load(Ordering::Relaxed) {
            for stream in unfinished {
                self.serve(stream);
            }
            polled = poll_connection();
            unfinished = self.take_unfinished();
        }
        for stream in unfinished {
            self.tasks.spawn(stream);
        }
        polled
    }

    fn serve(&self, mut stream: Stream) {
        let waker = Waker::from(self.current.woken.clone());
        if stream
            .as_mut()
            .poll(&mut Context::from_waker(&waker))
            .is_pending()
        {
            self.current.unfinished.lock().push(stream);
        }
    }

    fn take_unfinished(&self) -> Vec<Stream> {
        std::mem::take(&mut *self.current.unfinished.lock())
    }
}

impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for InlineStreams {
    fn execute(&self, stream: F) {
        let stream: Stream = Box::pin(stream);
        if self.current.n_served.fetch_add(1, Ordering::Relaxed) < AT_A_TIME {
            self.serve(stream);
        } else {
            self.tasks.spawn(stream);
        }
    }
}

#[cfg(test)]
mod tests {
    use hyper::rt::Executor;
    use tokio::sync::{Semaphore, oneshot};

    use super::*;

    /// Drives a connection that makes room in each poll, with a stream that needs room `n_waits` times. Returns the stream's end.
    fn drive_stream(n_waits: u32) -> oneshot::Receiver<()> {
        let streams = InlineStreams::new(PriorityTasks::default());
        let room = Arc::new(Semaphore::new(0));
        let awaited = room.clone();
        let (end, ended) = oneshot::channel();
        let mut stream = Some(async move {
            for _ in 0..n_waits {
                awaited.acquire().await.unwrap().forget();
            }
            end.send(()).unwrap();
        });
        let polled: Poll<()> = streams.drive(|| {
            if let Some(stream) = stream.take() {
                streams.execute(stream);
            }
            room.add_permits(1);
            Poll::Pending
        });
        assert!(polled.is_pending());
        ended
    }

    #[tokio::test]
    async fn a_stream_that_its_connection_wakes_goes_on_once_and_then_gets_a_task() {
        assert!(drive_stream(0).try_recv().is_ok());
        assert!(drive_stream(1).try_recv().is_ok());
        let mut ended = drive_stream(2);
        assert!(ended.try_recv().is_err());
        ended.await.unwrap();
    }
}
