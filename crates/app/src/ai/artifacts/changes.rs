//! Changes a prompt or a skill. Each change is one entry of the store, conditional on the manifest that it has read.

use rollcall_ai::SpecError;
use rollcall_ai::artifact::{ArtifactId, ArtifactKind, Change, Manifest, content_group};
use rollcall_consensus::parts::configurations::{Attributes, Condition};
use rollcall_core::ConfigurationKey;
use smol_str::ToSmolStr;

use super::error::ArtifactError;
use super::stored::{self, subject};
use super::{prompt_copy, skill_files};
use crate::ai::changes::retrying;
use crate::application::Application;
use crate::configs::Refusal;
use crate::configs::writing::batch::BatchEdit;
use crate::request::sender::Sender;

/// Largest sum of all stored skills, in bytes. Each snapshot and each backup carries them.
const MAX_SKILL_BYTES: u64 = 512 << 20;

/// Refuses each write during a bridge, which Nacos 2 could not take.
pub(super) fn check_writable(app: &Application) -> Result<(), Refusal> {
    app.configurations()
        .upstream
        .check_none("a change of a prompt or a skill")
}

/// Makes a change. Returns the version that it has added or submitted.
///
/// # Cancellation
/// It may be made all the same.
pub async fn change(
    app: &Application,
    sender: &Sender,
    id: &ArtifactId,
    change: &Change,
) -> Result<String, ArtifactError> {
    sender.check(subject(id))?;
    check_writable(app)?;
    Box::pin(retrying(app, || attempt(app, sender, id, change))).await
}

pub(super) fn edit(key: ConfigurationKey, base: Option<u64>, text: Option<String>) -> BatchEdit {
    BatchEdit {
        key,
        base,
        content: text.map(|text| (text, Attributes::default())),
        condition: Condition::None,
    }
}

async fn attempt(
    app: &Application,
    sender: &Sender,
    id: &ArtifactId,
    change: &Change,
) -> Result<String, ArtifactError> {
    let writer = sender.writer(sender.author(sender.said_name.clone()), sender.from.to_smolstr());
    let (author, now) = (
        writer.author().user.unwrap_or_default(),
        app.executor().now().wall,
    );
    let (mut edits, mut copy) = (Vec::new(), None);
    let (next, version, revision) = match stored::manifest(app, id).await {
        Err(ArtifactError::Damaged(_)) if matches!(change, Change::RemoveAll) => {
            (Manifest::default(), String::new(), None)
        }
        read => {
            let (present, revision) = read?;
            let files = skill_files::read(app, id, &present, change).await?;
            let after = present.after(change, &files, &author, now.0);
            let (mut next, version) = after.map_err(|refused| ArtifactError::of(id, refused))?;
            match id.kind {
                ArtifactKind::Skill => skill_files::describe(app, id, &mut next, change).await?,
                _ => copy = prompt_copy::edit(app, sender, id, (&present, &next), change).await?,
            }
            // A repeated content is written only if its part has been lost.
            let release = app.ai().release(&id.content(&version));
            let is_stored = (release.zip(next.version(&version)))
                .is_some_and(|(release, version)| version.has_content(&release.md5));
            if let Some(new) = change.content().filter(|_| !is_stored) {
                check_room(app, id, (&version, new.text.len()))?;
                edits.push(edit(id.content(&version), None, Some(new.text.clone())));
            }
            if next == *present && edits.is_empty() && copy.is_none() {
                return Ok(version);
            }
            (next, version, Some(revision))
        }
    };
    // The table takes the edits one by one, so no manifest may come before its contents, or stay after them.
    edits.push(edit(
        id.manifest(),
        revision,
        (!next.versions.is_empty()).then(|| next.stored()),
    ));
    // This also finds the contents that the restore of an older manifest has left behind.
    for key in app.configurations().table().keys_with_prefix(&id.content("")) {
        if matches!(key.data_id().split_once(':'), Some((name, version)) if name == id.name && next.version(version).is_none())
        {
            edits.push(edit(key, None, None));
        }
    }
    edits.extend(copy);
    app.configurations()
        .writes
        .write_batch(edits, Vec::new(), &writer, app.executor())
        .await?;
    Ok(version)
}

/// Concurrent uploads of different skills may each pass, so the sum can exceed the limit by their sizes.
fn check_room(
    app: &Application,
    id: &ArtifactId,
    (version, n_bytes): (&str, usize),
) -> Result<(), SpecError> {
    let table = app.configurations().table();
    let has_room = |n_stored: u64| n_stored + n_bytes as u64 <= MAX_SKILL_BYTES;
    if id.kind != ArtifactKind::Skill || has_room(table.n_bytes()) {
        return Ok(());
    }
    let (all, replaced) = (table.in_group(None, content_group(id.kind)), id.content(version));
    let staying = all.iter().filter(|(key, _)| *key != replaced);
    if has_room(staying.map(|(_, release)| release.size).sum()) {
        return Ok(());
    }
    let rule = format!(
        "all skills together may have {} MiB as stored; remove old versions",
        MAX_SKILL_BYTES >> 20
    );
    Err(SpecError::invalid("file", rule))
}
