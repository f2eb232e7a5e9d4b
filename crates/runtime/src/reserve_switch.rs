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
    last_check: Millis,
    hangs_at: Millis,
    busy_until: Millis,
    moves: Arc<Count>,
}

impl ReserveSwitch {
    pub(crate) fn new(exec: &Executor, workers: Handle) -> Self {
        let switch = ReserveSwitch {
            tasks: exec.priority_tasks(),
            workers,
            worked: Duration::ZERO,
            ping: None,
            last_check: Millis(0),
            hangs_at: Millis(0),
            busy_until: Millis(0),
            moves: Arc::default(),
        };
        let tasks = switch.tasks.clone();
        let moves = switch.moves.clone();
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
        switch
    }

    /// True while the workers count as busy. [`ReserveSwitch::check`] must be called often then.
    pub(crate) fn is_busy(&self) -> bool {
        self.last_check < self.busy_until
    }

    /// Takes the present wait of tasks, and moves the tasks with priority if that is due.
    pub(crate) fn check(&mut self, wait: Millis, now: Millis) {
        if self.has_progressed() {
            self.hangs_at = self.last_check + PROGRESS_TIMEOUT;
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
        std::mem::replace(&mut self.worked, worked) != worked || has_pinged
    }
}
