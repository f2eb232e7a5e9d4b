//! The digests by which members compare their replicas. Pure.
//!
//! Members of different releases compare them, so the hash function never changes.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::parts::Part;
use crate::tables::Table;

/// The digests of one replica after the entry `index`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Digests {
    pub(crate) index: u64,
    /// By the number of the table. An empty table has none, like one that a release does not know.
    tables: BTreeMap<u8, u64>,
}

impl Digests {
    /// The digests of an empty replica.
    pub(crate) fn new(index: u64) -> Digests {
        Digests {
            index,
            tables: BTreeMap::new(),
        }
    }

    /// Adds a row, by its full key and the checksum of its value. The order of the rows does not matter.
    pub(crate) fn add(&mut self, key: &[u8], checksum: u64) {
        if let Some(table) = key.first() {
            let sum = self.tables.entry(*table).or_default();
            *sum = sum.wrapping_add(xxh3_64_with_seed(key, checksum));
        }
    }

    /// The parts in which two replicas differ. `None`: the digests are of different moments, and say nothing.
    pub(crate) fn compare(&self, other: &Digests) -> Option<BTreeSet<Part>> {
        let tables = self.tables.keys().chain(other.tables.keys());
        let differing = tables.filter(|table| self.tables.get(table) != other.tables.get(table));
        (self.index == other.index).then(|| differing.filter_map(|table| Part::of(Table(*table))).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_digests_of_one_moment_are_compared_and_name_the_parts_that_differ() {
        let of = |index, rows: &[(&[u8; 2], u64)]| {
            let mut digests = Digests::new(index);
            rows.iter().for_each(|(key, sum)| digests.add(*key, *sum));
            digests
        };
        let (a, b, user) = (b"\x01a", b"\x01b", b"\x07u");
        let own = of(5, &[(a, 1), (b, 2)]);
        assert_eq!(own.compare(&of(5, &[(b, 2), (a, 1)])), Some([].into()));
        assert_eq!(
            own.compare(&of(5, &[(a, 2), (b, 1)])),
            Some([Part::Instances].into())
        );
        assert_eq!(
            own.compare(&of(5, &[(a, 1), (b, 2), (user, 0)])),
            Some([Part::Users].into())
        );
        assert_eq!(own.compare(&of(6, &[])), None);
    }
}
