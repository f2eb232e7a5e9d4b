//! Caches whose items differ in size.

use std::hash::Hash;

use quick_cache::sync::Cache;
use quick_cache::{OptionsBuilder, Weighter};

/// An item must fit into one shard. The library's default is four for each core, so a large machine would cache no large item.
const N_SHARDS: usize = 4;

/// A cache for about `n_items` items that weigh `capacity` together.
pub(crate) fn weighted_cache<K: Eq + Hash, V: Clone, W: Weighter<K, V> + Clone>(
    n_items: usize,
    capacity: u64,
    weighter: W,
) -> Cache<K, V, W> {
    #[expect(clippy::expect_used, reason = "it fails only without a capacity")]
    let options = OptionsBuilder::new()
        .shards(N_SHARDS)
        .estimated_items_capacity(n_items)
        .weight_capacity(capacity)
        .build()
        .expect("the capacity is set");
    Cache::with_options(options, weighter, Default::default(), Default::default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Clone)]
    struct ByValue;

    impl Weighter<(), u64> for ByValue {
        fn weight(&self, (): &(), value: &u64) -> u64 {
            *value
        }
    }

    #[test]
    fn an_item_of_a_fifth_of_the_capacity_is_cached_with_any_number_of_cores() {
        let cache = weighted_cache(8_192, 30 << 20, ByValue);
        cache.insert((), 6 << 20);
        assert_eq!(cache.get(&()), Some(6 << 20));
    }
}
