//! Runs work that takes long or reads from a disk, so that other requests do not wait for it.

use std::any::Any;

use futures_util::future::BoxFuture;

type Erased = Box<dyn Any + Send>;

/// Runs `work` on a thread for blocking work. A panic there is a panic here.
pub async fn on_another_thread<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    match run_erased(Box::new(|| Box::new(work()))).await.downcast() {
        Ok(done) => *done,
        Err(_) => unreachable!("the work returns a T"),
    }
}

#[inline(never)]
fn run_erased(work: Box<dyn FnOnce() -> Erased + Send>) -> BoxFuture<'static, Erased> {
    Box::pin(async move {
        match tokio::task::spawn_blocking(work).await {
            Ok(done) => done,
            Err(error) => match error.try_into_panic() {
                Ok(panic) => std::panic::resume_unwind(panic),
                Err(_) => std::future::pending().await, // The process ends.
            },
        }
    })
}
