//! Takes a set back, on the condition that each file still has the version that the set wrote.

use rollcall_api_types::changes::{ChangeQuery, FileName, UndoBody, Undone};
use rollcall_api_types::{ApiError, ErrorDetail};
use rollcall_configs::draft::{Draft, table_key};
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::configurations::{
    self as part, Action, ChangeKind, Edit, Recorded, ReleaseKey,
};
use rollcall_consensus::tables::ReadRows;
use vec1::Vec1;

use super::checks::{check_writable, keys_of};
use super::recorded::{is_copy, is_listed};
use crate::configs::api_values::author_of;
use crate::configs::request_error::RequestError;
use crate::configs::writing::edit::{Editor, remark};
use crate::request::names::configuration_name;

/// How a file of a set is now.
enum State {
    /// As before the set.
    Former,
    /// As the set has left it, with this version.
    Untouched(u64),
    Changed,
}

impl Editor<'_> {
    /// Restores the contents and attributes from before a set, removes what it has created, and brings back what it has removed.
    ///
    /// # Errors
    /// A file has changed since, the history lacks one, the sender may not write all, or a rule forbids it.
    pub async fn undo_set(self, query: &ChangeQuery, body: UndoBody) -> Result<Undone, RequestError> {
        let configurations = self.configurations;
        configurations.check_no_upstream("an undo")?;
        configurations.store.catch_up().await?;
        let set = configurations.recorded_set(query, &self.sender.scope).await?;
        let id = set.versions.start;
        check_writable(
            self.sender,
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
        let mut writer = author_of(self.sender);
        writer.standing.reverts = true;
        let note = remark("note", body.note)?.unwrap_or_else(|| format!("takes back change {id}").into());
        let mut edits = Vec::new();
        for (file, version) in untouched {
            let name = configuration_name(&table_key(&file.entry.key));
            let action = self.reverting(file, &writer).await;
            edits.push(Edit {
                action: action.map_err(|error| error.in_file(&name, files.len()))?,
                base: vec![(ReleaseKey::Formal, version)],
                note: Some(note.clone()),
                origin: configurations.origin(&writer, self.exec),
            });
        }
        let Ok(edits) = Vec1::try_from_vec(edits) else {
            return Ok(Undone::default());
        };
        let files = keys_of(&edits).iter().map(configuration_name).collect();
        let id = Some(self.write_set(edits, &writer).await?);
        Ok(Undone { id, files })
    }

    async fn state_of(self, change: &Recorded) -> Result<State, RequestError> {
        let (configurations, entry) = (self.configurations, &change.entry);
        let releases = configurations.table.releases(&table_key(&entry.key));
        Ok(match (entry.what, releases.formal()) {
            (ChangeKind::Created, None) => State::Former,
            (ChangeKind::Removed, None) => State::Untouched(0),
            (ChangeKind::Changed | ChangeKind::Removed, Some(now))
                if configurations.are_alike(now, &entry.release).await? =>
            {
                State::Former
            }
            (_, Some(now)) if now.version == change.version => State::Untouched(now.version),
            _ => State::Changed,
        })
    }

    /// The action that takes the change of one file back.
    async fn reverting(self, change: &Recorded, writer: &Writer) -> Result<Action, RequestError> {
        let (configurations, entry) = (self.configurations, &change.entry);
        let key = table_key(&entry.key);
        if is_copy(change) {
            let why = "has come from a backup or from Nacos, so its former state is not known";
            return Err(ApiError::conflict(format_args!("{} {why}", configuration_name(&key))).into());
        }
        if entry.what == ChangeKind::Created {
            return Ok(Action::Remove(entry.key.clone(), ReleaseKey::Formal));
        }
        let text = String::from_utf8_lossy(&configurations.text(entry.release.version).await?).into_owned();
        let attributes =
            configurations.restoring(&key, &ReleaseKey::Formal, entry.release.attributes.clone());
        let draft = configurations
            .check_syntax(Draft::formal(&key, text, attributes, writer.clone()))
            .await?;
        let action = Action::Publish(Box::new(
            draft.check(&configurations.table, self.exec.node().limits())?,
        ));
        configurations.check_content(&action, writer, self.exec).await?;
        Ok(action)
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
            let about = self.configurations.history.read(last).await?.map(|last| {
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
