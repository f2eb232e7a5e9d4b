//! Publishes a set, or says what the rules ask of it.

use rollcall_api_types::changes::{ChangeBody, ChangeResult, PublishChangeQuery};
use rollcall_api_types::{ApiError, U64};
use rollcall_configs::draft::table_key;
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::configurations::rules::Requirement;
use rollcall_consensus::parts::configurations::{self as part, ChangeKind, Edit, Key, Outcome, ReleaseKey};
use rollcall_consensus::tables::{ReadRows, RowsError};
use vec1::Vec1;

use super::ChangeSets;
use super::checks::{check_writable, readable_keys};
use crate::configs::api_values::author_of;
use crate::configs::request_error::RequestError;
use crate::configs::writing::rule_checks::exemption;
use crate::configs::writing::submit::{CheckedEdit, Grouping};

impl ChangeSets<'_> {
    /// Publishes a set, or in a dry run only checks it.
    ///
    /// # Errors
    /// Those of a publication of any file, and what keeps several from changing as one.
    pub async fn publish(
        self,
        query: &PublishChangeQuery,
        body: ChangeBody,
    ) -> Result<ChangeResult, RequestError> {
        let keys = readable_keys(self.editor.sender, &query.namespace, &body.items)?;
        check_writable(self.editor.sender, &keys)?;
        let edits = self.checked(&keys, body.items, body.note).await?;
        let writer = author_of(self.editor.sender);
        if !query.dry_run {
            let id = Some(self.submit(edits, &writer).await?);
            return Ok(ChangeResult {
                id,
                ..ChangeResult::default()
            });
        }
        let mut result = ChangeResult::default();
        for edit in edits.mapped(Edit::from) {
            let (mut exemption, configurations) =
                (exemption(&writer, self.editor.exec), self.editor.configurations);
            let (_, unmet) = configurations
                .writes
                .rules
                .unmet_rule(edit.clone(), exemption.clone())
                .await?;
            result.review |= unmet.is_err_and(|rule| rule.requirement != Requirement::Rollout);
            exemption.is_approved = true;
            result.rollout |= configurations
                .writes
                .rules
                .unmet_rule(edit, exemption)
                .await?
                .1
                .is_err();
        }
        Ok(result)
    }

    /// Writes checked edits, each on its base version. Returns the id of the set.
    pub(super) async fn submit(self, edits: Vec1<CheckedEdit>, writer: &Writer) -> Result<U64, RequestError> {
        let configurations = self.editor.configurations;
        let versions = edits
            .iter()
            .map(|edit| edit.base.first().map_or(0, |(_, base)| *base));
        let bases = Vec::from_iter(
            edits
                .iter()
                .map(|edit| table_key(edit.action.key()))
                .zip(versions),
        );
        let (first, first_base) = (edits.first().action.key().clone(), edits.first().base.clone());
        match configurations
            .writes
            .submit(edits.into(), Grouping::Set, writer, self.editor.exec)
            .await?
        {
            Outcome::Together { id } | Outcome::Published { version: id } => Ok(U64(id)),
            Outcome::Refused | Outcome::Missing => {
                self.check_versions(&bases).await?;
                Err(ApiError::conflict("nothing is changed: a file has just been changed; try again").into())
            }
            // The command for one removal does not return its version.
            _ => {
                let read = move |rows: &dyn ReadRows| removal(rows, &first, &first_base);
                Ok(U64(configurations.history.read_rows(read).await?))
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
