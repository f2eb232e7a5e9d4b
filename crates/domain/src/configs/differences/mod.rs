//! How two texts differ: by key path where both have keys, else by line.
//!
//! | files | contents |
//! |---|---|
//! | `tree.rs` | nested values, and the path of each |
//! | `yaml.rs`, `toml.rs`, `properties.rs` | the values in a text. JSON is read as YAML, which keeps numbers as they are written |
//! | `outline.rs`, `take_over.rs` | where each key stands; brings chosen keys from one text into another |
//! | `keys.rs`, `changes.rs` | the keys of a text; which of them an edit changes |
//! | `alignment.rs`, `take_items.rs` | which items of two lists belong together; brings whole items from one text into another |
//! | `locate.rs` | where one value stands |

mod alignment;
mod changes;
mod keys;
mod locate;
mod outline;
mod properties;
mod take_items;
mod take_over;
#[cfg(test)]
mod tests;
mod toml;
mod tree;
mod yaml;

use std::time::Instant;

pub use self::changes::{KeyChange, KeyChanges};
pub use self::keys::{Keys, KeysError};
pub use self::locate::{LocateError, Location, locate};
pub use self::take_items::take_changes;
pub use self::take_over::take_over;
use self::tree::Values;
use super::line_diff::{DiffOp, DiffTag, align};
use super::line_search::{cut, plain};

/// Largest number of differences that are listed.
const LISTED: usize = 1_000;
/// Characters that are shown of a path, a value or a line.
const WIDTH: usize = 1_000;
/// Largest number of lines of a side, after the equal ones at both ends, in which equal lines are looked for.
const ALIGNED_LINES: usize = 200_000;

/// A text with its type.
#[derive(Clone, Copy, Debug)]
pub struct Typed<'a> {
    /// One of [`KINDS`](super::draft::KINDS).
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
    /// True when keys were compared, and not lines.
    pub is_by_key: bool,
    /// The first differences.
    pub listed: Vec<Difference>,
    /// The number of all differences.
    pub count: usize,
}

impl Differences {
    /// Compares two texts. Line ends and a byte order mark make no difference. After `deadline`, lines that both texts have
    /// may be listed as different; no difference is ever left out for this reason.
    pub fn between(left: Typed<'_>, right: Typed<'_>, deadline: Instant) -> Differences {
        let (left_text, right_text) = (plain(left.text), plain(right.text));
        let both =
            values(left.kind, &left_text).and_then(|left| Some((left, values(right.kind, &right_text)?)));
        match both {
            Some((left, right)) => by_key(&left, &right),
            None => by_line(&left_text, &right_text, deadline),
        }
    }

    fn add(&mut self, path: Option<&str>, left: Option<(&str, usize)>, right: Option<(&str, usize)>) {
        self.count += 1;
        if self.listed.len() < LISTED {
            let place = |(text, line)| (cut(text, 0, WIDTH), line);
            self.listed.push(Difference {
                path: path.map(|path| cut(path, 0, WIDTH)),
                left: left.map(place),
                right: right.map(place),
            });
        }
    }
}

/// `None` for a text without keys, with a mistake, or with too many values.
fn values(kind: &str, text: &str) -> Option<Values> {
    keys::read(kind, text).ok()
}

fn by_key(left: &Values, right: &Values) -> Differences {
    let mut found = Differences {
        is_by_key: true,
        ..Differences::default()
    };
    let only_right = right.keys().filter(|path| !left.contains_key(*path));
    let mut paths: Vec<_> = left.keys().chain(only_right).collect();
    paths.sort();
    for path in paths {
        let [left, right] =
            [left, right].map(|side| side.get(path).map(|(text, line)| (text.as_str(), *line)));
        if left.map(|(text, _)| text) != right.map(|(text, _)| text) {
            found.add(Some(path), left, right);
        }
    }
    found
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
