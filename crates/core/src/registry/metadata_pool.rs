//! Keeps one copy of equal metadata, because most instances of a service have the same metadata.

use foldhash::fast::FixedState;
use hashbrown::HashSet;

use crate::model::metadata::Metadata;
use crate::sync::Mutex;

/// Smallest size at which the pool removes unused entries.
const SWEEP_FROM: usize = 1024;

/// Shared metadata. Whenever the size of the pool has doubled, the pool removes unused entries. So at most about half
/// of the entries are unused.
#[derive(Debug)]
pub(crate) struct MetadataPool {
    entries: Mutex<Entries>,
}

#[derive(Debug)]
struct Entries {
    set: HashSet<Metadata, FixedState>,
    sweep_at: usize,
}

impl MetadataPool {
    pub(crate) fn new(seed: u64) -> Self {
        let set = HashSet::with_hasher(FixedState::with_seed(seed));
        MetadataPool {
            entries: Mutex::new(Entries {
                set,
                sweep_at: SWEEP_FROM,
            }),
        }
    }

    /// Returns the shared copy of `metadata`.
    pub(crate) fn share(&self, metadata: Metadata) -> Metadata {
        if metadata.is_empty() {
            return metadata;
        }
        let mut entries = self.entries.lock();
        if let Some(shared) = entries.set.get(&metadata) {
            return shared.clone();
        }
        if entries.set.len() >= entries.sweep_at {
            entries.set.retain(|entry| !entry.is_unshared());
            entries.set.shrink_to_fit();
            entries.sweep_at = (entries.set.len() * 2).max(SWEEP_FROM);
        }
        entries.set.insert(metadata.clone());
        metadata
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn meta(value: &str) -> Metadata {
        Metadata::from_pairs([("k".into(), value.into())])
    }

    #[test]
    fn equal_metadata_are_one_copy() {
        let pool = MetadataPool::new(1);
        let (a, b) = (pool.share(meta("v")), pool.share(meta("v")));
        assert_eq!(a, b);
        assert_eq!(pool.entries.lock().set.len(), 1);
        assert!(!a.is_unshared());
    }

    #[test]
    fn what_nobody_holds_is_dropped() {
        let pool = MetadataPool::new(1);
        let held = pool.share(meta("held"));
        for n in 0..10 * SWEEP_FROM {
            pool.share(meta(&n.to_string()));
        }
        let entries = pool.entries.lock();
        assert!(entries.set.len() <= 2 * SWEEP_FROM);
        assert!(entries.set.contains(&held));
    }
}
