//! The keys that an edit changes, with their old and new values.

use std::time::Instant;

use super::alignment::{Alignment, Leaves, Step};
use super::keys::Keys;
use super::{LISTED, WIDTH};
use crate::configs::line_search::cut;

/// A key that changes, or an item of a list that comes or goes. Paths and values are cut after 1,000 characters.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct KeyChange {
    /// The path in the new text, or else in the old one.
    pub path: String,
    /// Names it for a take-over: the path, with `[+2]` for a new item, `[-2]` for a removed one, and `[1~2]` for one that shifts.
    pub selector: String,
    /// The old value, if there is one. An item has a line for each of its keys.
    pub before: Option<String>,
    /// The new value, likewise.
    pub after: Option<String>,
}

/// How an edit changes the keys.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct KeyChanges {
    /// The first 1,000, in the order of their lines.
    pub listed: Vec<KeyChange>,
    /// The number of all.
    pub count: usize,
}

impl KeyChanges {
    /// After `deadline`, equal items may be listed as removed and added. No change is ever left out for this reason.
    pub fn between(before: &Keys, after: &Keys, deadline: Option<Instant>) -> KeyChanges {
        let mut steps = Alignment::of(before, after, deadline).steps;
        steps.sort_by_key(|step| {
            step.after
                .values()
                .chain(step.before.values())
                .next()
                .map(|leaf| leaf.line)
        });
        let change = |Step {
                          paths, before, after, ..
                      }: &Step<'_>| KeyChange {
            path: cut(
                if after.is_empty() {
                    &paths.before
                } else {
                    &paths.after
                },
                0,
                WIDTH,
            ),
            selector: cut(&paths.selector, 0, WIDTH),
            before: shown(before),
            after: shown(after),
        };
        KeyChanges {
            listed: steps.iter().take(LISTED).map(change).collect(),
            count: steps.len(),
        }
    }
}

fn shown(leaves: &Leaves<'_>) -> Option<String> {
    let mut in_order = Vec::from_iter(leaves);
    in_order.sort_by_key(|(_, leaf)| leaf.line);
    let lines = in_order
        .into_iter()
        .map(|(rest, leaf)| match rest.trim_start_matches('.') {
            "" => leaf.value.to_owned(),
            key => format!("{key}: {}", leaf.value),
        });
    (!leaves.is_empty()).then(|| cut(&Vec::from_iter(lines).join("\n"), 0, WIDTH))
}
