//! Stable sorts for code that is not hot. Each sort of the standard library is compiled anew for its types, into 8 kB of
//! code; these share one.

use std::cmp::Ordering;

/// The stable sorts of slices, at the price of an indirect call for each comparison and a word of memory for each item.
pub trait ColdSort<T> {
    /// As `sort_by`.
    fn cold_sort_by(&mut self, compare: impl Fn(&T, &T) -> Ordering);

    /// As `sort_by_cached_key`.
    fn cold_sort_by_key<K: Ord>(&mut self, key: impl Fn(&T) -> K);
}

impl<T> ColdSort<T> for [T] {
    fn cold_sort_by(&mut self, compare: impl Fn(&T, &T) -> Ordering) {
        let order = sorted_indices(self.len(), &|a, b| compare(&self[a], &self[b]));
        permute(order, &mut |a, b| self.swap(a, b));
    }

    fn cold_sort_by_key<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        let keys: Vec<_> = self.iter().map(key).collect();
        let order = sorted_indices(keys.len(), &|a, b| keys[a].cmp(&keys[b]));
        permute(order, &mut |a, b| self.swap(a, b));
    }
}

#[inline(never)]
fn sorted_indices(length: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
    let mut indices: Vec<_> = (0..length).collect();
    indices.sort_by(|a, b| compare(*a, *b));
    indices
}

/// Brings the item at `order[n]` to position `n`, one cycle after the other.
#[inline(never)]
fn permute(mut order: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for start in 0..order.len() {
        let mut at = start;
        loop {
            let source = std::mem::replace(&mut order[at], at);
            if source == start {
                break;
            }
            swap(at, source);
            at = source;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_short_list_is_sorted_as_by_the_stable_sort() {
        for length in 0..=6u32 {
            for digits in 0..4usize.pow(length) {
                let items: Vec<_> = (0..length).map(|n| (digits / 4usize.pow(n) % 4, n)).collect();
                let [mut wanted, mut by_order, mut by_key] = [items.clone(), items.clone(), items];
                wanted.sort_by_key(|item| item.0);
                by_order.cold_sort_by(|a, b| a.0.cmp(&b.0));
                by_key.cold_sort_by_key(|item| item.0);
                assert_eq!([&by_order, &by_key], [&wanted; 2]);
            }
        }
    }
}
