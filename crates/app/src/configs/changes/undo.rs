//! Takes a set back, on the condition that each file still has the version that the set wrote.

use rollcall_api_types::changes::{ChangeQuery, FileName, UndoBody, Undone};
use rollcall_api_types::{ApiError, ErrorDetail};
use rollcall_configs::draft::table_key;
use rollcall_consensus::parts::configurations::{self as part, ChangeKind, Recorded};
use rollcall_consensus::tables::ReadRows;
use vec1::Vec1;

use super::ChangeSets;
use super::checks::check_writable;
use super::recorded::is_listed;
use crate::configs::api_values::author_of;
use crate::configs::history::is_copy;
use crate::configs::request_error::RequestError;
use crate::configs::writing::edit::remark;
use crate::request::names::configuration_name;

/// How a file of a set is now.
enum State {
    /// As before the set.
    Former,
    /// As the set has left it, with this version.
    Untouched(u64),
    Changed,
}

impl ChangeSets<'_> {
    /// Restores the contents and attributes from before a set, removes what it has created, and brings back what it has removed.
    ///
    /// # Errors
    /// A file has changed since, the history lacks one, the sender may not write all, or a rule forbids it.
    pub async fn undo(self, query: &ChangeQuery, body: UndoBody) -> Result<Undone, RequestError> {
        let configurations = self.editor.configurations;
        configurations.upstream.check_none("an undo")?;
        configurations.store.catch_up().await?;
        let set = configurations
            .history
            .recorded_set(query, &self.editor.sender.scope)
            .await?;
        let id = set.versions.start;
        check_writable(
            self.editor.sender,
            &Vec::from_iter(set.files.iter().map(|it| table_key(&it.entry.key))),
        )?;
        set.check_whole()?;
        let files = without(set.files, &body.except, id)?;

        let (mut untouched, mut changed) = (Vec::new(), Vec::new());
        for file in &files {
            match self.state_of(file).await? {
                State::Former => {}
                State::Untouched(version) => untouched.push((file, version)),
                State::Changed => changed.push(file),
            }
        }
        if !changed.is_empty() {
            return Err(self.changed_since(id, &changed).await?.into());
        }
        let mut writer = author_of(self.editor.sender);
        writer.standing.reverts = true;
        let note = remark("note", body.note)?.unwrap_or_else(|| format!("takes back change {id}").into());
        let mut edits = Vec::new();
        for (file, version) in untouched {
            let name = configuration_name(&table_key(&file.entry.key));
            if is_copy(&file.entry) {
                let why = "has come from a backup or from Nacos, so its former state is not known";
                let error = RequestError::from(ApiError::conflict(format_args!("{name} {why}")));
                return Err(error.in_file(&name, files.len()));
            }
            let edit = configurations.writes.reverting(
                &file.entry,
                version,
                Some(note.clone()),
                &writer,
                self.editor.exec,
            );
            edits.push(
                edit.await
                    .map_err(|error| RequestError::from(error).in_file(&name, files.len()))?,
            );
        }
        let Ok(edits) = Vec1::try_from_vec(edits) else {
            return Ok(Undone::default());
        };
        let files = edits
            .iter()
            .map(|edit| configuration_name(&table_key(edit.action.key())))
            .collect();
        let id = Some(self.submit(edits, &writer).await?);
        Ok(Undone { id, files })
    }

    async fn state_of(self, change: &Recorded) -> Result<State, RequestError> {
        let (configurations, entry) = (self.editor.configurations, &change.entry);
        let releases = configurations.table.releases(&table_key(&entry.key));
        Ok(match (entry.what, releases.formal()) {
            (ChangeKind::Created, None) => State::Former,
            (ChangeKind::Removed, None) => State::Untouched(0),
            (ChangeKind::Changed | ChangeKind::Removed, Some(now))
                if configurations.writes.are_alike(now, &entry.release).await? =>
            {
                State::Former
            }
            (_, Some(now)) if now.version == change.version => State::Untouched(now.version),
            _ => State::Changed,
        })
    }

    /// Names the files that have changed since a set, each with the author and the note of its last change.
    async fn changed_since(self, id: u64, files: &[&Recorded]) -> Result<ApiError, RequestError> {
        let (mut names, mut parts) = (Vec::new(), Vec::new());
        for file in files {
            let (key, name) = (
                file.entry.key.clone(),
                configuration_name(&table_key(&file.entry.key)),
            );
            let last = move |rows: &dyn ReadRows| {
                for number in part::entries(rows, &key)? {
                    if let Some(last) = part::recorded(rows, number)?.filter(is_listed) {
                        return Ok(Some(last));
                    }
                }
                Ok(None)
            };
            let about = self
                .editor
                .configurations
                .history
                .read_rows(last)
                .await?
                .map(|last| {
                    let author = last.entry.by.user.unwrap_or(last.entry.by.ip);
                    let note = last.note.map(|note| format!(": {note}")).unwrap_or_default();
                    format!(" (version {} by {author}{note})", last.version)
                });
            parts.push(format!("{name}{}", about.unwrap_or_default()));
            names.push(name.to_string());
        }
        let why = format!(
            "nothing is undone: since change {id}, somebody has changed {}. `--except NAME` takes back the other files",
            parts.join(", ")
        );
        Ok(ApiError::conflict(why).because(ErrorDetail::FilesChanged { names }))
    }
}

/// The files that are not named. Each name must be one of them.
fn without(mut files: Vec<Recorded>, except: &[FileName], id: u64) -> Result<Vec<Recorded>, ApiError> {
    let is = |file: &Recorded, name: &FileName| {
        file.entry.key.group == name.group && file.entry.key.data_id == name.name
    };
    if let Some(FileName { group, name }) = except
        .iter()
        .find(|name| !files.iter().any(|file| is(file, name)))
    {
        return Err(ApiError::invalid(
            "except",
            format_args!("change {id} has no file {group}/{name}"),
        ));
    }
    files.retain(|file| !except.iter().any(|name| is(file, name)));
    Ok(files)
}
