//! A rule and an open proposal as lines of a backup.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use smol_str::SmolStr;

use super::configuration_item::{read_text, write_text};

/// See [`Item::Rule`](super::item::Item::Rule).
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RuleItem {
    /// Its configurations.
    pub pattern: String,
    /// True when it asks for a review.
    pub review: bool,
    /// The default plan, if it asks for a rollout; or null.
    pub rollout: Value,
    /// The roles for which it does not hold.
    pub exempt_roles: Vec<String>,
    /// True when no rollout may be less careful than the plan.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub enforce_plan: bool,
}

/// See [`Item::Proposal`](super::item::Item::Proposal).
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ProposalItem {
    /// Namespace.
    pub namespace: SmolStr,
    /// Group.
    pub group: SmolStr,
    /// Data id.
    pub data_id: SmolStr,
    /// Its author.
    pub author: SmolStr,
    /// If that is a machine token: the user who has made it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub maker: Option<SmolStr>,
    /// When it was opened, in milliseconds since 1970.
    pub created: u64,
    /// The MD5 of the content that the author has seen, if there was one. Versions mean nothing in another cluster.
    pub base_md5: Option<SmolStr>,
    /// Note, attributes and plan.
    pub details: Value,
    /// The content; empty for a removal.
    #[serde(serialize_with = "write_text", deserialize_with = "read_text")]
    pub content: String,
    /// The other files of a set.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub further: Vec<ProposedFileItem>,
}

/// A file of a proposal. Its fields are those of [`ProposalItem`].
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[allow(missing_docs)]
pub struct ProposedFileItem {
    pub group: SmolStr,
    pub data_id: SmolStr,
    pub base_md5: Option<SmolStr>,
    pub details: Value,
    #[serde(serialize_with = "write_text", deserialize_with = "read_text")]
    pub content: String,
}

impl ProposalItem {
    /// All its files.
    pub fn files(&self) -> Vec<ProposedFileItem> {
        let first = ProposedFileItem {
            group: self.group.clone(),
            data_id: self.data_id.clone(),
            base_md5: self.base_md5.clone(),
            details: self.details.clone(),
            content: self.content.clone(),
        };
        [first].into_iter().chain(self.further.iter().cloned()).collect()
    }
}
