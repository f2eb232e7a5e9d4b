//! Reads manifests and contents from this member's copy of the store, through the cache. Checks no permission.

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use rollcall_ai::artifact::prompt::Prompt;
use rollcall_ai::artifact::{ArtifactId, ArtifactKind, Manifest, Version};
use rollcall_ai::skill::dated;
use rollcall_consensus::parts::configurations as part;
use rollcall_core::ConfigurationKey;
use rollcall_node::Subject;
use smol_str::SmolStr;

use super::error::ArtifactError;
use crate::ai::cache::Cached;
use crate::application::Application;

pub(super) fn subject(id: &ArtifactId) -> Subject<'_> {
    Subject::AiResource {
        namespace: &id.namespace,
        name: &id.name,
    }
}

/// What `make` makes of one revision of a configuration, on a thread for blocking work. Requests at the same moment share one read.
/// The text itself is not kept, or the base64 of skills would push the contents of applications out of their cache.
async fn made_of(
    app: &Application,
    (key, revision): (&ConfigurationKey, u64),
    make: impl FnOnce(&[u8]) -> Option<Cached> + Send + 'static,
) -> Result<Cached, ArtifactError> {
    let read = async {
        let reading = app
            .configurations()
            .history
            .read_rows(move |rows| Ok(part::text(rows, revision)?.and_then(|text| make(&text))));
        Box::pin(reading)
            .await?
            .ok_or_else(|| ArtifactError::Damaged(key.clone()))
    };
    app.ai()
        .cache
        .get_or_insert_async(&(revision, SmolStr::default()), read)
        .await
}

/// A manifest with its revision; an empty one with 0 if there is none.
pub async fn manifest(app: &Application, id: &ArtifactId) -> Result<(Arc<Manifest>, u64), ArtifactError> {
    let key = id.manifest();
    loop {
        let Some(release) = app.ai().release(&key) else {
            return Ok((Arc::default(), 0));
        };
        let parse = |text: &[u8]| Some(Cached::Manifest(Manifest::parse(text).ok()?.into()));
        match made_of(app, (&key, release.version), parse).await {
            Ok(Cached::Manifest(manifest)) => return Ok((manifest, release.version)),
            // No former text is kept, so a change that the store has applied in this moment has taken it away.
            Ok(_) | Err(ArtifactError::Damaged(_)) => Box::pin(app.configurations().reads.catch_up()).await?,
            Err(error) => return Err(error),
        }
        if app
            .ai()
            .release(&key)
            .is_some_and(|now| now.version == release.version)
        {
            return Err(ArtifactError::Damaged(key));
        }
    }
}

/// A version as clients get it: the JSON of a prompt, or the zip file of a skill.
pub async fn content(app: &Application, id: &ArtifactId, version: &Version) -> Result<Bytes, ArtifactError> {
    let key = id.content(&version.version);
    let Some(release) = app.ai().release(&key).filter(|it| version.has_content(&it.md5)) else {
        return Err(ArtifactError::Damaged(key));
    };
    let prompt = (id.kind == ArtifactKind::Prompt).then(|| (id.name.clone(), version.clone()));
    let decode = move |text: &[u8]| {
        Some(Cached::Content(match prompt {
            Some((name, version)) => Prompt::parse(text).ok()?.for_clients(&name, &version).into(),
            None => dated(&STANDARD.decode(text).ok()?).ok()?.into(),
        }))
    };
    match made_of(app, (&key, release.version), decode).await? {
        Cached::Content(bytes) => Ok(bytes),
        _ => Err(ArtifactError::Damaged(key)),
    }
}
