//! A set as the history has it: the entries about the formal releases of its files.

use std::ops::Range;

use rollcall_api_types::changes::ChangeQuery;
use rollcall_api_types::{ApiError, ItemKind};
use rollcall_configs::draft::table_key;
use rollcall_consensus::parts::configurations::{
    self as part, ChangeKind, Recorded, ReleaseKey, change_sets, first_number,
};
use rollcall_consensus::tables::{ReadRows, RowsError};
use rollcall_node::rights::Scope;

use crate::configs::api_values::namespace_id;
use crate::configs::history::History;
use crate::configs::request_error::RequestError;

/// A set in the history.
pub(super) struct RecordedSet {
    pub(super) versions: Range<u64>,
    /// Those that the history still has, in the order of their versions.
    pub(super) files: Vec<Recorded>,
}

impl RecordedSet {
    /// The set that has this version.
    pub(super) fn read(rows: &dyn ReadRows, version: u64) -> Result<Self, RowsError> {
        let (versions, mut files) = (change_sets::versions(rows, version)?, Vec::new());
        for version in versions.clone() {
            files.extend(part::recorded(rows, first_number(version))?.filter(is_listed));
        }
        Ok(RecordedSet { versions, files })
    }

    pub(super) fn n_files(&self) -> usize {
        self.versions.clone().count()
    }

    /// Refuses a set of which the history lacks a file.
    pub(super) fn check_whole(&self) -> Result<(), ApiError> {
        match self.n_files() - self.files.len() {
            0 => Ok(()),
            n_lost => Err(ApiError::conflict(format_args!(
                "the history has dropped {n_lost} of the {} files of change {}",
                self.n_files(),
                self.versions.start
            ))),
        }
    }
}

/// True for the entries that make up changes. Gray releases, prompts and skills have lists of their own.
pub(super) fn is_listed(Recorded { entry, .. }: &Recorded) -> bool {
    entry.which == ReleaseKey::Formal && !entry.key.is_reserved()
}

/// The version of the content that a change has replaced or removed.
pub(super) fn version_before(Recorded { entry, .. }: &Recorded) -> Option<u64> {
    (entry.what != ChangeKind::Created).then_some(entry.release.version)
}

/// The version of the content that a change has written.
pub(super) fn version_after(change: &Recorded) -> Option<u64> {
    (change.entry.what != ChangeKind::Removed).then_some(change.version)
}

/// The contents before and after a change; `None` where there is none. Returns nothing if the history has dropped one.
pub(super) fn contents(
    rows: &dyn ReadRows,
    change: &Recorded,
) -> Result<Option<[Option<String>; 2]>, RowsError> {
    let versions = [version_before(change), version_after(change)];
    let mut contents = [None, None];
    for (content, version) in contents.iter_mut().zip(versions) {
        if let Some(version) = version {
            let Some(text) = part::text(rows, version)? else {
                return Ok(None);
            };
            *content = Some(String::from_utf8(text)?);
        }
    }
    Ok(Some(contents))
}

impl History {
    /// The set of a query, if `scope` shows one of its files.
    pub(super) async fn recorded_set(
        &self,
        query: &ChangeQuery,
        scope: &Scope,
    ) -> Result<RecordedSet, RequestError> {
        let (id, namespace) = (
            query.id,
            query.namespace.as_deref().map(namespace_id).transpose()?,
        );
        let read = || self.rows.read(move |rows| RecordedSet::read(rows, id.0));
        let mut set = read().await?;
        if set.files.is_empty() {
            self.reads.store.catch_up().await?;
            set = read().await?;
        }
        let mut keys = set.files.iter().map(|file| table_key(&file.entry.key));
        let why = match (keys.find(|key| scope.shows(key)), namespace) {
            (Some(key), Some(named)) if key.namespace() != named => {
                format!(
                    "change {id} is in the namespace {}, not in {named}",
                    key.namespace()
                )
            }
            (Some(_), _) => return Ok(set),
            (None, _) => format!(
                "the history has no change {id}; `rollcall config history` lists those of a namespace"
            ),
        };
        Err(ApiError::not_found(why)
            .because(ItemKind::Version.missing(id))
            .into())
    }
}
