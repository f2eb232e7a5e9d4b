//! MCP servers and A2A agents. Programs release them through the APIs of Nacos.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::endpoint::{Json, Nothing};
use crate::may::May;
use crate::names::{Name, default_namespace};
use crate::page::{Page, Paging};
use crate::scalars::Time;

crate::endpoints! {
    /// Lists the MCP servers or the agents of a namespace, by name. `total` says whether there are any.
    ListAiResources: GET "ai/resources" (AiResourcesQuery, Nothing) -> Json<Page<AiResourceSummary>>;
    /// Returns one version of an MCP server or an agent, by default the latest.
    GetAiResource: GET "ai/resource" (AiResourceQuery, Nothing) -> Json<AiResource>;
    /// Removes one version of an MCP server or an agent, by default all.
    RemoveAiResource: DELETE "ai/resource" (AiResourceQuery, Nothing) -> Nothing;
}

/// MCP server or A2A agent.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum AiKind {
    /// An MCP server.
    #[default]
    Mcp,
    /// An A2A agent.
    Agent,
}

impl std::fmt::Display for AiKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            AiKind::Mcp => "MCP server",
            AiKind::Agent => "agent",
        })
    }
}

/// Which MCP servers or agents are wanted.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct AiResourcesQuery {
    /// Which of the two.
    #[serde(default)]
    pub kind: AiKind,
    /// The id of the namespace.
    #[serde(default = "default_namespace")]
    pub namespace: String,
    /// A part of the name, in any case.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub search: Option<String>,
    /// The page.
    #[serde(flatten)]
    pub paging: Paging,
}

/// One MCP server or agent.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct AiResourceQuery {
    /// Which of the two.
    #[serde(default)]
    pub kind: AiKind,
    /// The id of the namespace.
    #[serde(default = "default_namespace")]
    pub namespace: String,
    /// Its name.
    pub name: String,
    /// One of its versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
}

/// An MCP server or an agent, at one version. Lists have the latest.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct AiResourceSummary {
    /// Its name.
    pub name: String,
    /// The configuration that lists its versions.
    pub manifest: Name,
    /// The version.
    pub version: String,
    /// The start of its description.
    pub description: String,
    /// The protocol of an MCP server, or the preferred transport of an agent.
    pub protocol: String,
    /// False for a disabled MCP server.
    pub enabled: bool,
    /// The number of versions.
    pub version_count: usize,
    /// The number of tools or skills.
    pub tool_count: usize,
    /// The number of endpoints that clients get.
    pub endpoint_count: usize,
    /// Why its stored data cannot be read. Then only `name` and `manifest` count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// What the caller may do with it.
    pub may: May,
}

/// One version of an MCP server or an agent.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct AiResource {
    /// What lists show.
    pub summary: AiResourceSummary,
    /// All versions, the oldest first.
    pub versions: Vec<AiVersion>,
    /// The tools of an MCP server, or the skills of an agent.
    pub tools: Vec<AiTool>,
    /// The endpoints that clients get: URLs, or `host:port/path` if no scheme is known.
    pub endpoints: Vec<String>,
    /// The services whose instances are the endpoints.
    pub services: Vec<Name>,
    /// The configurations that hold this version.
    pub configurations: Vec<Name>,
}

/// A version in a manifest.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct AiVersion {
    /// Its name.
    pub version: String,
    /// True for the one that clients get when they name none.
    pub latest: bool,
    /// When it was released, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub released: Option<Time>,
}

/// A tool or a skill.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct AiTool {
    /// Its name.
    pub name: String,
    /// What it does.
    pub description: String,
    /// False for a disabled tool.
    pub enabled: bool,
}
