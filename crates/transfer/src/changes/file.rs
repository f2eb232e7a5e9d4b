//! The file of `config diff --save`. Its checksum covers the values, so indentation and line ends may change on the way.

use std::collections::BTreeSet;
use std::str::FromStr;

use rollcall_api_types::changes::{ChangeFile, ChangeSource, MAX_BYTES, SavedItem};
use rollcall_configs::draft;
use rollcall_consensus::parts::configurations::hex;
use rollcall_platform::files::saved_file::without_mark;
use serde::Deserialize;
use serde_json::json;
use sha2::{Digest, Sha256};

use crate::import::broken_rule;

/// The format that this release writes.
const FORMAT: u32 = 1;
/// Largest size of a file, in bytes. JSON needs up to six for one of a content.
pub const MAX_FILE_BYTES: u64 = 13 * MAX_BYTES as u64;
/// Longest note, in characters.
const NOTE: usize = 1_000;

/// Why a file cannot be taken over.
#[derive(Debug, thiserror::Error)]
pub enum ChangeFileError {
    /// It is cut off, or is no JSON.
    #[error("it is damaged, or no file of `rollcall config diff --save`: {0}")]
    Json(#[from] serde_json::Error),
    /// It has another format.
    #[error("it has the format {0}, and this release reads only {FORMAT}; upgrade it")]
    Format(u32),
    /// The checksum differs.
    #[error(
        "it was edited or damaged after it was saved. Save it again; `--except` leaves a configuration out, and `--edit` changes one"
    )]
    Checksum,
    /// It has no item.
    #[error("it has no configuration")]
    Empty,
    /// The contents are above the limit.
    #[error("its contents have more than 4 MiB")]
    TooLarge,
    /// An item breaks a rule.
    #[error("{name}: {rule}")]
    Item {
        /// Its data id.
        name: String,
        /// The rule.
        rule: String,
    },
    /// A renaming has a wrong form.
    #[error("want the old and the new end of data ids, such as -dev.yml=-prod.yml")]
    RenameForm,
    /// A renaming has no effect.
    #[error("none of its data ids ends in {0}")]
    UnusedRename(String),
}

/// Replaces the end of data ids.
#[derive(Clone, Debug)]
pub struct Rename {
    from: String,
    to: String,
}

impl FromStr for Rename {
    type Err = ChangeFileError;

    fn from_str(text: &str) -> Result<Self, ChangeFileError> {
        let parts = text.split_once('=').filter(|(from, _)| !from.is_empty());
        let (from, to) = parts.ok_or(ChangeFileError::RenameForm)?;
        Ok(Rename {
            from: from.into(),
            to: to.into(),
        })
    }
}

/// The file with these items.
pub fn sealed(source: ChangeSource, notes: Vec<String>, items: Vec<SavedItem>) -> ChangeFile {
    let mut file = ChangeFile {
        format: FORMAT,
        source,
        notes,
        items,
        checksum: String::new(),
    };
    file.checksum = checksum(&file);
    file
}

/// Other releases check it, so it names each value.
fn checksum(
    ChangeFile {
        source, notes, items, ..
    }: &ChangeFile,
) -> String {
    let items = items
        .iter()
        .map(|it| json!([it.group, it.name, it.kind, it.before, it.after]));
    let all = json!([
        source.cluster,
        source.namespace,
        source.namespace_name,
        notes,
        Vec::from_iter(items)
    ]);
    hex(&Sha256::digest(all.to_string()))
}

/// True when the contents before the change, and those afterwards, fit into a set.
pub fn fits(items: &[SavedItem]) -> bool {
    let size =
        |side: fn(&SavedItem) -> &Option<String>| items.iter().flat_map(side).map(String::len).sum::<usize>();
    size(|item| &item.before).max(size(|item| &item.after)) <= MAX_BYTES
}

/// Reads a file, and gives its items their names at the target. The first renaming that fits a name counts.
///
/// # Errors
/// The first thing that is wrong.
pub fn read(text: &str, renames: &[Rename]) -> Result<ChangeFile, ChangeFileError> {
    #[derive(Deserialize)]
    struct Head {
        format: u32,
    }
    let text = without_mark(text);
    let Head { format } = serde_json::from_str(text)?;
    if format != FORMAT {
        return Err(ChangeFileError::Format(format));
    }
    let mut file: ChangeFile = serde_json::from_str(text)?;
    if file.checksum != checksum(&file) {
        return Err(ChangeFileError::Checksum);
    }
    if file.items.is_empty() {
        return Err(ChangeFileError::Empty);
    }
    if !fits(&file.items) {
        return Err(ChangeFileError::TooLarge);
    }
    let is_used = |rename: &&Rename| file.items.iter().any(|item| item.name.ends_with(&rename.from));
    if let Some(unused) = renames.iter().find(|rename| !is_used(rename)) {
        return Err(ChangeFileError::UnusedRename(unused.from.clone()));
    }
    let mut seen = BTreeSet::new();
    for item in &mut file.items {
        let renamed =
            |rename: &Rename| Some(format!("{}{}", item.name.strip_suffix(&rename.from)?, rename.to));
        if let Some(name) = renames.iter().find_map(renamed) {
            item.name = name;
        }
        let rule = match draft::key("", &item.group, &item.name) {
            Err(refusal) => broken_rule(&refusal),
            Ok(key) if seen.contains(&key) => "two configurations would have this name".to_owned(),
            Ok(key) => {
                seen.insert(key);
                continue;
            }
        };
        let name = item.name.clone();
        return Err(ChangeFileError::Item { name, rule });
    }
    Ok(file)
}

/// The notes of a file as the note of one change.
pub fn note(file: &ChangeFile) -> Option<String> {
    let note: String = file.notes.join("; ").chars().take(NOTE).collect();
    (!note.is_empty()).then_some(note)
}
