//! The keys that an edit changes, with their old and new values.

use std::collections::HashSet;
use std::time::Instant;

use super::alignment::{Items, Step, StepKind, each_step};
use super::document::{Document, Part};
use super::keys::Keys;
use super::listing::{LISTED, Listing, WIDTH, cut_around_difference, shown};
use super::pairing::pair_documents;
use super::paths::in_document;
use crate::line_search::cut;

/// A key that changes, or an item of a list that comes or goes. Texts are cut to 1,000 characters, and values around their
/// first difference.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyChange {
    /// The path in the new text, or else in the old one.
    pub path: String,
    /// Names it for a take-over: the path, with `[+2]` for a new item, `[-2]` for a removed one, and `[1~2]` for one that shifts.
    /// Documents have `#+2`, `#-2` and `#2~3`.
    pub selector: String,
    /// The old value, if there is one. An item has a line for each of its keys.
    pub before: Option<String>,
    /// The new value, likewise.
    pub after: Option<String>,
    /// What a person would call its place, such as `profile prod, route pay`.
    pub label: Option<String>,
    /// Why it changes, where the values do not show that.
    pub cause: Option<ChangeCause>,
}

/// Why an application reads a key differently, although no value was edited.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeCause {
    /// Two documents with this key have changed places.
    DocumentOrder,
    /// YAML converts a key or the value on one side only, as it does with `on` and not with `"on"`.
    Conversion,
}

impl KeyChange {
    pub(super) fn new(document: (usize, &Document), path: &str, parts: [Option<Part<'_>>; 2]) -> Self {
        let texts = parts.map(|part| part.map(shown));
        let cause = (texts[0] == texts[1]).then_some(ChangeCause::Conversion);
        let [before, after] = cut_around_difference(texts.each_ref().map(Option::as_deref), WIDTH);
        let whole_path = cut(&in_document(document.0, path), 0, WIDTH);
        KeyChange {
            selector: whole_path.clone(),
            path: whole_path,
            before,
            after,
            label: document.1.label(path),
            cause,
        }
    }

    /// The change of a step between these texts.
    pub(super) fn of(step: &Step<'_>, texts: [&Keys; 2]) -> Self {
        let (side, part) = step.shown();
        let index = step.documents[side].unwrap_or_default();
        let change = KeyChange::new((index, &texts[side].documents()[index]), part.path(), step.parts);
        KeyChange {
            selector: cut(&step.selector(), 0, WIDTH),
            cause: match step.kind {
                StepKind::Precedence => Some(ChangeCause::DocumentOrder),
                _ => change.cause,
            },
            ..change
        }
    }
}

/// How an edit changes the keys.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyChanges {
    /// The first 1,000, in the order of their lines.
    pub listed: Vec<KeyChange>,
    /// The number of all.
    pub count: usize,
}

impl KeyChanges {
    /// After `deadline`, equal items may be listed as removed and added. No change is ever left out for this reason.
    pub fn between(before: &Keys, after: &Keys, deadline: Option<Instant>) -> KeyChanges {
        let counterparts = pair_documents(before.documents(), after.documents());
        KeyChanges::between_paired([before, after], &counterparts, deadline)
    }

    /// The same, where the counterpart of each new document is known.
    pub(super) fn between_paired(
        texts: [&Keys; 2],
        counterparts: &[Option<usize>],
        deadline: Option<Instant>,
    ) -> Self {
        let mut listing = Listing::default();
        each_step(texts, counterparts, Items::ByIdentity(deadline), &mut |step| {
            listing.add((step.shown().1.line(), String::new()), step);
        });
        KeyChanges {
            count: listing.count,
            listed: Vec::from_iter(listing.first().map(|step| KeyChange::of(&step, texts))),
        }
    }
}

/// A new value that no application reads, because a later line sets the same key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OverriddenEdit {
    /// The path in the new text.
    pub path: String,
    /// The line without an effect, and the one that counts.
    pub lines: [usize; 2],
}

impl OverriddenEdit {
    /// The first 1,000 that `after` has.
    pub fn between(before: &Keys, after: &Keys) -> Vec<OverriddenEdit> {
        let documents = after.documents().iter().enumerate();
        let overridden =
            documents.flat_map(|(index, it)| it.overridden.iter().map(move |value| (index, it, value)));
        let mut overridden = overridden.peekable();
        if overridden.peek().is_none() {
            return Vec::new();
        }
        let old = before
            .documents()
            .iter()
            .flat_map(|it| it.values.iter().chain(&it.overridden));
        let old: HashSet<_> = old.map(|value| (&value.path, &value.text)).collect();
        let edited = overridden.filter(|(_, _, value)| !old.contains(&(&value.path, &value.text)));
        let edits = edited.filter_map(|(index, document, value)| {
            let at = document
                .values
                .binary_search_by(|it| it.path.cmp(&value.path))
                .ok()?;
            let winner = document.values.get(at).filter(|winner| !winner.reads_as(value))?;
            Some(OverriddenEdit {
                path: cut(&in_document(index, &value.path), 0, WIDTH),
                lines: [value.line, winner.line],
            })
        });
        edits.take(LISTED).collect()
    }
}
