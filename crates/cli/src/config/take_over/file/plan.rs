//! Merges each configuration of a saved change, prints its keys, and lets a person resolve conflicts.

use rollcall_api_types::Name;
use rollcall_api_types::changes::{ChangeFile, SavedItem, TakeOverConflict};
use rollcall_formats::differences::{Choice, Merge};
use rollcall_formats::line_diff;
use rollcall_platform::files::saved_file::plain;
use rollcall_platform::printable::Printable;
use rollcall_transfer::changes::merge::{self, Merged};
use rollcall_transfer::import::folder::content::in_style_of;
use tempfile::TempPath;

use crate::config::arguments::TakeOver;
use crate::config::change_set::named;
use crate::config::conflict_markers::{keeping, left_marker, marked, new_draft, open_editor};
use crate::config::keys;
use crate::config::publish::saved_content;
use crate::error::CommandError;
use crate::invocation::api_name;
use crate::naming::selection::short_name;
use crate::output::{Output, counted, note};
use crate::terminal::has_terminal;

/// A configuration that changes.
pub(super) struct Planned<'a> {
    /// Its place in the saved change.
    pub index: usize,
    pub item: &'a SavedItem,
    /// `None` removes it.
    pub content: Option<String>,
    /// What a person has edited.
    draft: Option<TempPath>,
}

/// Where a saved change is merged into.
pub(super) struct Destination {
    /// For messages.
    pub label: String,
    /// The words that may show a value of the source.
    pub source_words: Vec<String>,
}

/// The configurations that change, after all conflicts are resolved. `targets` has the present content of each item.
pub(super) fn changes<'a>(
    saved: &'a ChangeFile,
    destination: &Destination,
    targets: &[Option<&str>],
    arguments: &TakeOver,
) -> Result<Vec<Planned<'a>>, CommandError> {
    let edited = named(&arguments.edit, &names_in("", saved), "the saved change")?;
    let may_ask = has_terminal() && !arguments.dry_run;
    let (mut merged, mut n_left) = (Vec::new(), 0);
    for (item, target) in saved.items.iter().zip(targets) {
        let mut one = Merged::of(item, &api_name(&item.kind), *target, None);
        one.conflict
            .take_if(|conflict| *conflict == TakeOverConflict::Removed && arguments.prune);
        let edits = one.content.is_some()
            && (edited.contains(&name_of("", item)) || (may_ask && one.conflict.is_some()));
        if let Some(conflict) = &one.conflict {
            note(format_args!(
                "conflict: {}: {}",
                short_name(&name_of("", item)),
                Printable(explained(conflict))
            ));
            n_left += usize::from(!edits);
        }
        merged.push((one, edits));
    }
    if n_left > 0 {
        return Err(CommandError::Failed(format!(
            "nothing is taken over into {}: {} in conflict. `--edit NAME` opens one in the editor, and `--except NAME` leaves one out",
            Printable(&destination.label),
            counted(n_left, "configuration")
        )));
    }
    let mut planned = Vec::new();
    for (index, ((item, target), (one, edits))) in saved.items.iter().zip(targets).zip(merged).enumerate() {
        let (content, draft) = match edits.then(|| edit(item, *target, &one)).transpose() {
            Ok(Some((content, draft))) => (Some(content), Some(draft)),
            Ok(None) => (one.content, None),
            Err(reason) => return Err(keeping_drafts(planned, reason)),
        };
        if content.as_deref() != *target {
            report(&destination.source_words, item, [*target, content.as_deref()])?;
            planned.push(Planned {
                index,
                item,
                content,
                draft,
            });
        }
    }
    Ok(planned)
}

/// Adds to a failure where the edited contents are.
pub(super) fn keeping_drafts(planned: Vec<Planned<'_>>, reason: CommandError) -> CommandError {
    let drafts = planned.into_iter().filter_map(|one| one.draft);
    drafts.fold(reason, |reason, draft| keeping(draft, reason))
}

fn explained(conflict: &TakeOverConflict) -> String {
    match conflict {
        TakeOverConflict::OwnValues { places } => {
            format!("the target has a value of its own at {}", places.join(", "))
        }
        TakeOverConflict::Secret { lines } => format!(
            "line {} names a version of a secret of the source. Set the secret at the target, and write its reference",
            Vec::from_iter(lines.iter().map(usize::to_string)).join(", ")
        ),
        TakeOverConflict::Unexpected { keys } if keys.is_empty() => {
            "the merged content cannot be read".into()
        }
        TakeOverConflict::Unexpected { keys } => format!(
            "the merge gives {} a value that nobody has meant",
            keys.join(", ")
        ),
        TakeOverConflict::Exists => "the source has created it, and the target has another content".into(),
        TakeOverConflict::Missing => "the target lacks it. If it has another name there, add --rename".into(),
        TakeOverConflict::Removed => "the source has removed it; --prune removes it here too".into(),
    }
}

/// The merged content, with markers around what a person must decide. `yours` is the side of the saved change.
fn with_markers(item: &SavedItem, target: &str, one: &Merged) -> String {
    let content = plain(one.content.as_deref().unwrap_or_default());
    let has_secret = |part: &str| !merge::new_references(target, part).is_empty();
    match (&one.conflict, &item.before, &item.after) {
        (Some(TakeOverConflict::OwnValues { .. }), Some(before), Some(after)) => {
            let theirs = Merge::of(
                &api_name(&item.kind),
                [before, after, target],
                &[Choice::Theirs],
                None,
            )
            .text;
            // A new reference outside these conflicts is named after the editor has closed.
            marked([&content, &theirs], &|_| true)
        }
        (Some(TakeOverConflict::Exists), ..) => marked([&content, &plain(target)], &|_| true),
        (Some(_), ..) => marked([&content, &plain(target)], &has_secret),
        (None, ..) => content.into_owned(),
    }
}

/// The content as a person has left it, and its file.
fn edit(item: &SavedItem, target: Option<&str>, one: &Merged) -> Result<(String, TempPath), CommandError> {
    let name = short_name(&name_of("", item));
    let styled = |text: &str| target.map_or_else(|| text.to_owned(), |target| in_style_of(target, text));
    let draft = new_draft(
        &item.name,
        &styled(&with_markers(item, target.unwrap_or_default(), one)),
    )?;
    let saved = open_editor(&draft).and_then(|()| std::fs::read(&draft));
    let saved = saved.map_err(|error| CommandError::Editor(draft.to_path_buf(), error))?;
    let content = saved_content(saved).map_err(|error| CommandError::Read("the draft".into(), error))?;
    if let Some(why) = left_marker(&content) {
        return Err(keeping(
            draft,
            CommandError::Failed(format!("nothing is taken over: {name}: {why}")),
        ));
    }
    if let Some(line) = merge::new_references(target.unwrap_or_default(), &content).first() {
        note(format_args!(
            "warning: {name}: line {line} names a secret; check that it is the version of the target"
        ));
    }
    Ok((content, draft))
}

/// Prints the changed keys of one configuration, or its changed lines if it has no keys.
fn report(
    source_words: &[String],
    item: &SavedItem,
    [target, content]: [Option<&str>; 2],
) -> Result<(), CommandError> {
    let name = short_name(&name_of("", item));
    let Some(new) = content else {
        return Output::line(format_args!("{name}: removed"))
            .print()
            .map_err(CommandError::Output);
    };
    let changes = merge::changed_keys(&api_name(&item.kind), [target, content], None);
    let what = match target {
        None => format!("created with {}", counted(changes.count, "key")),
        Some(_) => counted(changes.count, "key"),
    };
    let listed = changes.listed.iter().map(|key| format!("  {}", keys::line(key)));
    let n_more = changes.count - changes.listed.len();
    let more = (n_more > 0).then(|| format!("  and {n_more} more"));
    let output = match changes.count {
        0 => Output::Diff(line_diff::unified(
            (&Printable(&name).to_string(), target.unwrap_or_default()),
            ("taken over", new),
        )),
        _ => Output::plain_lines([format!("{name}: {what}")].into_iter().chain(listed).chain(more)),
    };
    output.print().map_err(CommandError::Output)?;
    for key in &changes.listed {
        if let Some(word) = merge::source_word(source_words, key) {
            note(format_args!(
                "warning: {name}: the new value of {} has `{}` in it, so it may fit only the source. `--edit {name}` changes it",
                Printable(&key.path),
                Printable(word)
            ));
        }
    }
    Ok(())
}

pub(super) fn name_of(namespace: &str, item: &SavedItem) -> Name {
    Name::new(namespace, &item.group, &item.name)
}

pub(super) fn names_in(namespace: &str, saved: &ChangeFile) -> Vec<Name> {
    saved.items.iter().map(|item| name_of(namespace, item)).collect()
}
