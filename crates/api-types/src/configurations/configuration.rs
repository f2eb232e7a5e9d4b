//! One configuration, its gray releases and its versions.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{May, Name, Paging, Time, U64};

/// The format of a content.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ConfigurationType {
    /// Any text. Its syntax is not checked.
    #[default]
    Text,
    /// JSON.
    Json,
    /// XML.
    Xml,
    /// YAML.
    Yaml,
    /// HTML. Its syntax is not checked.
    Html,
    /// Java properties.
    Properties,
    /// TOML.
    Toml,
}

/// A content that somebody has published, without the content itself.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Revision {
    /// Rises with each change, also of attributes, and is never used again. The same at all members.
    pub version: U64,
    /// The MD5 of the content, in hexadecimal digits.
    pub md5: String,
    /// The length of the content, in bytes.
    pub size: usize,
    /// When it was published.
    pub time: Time,
    /// Who has published it; null for an anonymous caller.
    pub author: Option<String>,
    /// The IP address of the author; empty if it is not known.
    pub author_ip: String,
}

/// What authors say about a configuration.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConfigurationAttributes {
    /// The format. If the author has said `text` or nothing, the one that the end of the name stands for.
    #[serde(rename = "type")]
    pub kind: ConfigurationType,
    /// The description; may be empty.
    pub description: String,
    /// The application; may be empty.
    pub application: String,
    /// Tags for searches.
    pub tags: Vec<String>,
    /// True when clients encrypt the content. This API does not search, compare or change such a content.
    pub encrypted: bool,
}

/// Another content for some clients.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct GrayRelease {
    /// The tag of its clients; null for the release by IP addresses.
    pub tag: Option<String>,
    /// The IP addresses of its clients; empty for a release by tag.
    pub ips: Vec<String>,
    /// The version with which it has begun. Edits keep it.
    #[serde(default)]
    pub first_version: Option<U64>,
    /// Its version and author.
    #[serde(flatten)]
    pub revision: Revision,
}

/// A gray release with its content.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct GrayReleaseWithContent {
    /// The release.
    #[serde(flatten)]
    pub release: GrayRelease,
    /// The content, to the byte.
    pub content: String,
    /// Why it was published, while the history has this change.
    pub note: Option<String>,
    /// The attributes that the configuration would have after a promotion.
    #[serde(default)]
    pub promoted_attributes: Option<ConfigurationAttributes>,
}

/// Names a gray release.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct GrayReleaseQuery {
    /// The configuration.
    #[serde(flatten)]
    pub name: Name,
    /// The tag of the release. Without it, the release by IP addresses is meant.
    pub tag: Option<String>,
}

/// Names a configuration, or one of its versions.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConfigurationQuery {
    /// The configuration.
    #[serde(flatten)]
    pub name: Name,
    /// The version. Without it, the present one is meant.
    pub version: Option<U64>,
}

/// A configuration with its content. One that has only gray releases has the version 0 and an empty content.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Configuration {
    /// Its name.
    #[serde(flatten)]
    pub name: Name,
    /// Its version and author.
    #[serde(flatten)]
    pub revision: Revision,
    /// Its attributes.
    #[serde(flatten)]
    pub attributes: ConfigurationAttributes,
    /// The content, to the byte: line ends and a byte order mark are kept.
    pub content: String,
    /// Why this version was published, while the history has this change.
    pub note: Option<String>,
    /// When the configuration was created.
    pub created: Time,
    /// The present gray releases.
    pub gray: Vec<GrayRelease>,
    /// What the caller may do.
    pub may: May,
}

/// Which versions are wanted.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct VersionsQuery {
    /// The configuration.
    #[serde(flatten)]
    pub name: Name,
    /// The page.
    #[serde(flatten)]
    pub paging: Paging,
}

/// What a change has done to a configuration.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum VersionChange {
    /// It has created it, or brought it back.
    Created,
    /// It has published a content or attributes.
    Changed,
    /// It has removed it. Such a version has no content: `md5` is empty and `size` is 0.
    Removed,
}

/// A configuration after a change. `GET configuration` with its `version` has the content.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ConfigurationVersion {
    /// The version, and who has made the change.
    #[serde(flatten)]
    pub revision: Revision,
    /// What the change has done.
    pub change: VersionChange,
    /// Why it was made.
    pub note: Option<String>,
    /// True for the version that clients get now.
    pub current: bool,
}
