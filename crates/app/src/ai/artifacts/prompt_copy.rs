//! Keeps the copy of a prompt in the group `nacos-ai-prompt` at the latest version, if there is such a copy.
//!
//! It is an ordinary configuration. So its writer needs the permission, and rules, rollouts and the history apply to it. It changes in
//! one entry of the store with its prompt, so a refusal leaves both as they were.

use rollcall_ai::artifact::prompt::{self, Prompt};
use rollcall_ai::artifact::{ArtifactId, Change, Manifest};
use rollcall_consensus::parts::configurations::{Attributes, Condition};

use super::error::ArtifactError;
use super::stored;
use crate::application::Application;
use crate::configs::writing::batch::BatchEdit;
use crate::request::sender::Sender;

/// The edit that makes the copy follow a change. A repeated publication brings a copy up to date too.
pub(super) async fn edit(
    app: &Application,
    sender: &Sender,
    id: &ArtifactId,
    (present, next): (&Manifest, &Manifest),
    change: &Change,
) -> Result<Option<BatchEdit>, ArtifactError> {
    let (key, latest) = (prompt::copy_of(id), next.latest());
    let published = change
        .content()
        .filter(|new| latest.is_some_and(|it| new.is_in(it)));
    if published.is_none() && present.latest() == latest {
        return Ok(None);
    }
    let Some((release, text)) = app.ai().read(&key).await? else {
        return Ok(None);
    };
    let mut content = None;
    if let Some(latest) = latest {
        let prompt = match published {
            Some(new) => Prompt::parse(new.text.as_bytes())?,
            None => Prompt::parse(&stored::content(app, id, latest).await?)?,
        };
        if prompt.is_copied_in(&text, latest) {
            return Ok(None);
        }
        let attributes = Attributes {
            kind: Some("json".into()),
            encrypted_key: None,
            ..release.attributes.clone()
        };
        content = Some((prompt.as_copy(&id.name, latest), attributes));
    }
    if sender.check(&key).is_err() {
        return Err(ArtifactError::ForbiddenCopy(key));
    }
    Ok(Some(BatchEdit {
        key,
        base: Some(release.version),
        content,
        condition: Condition::None,
    }))
}
