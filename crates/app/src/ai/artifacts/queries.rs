//! Finds prompts and skills for a caller.
//!
//! Subscribers poll, each time at any node. Suppose that a label moves from 1 to 2 while one node is cut off. If that node answered
//! from its copy, subscribers would go back and forth between the two. And after one wrong 404, `skill-sync` stops following a skill
//! for good. So a node tells a caller to drop or replace what it has only after it has caught up with the leader.

use std::sync::Arc;

use bytes::Bytes;
use rollcall_ai::artifact::{ArtifactId, ArtifactKind, LATEST, Manifest, Refused, Version, manifest_group};
use rollcall_ai::layout;
use rollcall_core::limits::clipped;

use super::error::ArtifactError;
use super::stored::{self, subject};
use crate::application::Application;
use crate::configs::Refusal;
use crate::request::sender::Sender;

/// What a client asks for. Empty texts name nothing.
#[derive(Clone, Copy, Debug, Default)]
pub struct Wanted<'a> {
    /// A version.
    pub version: &'a str,
    /// A label, which counts without a version.
    pub label: &'a str,
    /// The MD5 of what the client has.
    pub md5: &'a str,
}

impl<'a> Wanted<'a> {
    /// From the three parameters of a query.
    pub fn new(version: &'a str, label: &'a str, md5: &'a str) -> Self {
        Wanted { version, label, md5 }
    }
}

/// The version that a client gets, and its content unless the client has that.
pub async fn serve(
    app: &Application,
    sender: &Sender,
    id: &ArtifactId,
    wanted: Wanted<'_>,
) -> Result<(Version, Option<Bytes>), ArtifactError> {
    sender.check(subject(id))?;
    let with_content = async |version: &Version| match version.md5 == wanted.md5 {
        true => Ok((version.clone(), None)),
        false => Ok((version.clone(), Some(stored::content(app, id, version).await?))),
    };
    let (manifest, _) = stored::manifest(app, id).await?;
    if let Some(known) = manifest.served(wanted.version, wanted.label)
        && (wanted.md5.is_empty() || wanted.md5 == known.md5)
        && let Ok(served) = with_content(known).await
    {
        return Ok(served);
    }
    Box::pin(app.configurations().reads.catch_up()).await?;
    let (manifest, _) = stored::manifest(app, id).await?;
    if manifest.versions.is_empty() && !wanted.md5.is_empty() {
        // After the loss of the store, the caller may have the last copy.
        let lost = app
            .configurations()
            .copies
            .lost(vec![id.manifest()], app.executor().now());
        if !Box::pin(lost).await?.is_empty() {
            return Err(Refusal::Missing.into());
        }
    }
    let is_by_label = wanted.version.is_empty() && !["", LATEST].contains(&wanted.label);
    match manifest.served(wanted.version, wanted.label) {
        Some(version) => with_content(version).await,
        None if manifest.versions.is_empty() => Err(ArtifactError::of(id, Refused::Missing)),
        None if is_by_label && manifest.labelled(wanted.label).is_none() => Err(ArtifactError::of(
            id,
            Refused::NoLabel(clipped(wanted.label).into()),
        )),
        None => Err(ArtifactError::of(id, Refused::NotOnline)),
    }
}

/// The manifest for an administrator, who may just have written at another node. Without a quorum, this member's copy will do.
pub async fn inspect(
    app: &Application,
    sender: &Sender,
    id: &ArtifactId,
) -> Result<Arc<Manifest>, ArtifactError> {
    sender.check(subject(id))?;
    let caught_up = app.configurations().reads.catch_up().await;
    let (manifest, _) = stored::manifest(app, id).await?;
    if manifest.versions.is_empty() {
        caught_up?;
        return Err(ArtifactError::of(id, Refused::Missing));
    }
    Ok(manifest)
}

/// As [`inspect`], with the label or version `named` in any status and its content. By default the latest, or else the last.
pub async fn inspect_version(
    app: &Application,
    sender: &Sender,
    id: &ArtifactId,
    named: Option<&str>,
) -> Result<(Arc<Manifest>, Version, Bytes), ArtifactError> {
    let manifest = inspect(app, sender, id).await?;
    let found = match named {
        // Only in what 0.8.0 has stored can a name mean both. Subscribers get the label.
        Some(name) => manifest.labelled(name).or(manifest.version(name)),
        None => manifest.shown(),
    };
    let Some(version) = found.cloned() else {
        app.configurations().reads.catch_up().await?;
        let name = clipped(named.unwrap_or_default());
        return Err(ArtifactError::of(id, Refused::NoVersionOrLabel(name.into())));
    };
    let content = stored::content(app, id, &version).await?;
    Ok((manifest, version, content))
}

/// Those in this member's copy that the sender may read and whose names match, by name.
pub fn list(
    app: &Application,
    sender: &Sender,
    (kind, namespace): (ArtifactKind, &str),
    matches: &dyn Fn(&str) -> bool,
) -> Result<Vec<ArtifactId>, ArtifactError> {
    let namespace = layout::namespace(namespace)?;
    let manifests = app
        .configurations()
        .table()
        .in_group(Some(namespace), manifest_group(kind));
    let ids = manifests
        .iter()
        .filter_map(|(key, _)| ArtifactId::new(kind, namespace, ("name", key.data_id())).ok());
    Ok(ids
        .filter(|id| matches(&id.name) && sender.scope.shows(subject(id)))
        .collect())
}
