//! How two texts differ: by key path where both have keys, else by line.
//!
//! | files | contents |
//! |---|---|
//! | `keys.rs`, `document.rs`, `paths.rs` | the model: documents with their profiles, their values, and the path of each |
//! | `yaml.rs`, `toml.rs`, `properties.rs` | the documents in a text. JSON is read as YAML, which keeps numbers as they are written |
//! | `tree.rs`, `scalars.rs` | nested values and the budget for them; the quotes that matter |
//! | `pairing.rs`, `alignment.rs` | which documents and items are the same; the steps from one text to another |
//! | `changes.rs`, `listing.rs`, `trail.rs` | the keys that an edit changes, as people see them; one key through many versions |
//! | `outline.rs`, `locate.rs` | where each key stands; where one value stands |
//! | `take_documents.rs`, `take_over.rs`, `take_items.rs` | bring chosen changes into a text: by document, keys, whole items |
//! | `merge/` | the three-way merge |

mod alignment;
mod changes;
mod document;
mod keys;
mod listing;
mod locate;
#[cfg(test)]
mod meaning_tests;
mod merge;
mod outline;
mod pairing;
mod paths;
mod properties;
mod scalars;
mod take_documents;
mod take_items;
mod take_over;
#[cfg(test)]
mod tests;
mod toml;
mod trail;
mod tree;
mod yaml;

use std::time::Instant;

use rollcall_platform::files::saved_file::plain;

pub use self::alignment::Items;
use self::alignment::{Step, each_step};
pub use self::changes::{ChangeCause, KeyChange, KeyChanges, OverriddenEdit};
pub use self::keys::{Keys, KeysError};
pub use self::listing::cut_around_difference;
use self::listing::{LISTED, Listing, WIDTH, shown};
pub use self::locate::{LocateError, Location, locate};
pub use self::merge::{Choice, Conflict, Merge};
use self::pairing::pair_documents;
use self::paths::in_document;
pub(crate) use self::paths::relaxed;
pub use self::take_documents::{take_changes, take_over};
pub use self::trail::KeyTrail;
use crate::line_diff::{DiffOp, DiffTag, align};
use crate::line_search::cut;

/// Largest number of lines of a side, after the equal ones at both ends, in which equal lines are looked for.
const ALIGNED_LINES: usize = 200_000;

/// A text with its type.
#[derive(Clone, Copy, Debug)]
pub struct Typed<'a> {
    /// The type of a configuration, such as `yaml`.
    pub kind: &'a str,
    /// The text.
    pub text: &'a str,
}

/// A value or a line, and the number of its line.
pub type Place = (String, usize);

/// A key or a line that differs. A side that lacks it is `None`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// The key path; `None` in a comparison by line.
    pub path: Option<String>,
    /// What the left text has.
    pub left: Option<Place>,
    /// What the right text has.
    pub right: Option<Place>,
}

/// How two texts differ.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Differences {
    /// The first differences.
    pub listed: Vec<Difference>,
    /// The number of all differences.
    pub count: usize,
    /// For each listed key, what a person would call its place, and why it differs if its values do not show that.
    pub labels: Vec<(Option<String>, Option<ChangeCause>)>,
    /// Why lines were compared, and not keys.
    pub obstacle: Option<KeysError>,
}

impl Differences {
    /// Compares two texts. Line ends make no difference, nor does a byte order mark that hides no key. After `deadline`, lines
    /// that both texts have may be listed as different; no difference is ever left out for this reason.
    ///
    /// Documents are matched by their profiles, and items by their positions. A path has the number of its document on the
    /// left, unless only the right side has the key.
    pub fn between(left: Typed<'_>, right: Typed<'_>, deadline: Instant) -> Differences {
        Differences::with_items(Items::ByPosition, [left, right], deadline)
    }

    /// The same, with this way to match the items of lists.
    pub fn with_items(items: Items, [left, right]: [Typed<'_>; 2], deadline: Instant) -> Differences {
        let read = |text: Typed<'_>| keys::read(text.kind, &keys::as_read(text));
        match read(left).and_then(|left| Ok((left, read(right)?))) {
            Ok((left, right)) => by_key([&left, &right], items),
            Err(obstacle) => Differences {
                obstacle: Some(obstacle),
                ..by_line(&plain(left.text), &plain(right.text), deadline)
            },
        }
    }

    /// True when keys were compared, and not lines.
    pub fn is_by_key(&self) -> bool {
        self.obstacle.is_none()
    }

    fn add(&mut self, path: Option<&str>, left: Option<(&str, usize)>, right: Option<(&str, usize)>) {
        self.count += 1;
        if self.listed.len() < LISTED {
            let texts = [left, right].map(|place| place.map(|(text, _)| text));
            let [left_text, right_text] = cut_around_difference(texts, WIDTH);
            self.listed.push(Difference {
                path: path.map(|path| cut(path, 0, WIDTH)),
                left: left_text.zip(left.map(|(_, line)| line)),
                right: right_text.zip(right.map(|(_, line)| line)),
            });
        }
    }
}

fn by_key(texts: [&Keys; 2], items: Items) -> Differences {
    let place_of = |step: &Step<'_>| {
        let side = usize::from(step.parts[0].is_none());
        (side, step.documents[side].unwrap_or_default())
    };
    let path_of = |step: &Step<'_>| in_document(place_of(step).1, step.shown().1.path());
    let counterparts = pair_documents(texts[0].documents(), texts[1].documents());
    let mut listing = Listing::default();
    each_step(texts, &counterparts, items, &mut |step| {
        listing.add((0, path_of(&step)), step);
    });
    let (count, mut all) = (listing.count, Differences::default());
    for step in listing.first() {
        let places = step.parts.map(|part| part.map(|part| (shown(part), part.line())));
        let [left, right] = places
            .each_ref()
            .map(|it| it.as_ref().map(|(text, line)| (&**text, *line)));
        all.add(Some(&path_of(&step)), left, right);
        let KeyChange { label, cause, .. } = KeyChange::of(&step, texts);
        all.labels.push((both_labels(&step, texts).or(label), cause));
    }
    all.count = count;
    all
}

/// Names the items of both sides, if one position has different ones.
fn both_labels(step: &Step<'_>, texts: [&Keys; 2]) -> Option<String> {
    let [left, right] = [0, 1].map(|side| {
        let document = texts[side].documents().get(step.documents[side]?)?;
        document.label(step.parts[side]?.path())
    });
    let (left, right) = left.zip(right)?;
    (left != right).then(|| format!("{left} against {right}"))
}

fn by_line(left: &str, right: &str, deadline: Instant) -> Differences {
    let is_equal = |(left, right): &(&str, &str)| left == right;
    let n_first = left.lines().zip(right.lines()).take_while(is_equal).count();
    let n_rest = [left, right].map(|text| text.lines().count() - n_first);
    let from_end = left.lines().rev().zip(right.lines().rev());
    let n_last = from_end
        .take(n_rest[0].min(n_rest[1]))
        .take_while(is_equal)
        .count();
    let [mut left, mut right] = [(left, n_rest[0]), (right, n_rest[1])]
        .map(|(text, n_rest)| text.lines().zip(1..).skip(n_first).take(n_rest - n_last));
    // Runs of lines on the left and on the right, and whether they are equal.
    let runs = if n_rest.iter().all(|n_rest| n_rest - n_last <= ALIGNED_LINES) {
        let [left, right] =
            [&left, &right].map(|lines| lines.clone().map(|(line, _)| line).collect::<Vec<_>>());
        let operations = align(&left, &right, Some(deadline));
        let runs = operations.iter().map(DiffOp::as_tag_tuple);
        runs.map(|(tag, left, right)| (left.len(), right.len(), tag == DiffTag::Equal))
            .collect()
    } else {
        vec![(n_rest[0] - n_last, n_rest[1] - n_last, false)]
    };
    let mut found = Differences::default();
    for (n_left, n_right, is_equal) in runs {
        for n in 0..n_left.max(n_right) {
            let left = (n < n_left).then(|| left.next()).flatten();
            let right = (n < n_right).then(|| right.next()).flatten();
            if !is_equal && left.map(|(line, _)| line) != right.map(|(line, _)| line) {
                found.add(None, left, right);
            }
        }
    }
    found
}
