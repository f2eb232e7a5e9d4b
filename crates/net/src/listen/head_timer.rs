//! The timer for the heads of the HTTP/1 requests on one connection.
//!
//! hyper asks for a new sleep for each request. Each would enter and leave the timer wheel of the runtime, under a lock
//! that all threads share. Moving one sleep to a later time needs no lock.
//!
//! This module is for speed: `scripts/bench.sh` shows whether it still pays after an upgrade of hyper or h2.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, Sleep};

/// A timer with one sleep: only the one that was asked for last is valid.
#[derive(Clone, Default)]
pub(super) struct HeadTimer(Arc<Mutex<Option<Pin<Box<Sleep>>>>>);

impl hyper::rt::Timer for HeadTimer {
    fn sleep(&self, duration: Duration) -> Pin<Box<dyn hyper::rt::Sleep>> {
        self.sleep_until(self.now() + duration)
    }

    fn sleep_until(&self, deadline: std::time::Instant) -> Pin<Box<dyn hyper::rt::Sleep>> {
        match &mut *self.0.lock() {
            Some(sleep) => sleep.as_mut().reset(deadline.into()),
            none => *none = Some(Box::pin(tokio::time::sleep_until(deadline.into()))),
        }
        Box::pin(self.clone())
    }

    #[allow(clippy::disallowed_methods)] // hyper needs the time of the runtime.
    fn now(&self) -> std::time::Instant {
        Instant::now().into()
    }
}

impl Future for HeadTimer {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let mut sleep = self.0.lock();
        sleep
            .as_mut()
            .map_or(Poll::Pending, |sleep| sleep.as_mut().poll(context))
    }
}

impl hyper::rt::Sleep for HeadTimer {}
