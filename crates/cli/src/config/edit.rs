//! `rollcall config edit`. At a terminal, it merges the draft with what somebody else has published meanwhile.

use std::fs;
use std::path::Path;

use rollcall_api_types::Name;
use rollcall_api_types::configurations::Configuration;
use rollcall_formats::differences::{Choice, KeysError, Merge, Typed};
use rollcall_formats::line_diff;

use rollcall_transfer::import::folder::content::in_style_of;

use super::arguments::{Attributes, Publishing};
use super::conflict_markers::{keeping, left_marker, marked, new_draft, open_editor};
use super::publish::{Draft, kind_to_check, md5_of, publish, saved_content};
use super::{clear_text, keys, lookup};
use crate::connection::LONG_RETRY;
use crate::error::CommandError;
use crate::invocation::Invocation;
use crate::naming::selection::short_name;
use crate::output::{counted, note};
use crate::terminal::{agrees, has_terminal};

/// Runs the command.
pub(super) async fn edit(call: &Invocation, name: &Name, how: Publishing) -> Result<String, CommandError> {
    lookup::check_namespace(call, &name.namespace).await?;
    let now = editable(call, name).await?;
    let text = now.as_ref().map(|now| now.content.clone()).unwrap_or_default();
    let draft = new_draft(&name.name, &text)?;
    let path = draft.to_path_buf();
    let has_edits = || fs::read(&path).map_or_else(|_| path.exists(), |saved| saved != text.as_bytes());
    match edit_and_publish(call, (name, now), how, &path).await {
        Ok(done) => Ok(done),
        Err(reason) if !has_edits() => Err(reason),
        Err(reason) => Err(keeping(draft, reason)),
    }
}

/// Each round after the first needs the author's consent.
async fn edit_and_publish(
    call: &Invocation,
    (name, mut base): (&Name, Option<Configuration>),
    how: Publishing,
    path: &Path,
) -> Result<String, CommandError> {
    let mut doubts: Option<Vec<String>> = None;
    loop {
        let saved = open_editor(path).and_then(|()| fs::read(path));
        let saved = saved.map_err(|error| CommandError::Editor(path.to_owned(), error))?;
        let edited = saved_content(saved).map_err(|error| CommandError::Read("the draft".into(), error))?;
        let text = base.as_ref().map_or("", |base| &base.content);
        if edited == text {
            return Ok("nothing has changed\n".to_owned());
        }
        if let Some(doubts) = &doubts {
            confirm(name, &kind_to_check(name, base.as_ref()), [text, &edited], doubts)?;
        }
        let new = Draft {
            text: Some(edited.clone()),
            attributes: Attributes::default(),
            md5: Some(md5_of(base.as_ref())),
            how: how.clone(),
            is_dry_run: false,
        };
        let failure = match publish(call, name, new).await {
            Err(failure) if has_terminal() => failure,
            outcome => return outcome,
        };
        let newer = editable(call, name).await.ok().flatten();
        let Some(newer) = newer.filter(|it| it.revision.md5 != md5_of(base.as_ref())) else {
            return Err(failure);
        };
        let theirs = &newer.content;
        let (merged, found) = merged(&kind_to_check(name, Some(&newer)), [text, &edited, theirs]);
        fs::write(path, in_style_of(theirs, &merged)).map_err(CommandError::NoDraft)?;
        note(format_args!(
            "somebody has published {} meanwhile; the editor now has the changes of both",
            short_name(name)
        ));
        (base, doubts) = (Some(newer), Some(found));
    }
}

/// The present configuration, unless it has an encryption key. Clients would decrypt the new text with that key, and fail.
async fn editable(call: &Invocation, name: &Name) -> Result<Option<Configuration>, CommandError> {
    match lookup::formal(&call.connection.retrying(LONG_RETRY), name).await? {
        Some(present) if clear_text::has_key(call, &present).await? => Err(CommandError::Encrypted),
        present => Ok(present),
    }
}

/// The merged text with markers around its conflicts, and what its author should check.
fn merged(kind: &str, texts: [&str; 3]) -> (String, Vec<String>) {
    let [mine, theirs] = [Choice::Mine, Choice::Theirs].map(|choice| Merge::of(kind, texts, &[choice], None));
    let mut doubts = Vec::from_iter(mine.obstacle.map(|obstacle| match obstacle {
        KeysError::Syntax => "only lines were merged, because a content has a syntax error".to_owned(),
        _ => "only lines were merged; check that each change is in its place".to_owned(),
    }));
    for merge in [&mine, &theirs] {
        let found = match &merge.unexpected {
            Ok(changes) => Vec::from_iter(changes.listed.iter().map(|key| {
                format!(
                    "the merge has changed a value that was meant otherwise: {}",
                    keys::line(key)
                )
            })),
            Err(error) => vec![format!(
                "the merge has given a content that cannot be read: {error}"
            )],
        };
        doubts.extend(Vec::from_iter(
            found.into_iter().filter(|it| !doubts.contains(it)),
        ));
    }
    if mine.n_conflicts == 0 {
        return (mine.text, doubts);
    }
    note(format_args!(
        "resolve {} between the markers",
        counted(mine.n_conflicts, "conflict")
    ));
    (marked([&mine.text, &theirs.text], &|_| true), doubts)
}

/// Shows what a merged draft changes in the published content, and asks whether to publish it.
fn confirm(name: &Name, kind: &str, texts: [&str; 2], doubts: &[String]) -> Result<(), CommandError> {
    let refusal = |why: &str| CommandError::Failed(format!("{} is not published: {why}", short_name(name)));
    if let Some(why) = left_marker(texts[1]) {
        return Err(refusal(&why));
    }
    let [before, after] = texts.map(|text| Typed { kind, text });
    let diff = line_diff::unified(("published", texts[0]), ("merged", texts[1]));
    diff.lines().for_each(note);
    keys::summary(before, after).iter().chain(doubts).for_each(note);
    match agrees("Publish the merged content?") {
        true => Ok(()),
        false => Err(refusal("you have not agreed")),
    }
}
