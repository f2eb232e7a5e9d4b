//! The entries of the history of a configuration, and the undo of the last one.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::configuration::VersionChange;
use crate::{Name, Time, U64};

/// A change of the formal release or of a gray release. One write can make several, as a promotion does.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct HistoryEntry {
    /// Its number, which the API of Nacos calls `nid`.
    pub entry: U64,
    /// The version that its write has made.
    pub version: U64,
    /// What the change has done to the release.
    pub change: VersionChange,
    /// True for a change of a gray release.
    pub gray: bool,
    /// When it was made.
    pub time: Time,
    /// Who has made it; null for an anonymous caller.
    pub author: Option<String>,
    /// The IP address of the author; empty if it is not known.
    pub author_ip: String,
}

/// Names an entry of the history.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct HistoryEntryQuery {
    /// The configuration.
    #[serde(flatten)]
    pub name: Name,
    /// The number of the entry.
    pub entry: U64,
}

/// An entry of the history with its content.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct HistoryEntryWithContent {
    /// The entry.
    #[serde(flatten)]
    pub entry: HistoryEntry,
    /// The content that the change has replaced or removed. For a creation, the new content.
    pub content: String,
}

/// The last change of a configuration is taken back.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct UndoneLastChange {
    /// What that has done; null for a caller who may not read the configuration.
    pub effect: Option<UndoEffect>,
}

/// What the undo of the last change has done to a configuration.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum UndoEffect {
    /// It is removed, because the change had created it.
    Removed,
    /// It is back, because the change had removed it.
    BroughtBack,
    /// It has its former content and attributes.
    FormerContent,
    /// It has its former attributes. The change had kept the content.
    FormerAttributes,
    /// A gray release is as it was before. The formal release stays.
    FormerGrayRelease,
}
