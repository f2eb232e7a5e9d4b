//! Merges a saved change with the configurations of a namespace, for the console. Stores nothing.

use rollcall_api_types::changes::{ChangeFileBody, ChangeFilePreview, MergedItem, SavedItem};
use rollcall_api_types::{ApiError, Name, U64};
use rollcall_configs::table::Reader;
use rollcall_transfer::changes::file::{self, Rename};
use rollcall_transfer::changes::merge::{self, Merged};

use crate::application::Application;
use crate::configs::api_values::{key_of, kind_of};
use crate::configs::reading::changed_keys::{alignment_deadline, changed_keys};
use crate::configs::request_error::{RequestError, check_readable};
use crate::request::sender::Sender;

/// What the file would do to each of its configurations.
///
/// # Errors
/// The file is not as it was saved, or the sender may not read one of the configurations.
pub async fn preview(
    app: &Application,
    sender: &Sender,
    namespace: &str,
    cluster_name: &str,
    body: ChangeFileBody,
) -> Result<ChangeFilePreview, RequestError> {
    let renames = body.rename.iter().map(|text| text.parse::<Rename>());
    let renames = renames
        .collect::<Result<Vec<_>, _>>()
        .map_err(|error| ApiError::invalid("rename", error))?;
    let saved = app
        .scans()
        .compare(move || file::read(&body.file, &renames))
        .await;
    let saved = saved.map_err(|error| ApiError::invalid("file", error))?;
    let (note, mut items) = (file::note(&saved), Vec::new());
    let words = merge::source_words(&saved.source, &[namespace, cluster_name]);
    for item in saved.items {
        let key = key_of(&Name::new(namespace, &item.group, &item.name))?;
        check_readable(sender, &key)?;
        let found = app.configurations().reads.find(&key, &Reader::default()).await?;
        let base = U64(found.as_ref().map_or(0, |found| found.release.version));
        let present = found.map(|found| String::from_utf8_lossy(&found.text).into_owned());
        let words = words.clone();
        items.push(
            app.scans()
                .compare(move || merged(item, base, present, &words))
                .await,
        );
    }
    Ok(ChangeFilePreview {
        source: saved.source,
        note,
        items,
    })
}

fn merged(
    saved: SavedItem,
    base_version: U64,
    present: Option<String>,
    source_words: &[String],
) -> MergedItem {
    let (kind, deadline) = (kind_of(saved.kind), Some(alignment_deadline()));
    let Merged { content, conflict } = Merged::of(&saved, kind, present.as_deref(), deadline);
    let keys = merge::changed_keys(kind, [present.as_deref(), content.as_deref()], deadline);
    let specific = keys
        .listed
        .iter()
        .filter(|key| merge::source_word(source_words, key).is_some());
    MergedItem {
        saved,
        base_version,
        unchanged: conflict.is_none() && content == present,
        present,
        content,
        conflict,
        source_specific: specific.map(|key| key.path.clone()).collect(),
        keys: changed_keys(keys).keys,
    }
}
