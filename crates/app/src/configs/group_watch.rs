//! Tells an index of some groups of configurations that it is outdated.

use std::sync::atomic::{AtomicU64, Ordering};

/// Counts the changes of some groups, in all namespaces.
#[derive(Debug)]
pub(crate) struct GroupWatch {
    groups: Vec<&'static str>,
    generation: AtomicU64,
}

impl GroupWatch {
    pub(super) fn new(groups: Vec<&'static str>) -> Self {
        GroupWatch {
            groups,
            generation: AtomicU64::new(0),
        }
    }

    /// A number that rises once the table has a change in these groups.
    pub(crate) fn generation(&self) -> u64 {
        self.generation.load(Ordering::Acquire)
    }

    /// Notes a change of one group, or of any.
    pub(super) fn note(&self, group: Option<&str>) {
        if group.is_none_or(|group| self.groups.contains(&group)) {
            self.generation.fetch_add(1, Ordering::AcqRel);
        }
    }
}
