//! Restores the parts of prompts and skills, which a backup has as configurations in reserved groups.

use rollcall_ai::artifact::{ArtifactKind, Manifest, manifest_group};
use rollcall_api_types::ApiError;
use rollcall_configs::draft::Draft;
use rollcall_consensus::parts::configurations::reserved;
use rollcall_core::{ConfigurationKey, Limits};

use super::changes::{check_writable, edit};
use crate::application::Application;
use crate::configs::Refusal;
use crate::configs::request_error::RequestError;

/// True for the part of a prompt or a skill.
pub(crate) fn is_part(draft: &Draft) -> bool {
    draft.group.starts_with(reserved::PREFIX)
}

/// True for a manifest. It must come after its contents, or readers would get 503 meanwhile.
pub(crate) fn is_manifest(draft: &Draft) -> bool {
    [ArtifactKind::Prompt, ArtifactKind::Skill]
        .map(manifest_group)
        .contains(&draft.group.as_str())
}

/// Checks whether [`restore`] may write a part.
pub(crate) fn check(app: &Application, draft: &Draft) -> Result<(), RequestError> {
    check_writable(app)?;
    if is_manifest(draft) {
        Manifest::parse(draft.text.as_bytes()).map_err(|error| ApiError::invalid("content", error))?;
    }
    draft
        .clone()
        .check_stored(app.configurations().table(), Limits::for_restore())?;
    Ok(())
}

/// Writes a checked part.
pub(crate) async fn restore(app: &Application, draft: Draft) -> Result<(), Refusal> {
    let key = ConfigurationKey::new(&draft.namespace, &draft.group, &draft.data_id);
    let edits = vec![edit(key, None, Some(draft.text))];
    app.configurations()
        .writes
        .write_batch(edits, Vec::new(), &draft.author, app.executor())
        .await
}
