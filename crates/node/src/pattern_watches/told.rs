//! One watch: what its client knows, and the next message to the client.

use std::collections::BTreeSet;

use rollcall_core::{Millis, ServiceKey};
use smol_str::SmolStr;

/// Largest number of names in one message of the first phase.
const BATCH: usize = 10;
/// Pause after a message that was refused or not acknowledged; doubles up to [`MAX_BACKOFF`].
const MIN_BACKOFF: Millis = Millis(1_000);
/// Longest pause after a message that was refused or not acknowledged.
const MAX_BACKOFF: Millis = Millis(30_000);

/// A message about services or configurations that match a pattern.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum FuzzyMessage<K = ServiceKey> {
    /// What matches and the client does not know. What has gone follows as changes, because the Java client 3.1.1 adds
    /// every service of this message.
    Sync {
        /// The pattern.
        pattern: SmolStr,
        /// True when the watch is new; false when its client compares again.
        is_initial: bool,
        /// The keys.
        added: Vec<K>,
        /// Number of all messages of this kind.
        n_batches: usize,
        /// Number of this message, from 1.
        batch: usize,
    },
    /// The client knows all that matches.
    Finished {
        /// The pattern.
        pattern: SmolStr,
    },
    /// A service or a configuration came or went.
    Changed {
        /// The key.
        key: K,
        /// True when it came.
        is_there: bool,
    },
}

/// A message with its changes: each key, and whether it is there.
type Next<K> = (FuzzyMessage<K>, Vec<(K, bool)>);

/// The state of one watch.
#[derive(Debug)]
pub(super) struct Watch<K> {
    /// What the client has acknowledged or listed as known.
    known: BTreeSet<K>,
    phase: Phase,
    /// The message that the client has not acknowledged.
    pub(super) sent: Option<Sent<K>>,
    /// Time of the next check of this watch.
    pub(super) look: Option<Millis>,
    failures: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Phase {
    /// The client gets new names in batches. `n_batches` counts all batches, `n_done` the acknowledged ones.
    Syncing {
        is_initial: bool,
        n_batches: usize,
        n_done: usize,
    },
    /// The client gets one message for each change.
    Following,
}

#[derive(Debug)]
pub(super) struct Sent<K> {
    pub(super) request_id: u64,
    pub(super) changes: Vec<(K, bool)>,
}

impl<K: Clone + Ord> Watch<K> {
    /// Creates a watch whose client knows `known`. `is_initial` is false when the client only compares
    /// again.
    pub(super) fn new(known: BTreeSet<K>, is_initial: bool) -> Self {
        Watch {
            known,
            phase: Phase::Syncing {
                is_initial,
                n_batches: 0,
                n_done: 0,
            },
            sent: None,
            look: None,
            failures: 0,
        }
    }

    /// The pause after a message that was refused or not acknowledged.
    pub(super) fn pause(&mut self) -> Millis {
        let pause = Millis(MIN_BACKOFF.0 << self.failures.min(10)).min(MAX_BACKOFF);
        self.failures += 1;
        pause
    }

    /// Notes that the client knows the changes of an acknowledged message.
    pub(super) fn acknowledged(&mut self, sent: Sent<K>) {
        self.failures = 0;
        if sent.changes.is_empty() {
            self.phase = Phase::Following;
        } else if let Phase::Syncing { n_done, .. } = &mut self.phase {
            *n_done += 1;
        }
        for (key, is_there) in sent.changes {
            if is_there {
                self.known.insert(key);
            } else {
                self.known.remove(&key);
            }
        }
    }

    /// The next message, if there is one, with its changes. `there` is all that matches. With `is_over` there
    /// is more than listed, so the node cannot know what has gone.
    pub(super) fn next(&mut self, pattern: &SmolStr, there: &BTreeSet<K>, is_over: bool) -> Option<Next<K>> {
        let mut added = there.difference(&self.known).cloned().peekable();
        if let Phase::Syncing {
            is_initial,
            n_batches,
            n_done,
        } = &mut self.phase
        {
            if added.peek().is_some() {
                let mut added: Vec<_> = added.collect();
                *n_batches = *n_done + added.len().div_ceil(BATCH);
                added.truncate(BATCH);
                let changes = added.iter().map(|key| (key.clone(), true)).collect();
                let message = FuzzyMessage::Sync {
                    pattern: pattern.clone(),
                    is_initial: *is_initial,
                    added,
                    n_batches: *n_batches,
                    batch: *n_done + 1,
                };
                return Some((message, changes));
            }
            if *is_initial {
                let pattern = pattern.clone();
                return Some((FuzzyMessage::Finished { pattern }, Vec::new()));
            }
            self.phase = Phase::Following;
        }
        let gone = self.known.difference(there).filter(|_| !is_over);
        let (key, is_there) = added
            .map(|key| (key, true))
            .chain(gone.map(|key| (key.clone(), false)))
            .next()?;
        let changes = vec![(key.clone(), is_there)];
        let message = FuzzyMessage::Changed { key, is_there };
        Some((message, changes))
    }
}
