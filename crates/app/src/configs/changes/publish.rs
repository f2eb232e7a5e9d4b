//! Publishes a set, or says what the rules ask of it.

use rollcall_api_types::changes::{ChangeBody, ChangeResult, PublishChangeQuery};
use rollcall_api_types::{ApiError, U64};
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::configurations::rules::Requirement;
use rollcall_consensus::parts::configurations::{self as part, ChangeKind, Edit, Key, Outcome, ReleaseKey};
use rollcall_consensus::tables::{ReadRows, RowsError};
use vec1::Vec1;

use super::checks::{check_writable, keys_of, readable_keys};
use crate::configs::api_values::author_of;
use crate::configs::request_error::RequestError;
use crate::configs::writing::edit::Editor;
use crate::configs::writing::submit::exemption;

impl Editor<'_> {
    /// Publishes a set, or in a dry run only checks it.
    ///
    /// # Errors
    /// Those of a publication of any file, and what keeps several from changing as one.
    pub async fn publish_set(
        self,
        query: &PublishChangeQuery,
        body: ChangeBody,
    ) -> Result<ChangeResult, RequestError> {
        let keys = readable_keys(self.sender, &query.namespace, &body.items)?;
        check_writable(self.sender, &keys)?;
        let edits = self.prepare_set(&keys, body.items, body.note).await?;
        let writer = author_of(self.sender);
        if !query.dry_run {
            let id = Some(self.write_set(edits, &writer).await?);
            return Ok(ChangeResult {
                id,
                ..ChangeResult::default()
            });
        }
        let mut result = ChangeResult::default();
        for edit in edits {
            let (mut exemption, configurations) = (exemption(&writer, self.exec), self.configurations);
            let (_, unmet) = configurations.unmet_rule(edit.clone(), exemption.clone()).await?;
            result.review |= unmet.is_err_and(|rule| rule.requirement != Requirement::Rollout);
            exemption.is_approved = true;
            result.rollout |= configurations.unmet_rule(edit, exemption).await?.1.is_err();
        }
        Ok(result)
    }

    /// Writes checked edits, each on its base version. Returns the id of the set.
    pub(super) async fn write_set(self, edits: Vec1<Edit>, writer: &Writer) -> Result<U64, RequestError> {
        let configurations = self.configurations;
        let versions = edits
            .iter()
            .map(|edit| edit.base.first().map_or(0, |(_, base)| *base));
        let bases = Vec::from_iter(keys_of(&edits).into_iter().zip(versions));
        let (first, first_base) = (edits.first().action.key().clone(), edits.first().base.clone());
        match configurations.submit_set(edits.into(), writer, self.exec).await? {
            Outcome::Together { id } | Outcome::Published { version: id } => Ok(U64(id)),
            Outcome::Refused | Outcome::Missing => {
                configurations.check_versions(&bases).await?;
                Err(ApiError::conflict("nothing is changed: a file has just been changed; try again").into())
            }
            // The released command for one removal does not return its version.
            _ => {
                let read = move |rows: &dyn ReadRows| removal(rows, &first, &first_base);
                Ok(U64(configurations.history.read(read).await?))
            }
        }
    }
}

/// The version of the change that has removed this release; 0 if the history has dropped it.
fn removal(rows: &dyn ReadRows, key: &Key, base: &[(ReleaseKey, u64)]) -> Result<u64, RowsError> {
    for number in part::entries(rows, key)? {
        if let Some(change) = part::recorded(rows, number)?
            && change.entry.what == ChangeKind::Removed
            && base.contains(&(change.entry.which, change.entry.release.version))
        {
            return Ok(change.version);
        }
    }
    Ok(0)
}
