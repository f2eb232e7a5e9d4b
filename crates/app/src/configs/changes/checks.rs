//! Checks a set before it is published, proposed or rolled out.

use std::collections::BTreeSet;

use rollcall_ai::layout::is_own_group;
use rollcall_api_types::changes::{ChangeItem, MAX_BYTES, MAX_FILES};
use rollcall_api_types::{ApiError, ErrorCode, ErrorDetail, Name};
use rollcall_configs::draft::{is_encrypted, store_key, table_key};
use rollcall_consensus::parts::configurations::{Edit, Key};
use rollcall_core::{ConfigurationKey, Limit};
use rollcall_node::Subject;
use vec1::Vec1;

use super::ChangeSets;
use crate::configs::api_values::key_of;
use crate::configs::request_error::{RequestError, check_readable};
use crate::configs::writing::submit::CheckedEdit;
use crate::request::names::configuration_name;
use crate::request::sender::Sender;
use crate::request::value_errors;

/// The configurations of a request, which the sender must be able to read.
pub(crate) fn readable_keys(
    sender: &Sender,
    namespace: &str,
    items: &[ChangeItem],
) -> Result<Vec1<ConfigurationKey>, RequestError> {
    let mut keys = Vec::new();
    for name in items.iter().map(|item| item.name_in(namespace)) {
        let key = key_of(&name).map_err(|error| RequestError::from(error).in_file(&name, items.len()))?;
        check_readable(sender, &key)?;
        keys.push(key);
    }
    check_distinct(Vec::from_iter(keys.iter().map(store_key)).iter())?;
    let empty = |_| ApiError::invalid("items", "a set has at least one file").because(ErrorDetail::Required);
    Ok(Vec1::try_from_vec(keys).map_err(empty)?)
}

/// Refuses too many files, one that stands twice, and those of several namespaces.
pub(crate) fn check_distinct<'a>(keys: impl Iterator<Item = &'a Key>) -> Result<(), ApiError> {
    let mut seen = BTreeSet::<&Key>::new();
    for key in keys {
        if seen.len() == MAX_FILES {
            return Err(value_errors::too_many("items", MAX_FILES));
        }
        let rule = if seen.first().is_some_and(|first| first.namespace != key.namespace) {
            "is in another namespace than the others"
        } else if seen.insert(key) {
            continue;
        } else {
            "stands twice"
        };
        return Err(ApiError::invalid(
            "items",
            format_args!("{} {rule}", configuration_name(&table_key(key))),
        ));
    }
    Ok(())
}

/// The configurations of these edits.
pub(crate) fn keys_of(edits: &Vec1<Edit>) -> Vec1<ConfigurationKey> {
    edits.mapped_ref(|edit| table_key(edit.action.key()))
}

/// Refuses a sender who may not read and write all files. It names only one that the sender may read.
pub(crate) fn check_writable(sender: &Sender, keys: &[ConfigurationKey]) -> Result<(), RequestError> {
    if let n_hidden @ 1.. = keys.iter().filter(|key| !sender.may(*key).read).count() {
        let why = format!(
            "this needs the permission rw on all {} files, and you may not read {n_hidden} of them",
            keys.len()
        );
        return Err(ApiError::new(ErrorCode::Forbidden, why)
            .because(ErrorDetail::NeedsAllFiles)
            .into());
    }
    match keys.iter().find(|key| !sender.may(*key).write) {
        Some(key) => Err(RequestError::Unwritable(Subject::from(key).to_string())),
        None => Ok(()),
    }
}

impl ChangeSets<'_> {
    /// Refuses a set with files whose present version is not this one, and names them all.
    pub(super) async fn check_versions(self, bases: &[(ConfigurationKey, u64)]) -> Result<(), RequestError> {
        let changed = || {
            let version = |key| {
                self.editor
                    .configurations
                    .table
                    .releases(key)
                    .formal()
                    .map_or(0, |formal| formal.version)
            };
            let changed = bases.iter().filter(|(key, base)| version(key) != *base);
            Vec::from_iter(changed.map(|(key, _)| configuration_name(key).to_string()))
        };
        // The author may have read at a member that is ahead of this one.
        if !changed().is_empty() {
            self.editor.configurations.store.catch_up().await?;
        }
        match changed() {
            names if names.is_empty() => Ok(()),
            names => {
                let why = format!(
                    "nothing is changed: somebody has changed {} meanwhile",
                    names.join(", ")
                );
                Err(ApiError::conflict(why)
                    .because(ErrorDetail::FilesChanged { names })
                    .into())
            }
        }
    }

    /// Refuses what can be changed only file by file.
    fn check_fit_for_set(self, keys: &[ConfigurationKey]) -> Result<(), RequestError> {
        self.editor
            .configurations
            .upstream
            .check_none("a change of several files as one")?;
        for key in keys {
            let formal = self
                .editor
                .configurations
                .table
                .releases(key)
                .formal()
                .map(|it| it.attributes.clone());
            let what = if is_own_group(key.group()) {
                "belongs to an MCP server or an agent"
            } else if is_encrypted(key.data_id(), &formal.unwrap_or_default()) {
                "is encrypted"
            } else {
                continue;
            };
            let rule = format_args!(
                "{} {what}, and so cannot be part of a set",
                configuration_name(key)
            );
            return Err(ApiError::invalid("items", rule).into());
        }
        Ok(())
    }

    /// The edits of a set, for a proposal or a rollout. `keys` are the [`readable_keys`] of the items.
    pub(crate) async fn prepare(
        self,
        keys: &[ConfigurationKey],
        items: Vec<ChangeItem>,
        note: Option<String>,
    ) -> Result<Vec1<Edit>, RequestError> {
        Ok(self.checked(keys, items, note).await?.mapped(Edit::from))
    }

    /// Checks each change as its publication or removal would, and returns them without making them.
    pub(super) async fn checked(
        self,
        keys: &[ConfigurationKey],
        items: Vec<ChangeItem>,
        note: Option<String>,
    ) -> Result<Vec1<CheckedEdit>, RequestError> {
        if keys.len() > 1 {
            self.check_several(keys, &items).await?;
        }
        let mut edits = Vec::new();
        for (name, item) in keys.iter().map(configuration_name).zip(items) {
            let prepared = Box::pin(self.prepare_item(&name, item, note.clone())).await;
            edits.push(prepared.map_err(|error| error.in_file(&name, keys.len()))?);
        }
        Ok(Vec1::try_from_vec(edits).map_err(|_| value_errors::blank("items"))?)
    }

    async fn check_several(
        self,
        keys: &[ConfigurationKey],
        items: &[ChangeItem],
    ) -> Result<(), RequestError> {
        if items
            .iter()
            .flat_map(|item| &item.content)
            .map(String::len)
            .sum::<usize>()
            > MAX_BYTES
        {
            let detail = ErrorDetail::ByteLength {
                min: 0,
                max: MAX_BYTES,
            };
            let error = ApiError::new(
                ErrorCode::TooLarge,
                "items: the contents of a set have at most 4 MiB",
            );
            return Err(error.because(detail).at("items").into());
        }
        let bases = keys
            .iter()
            .cloned()
            .zip(items.iter().map(|item| item.base_version.0));
        self.check_versions(&Vec::from_iter(bases)).await?;
        self.check_fit_for_set(keys)?;
        if let n_new @ 1.. = items.iter().filter(|item| item.base_version.0 == 0).count() {
            let n_all = self.editor.configurations.table.n_stored() + n_new;
            self.editor
                .exec
                .node()
                .limits()
                .check(Limit::Configurations, n_all)?;
        }
        Ok(())
    }

    async fn prepare_item(
        self,
        name: &Name,
        item: ChangeItem,
        note: Option<String>,
    ) -> Result<CheckedEdit, RequestError> {
        let base_version = item.base_version;
        match item.into_publication(note.clone())? {
            Some(body) => self.editor.prepare(name, body).await,
            None => self.editor.prepare_removal(name, base_version, note).await,
        }
    }
}
