//! Prompts and skills in the form of the native API.

use rollcall_ai::artifact::prompt::{self, Prompt};
use rollcall_ai::artifact::{ArtifactId, ArtifactKind, Change, Manifest, Version};
use rollcall_ai::skill::outline;
use rollcall_api_types::Time;
use rollcall_api_types::artifacts::{Artifact, ArtifactSummary, ArtifactVersion, PromptBody};
use rollcall_os::blocking_work::on_another_thread;

use super::changes::change;
use super::error::ArtifactError;
use super::queries::inspect_version;
use super::stored::{self, subject};
use crate::application::Application;
use crate::request::sender::Sender;

/// What a list shows.
pub fn summary(sender: &Sender, id: &ArtifactId, manifest: &Manifest) -> ArtifactSummary {
    let mut summary = ArtifactSummary::default();
    summary.name.clone_from(&id.name);
    summary.description.clone_from(&manifest.description);
    summary.labels = manifest.labels();
    summary.draft = manifest.draft().map(|it| it.version.clone());
    summary.version_count = manifest.versions.len();
    summary.enabled = !manifest.disabled;
    summary.modified = Time(manifest.modified);
    summary.may = sender.may(subject(id));
    summary
}

fn listed(version: &Version) -> ArtifactVersion {
    let mut listed = ArtifactVersion::default();
    listed.version.clone_from(&version.version);
    listed.author.clone_from(&version.author);
    listed.note.clone_from(&version.note);
    (listed.status, listed.created) = (version.status, Time(version.created));
    listed
}

/// The version or label `named` in any status. By default the latest, or else the last.
pub async fn artifact(
    app: &Application,
    sender: &Sender,
    id: &ArtifactId,
    named: Option<&str>,
) -> Result<Artifact, ArtifactError> {
    let (manifest, version, content) = inspect_version(app, sender, id, named).await?;
    let mut artifact = Artifact {
        summary: summary(sender, id, &manifest),
        versions: manifest.versions.iter().map(listed).collect(),
        ..Artifact::default()
    };
    artifact.version.clone_from(&version.version);
    if id.kind == ArtifactKind::Prompt {
        let prompt = Prompt::parse(&content)?;
        (artifact.text, artifact.variables) = (prompt.template, prompt.variables);
    } else {
        let outlined = on_another_thread(move || outline(&content)).await;
        let (text, files) = outlined.map_err(|_| ArtifactError::Damaged(id.content(&version.version)))?;
        (artifact.text, artifact.files) = (text, files.into_iter().collect());
    }
    Ok(artifact)
}

/// Adds a version of a prompt, and returns its name.
pub async fn publish_prompt(
    app: &Application,
    sender: &Sender,
    id: &ArtifactId,
    body: PromptBody,
) -> Result<String, ArtifactError> {
    let variables = match body.variables {
        Some(variables) => variables,
        None => {
            app.configurations().reads.catch_up().await?;
            let (manifest, _) = stored::manifest(app, id).await?;
            // A repeated publication must not become another content through the variables of a later version.
            let named = body.version.as_deref().and_then(|name| manifest.version(name));
            match named.or(manifest.latest()) {
                Some(former) => Prompt::parse(&stored::content(app, id, former).await?)?.variables,
                None => Vec::new(),
            }
        }
    };
    let mut new = prompt::content(&body.template, variables)?;
    (new.version, new.description) = (body.version, body.description);
    new.note = body.note.unwrap_or_default();
    change(app, sender, id, &Change::Add(new)).await
}
