//! Lets a thread sleep until there is work for it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Wake;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

/// A signal for one thread. While that thread is busy, [`Wakeup::notify`] only reads a flag, so hot paths may call it.
#[derive(Debug, Default)]
pub struct Wakeup {
    is_set: AtomicBool,
    lock: Mutex<()>,
    was_set: Condvar,
}

impl Wakeup {
    /// Ends the present wait, or else the next one.
    #[inline]
    pub fn notify(&self) {
        if !self.is_set.load(Ordering::Relaxed) {
            self.set();
        }
    }

    #[cold]
    fn set(&self) {
        let _lock = self.lock.lock();
        self.is_set.store(true, Ordering::Relaxed);
        self.was_set.notify_one();
    }

    /// Blocks the thread for `limit` at most. Returns true if it was notified since the last call.
    pub fn wait(&self, limit: Duration) -> bool {
        let mut lock = self.lock.lock();
        if !self.is_set.load(Ordering::Relaxed) {
            self.was_set.wait_for(&mut lock, limit);
        }
        self.is_set.swap(false, Ordering::Relaxed)
    }
}

impl Wake for Wakeup {
    fn wake(self: Arc<Self>) {
        self.notify();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn earlier_notifications_end_one_wait() {
        let wakeup = Wakeup::default();
        wakeup.notify();
        wakeup.notify();
        assert_eq!([(); 2].map(|()| wakeup.wait(Duration::ZERO)), [true, false]);
    }

    #[test]
    fn two_threads_that_wake_each_other_miss_no_turn() {
        let (ping, pong, limit) = (Wakeup::default(), Wakeup::default(), Duration::from_secs(30));
        std::thread::scope(|scope| {
            scope.spawn(|| {
                for _ in 0..100 {
                    assert!(ping.wait(limit));
                    pong.notify();
                }
            });
            for _ in 0..100 {
                ping.notify();
                assert!(pong.wait(limit));
            }
        });
    }
}
