//! The groups, applications and tags that are in use, as choices for the filters of lists.

use std::collections::BTreeSet;

/// Largest number of values of one kind.
const MOST: usize = 1_000;

/// Keeps the first distinct values in the order of the alphabet.
#[derive(Default)]
pub(crate) struct FilterValues(BTreeSet<String>);

impl FilterValues {
    pub(crate) fn add(&mut self, value: &str) {
        if !value.is_empty() && !self.0.contains(value) {
            self.0.insert(value.to_owned());
            if self.0.len() > MOST {
                self.0.pop_last();
            }
        }
    }

    pub(crate) fn finish(self) -> Vec<String> {
        self.0.into_iter().collect()
    }
}
