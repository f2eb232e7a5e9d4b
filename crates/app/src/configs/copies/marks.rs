//! The marks of names in memory, and which of them the store still lacks. `missing.rs` says what they are for.

use std::collections::{BTreeMap, BTreeSet};

use parking_lot::Mutex;
use rollcall_consensus::parts::configurations::marks::Mark;
use rollcall_core::ConfigurationKey;
use tokio::sync::Notify;

/// Largest number of marks that this node adds to. The listeners of further names are still not told of a change.
const MAX_MARKS: usize = 10_000;
/// Largest number of marks in one write.
const BATCH: usize = 256;

/// The marks of all names.
#[derive(Debug, Default)]
pub(super) struct Marks {
    state: Mutex<State>,
    pub(super) changed: Notify,
}

#[derive(Debug, Default)]
struct State {
    all: BTreeMap<ConfigurationKey, Mark>,
    /// Those that the store may lack.
    unsaved: BTreeSet<ConfigurationKey>,
}

impl Marks {
    pub(super) fn get(&self, key: &ConfigurationKey) -> Option<Mark> {
        self.state.lock().all.get(key).copied()
    }

    /// Sets a mark that this node has found. Returns false if that changes nothing.
    pub(super) fn note(&self, key: &ConfigurationKey, mark: Mark) -> bool {
        let mut state = self.state.lock();
        let is_new = match state.all.get(key) {
            None => state.all.len() < MAX_MARKS,
            Some(former) => *former != Mark::Had && mark == Mark::Had,
        };
        if is_new {
            state.all.insert(key.clone(), mark);
            state.unsaved.insert(key.clone());
            self.changed.notify_one();
        }
        is_new
    }

    /// Takes a mark of the store.
    pub(super) fn take(&self, key: &ConfigurationKey, mark: Mark) {
        let mut state = self.state.lock();
        if mark == Mark::Had || state.all.get(key) != Some(&Mark::Had) {
            state.all.insert(key.clone(), mark);
            state.unsaved.remove(key);
        }
    }

    pub(super) fn missing(&self) -> Vec<(ConfigurationKey, u64)> {
        let state = self.state.lock();
        let missing = state.all.iter().filter_map(|(key, mark)| match mark {
            Mark::Missing(since) => Some((key.clone(), *since)),
            Mark::Had => None,
        });
        missing.collect()
    }

    pub(super) fn unsaved(&self) -> Vec<(ConfigurationKey, Mark)> {
        let state = self.state.lock();
        let keys = state.unsaved.iter().take(BATCH);
        keys.filter_map(|key| Some((key.clone(), *state.all.get(key)?)))
            .collect()
    }

    pub(super) fn saved(&self, marks: &[(ConfigurationKey, Mark)]) {
        let mut state = self.state.lock();
        for (key, mark) in marks {
            if state.all.get(key) == Some(mark) {
                state.unsaved.remove(key);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(number: usize) -> ConfigurationKey {
        ConfigurationKey::new("public", "G", &number.to_string())
    }

    #[test]
    fn a_name_that_was_published_while_its_mark_was_written_stays_resolved() {
        let marks = Marks::default();
        marks.note(&key(0), Mark::Missing(1));
        let under_way = marks.unsaved();
        marks.note(&key(0), Mark::Had);
        marks.take(&key(0), Mark::Missing(1));
        marks.saved(&under_way);
        assert!(!marks.note(&key(0), Mark::Missing(2)));
        assert_eq!(marks.unsaved(), [(key(0), Mark::Had)]);
    }

    #[test]
    fn marks_are_bounded_and_can_still_be_resolved() {
        let marks = Marks::default();
        let n_set = (0..=MAX_MARKS).filter(|n| marks.note(&key(*n), Mark::Missing(1)));
        assert_eq!(n_set.count(), MAX_MARKS);
        assert!(marks.note(&key(0), Mark::Had));
    }
}
