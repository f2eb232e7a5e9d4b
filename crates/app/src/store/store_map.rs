//! This member's copy of the rows of one table of the store. `follow_store` fills it, and reloads it after a snapshot.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use parking_lot::RwLock;
use tokio::sync::Notify;

type Rows<K, V> = BTreeMap<K, Arc<V>>;

/// Rows by key.
pub(crate) struct StoreMap<K, V> {
    rows: RwLock<Rows<K, V>>,
    /// What the store has told since it began anew. Readers go on with `rows` until all is told.
    reloaded: RwLock<Option<Rows<K, V>>>,
    changed: Notify,
}

impl<K, V> Default for StoreMap<K, V> {
    fn default() -> Self {
        StoreMap {
            rows: RwLock::default(),
            reloaded: RwLock::default(),
            changed: Notify::new(),
        }
    }
}

impl<K: Ord + Clone, V> StoreMap<K, V> {
    /// All rows follow anew.
    pub(crate) fn begin_reload(&self) {
        *self.reloaded.write() = Some(Rows::new());
    }

    /// Sets a row. `None` removes it.
    pub(crate) fn set(&self, key: K, row: Option<V>) {
        self.set_shared([key], row.map(Arc::new));
    }

    /// Sets one row under several keys, in one step.
    pub(crate) fn set_shared(&self, keys: impl IntoIterator<Item = K>, row: Option<Arc<V>>) {
        let mut reloaded = self.reloaded.write();
        let mut shown = self.rows.write();
        let rows = reloaded.as_mut().unwrap_or(&mut shown);
        for key in keys {
            match &row {
                Some(row) => rows.insert(key, row.clone()),
                None => rows.remove(&key),
            };
        }
        self.changed.notify_one();
    }

    /// All rows are told.
    pub(crate) fn complete(&self) {
        if let Some(reloaded) = self.reloaded.write().take() {
            *self.rows.write() = reloaded;
            self.changed.notify_one();
        }
    }

    pub(crate) fn get(&self, key: &K) -> Option<Arc<V>> {
        self.rows.read().get(key).cloned()
    }

    /// The row in a range of keys that comes last by some order.
    pub(crate) fn max_in(&self, keys: RangeInclusive<K>, order: impl Fn(&V) -> u64) -> Option<Arc<V>> {
        self.rows
            .read()
            .range(keys)
            .map(|(_, row)| row)
            .max_by_key(|row| order(row))
            .cloned()
    }

    pub(crate) fn all(&self) -> Rows<K, V> {
        self.rows.read().clone()
    }

    /// The number of rows that pass a test.
    pub(crate) fn count(&self, passes: impl Fn(&V) -> bool) -> usize {
        self.rows.read().values().filter(|row| passes(row)).count()
    }

    /// Completes when a row has changed since the last call. Only one task may wait.
    pub(crate) async fn changed(&self) {
        self.changed.notified().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn readers_keep_the_former_rows_until_a_reload_is_complete() {
        let map = StoreMap::default();
        let keys = || Vec::from_iter(map.all().into_keys());
        map.set(1, Some("gone with the snapshot"));
        map.begin_reload();
        map.set(2, Some("new"));
        map.set(3, Some("removed again"));
        map.set(3, None);
        assert_eq!(keys(), [1]);
        map.complete();
        assert_eq!(keys(), [2]);
        map.complete();
        map.set(4, Some("later"));
        assert_eq!(keys(), [2, 4]);
    }
}
