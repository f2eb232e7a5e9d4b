//! The latest events, for streams and other subscribers in the process. All read one ring, each from its own position,
//! so a slow reader costs no memory and delays nobody.

use std::collections::VecDeque;
use std::sync::Arc;

use parking_lot::RwLock;

use crate::record::Record;

/// Number of events by which a reader may be behind.
const CAPACITY: usize = 1000;

/// A reader has missed events. It goes on after this position.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("events before position {0} were missed")]
pub struct Behind(pub u64);

/// The latest events. Their positions begin at 1 in each process.
#[derive(Debug, Default)]
pub struct LiveFeed(RwLock<Ring>);

#[derive(Debug, Default)]
struct Ring {
    /// Position of the newest event.
    head: u64,
    events: VecDeque<Arc<Record>>,
}

impl LiveFeed {
    /// The position of the newest event.
    pub fn head(&self) -> u64 {
        self.0.read().head
    }

    /// The events after a position. The first has the next position.
    ///
    /// # Errors
    /// [`Behind`] when some of them are gone, or the feed has never had this position.
    pub fn after(&self, position: u64) -> Result<Vec<Arc<Record>>, Behind> {
        let ring = self.0.read();
        let n_newer = ring
            .head
            .checked_sub(position)
            .and_then(|n| usize::try_from(n).ok());
        let first = n_newer.and_then(|n| ring.events.len().checked_sub(n));
        Ok(ring
            .events
            .range(first.ok_or(Behind(ring.head))?..)
            .cloned()
            .collect())
    }

    pub(crate) fn push(&self, record: Record) {
        let record = Arc::new(record);
        let mut ring = self.0.write();
        if ring.events.len() == CAPACITY {
            ring.events.pop_front();
        }
        ring.events.push_back(record);
        ring.head += 1;
    }

    /// Notes that events were lost: every reader is behind.
    pub(crate) fn skip(&self) {
        let mut ring = self.0.write();
        ring.events.clear();
        ring.head += 1;
    }
}
