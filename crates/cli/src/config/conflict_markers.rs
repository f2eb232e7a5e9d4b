//! Lets a person resolve the conflicts of a merge in an editor.

use std::io;
use std::path::Path;

use rollcall_formats::line_diff::{self, DiffTag};
use rollcall_os::child_process::{DEFAULT_EDITOR, run_on_file};
use tempfile::TempPath;

use crate::error::CommandError;

/// The lines before, between and after the two sides of a conflict.
const MARKERS: [&str; 3] = ["<<<<<<< yours\n", "=======\n", ">>>>>>> theirs\n"];

/// The first text, with markers around each part that differs from the second one and that `is_conflict` accepts.
pub(super) fn marked(texts: [&str; 2], is_conflict: &dyn Fn(&str) -> bool) -> String {
    let texts = texts.map(|text| match text.is_empty() || text.ends_with('\n') {
        true => text.to_owned(),
        false => format!("{text}\n"),
    });
    let [own, other] = texts
        .each_ref()
        .map(|text| Vec::from_iter(text.split_inclusive('\n')));
    let mut marked = String::new();
    for run in line_diff::align(&own, &other, None) {
        let (own, other) = (own[run.old_range()].concat(), other[run.new_range()].concat());
        match run.tag() != DiffTag::Equal && is_conflict(&own) {
            true => marked.extend([MARKERS[0], &own, MARKERS[1], &other, MARKERS[2]]),
            false => marked.push_str(&own),
        }
    }
    marked
}

/// Says which line still has a marker.
pub(super) fn left_marker(text: &str) -> Option<String> {
    let is_marker = |line: &str| {
        [MARKERS[0], MARKERS[2]]
            .iter()
            .any(|it| it.trim_end() == line.trim_end())
    };
    let index = text.lines().position(is_marker)?;
    Some(format!("line {} still has the marker of a conflict", index + 1))
}

/// A temporary file with this text, for the configuration with this data id.
pub(super) fn new_draft(data_id: &str, text: &str) -> Result<TempPath, CommandError> {
    // The name helps editors to choose their colours.
    let end = Path::new(data_id)
        .extension()
        .unwrap_or_default()
        .to_string_lossy();
    let draft = tempfile::Builder::new().suffix(&format!(".{end}")).tempfile();
    // On Windows, an editor cannot save a file that is open here.
    let draft = draft.map_err(CommandError::NoDraft)?.into_temp_path();
    std::fs::write(&draft, text).map_err(CommandError::NoDraft)?;
    Ok(draft)
}

/// Adds to a failure where the draft is. Nobody wants to write its text again.
pub(super) fn keeping(draft: TempPath, reason: CommandError) -> CommandError {
    let kept = draft
        .keep()
        .map_or_else(|error| error.to_string(), |path| path.display().to_string());
    CommandError::DraftKept {
        reason: Box::new(reason),
        draft: kept,
    }
}

/// Opens the editor that `VISUAL` or `EDITOR` names, with its arguments, and waits for its end.
pub(super) fn open_editor(path: &Path) -> io::Result<()> {
    let editor = ["VISUAL", "EDITOR"]
        .iter()
        .find_map(|name| std::env::var(name).ok());
    let editor = editor
        .filter(|editor| !editor.trim().is_empty())
        .unwrap_or_else(|| DEFAULT_EDITOR.into());
    let status = run_on_file(&editor, path)?;
    match status.success() {
        true => Ok(()),
        false => Err(io::Error::other(format!("{editor} ended with {status}"))),
    }
}
