//! What `rollcall config apply` remembers of each configuration.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Paging, default_namespace};

/// Largest number of baselines in one request.
pub const MAX_BASELINES: usize = 100;

/// The last change that `apply` has made or begun. A content that is neither `before` nor `after` is the work of somebody else.
///
/// A fingerprint is the MD5 of a content with LF and without a byte order mark, in lower case hexadecimal digits.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct Baseline {
    /// The fingerprint before the change; null for no content.
    pub before: Option<String>,
    /// The fingerprint after the change; null for no content. Equal to `before` once the change was seen in effect.
    pub after: Option<String>,
    /// True when a proposal or a rollout was opened for the change.
    #[serde(default)]
    pub submitted: bool,
}

/// The baseline of a configuration, which need not exist.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct NamedBaseline {
    /// The group.
    pub group: String,
    /// The data id.
    pub name: String,
    /// The baseline.
    pub baseline: Baseline,
}

/// Which baselines are wanted.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct BaselinesQuery {
    /// The id of the namespace.
    #[serde(default = "default_namespace")]
    pub namespace: String,
    /// The page.
    #[serde(flatten)]
    pub paging: Paging,
}

/// New baselines.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct BaselinesBody {
    /// At most 100. One without fingerprints removes the baseline.
    pub items: Vec<NamedBaseline>,
}
