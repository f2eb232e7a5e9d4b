//! Merges the saved change of one configuration with the content of its target. Most differences between environments are
//! meant, so only what the change has touched is taken over.

use std::collections::BTreeSet;
use std::time::Instant;

use rollcall_api_types::ColdSort;
use rollcall_api_types::changes::{ChangeSource, SavedItem, TakeOverConflict};
use rollcall_configs::secrets::references;
use rollcall_formats::differences::{Choice, KeyChange, KeyChanges, Keys, Merge, Typed};
use rollcall_platform::files::saved_file::plain;

use crate::import::folder::content::in_style_of;

/// What a saved change does to one configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Merged {
    /// The content that the target would get; `None` for none. In a conflict, the side of the saved change has won.
    pub content: Option<String>,
    /// Why a person must decide on that.
    pub conflict: Option<TakeOverConflict>,
}

impl Merged {
    /// Merges an item of the type `kind` with the content of the target. After `deadline`, there may be more conflicts.
    pub fn of(item: &SavedItem, kind: &str, target: Option<&str>, deadline: Option<Instant>) -> Merged {
        let (content, conflict) = match (item.before.as_deref(), item.after.as_deref(), target) {
            (_, None, target) => (None, target.map(|_| TakeOverConflict::Removed)),
            (before, Some(after), None) => {
                (Some(after.to_owned()), before.map(|_| TakeOverConflict::Missing))
            }
            (None, Some(after), Some(target)) => {
                let conflict = (plain(after) != plain(target)).then_some(TakeOverConflict::Exists);
                (Some(styled(target, after)), conflict)
            }
            (Some(before), Some(after), Some(target)) => {
                let merge = Merge::of(kind, [before, after, target], &[Choice::Mine], deadline);
                (Some(styled(target, &merge.text)), conflict_in(merge))
            }
        };
        let lines = new_references(target.unwrap_or_default(), content.as_deref().unwrap_or_default());
        let secret = (!lines.is_empty()).then_some(TakeOverConflict::Secret { lines });
        Merged {
            content,
            conflict: conflict.or(secret),
        }
    }
}

/// The content with the line ends and the mark of the target.
fn styled(target: &str, content: &str) -> String {
    match plain(target) == plain(content) {
        true => target.to_owned(),
        false => in_style_of(target, content),
    }
}

fn conflict_in(merge: Merge) -> Option<TakeOverConflict> {
    if merge.n_conflicts > 0 {
        let conflicts = merge.conflicts.into_iter();
        let places = conflicts.map(|it| it.path.unwrap_or_else(|| format!("line {}", it.line)));
        return Some(TakeOverConflict::OwnValues {
            places: places.collect(),
        });
    }
    let keys = match merge.unexpected {
        Ok(changes) if changes.count == 0 => return None,
        found => found.unwrap_or_default().listed.into_iter().map(|key| key.path),
    };
    Some(TakeOverConflict::Unexpected { keys: keys.collect() })
}

/// The lines of a content, from 1, that have a reference to a secret and are not in the target. The same number may stand for
/// another value there.
pub fn new_references(target: &str, content: &str) -> Vec<usize> {
    let known: BTreeSet<_> = target.lines().map(str::trim).collect();
    let is_new = |line: &str| references::has_any(line.as_bytes()) && !known.contains(line.trim());
    let lines = (1..).zip(content.lines());
    lines
        .filter(|(_, line)| is_new(line))
        .map(|(number, _)| number)
        .collect()
}

/// How a content changes the keys of the target, the added ones first: a merge cannot know whether their values fit.
pub fn changed_keys(
    kind: &str,
    [target, content]: [Option<&str>; 2],
    deadline: Option<Instant>,
) -> KeyChanges {
    let [Ok(before), Ok(after)] = [target, content].map(|text| {
        let text = text.unwrap_or_default();
        Keys::of(Typed { kind, text })
    }) else {
        return KeyChanges::default();
    };
    let mut changes = KeyChanges::between(&before, &after, deadline);
    changes.listed.cold_sort_by_key(|key| key.before.is_some());
    changes
}

/// The words that may show a value of the source: the id and the name of its namespace, and the parts of its cluster's name.
/// Those in the names of the `target` are left out.
pub fn source_words(source: &ChangeSource, target: &[&str]) -> Vec<String> {
    let parts =
        |name: &str| Vec::from_iter(name.split(|c: char| !c.is_alphanumeric()).map(str::to_lowercase));
    let common = Vec::from_iter(
        target
            .iter()
            .flat_map(|name| parts(name).into_iter().chain([name.to_lowercase()])),
    );
    let names = [Some(&source.namespace), source.namespace_name.as_ref()];
    let names = names.into_iter().flatten().map(|name| name.to_lowercase());
    let words = names.chain(
        parts(&source.cluster)
            .into_iter()
            .filter(|part| part.contains(char::is_alphabetic)),
    );
    words
        .filter(|word| !word.is_empty() && !common.contains(word))
        .collect()
}

/// The first of these [`source_words`] that only the new value of a key has.
pub fn source_word<'a>(words: &'a [String], key: &KeyChange) -> Option<&'a str> {
    let has = |value: &Option<String>, word: &str| {
        let value = value.as_deref().unwrap_or_default().to_lowercase();
        value.match_indices(word).any(|(start, _)| {
            let (before, rest) = value.split_at(start);
            let after = rest.strip_prefix(word).unwrap_or_default();
            !before.ends_with(char::is_alphanumeric) && !after.starts_with(char::is_alphanumeric)
        })
    };
    let mut words = words.iter().map(String::as_str);
    words.find(|word| has(&key.after, word) && !has(&key.before, word))
}
