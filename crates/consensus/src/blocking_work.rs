//! Runs work on a thread for blocking work, with one copy of tokio's task for all kinds of work.

use std::any::Any;

use tokio::task::{JoinError, JoinHandle};

type Erased = Box<dyn Any + Send>;

/// As awaiting [`tokio::task::spawn_blocking`].
pub(crate) async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, JoinError> {
    match spawn_erased(Box::new(|| Box::new(work()))).await?.downcast() {
        Ok(done) => Ok(*done),
        Err(_) => unreachable!("the work returns a T"),
    }
}

#[inline(never)]
fn spawn_erased(work: Box<dyn FnOnce() -> Erased + Send>) -> JoinHandle<Erased> {
    tokio::task::spawn_blocking(work)
}
