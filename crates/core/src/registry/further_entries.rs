//! The [further entries](crate::model::entries) of the publications of one service. Few rows have any, so they are kept apart.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::clock::Stamp;
use crate::model::instance::Instance;
use crate::registry::row::{Publication, Publisher};

/// The further entries by the hash of their row.
#[derive(Debug, Default)]
pub(crate) struct FurtherEntries(BTreeMap<u64, Vec<OfPublication>>);

#[derive(Debug)]
struct OfPublication {
    publisher: Publisher,
    stamp: Stamp,
    entries: Vec<Arc<Instance>>,
}

impl FurtherEntries {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The further entries that a publisher has at a row.
    pub(crate) fn of(&self, hash: u64, publisher: Publisher) -> &[Arc<Instance>] {
        let mut of_row = self.0.get(&hash).into_iter().flatten();
        let found = of_row.find(|it| it.publisher == publisher);
        found.map_or(&[], |it| &it.entries)
    }

    /// Replaces the further entries of a publication.
    pub(crate) fn set(&mut self, hash: u64, publication: &Publication, entries: Vec<Arc<Instance>>) {
        let Publication { publisher, stamp, .. } = *publication;
        self.retain(hash, |it| it.publisher != publisher);
        if !entries.is_empty() {
            self.0.entry(hash).or_default().push(OfPublication {
                publisher,
                stamp,
                entries,
            });
        }
    }

    /// Drops the further entries of all publications of a row but these.
    pub(crate) fn keep_only(&mut self, hash: u64, publications: &[Publication]) {
        self.retain(hash, |it| {
            let is_its = |p: &Publication| (p.publisher, p.stamp) == (it.publisher, it.stamp);
            publications.iter().any(is_its)
        });
    }

    fn retain(&mut self, hash: u64, is_kept: impl Fn(&OfPublication) -> bool) {
        if let Some(of_row) = self.0.get_mut(&hash) {
            of_row.retain(is_kept);
            if of_row.is_empty() {
                self.0.remove(&hash);
            }
        }
    }
}
