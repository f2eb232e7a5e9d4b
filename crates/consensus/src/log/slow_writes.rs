//! Notices a disk that works, but so slowly that writes and elections suffer.

use std::time::Duration;

use tokio::time::Instant;

/// An election takes three fsyncs in a row, so from here on it nears the election timeout.
const SLOW_WRITE_THRESHOLD: Duration = Duration::from_millis(200);
/// Number of slow writes in a row after which the disk counts as slow.
const N_SLOW: u8 = 3;
/// Time after which a slow write says nothing about the disk any more.
const LIFETIME: Duration = Duration::from_secs(30);

/// The slow writes since the last fast one.
#[derive(Debug, Default)]
pub(super) struct SlowWrites {
    count: u8,
    last: Option<Instant>,
}

impl SlowWrites {
    /// Notes a write that has just ended.
    pub(super) fn note(&mut self, took: Duration) {
        self.count = self.n_recent().saturating_add(1);
        self.last = (took >= SLOW_WRITE_THRESHOLD).then(Instant::now);
    }

    pub(super) fn is_slow(&self) -> bool {
        self.n_recent() >= N_SLOW
    }

    fn n_recent(&self) -> u8 {
        let last = self.last.filter(|last| last.elapsed() < LIFETIME);
        last.map_or(0, |_| self.count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_disk_is_slow_after_three_slow_writes_in_a_row_until_a_fast_one_or_a_pause() {
        let mut writes = SlowWrites::default();
        let verdicts = [250, 250, 250, 150, 250, 200, 600].map(|millis| {
            writes.note(Duration::from_millis(millis));
            writes.is_slow()
        });
        assert_eq!(verdicts, [false, false, true, false, false, false, true]);
        tokio::time::advance(LIFETIME).await;
        assert!(!writes.is_slow());
    }
}
