//! MCP servers and agents in the form of the native API.

use rollcall_api_types::ai::{AiResource, AiResourceSummary};

use super::error::AiError;
use super::index::IndexEntry;
use super::queries::{self, AiSelector, endpoints};
use crate::application::Application;
use crate::request::names::{configuration_name, name_of};
use crate::request::sender::Sender;

/// Longest description in a summary, in characters.
const DESCRIPTION: usize = 1_000;

/// Sums a version up, or says why it cannot be read. An empty version means the latest.
pub async fn summary(
    app: &Application,
    sender: &Sender,
    entry: &IndexEntry,
    version: &str,
) -> AiResourceSummary {
    let read = app.ai().version(entry, version).await;
    let found = read.as_ref().ok().map(|prepared| &prepared.definition);
    AiResourceSummary {
        name: entry.name.clone(),
        manifest: configuration_name(&entry.location.manifest()),
        version: found.map(|it| it.version.clone()).unwrap_or_default(),
        description: found
            .map(|it| it.description.chars().take(DESCRIPTION).collect())
            .unwrap_or_default(),
        protocol: found
            .map(|it| rollcall_core::limits::clipped(&it.protocol).into())
            .unwrap_or_default(),
        enabled: found.is_none_or(|it| it.enabled),
        version_count: entry.n_versions,
        tool_count: found.map_or(0, |it| it.tools.len()),
        endpoint_count: found.map_or(0, |it| {
            it.urls(&|service| endpoints(app, sender, entry, service)).len()
        }),
        error: read.as_ref().err().map(ToString::to_string),
        may: sender.may(queries::subject(entry)),
    }
}

/// One version with its tools and endpoints.
pub async fn resource(
    app: &Application,
    sender: &Sender,
    wanted: &AiSelector,
) -> Result<AiResource, AiError> {
    let (entry, prepared) = queries::find(app, sender, wanted).await?;
    let definition = &prepared.definition;
    Ok(AiResource {
        summary: summary(app, sender, &entry, &wanted.version).await,
        versions: app.ai().manifest(&entry).await?.history(),
        tools: definition.tools.clone(),
        endpoints: definition.urls(&|service| endpoints(app, sender, &entry, service)),
        services: definition.services().iter().map(name_of).collect(),
        configurations: prepared
            .parts
            .iter()
            .map(|(key, _)| configuration_name(key))
            .collect(),
    })
}
