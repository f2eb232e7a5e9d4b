//! Gives a part of a task a waker of its own.
//!
//! The part is polled only when it was woken, so a request does not pay for the timers and signals of its connection. And
//! a part that wakes itself, as hyper does for each request, goes on at once. The runtime would put the task
//! at the end of its queue, and wake another thread for it.

use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::task::{Context, Poll, Wake, Waker};

/// Largest number of polls in a row. Then other tasks get their turn.
const ROUNDS: usize = 2;

/// Bit of the state: the part is polled now.
const POLLED: u8 = 1;
/// Bit of the state: the part must be polled again.
const WOKEN: u8 = 2;

struct Part {
    state: AtomicU8,
    task: Waker,
}

impl Wake for Part {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if self.state.fetch_or(WOKEN, Ordering::AcqRel) == 0 {
            self.task.wake_by_ref();
        }
    }
}

impl Part {
    /// Calls `poll` while the part is woken. The test of instruction counts finds this function by its name.
    #[inline(never)]
    fn run(&self, poll: &mut dyn FnMut() -> Poll<()>) -> Poll<()> {
        if self.state.load(Ordering::Acquire) == 0 {
            return Poll::Pending;
        }
        for _ in 0..ROUNDS {
            self.state.swap(POLLED, Ordering::AcqRel);
            if poll().is_ready() {
                return Poll::Ready(());
            }
            if self.state.fetch_and(!POLLED, Ordering::AcqRel) == POLLED {
                return Poll::Pending;
            }
        }
        self.task.wake_by_ref();
        Poll::Pending
    }
}

/// Completes with the result of `poll`. The future must stay in the task that has polled it first.
pub(super) async fn when_woken<T>(mut poll: impl FnMut(&mut Context<'_>) -> Poll<T>) -> T {
    let part = Arc::new(Part {
        state: AtomicU8::new(WOKEN),
        task: poll_fn(|context| Poll::Ready(context.waker().clone())).await,
    });
    let waker = Waker::from(part.clone());
    poll_fn(|_| {
        let (mut context, mut result) = (Context::from_waker(&waker), None);
        let _ = part.run(&mut || poll(&mut context).map(|done| result = Some(done)));
        result.map_or(Poll::Pending, Poll::Ready)
    })
    .await
}

#[cfg(test)]
mod tests {
    use std::cell::{Cell, RefCell};
    use std::pin::pin;
    use std::sync::atomic::AtomicUsize;

    use super::*;

    #[derive(Default)]
    struct Task(AtomicUsize);

    impl Wake for Task {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    #[test]
    fn a_part_is_polled_only_when_woken_and_wakes_its_task_only_from_outside_or_after_some_rounds() {
        let (task, waker) = (Arc::new(Task::default()), RefCell::new(Waker::noop().clone()));
        let (n_polls, n_own_wakes) = (Cell::new(0), Cell::new(1));
        let mut part = pin!(when_woken(|context| {
            n_polls.set(n_polls.get() + 1);
            waker.replace(context.waker().clone());
            if n_own_wakes.get() > 0 {
                n_own_wakes.set(n_own_wakes.get() - 1);
                context.waker().wake_by_ref();
            }
            Poll::<()>::Pending
        }));
        let mut polls_and_wakes = || {
            let _ = part.as_mut().poll(&mut Context::from_waker(&task.clone().into()));
            (n_polls.take(), task.0.swap(0, Ordering::Relaxed))
        };
        assert_eq!(polls_and_wakes(), (2, 0));
        assert_eq!(polls_and_wakes(), (0, 0));
        waker.borrow().wake_by_ref();
        assert_eq!(polls_and_wakes(), (1, 1));
        n_own_wakes.set(ROUNDS);
        waker.borrow().wake_by_ref();
        assert_eq!(polls_and_wakes(), (ROUNDS, 2));
        assert_eq!(polls_and_wakes(), (1, 0));
    }
}
