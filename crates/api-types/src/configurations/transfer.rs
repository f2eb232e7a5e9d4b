//! Export, import and copies of configurations.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::configuration::{ConfigurationAttributes, ConfigurationType};
use super::findings::ContentWarning;
use crate::{ErrorDetail, Etag, Name, default_namespace};

/// Which configurations of a namespace to export. All filters must hold. Gray releases are not exported.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ExportQuery {
    /// The id of the namespace.
    #[serde(default = "default_namespace")]
    pub namespace: String,
    /// The group.
    pub group: Option<String>,
    /// A part of the name, the group or the description.
    pub text: Option<String>,
    /// The format.
    #[serde(rename = "type")]
    pub kind: Option<ConfigurationType>,
    /// The application.
    pub application: Option<String>,
    /// One of the tags for searches.
    pub tag: Option<String>,
    /// Only these, each as `group/name`. One that does not exist gives 404.
    #[serde(default)]
    pub item: Vec<String>,
}

/// What happens to a configuration whose name is taken.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum TransferPolicy {
    /// The present one stays.
    #[default]
    Skip,
    /// The present one is replaced.
    Overwrite,
}

/// Where configurations go, and how.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ImportQuery {
    /// The id of the namespace that gets them.
    #[serde(default = "default_namespace")]
    pub namespace: String,
    /// What happens to one whose name is taken.
    #[serde(default)]
    pub policy: TransferPolicy,
    /// Only reports what would happen.
    #[serde(default)]
    pub dry_run: bool,
}

/// The configurations to copy.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct CloneBody {
    /// 1 to 10,000 configurations.
    pub items: Vec<ClonedName>,
}

/// A configuration to copy.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ClonedName {
    /// The original.
    pub from: Name,
    /// The group of the copy, if it differs.
    pub group: Option<String>,
    /// The name of the copy, if it differs.
    pub name: Option<String>,
}

/// What has become of a configuration, or would in a dry run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum TransferOutcome {
    /// It is new.
    Created,
    /// It has replaced the present one.
    Overwritten,
    /// The present one is the same.
    Unchanged,
    /// The present one differs, and stays.
    Skipped,
    /// It breaks a rule, or the caller may not write it.
    Refused,
}

/// One configuration of an import or a copy.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct TransferredItem {
    /// Its group.
    pub group: String,
    /// Its name.
    pub name: String,
    /// What has become of it.
    pub outcome: TransferOutcome,
    /// Why it is refused, or a warning.
    pub reason: Option<String>,
    /// What `reason` says, as a code with arguments. Rare mistakes have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<ErrorDetail>,
    /// The warnings in `reason`, as codes with arguments.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<ContentWarning>,
}

/// What an import or a copy has done. An item that is refused keeps no other one out.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct TransferReport {
    /// True when nothing was written.
    pub dry_run: bool,
    /// The configurations, in the order of the request.
    pub items: Vec<TransferredItem>,
    /// The entries of the zip file that are no configurations, each with the reason.
    pub unrecognized: Vec<String>,
    /// After a dry run: stands for the configurations and for what they would replace, as `ifMatch` of the real run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub etag: Option<Etag>,
}

/// A configuration in a zip file.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct UnpackedConfiguration {
    /// The name that an import would give it.
    #[serde(flatten)]
    pub name: Name,
    /// Its attributes.
    #[serde(flatten)]
    pub attributes: ConfigurationAttributes,
    /// Its content.
    pub content: String,
}

impl UnpackedConfiguration {
    /// An item of a file.
    pub fn new(name: Name, attributes: ConfigurationAttributes, content: String) -> Self {
        UnpackedConfiguration {
            name,
            attributes,
            content,
        }
    }
}

/// What a zip file has.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct UnpackedFile {
    /// The configurations.
    pub items: Vec<UnpackedConfiguration>,
    /// The entries that are no configurations, each with the reason.
    pub unrecognized: Vec<String>,
}
