//! The comparison of two namespaces, or of two configurations.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::configuration::ConfigurationType;
use super::keys::{KeyChangeCause, KeyObstacle};
use crate::{May, Name, Paging, U64, default_namespace};

/// What to compare. The left side has `namespace`, `group` and `name`. For the right side, each part that is left out is
/// the same as on the left.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CompareQuery {
    /// The id of the left namespace.
    #[serde(default = "default_namespace")]
    pub namespace: String,
    /// The left group. Without it, all groups are compared, or with `name` the group `DEFAULT_GROUP`.
    pub group: Option<String>,
    /// The left configuration. Without it, all are compared.
    pub name: Option<String>,
    /// The id of the right namespace.
    pub other_namespace: Option<String>,
    /// The right group. Needs `group` or `name`.
    pub other_group: Option<String>,
    /// The right configuration. Needs `name`.
    pub other_name: Option<String>,
    /// Matches the items of lists by what they are, as changed keys do, and not by their positions. An item that one side lacks is
    /// then one difference.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub match_items: bool,
    /// The page.
    #[serde(flatten)]
    pub paging: Paging,
}

impl Default for CompareQuery {
    fn default() -> Self {
        CompareQuery {
            namespace: default_namespace(),
            group: None,
            name: None,
            other_namespace: None,
            other_group: None,
            other_name: None,
            match_items: false,
            paging: Paging::default(),
        }
    }
}

/// One of two compared configurations.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ComparedSide {
    /// Its name.
    #[serde(flatten)]
    pub name: Name,
    /// The version that was compared; 0 if it does not exist.
    pub version: U64,
    /// What the caller may do with it.
    pub may: May,
}

/// How two configurations differ.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum ComparisonResult {
    /// Only the left one exists.
    OnlyLeft,
    /// Only the right one exists.
    OnlyRight,
    /// The contents differ.
    Different,
    /// The contents differ only in comments, order, layout or line ends.
    Equivalent,
}

/// What the differences of a comparison are.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum ComparedBy {
    /// Key paths: both contents are valid YAML, JSON, properties or TOML.
    Key,
    /// Lines.
    Line,
    /// There are none, because a side is missing or encrypted.
    Nothing,
}

/// Two configurations that differ.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Comparison {
    /// The left one.
    pub left: ComparedSide,
    /// The right one.
    pub right: ComparedSide,
    /// How they differ.
    pub result: ComparisonResult,
    /// What the differences are.
    pub by: ComparedBy,
    /// The first 1,000 differences.
    pub differences: Vec<Difference>,
    /// The number of all differences.
    pub difference_count: usize,
    /// One for each of `differences`. Left out if none has anything to say.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub labels: Vec<DifferenceLabel>,
    /// Why lines were compared.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<KeyObstacle>,
}

/// What people need to know about a key that differs.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct DifferenceLabel {
    /// What a person would call its place, such as `profile prod, route pay`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
    /// Why it differs, if its values do not show that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<KeyChangeCause>,
}

/// A key or a line that differs. Values and lines are cut to 1,000 characters around their first difference, with `…`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Difference {
    /// The key path, such as `servers[0].port`; null in a comparison by line. Keys of a second document begin with `#2.`.
    /// Documents are matched by their profiles, and have the number of the left side if that has the key.
    pub path: Option<String>,
    /// The left value or line; null if the left side lacks it.
    pub left: Option<String>,
    /// The number of its line, from 1.
    pub left_line: Option<usize>,
    /// The right value or line; null if the right side lacks it.
    pub right: Option<String>,
    /// The number of its line, from 1.
    pub right_line: Option<usize>,
}

/// Two contents of one format, and the keys to bring from the second into the first.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct TakeOverBody {
    /// The content that gets the keys.
    pub content: String,
    /// The content that gives them.
    pub source: String,
    /// The format of both.
    #[serde(rename = "type")]
    pub kind: ConfigurationType,
    /// Key paths, as a comparison has them, or selectors of the changed keys from `content` to `source`. A key that `source` lacks is removed.
    #[serde(default)]
    pub keys: Vec<String>,
}

/// What can be taken over, and what comes of the chosen keys.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct TakeOverResult {
    /// The first 1,000 keys that differ, with `source` on the left. None if the contents have no keys.
    pub keys: Vec<Difference>,
    /// The number of all keys that differ.
    pub key_count: usize,
    /// The new content, with LF and without a byte order mark. Null unless exactly the chosen keys can change: an alias
    /// shares its value, an item of a list needs those before it, and the number of a document may mean two profiles.
    pub content: Option<String>,
}
