//! Decides when the tasks with priority leave the workers: while these are busy, but not while they hang.
//!
//! On workers that hang, ticks, probes and links stand still too. So the node expires nobody, and the others take it for a
//! paused process.

use std::sync::Arc;
use std::time::Duration;

use rollcall_core::{Count, Millis};
use rollcall_net::priority::{Placement, PriorityTasks};
use tokio::runtime::Handle;
use tokio::task::JoinHandle;

use crate::executor::Executor;

/// Time between two checks while there is traffic.
pub(crate) const CHECK_INTERVAL: Millis = Millis(50);
/// Wait of a ready task above which the workers are busy. A probe passes their queue several times, and has 900 ms.
const BUSY_THRESHOLD: Millis = Millis(80);
/// Time after the last such wait at which the tasks return.
const RETURN_DELAY: Millis = Millis(10_000);
/// Time without progress after which the workers hang. Other members need up to 3.9 s more to declare the node dead.
const PROGRESS_TIMEOUT: Millis = Millis(1_000);

/// Moves the tasks with priority.
pub(crate) struct ReserveSwitch {
    tasks: PriorityTasks,
    workers: Handle,
    /// The time for which the workers have run tasks. They add to it after every few dozen.
    worked: Duration,
    /// An empty task, which shows progress while tasks are few and long: it passes a short queue.
    ping: Option<JoinHandle<()>>,
    /// Length of the workers' shared queue. Only they shorten it.
    n_queued: usize,
    last_check: Millis,
    hangs_at: Millis,
    busy_until: Millis,
    moves: Arc<Count>,
}

impl ReserveSwitch {
    pub(crate) fn new(tasks: PriorityTasks, workers: Handle) -> Self {
        ReserveSwitch {
            tasks,
            workers,
            worked: Duration::ZERO,
            ping: None,
            n_queued: 0,
            last_check: Millis(0),
            hangs_at: Millis(0),
            busy_until: Millis(0),
            moves: Arc::default(),
        }
    }

    pub(crate) fn add_metrics(&self, exec: &Executor) {
        let tasks = self.tasks.clone();
        let moves = self.moves.clone();
        exec.sources().add(move |_, out| {
            out.flag(
                "rollcall_reserve_in_use",
                "1 while the traffic between members runs on reserve threads, because the workers are busy",
                tasks.placement() == Placement::Reserve,
            );
            out.counter(
                "rollcall_reserve_moves",
                "Times the traffic between members moved to the reserve threads or back",
                &moves,
            );
        });
    }

    /// True while the workers count as busy. [`ReserveSwitch::check`] must be called each [`CHECK_INTERVAL`] then.
    pub(crate) fn is_busy(&self) -> bool {
        self.last_check < self.busy_until
    }

    /// Takes the present wait of tasks, and moves the tasks with priority if that is due.
    pub(crate) fn check(&mut self, wait: Millis, now: Millis) {
        if self.has_progressed() {
            self.hangs_at = self.last_check + PROGRESS_TIMEOUT;
        }
        if self.is_busy() {
            // What delays this thread, such as a CPU quota, stops the workers too. That time says nothing about them.
            self.hangs_at = self.hangs_at + now.since(self.last_check + CHECK_INTERVAL);
        }
        self.last_check = now;
        if wait > BUSY_THRESHOLD && self.tasks.has_reserve() {
            self.busy_until = now + RETURN_DELAY;
            self.ping.get_or_insert_with(|| self.workers.spawn(async {}));
        }
        let placement = if self.is_busy() && now < self.hangs_at {
            Placement::Reserve
        } else {
            Placement::Workers
        };
        if self.tasks.move_to(placement) {
            self.moves.add();
        }
    }

    /// True when the workers have run a task since the last call.
    fn has_progressed(&mut self) -> bool {
        let metrics = self.workers.metrics();
        let worked: Duration = (0..metrics.num_workers())
            .map(|worker| metrics.worker_total_busy_duration(worker))
            .sum();
        let has_pinged = self.ping.take_if(|ping| ping.is_finished()).is_some();
        let has_worked = std::mem::replace(&mut self.worked, worked) != worked;
        let n_queued = metrics.global_queue_depth();
        let has_dequeued = std::mem::replace(&mut self.n_queued, n_queued) > n_queued;
        has_worked || has_pinged || has_dequeued
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use tokio::runtime::{Builder, Runtime};

    use super::*;

    /// One worker that stands still in one of many queued tasks.
    struct Congestion {
        switch: ReserveSwitch,
        now: Millis,
        /// Each task sends the means to end it.
        begun: mpsc::Receiver<mpsc::Sender<()>>,
        running: mpsc::Sender<()>,
        _workers: Runtime,
    }

    impl Congestion {
        fn start() -> Self {
            let mut builder = Builder::new_multi_thread();
            let workers = builder
                .worker_threads(1)
                .global_queue_interval(1)
                .build()
                .unwrap();
            let tasks = workers.block_on(async { PriorityTasks::with_reserve() }).unwrap();
            let (begin, begun) = mpsc::channel();
            let spawn = || {
                let begin = begin.clone();
                workers.spawn(async move {
                    let (end, ended) = mpsc::channel();
                    begin.send(end).is_ok() && ended.recv().is_ok()
                });
            };
            spawn();
            let running = begun.recv().unwrap();
            (0..50).for_each(|_| spawn());
            let mut switch = ReserveSwitch::new(tasks, workers.handle().clone());
            switch.hangs_at = PROGRESS_TIMEOUT;
            switch.check(Millis(1_500), Millis(0));
            Congestion {
                switch,
                now: Millis(0),
                begun,
                running,
                _workers: workers,
            }
        }

        fn end_one_task(&mut self) {
            self.running.send(()).unwrap();
            self.running = self.begun.recv().unwrap();
        }

        fn placement_after(&mut self, n_checks: usize, interval: Millis) -> Placement {
            for _ in 0..n_checks {
                self.now = self.now + interval;
                self.switch.check(Millis(1_500), self.now);
            }
            self.switch.tasks.placement()
        }
    }

    #[test]
    fn workers_hang_after_a_second_without_progress() {
        let mut workers = Congestion::start();
        assert_eq!(workers.placement_after(19, CHECK_INTERVAL), Placement::Reserve);
        assert_eq!(workers.placement_after(1, CHECK_INTERVAL), Placement::Workers);
    }

    #[test]
    fn a_pause_of_the_whole_process_is_no_hang_of_the_workers() {
        let mut workers = Congestion::start();
        assert_eq!(workers.placement_after(3, Millis(1_200)), Placement::Reserve);
        assert_eq!(workers.placement_after(20, CHECK_INTERVAL), Placement::Workers);
    }

    #[test]
    fn a_long_queue_of_slow_tasks_is_no_hang() {
        let mut workers = Congestion::start();
        for _ in 0..10 {
            assert_eq!(workers.placement_after(10, CHECK_INTERVAL), Placement::Reserve);
            workers.end_one_task();
        }
    }
}
