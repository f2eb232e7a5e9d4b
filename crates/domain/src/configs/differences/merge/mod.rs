//! The three-way merge of two edits of one text.
//!
//! Each version is cut into nested blocks, one for each document, key and item, with the comments above it. Blocks are
//! matched by what they are and not by their lines, so an edit cannot leave its key. The merged blocks are written out, and
//! the keys of that text are checked against what the authors have written.
//!
//! | files | contents |
//! |---|---|
//! | `block.rs`, `reading.rs` | blocks, and their text; the blocks of a text |
//! | `combining.rs`, `decisions.rs` | merges blocks; conflicts, and the choices for them |
//! | `check.rs` | the keys that have a value that nobody meant |
//! | `lines.rs` | the merge of texts without keys |

mod block;
mod check;
mod combining;
mod decisions;
mod lines;
mod reading;
#[cfg(test)]
mod tests;

use std::time::Instant;

use self::combining::Combiner;
use self::decisions::Decisions;
pub use self::decisions::{Choice, Conflict};
use super::Typed;
use super::changes::KeyChanges;
use super::keys::{Keys, KeysError};
use crate::configs::line_search::plain;

/// Largest number of values of a text that is merged by keys. A merge holds four texts as keys and as blocks.
const VALUES: usize = 20_000;

/// The outcome of a merge.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Merge {
    /// The merged text, with `\n` and without a byte order mark.
    pub text: String,
    /// The first 100 conflicts. They do not depend on the choices.
    pub conflicts: Vec<Conflict>,
    /// The number of all.
    pub n_conflicts: usize,
    /// The index of the first conflict that does not offer its choice. It has got [`Choice::Mine`].
    pub refused_choice: Option<usize>,
    /// Why only lines were merged.
    pub obstacle: Option<KeysError>,
    /// The keys that have another value in `text` than an author or a choice gave them, from that value to the merged one.
    /// An error if `text` cannot be read, although all three versions can.
    pub unexpected: Result<KeyChanges, KeysError>,
}

impl Merge {
    /// Merges `mine` and `theirs`, which are both edits of `base`.
    ///
    /// Each conflict gets the choice at its index, or else the last one, or else [`Choice::Mine`]. After `deadline`, a merge
    /// may have more conflicts.
    pub fn of(
        kind: &str,
        [base, mine, theirs]: [&str; 3],
        choices: &[Choice],
        deadline: Option<Instant>,
    ) -> Merge {
        let texts = [base, mine, theirs].map(plain);
        let texts = texts.each_ref().map(|text| &**text);
        by_keys(kind, texts, choices, deadline).unwrap_or_else(|obstacle| {
            let mut decisions = Decisions::new(choices);
            let text = lines::merge(texts, &mut decisions, deadline);
            let is_readable = |text| Keys::of(Typed { kind, text }).map(|_| KeyChanges::default());
            let has_keys =
                obstacle != KeysError::Syntax && texts.into_iter().all(|it| is_readable(it).is_ok());
            let unexpected = if has_keys {
                is_readable(&text)
            } else {
                Ok(KeyChanges::default())
            };
            Merge::new(text, decisions, Some(obstacle), unexpected)
        })
    }

    fn new(
        text: String,
        decisions: Decisions<'_>,
        obstacle: Option<KeysError>,
        unexpected: Result<KeyChanges, KeysError>,
    ) -> Merge {
        Merge {
            text,
            conflicts: decisions.listed,
            n_conflicts: decisions.count,
            refused_choice: decisions.refused,
            obstacle,
            unexpected,
        }
    }
}

fn by_keys(
    kind: &str,
    texts: [&str; 3],
    choices: &[Choice],
    deadline: Option<Instant>,
) -> Result<Merge, KeysError> {
    if kind == "toml" {
        return Err(KeysError::Format);
    }
    let read = |text: &str| {
        let keys = Keys::of(Typed { kind, text })?;
        let n_values: usize = keys.documents.iter().map(|it| it.values.len()).sum();
        (n_values <= VALUES).then_some(keys).ok_or(KeysError::Structure)
    };
    // Then each line begins with a line end, also the first one.
    let texts = texts.map(|text| {
        if text.is_empty() {
            String::new()
        } else {
            format!("\n{text}")
        }
    });
    let keys = [read(&texts[0])?, read(&texts[1])?, read(&texts[2])?];
    let blocks = |version: usize| {
        let (text, own) = (&texts[version], &keys[version]);
        let root = reading::blocks(kind, text, own, &keys[0], deadline).ok_or(KeysError::Structure)?;
        // A rare form of YAML may be cut at wrong places.
        let written = root.text(kind).ok_or(KeysError::Structure)?;
        let is_same = written == *text
            || read(&written).is_ok_and(|it| KeyChanges::between(own, &it, deadline).count == 0);
        is_same.then_some(root).ok_or(KeysError::Structure)
    };
    let roots = [blocks(0)?, blocks(1)?, blocks(2)?];
    let mut combiner = Combiner::new(kind, &keys, Decisions::new(choices));
    let merged = combiner
        .merge(roots.each_ref().map(Some), "", 1)
        .unwrap_or_default();
    let text = merged.text(kind).ok_or(KeysError::Structure)?;
    let text = text.strip_prefix('\n').unwrap_or(&text).to_owned();
    let unexpected = Keys::of(Typed { kind, text: &text }).map(|result| {
        let [base, mine, theirs] = [0, 1, 2].map(|version| (&roots[version], &keys[version]));
        check::unexpected([base, mine, theirs, (&merged, &result)], &combiner.chosen)
    });
    Ok(Merge::new(text, combiner.decisions, None, unexpected))
}
