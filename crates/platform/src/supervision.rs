//! Watches the tasks and threads that the node cannot do without. When one of them is lost, the process ends with the cause
//! , because a node that goes on without it would look well and answer wrongly.
//!
//! Start such work here, and not with `tokio::spawn`. Work for one request or one connection does not belong here: its panic
//! costs only its caller.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use tokio::sync::SetOnce;

/// The supervisor of this process. There is one, as there is one log and one exit code.
pub static SUPERVISOR: Supervisor = Supervisor::new();

/// A task or thread that the node cannot do without is lost.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TaskFailure {
    /// It has returned, although it must run as long as the node does.
    #[error("the task for {0} has ended")]
    Ended(&'static str),
    /// It has panicked, with this message.
    #[error("the task for {0} has panicked: {1}")]
    Panicked(&'static str, String),
}

/// Keeps the first failure of the work that it has wrapped. Work that is dropped or aborted has not failed.
#[derive(Debug, Default)]
pub struct Supervisor(SetOnce<TaskFailure>);

impl Supervisor {
    /// A supervisor that has seen no failure.
    pub const fn new() -> Self {
        Supervisor(SetOnce::const_new())
    }

    /// Completes with the first failure. Stop waiting before the process ends its tasks.
    pub async fn failed(&self) -> TaskFailure {
        self.0.wait().await.clone()
    }

    /// Runs a task that must last as long as the node serves. `name` completes "the task for".
    pub fn service<'a>(&'a self, name: &'static str, task: impl Future + Send + 'a) -> BoxFuture<'a, ()> {
        self.watch(name, task.map(drop).boxed(), Some(TaskFailure::Ended(name)))
    }

    /// Runs a task that may end, but must not panic.
    pub fn job<'a>(&'a self, name: &'static str, task: impl Future + Send + 'a) -> BoxFuture<'a, ()> {
        self.watch(name, task.map(drop).boxed(), None)
    }

    /// `at_end` is the failure when the task returns.
    #[inline(never)]
    fn watch<'a>(
        &'a self,
        name: &'static str,
        task: BoxFuture<'a, ()>,
        at_end: Option<TaskFailure>,
    ) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            // Nobody uses what a panic leaves behind for long, because the process ends.
            match (AssertUnwindSafe(task).catch_unwind().await, at_end) {
                (Err(panic), _) => self.panicked(name, &*panic),
                (Ok(()), Some(failure)) => self.fail(failure),
                (Ok(()), None) => {}
            }
        })
    }

    /// Runs the work of a thread that may end, but must not panic.
    pub fn blocking_job(&self, name: &'static str, work: impl FnOnce()) {
        if let Err(panic) = catch_unwind(AssertUnwindSafe(work)) {
            self.panicked(name, &*panic);
        }
    }

    fn panicked(&self, name: &'static str, panic: &(dyn Any + Send)) {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| panic.downcast_ref::<&str>().copied());
        self.fail(TaskFailure::Panicked(name, text.unwrap_or("no text").into()));
    }

    fn fail(&self, failure: TaskFailure) {
        let _ = self.0.set(failure); // Later failures follow from the first one.
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn failure(supervisor: &Supervisor) -> Option<String> {
        supervisor
            .failed()
            .now_or_never()
            .map(|failure| failure.to_string())
    }

    fn broken(number: u8) {
        assert!(number == 0, "broken {number}");
    }

    #[tokio::test]
    async fn a_service_must_not_end_but_a_job_may() {
        let supervisor = Supervisor::new();
        supervisor.job("a link", async {}).await;
        supervisor.blocking_job("a copy", || {});
        let dropped = supervisor.service("a port", std::future::pending::<()>());
        assert_eq!((dropped.now_or_never(), failure(&supervisor)), (None, None));
        supervisor.service("ticks", async {}).await;
        assert_eq!(failure(&supervisor).unwrap(), "the task for ticks has ended");
    }

    #[tokio::test]
    async fn the_first_panic_is_kept_with_its_message() {
        let all = [Supervisor::new(), Supervisor::new(), Supervisor::new()];
        all[0].service("ticks", async { broken(1) }).await;
        all[1].job("ticks", async { broken(1) }).await;
        all[2].blocking_job("ticks", || broken(1));
        for supervisor in &all {
            supervisor.blocking_job("a copy", || broken(2));
            assert_eq!(
                failure(supervisor).unwrap(),
                "the task for ticks has panicked: broken 1"
            );
        }
    }
}
