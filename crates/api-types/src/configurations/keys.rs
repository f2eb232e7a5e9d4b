//! The keys that an edit changes, and the history of one key.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::configuration::{ConfigurationType, ConfigurationVersion};
use crate::{Name, Paging};

/// A content before and after an edit. An empty one has no keys.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ChangedKeysBody {
    /// The old content.
    pub before: String,
    /// The new content.
    pub after: String,
    /// The format.
    #[serde(rename = "type")]
    pub kind: ConfigurationType,
    /// The format of the old content, if it is another one.
    pub type_before: Option<ConfigurationType>,
}

/// A key that changes, or an item of a list that comes or goes. Texts are cut to 1,000 characters, with `…`, and
/// values around their first difference.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ChangedKey {
    /// The key path in the new content, or else in the old one.
    pub path: String,
    /// Names this change in the `keys` of a take-over: the path, with `[+2]` for a new item, `[-2]` for a removed one, and
    /// `[1~2]` for one that shifts. Documents have `#+2`, `#-2` and `#2~3`.
    pub selector: String,
    /// The old value; null if there is none. An item has a line for each of its keys.
    pub before: Option<String>,
    /// The new value, likewise.
    pub after: Option<String>,
    /// What a person would call its place, such as `profile prod, route pay`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
    /// Why it changes, if no value was edited.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<KeyChangeCause>,
}

/// Why an application reads a key differently, although no value was edited.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum KeyChangeCause {
    /// Two documents with this key have changed places, so that another value wins.
    DocumentOrder,
    /// YAML converts a key or the value on one side only, as it does with `on` and not with `"on"`.
    Conversion,
}

/// Why the keys of a content are not known.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum KeyObstacle {
    /// It is no YAML, JSON, properties or TOML.
    Format,
    /// It has a syntax error.
    Syntax,
    /// It has more than 64 levels or about 50,000 values, aliases that multiply it, or a value without a key of its own.
    Structure,
    /// Clients encrypt it.
    Encrypted,
    /// The history does not have it.
    NotKept,
}

/// How an edit changes the keys. References to secrets stay references.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ChangedKeys {
    /// The first 1,000 changes, in the order of their lines; in a history the first 20.
    pub keys: Vec<ChangedKey>,
    /// The number of all changes.
    pub key_count: usize,
    /// Why the old values are not known. `keys` then has all keys of the new content, which need not have changed.
    pub obstacle_before: Option<KeyObstacle>,
    /// Why the new values are not known. `keys` is empty then.
    pub obstacle_after: Option<KeyObstacle>,
    /// The first 1,000 edits that have no effect. A history has none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub overridden: Vec<OverriddenKey>,
}

/// A new value that no application reads, because a later line sets the same key.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct OverriddenKey {
    /// The key path.
    pub path: String,
    /// The line of the new value, counted from 1.
    pub line: usize,
    /// The line that counts.
    pub winning_line: usize,
}

/// Names a key of a configuration.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct KeyHistoryQuery {
    /// The configuration.
    #[serde(flatten)]
    pub name: Name,
    /// A key path of 1 to 1,000 bytes, such as `spring.redis.host`. It also means the keys below it and
    /// its other spellings, in each document unless it names one. Positions are those of the newest version.
    pub key: String,
    /// The page.
    #[serde(flatten)]
    pub paging: Paging,
}

impl KeyHistoryQuery {
    /// The query for the first page.
    pub fn new(name: Name, key: String) -> Self {
        KeyHistoryQuery {
            name,
            key,
            paging: Paging::default(),
        }
    }
}

/// A version that has changed a key, or may have.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct KeyVersion {
    /// The version, and who has made it.
    #[serde(flatten)]
    pub version: ConfigurationVersion,
    /// What it has done to the key.
    #[serde(flatten)]
    pub changes: ChangedKeys,
    /// True for the oldest version that is kept. It is listed even if it lacks the key.
    pub oldest: bool,
}

impl KeyVersion {
    /// An item of a history.
    pub fn new(version: ConfigurationVersion, changes: ChangedKeys, oldest: bool) -> Self {
        KeyVersion {
            version,
            changes,
            oldest,
        }
    }
}
