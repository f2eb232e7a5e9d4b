//! Starts the tasks with priority, and moves them between the workers and the reserve runtime.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::runtime::{Builder, EnterGuard, Handle, Runtime};
use tokio::sync::futures::OwnedNotified;
use tokio::sync::{Notify, oneshot};
use tokio_util::task::AbortOnDropHandle;

use super::movable_task::MovableTask;

/// Most threads of the reserve runtime. With two, one long tick or frame delays no probe.
const MAX_RESERVE_THREADS: usize = 2;
/// Polls of tasks after which the reserve runtime looks at its sockets and timers. One poll may apply a large frame.
const POLLS_BETWEEN_EVENTS: u32 = 7;

/// Where the tasks with priority run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Placement {
    /// In the runtime that serves clients.
    Workers,
    /// In the reserve runtime.
    Reserve,
}

/// The tasks with priority. The default has no reserve runtime, and starts ordinary tasks. Clones are cheap.
#[derive(Clone, Default)]
pub struct PriorityTasks(Option<Arc<Runtimes>>);

struct Runtimes {
    workers: Handle,
    reserve: Handle,
    /// The owner of `reserve`, until the drop.
    owned: Option<Runtime>,
    /// Changes only under the lock of `tasks`.
    uses_reserve: AtomicBool,
    /// True once no task may move to the reserve any more.
    is_retired: AtomicBool,
    tasks: Mutex<Vec<Weak<MovableTask>>>,
    moved: Arc<Notify>,
}

impl Runtimes {
    fn in_use(&self) -> &Handle {
        if self.uses_reserve.load(Ordering::Relaxed) {
            &self.reserve
        } else {
            &self.workers
        }
    }

    #[inline(never)]
    fn spawn(&self, future: BoxFuture<'static, ()>) {
        let task = MovableTask::new(future);
        let mut tasks = self.tasks.lock();
        if tasks.len() == tasks.capacity() {
            tasks.retain(|task| task.strong_count() > 0);
            let n_alive = tasks.len();
            tasks.reserve(n_alive);
        }
        tasks.push(Arc::downgrade(&task));
        task.run_on(self.in_use());
    }
}

impl Drop for Runtimes {
    fn drop(&mut self) {
        if let Some(runtime) = self.owned.take() {
            runtime.shutdown_background();
        }
    }
}

impl PriorityTasks {
    /// Starts a reserve runtime for the current one. Its threads sleep until tasks move there.
    ///
    /// # Errors
    /// The system has no resources for a runtime.
    pub fn with_reserve() -> io::Result<Self> {
        let workers = Handle::current();
        let runtime = Builder::new_multi_thread()
            .worker_threads(workers.metrics().num_workers().min(MAX_RESERVE_THREADS))
            .event_interval(POLLS_BETWEEN_EVENTS)
            .thread_name("rollcall-peers")
            .enable_all()
            .build()?;
        Ok(PriorityTasks(Some(Arc::new(Runtimes {
            workers,
            reserve: runtime.handle().clone(),
            owned: Some(runtime),
            uses_reserve: AtomicBool::new(false),
            is_retired: AtomicBool::new(false),
            tasks: Mutex::default(),
            moved: Arc::default(),
        }))))
    }

    /// Starts a task with priority. What it starts with `tokio::spawn` stays in the runtime of that moment.
    pub fn spawn(&self, future: impl Future<Output = ()> + Send + 'static) {
        match &self.0 {
            Some(runtimes) => runtimes.spawn(Box::pin(future)),
            None => drop(tokio::spawn(future)),
        }
    }

    /// Runs `work` with priority for as long as the caller waits. `None` if it has panicked.
    pub async fn run<T: Send + 'static>(&self, work: BoxFuture<'static, T>) -> Option<T> {
        let (mut sender, receiver) = oneshot::channel();
        self.spawn(async move {
            let result = tokio::select! {
                result = work => result,
                () = sender.closed() => return,
            };
            let _ = sender.send(result); // The caller may have gone.
        });
        receiver.await.ok()
    }

    /// Lets a task with priority do `work` in turn with clients, for as long as it waits. `None` if another task has
    /// panicked in it.
    pub async fn run_on_workers<T: Send + 'static>(&self, work: BoxFuture<'static, T>) -> Option<T> {
        match self.while_on_reserve() {
            Some(runtimes) => AbortOnDropHandle::new(runtimes.workers.spawn(work)).await.ok(),
            None => Some(work.await),
        }
    }

    /// Until the guard is dropped, `tokio::spawn` starts no task in the reserve runtime.
    pub fn enter_workers(&self) -> Option<EnterGuard<'_>> {
        self.while_on_reserve().map(|runtimes| runtimes.workers.enter())
    }

    /// Until the guard is dropped, new sockets belong to the reserve runtime.
    pub(crate) fn enter_reserve(&self) -> Option<EnterGuard<'_>> {
        self.0.as_ref().map(|runtimes| runtimes.reserve.enter())
    }

    /// False if the tasks can never move.
    pub fn has_reserve(&self) -> bool {
        self.0.is_some()
    }

    /// Where the tasks run now.
    pub fn placement(&self) -> Placement {
        match self.while_on_reserve() {
            Some(_) => Placement::Reserve,
            None => Placement::Workers,
        }
    }

    /// Moves all present and later tasks. Returns false if they are there already, or cannot move.
    pub fn move_to(&self, placement: Placement) -> bool {
        let Some(runtimes) = &self.0 else {
            return false;
        };
        let tasks = runtimes.tasks.lock();
        let uses_reserve = placement == Placement::Reserve && !runtimes.is_retired.load(Ordering::Relaxed);
        if runtimes.uses_reserve.swap(uses_reserve, Ordering::Relaxed) == uses_reserve {
            return false;
        }
        let alive: Vec<_> = tasks.iter().filter_map(Weak::upgrade).collect();
        for task in &alive {
            task.run_on(runtimes.in_use());
        }
        // The drop of a future may start a task.
        drop(tasks);
        runtimes.moved.notify_waiters();
        true
    }

    /// Returns all tasks to the workers for good, and blocks until the reserve polls none. Call this before the workers shut
    /// down: a task that outlives them would panic at a timer that it has made there.
    pub fn retire_reserve(&self) {
        let Some(runtimes) = &self.0 else { return };
        runtimes.is_retired.store(true, Ordering::Relaxed);
        self.move_to(Placement::Workers);
        let tasks = runtimes.tasks.lock().clone();
        for task in tasks.iter().filter_map(Weak::upgrade) {
            task.wait_for_poll();
        }
    }

    /// Completes after the next move.
    pub(crate) fn next_move(&self) -> OwnedNotified {
        let moved = self.0.as_ref().map(|runtimes| runtimes.moved.clone());
        moved.unwrap_or_default().notified_owned()
    }

    fn while_on_reserve(&self) -> Option<&Runtimes> {
        let runtimes = self.0.as_deref()?;
        runtimes.uses_reserve.load(Ordering::Relaxed).then_some(runtimes)
    }
}

impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for PriorityTasks {
    fn execute(&self, future: F) {
        self.spawn(future);
    }
}
