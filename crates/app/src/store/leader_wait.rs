//! How a starting node waits for a leader of the replicated store.

use std::time::Duration;

/// Longest time for which a starting node waits for a leader of the store. Without one nobody knows what is missing, so
/// the node serves what it has.
pub(crate) const LEADER: Duration = Duration::from_secs(3);
/// Time between two looks at the leader.
pub(crate) const RETRY_INTERVAL: Duration = Duration::from_millis(50);
