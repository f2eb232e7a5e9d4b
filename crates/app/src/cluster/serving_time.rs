//! For how long this node has served without a break. Clients need some time to come back after one.

use parking_lot::Mutex;
use rollcall_core::Millis;

/// Longest time between two samples. After a longer one the process was paused, and its clients may have left.
const MAX_SAMPLE_GAP: Millis = Millis::secs(5);

/// The monotonic times of the first and the last sample in which the node was ready.
#[derive(Debug, Default)]
pub(crate) struct ServingTime(Mutex<Option<(Millis, Millis)>>);

impl ServingTime {
    /// Call this about twice a second.
    pub(crate) fn sample(&self, is_ready: bool, now: Millis) {
        let began = self.began(now).unwrap_or(now);
        *self.0.lock() = is_ready.then_some((began, now));
    }

    /// Zero while the node does not serve.
    pub(crate) fn at(&self, now: Millis) -> Millis {
        now.since(self.began(now).unwrap_or(now))
    }

    fn began(&self, now: Millis) -> Option<Millis> {
        let (first, last) = (*self.0.lock())?;
        (now.since(last) <= MAX_SAMPLE_GAP).then_some(first)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_begins_anew_after_a_pause_and_after_a_time_without_readiness() {
        let time = ServingTime::default();
        for (second, is_ready, served) in [
            (1, false, 0),
            (2, true, 0),
            (5, true, 3),
            (11, true, 0),
            (12, true, 1),
            (13, false, 0),
            (14, true, 0),
        ] {
            time.sample(is_ready, Millis::secs(second));
            assert_eq!(time.at(Millis::secs(second)), Millis::secs(served), "{second}");
        }
        assert_eq!(time.at(Millis::secs(100)), Millis(0));
    }
}
