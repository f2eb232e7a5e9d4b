//! Saves one change, or all since a time, with the contents before and afterwards.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use rollcall_api_types::changes::{
    ChangeFile, ChangeQuery, ChangeSource, ExportChangesQuery, MAX_FILES, SavedItem,
};
use rollcall_api_types::{ApiError, ErrorCode, Time, U64};
use rollcall_configs::draft::{is_encrypted, table_key};
use rollcall_consensus::parts::configurations::{self as part, ChangeKind, Key, Recorded};
use rollcall_consensus::tables::{ReadRows, RowsError};
use rollcall_core::model::glob;
use rollcall_core::registry::{Record, RecordKey};
use rollcall_core::{ConfigurationKey, Millis};
use rollcall_transfer::changes::file;

use super::history::CLOCK_SKEW;
use super::recorded::{is_listed, version_after, version_before};
use crate::application::Application;
use crate::configs::api_values::{attributes, namespace_id};
use crate::configs::history::is_copy;
use crate::configs::request_error::RequestError;
use crate::request::names::configuration_name;
use crate::request::sender::Sender;

/// The first and the last change of each configuration, and the notes of all changes by their versions.
#[derive(Default)]
struct Changes {
    files: BTreeMap<Key, [Recorded; 2]>,
    notes: BTreeMap<String, u64>,
}

impl Changes {
    /// Takes the changes of one configuration from the newest to the oldest.
    fn add(&mut self, change: Recorded) {
        if let Some(note) = &change.note
            && (self.notes.len() < MAX_FILES || self.notes.contains_key(note.as_str()))
        {
            self.notes.insert(note.to_string(), change.version);
        }
        let [first, _] = self
            .files
            .entry(change.entry.key.clone())
            .or_insert_with(|| [change.clone(), change.clone()]);
        *first = change;
    }
}

fn is_wanted(query: &ExportChangesQuery, key: &ConfigurationKey) -> bool {
    query.group.as_ref().is_none_or(|group| group == key.group())
        && (query.name.is_empty() || query.name.iter().any(|name| glob::matches(name, key.data_id())))
}

/// The file of the changes that the query names.
///
/// # Errors
/// There are none or too many, the history does not have them whole, or one is encrypted.
pub async fn export(
    app: &Application,
    sender: &Sender,
    query: ExportChangesQuery,
    cluster_name: &str,
) -> Result<ChangeFile, RequestError> {
    let changes = match (query.id, query.since) {
        (Some(id), None) => {
            let change = ChangeQuery {
                id,
                namespace: query.namespace.clone(),
            };
            let set = app
                .configurations()
                .history
                .recorded_set(&change, &sender.scope)
                .await?;
            set.check_whole()?;
            let mut changes = Changes::default();
            set.files
                .into_iter()
                .filter(|it| is_wanted(&query, &table_key(&it.entry.key)))
                .for_each(|it| changes.add(it));
            if !changes
                .files
                .keys()
                .all(|key| sender.scope.shows(&table_key(key)))
            {
                let why =
                    format!("change {id} has files that you may not read; name the data ids that you want");
                return Err(ApiError::new(ErrorCode::Forbidden, why).into());
            }
            changes
        }
        (None, Some(time)) => since(app, sender, &query, time).await?,
        _ => return Err(ApiError::invalid("id", "want either the id of a change, or `since`").into()),
    };
    let is_matched = |name: &&String| changes.files.keys().any(|key| glob::matches(name, &key.data_id));
    if let Some(name) = query.name.iter().find(|name| !is_matched(name)) {
        return Err(ApiError::not_found(format_args!("these changes have no configuration {name}")).into());
    }
    let namespace = changes
        .files
        .keys()
        .next()
        .map(|key| key.namespace.clone())
        .unwrap_or_default();
    let mut items = Vec::new();
    for both in changes.files.values() {
        items.extend(saved_item(app, both).await?);
        if items.len() > MAX_FILES || !file::fits(&items) {
            let why =
                "a saved change has at most 100 configurations and 4 MiB; name the data ids that you want";
            return Err(ApiError::new(ErrorCode::TooLarge, why).into());
        }
    }
    if items.is_empty() {
        return Err(ApiError::not_found("no content has changed, so there is nothing to save").into());
    }
    let named = app
        .executor()
        .node()
        .registry()
        .records()
        .get(&RecordKey::Namespace(namespace.clone()));
    let source = ChangeSource {
        cluster: cluster_name.to_owned(),
        namespace: namespace.into(),
        namespace_name: match named {
            Some(Record::Namespace(settings)) => Some(settings.name.to_string()),
            _ => None,
        },
    };
    let notes = BTreeSet::from_iter(changes.notes.into_iter().map(|(note, version)| (version, note)));
    Ok(file::sealed(
        source,
        notes.into_iter().map(|(_, note)| note).collect(),
        items,
    ))
}

/// The changes of a namespace from a time on, if the history has the first one of each configuration.
async fn since(
    app: &Application,
    sender: &Sender,
    query: &ExportChangesQuery,
    time: Time,
) -> Result<Changes, RequestError> {
    let configurations = app.configurations();
    let life = Millis(u64::try_from(configurations.history.life.as_millis()).unwrap_or(u64::MAX));
    let too_old = |why: &str| {
        ApiError::conflict(format_args!("the history does not reach back to {time}: {why}")).at("since")
    };
    if time.0 < (app.executor().now().wall - life).0 {
        return Err(too_old("that is beyond the setting history_life").into());
    }
    let (namespace, query, scope) = (
        namespace_id(query.read_namespace().unwrap_or_default())?.to_owned(),
        query.clone(),
        sender.scope.clone(),
    );
    let (table, place) = (
        configurations.table().clone(),
        configurations.reads.may_search().await,
    );
    let read = move |rows: &dyn ReadRows| {
        let picks = |key: &ConfigurationKey| {
            key.namespace() == namespace && is_wanted(&query, key) && scope.shows(key)
        };
        let (changes, _place) = (recorded_since(rows, time, &picks)?, place);
        // The table may be ahead of these rows.
        let end = part::version_of(part::history_end(rows)?);
        let lost = table.find(&namespace, |key, now| {
            now.modified >= time.0 && now.version <= end && picks(key)
        });
        let known = BTreeSet::from_iter(changes.files.keys().map(table_key));
        Ok((
            lost.into_iter()
                .map(|(key, _)| key)
                .find(|key| !known.contains(key)),
            changes,
        ))
    };
    let (lost, changes) = app.store().read(read).await?;
    let mut firsts = changes.files.values().map(|[first, _]| first);
    let cut = firsts
        .find(|first| first.entry.what != ChangeKind::Created && first.entry.release.modified >= time.0);
    match lost.or(cut.map(|first| table_key(&first.entry.key))) {
        Some(key) => Err(too_old(&format!(
            "it has dropped a change of {}",
            configuration_name(&key)
        ))
        .into()),
        None => Ok(changes),
    }
}

fn recorded_since(
    rows: &dyn ReadRows,
    time: Time,
    picks: &dyn Fn(&ConfigurationKey) -> bool,
) -> Result<Changes, RowsError> {
    let mut changes = Changes::default();
    part::recorded_before(rows, u64::MAX, |_, change| {
        if change.entry.time < time.0.saturating_sub(CLOCK_SKEW) {
            return ControlFlow::Break(());
        }
        if change.entry.time >= time.0 && is_listed(&change) && picks(&table_key(&change.entry.key)) {
            changes.add(change);
        }
        ControlFlow::Continue(())
    })?;
    Ok(changes)
}

/// `None` when the configuration has the content that it had.
async fn saved_item(
    app: &Application,
    [first, last]: &[Recorded; 2],
) -> Result<Option<SavedItem>, RequestError> {
    let (configurations, key) = (app.configurations(), table_key(&first.entry.key));
    let refusal = |why: &str| {
        ApiError::conflict(format_args!(
            "cannot save the change of {}: {why}",
            configuration_name(&key)
        ))
    };
    if is_copy(&first.entry) {
        return Err(
            refusal("it has come from a backup or from Nacos, so its former content is not known").into(),
        );
    }
    let side = async |version: Option<u64>| match version {
        Some(version) => configurations.history.version(&key, U64(version)).await.map(Some),
        None => Ok(None),
    };
    let before = side(version_before(first)).await?;
    let after = side(version_after(last)).await?;
    if [&before, &after]
        .into_iter()
        .flatten()
        .any(|(release, _)| is_encrypted(key.data_id(), &release.attributes))
    {
        return Err(refusal("it is encrypted; name the data ids of the others").into());
    }
    let typed = after.as_ref().map_or(&last.entry.release, |(release, _)| release);
    let kind = attributes(&key, typed).kind;
    let [before, after] = [before, after].map(|side| side.map(|(_, content)| content));
    Ok((before != after).then(|| SavedItem {
        group: key.group().into(),
        name: key.data_id().into(),
        kind,
        before,
        after,
    }))
}
