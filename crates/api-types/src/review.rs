//! Rules that ask for a review or a rollout, and proposals that wait for a second user.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::changes::ChangeItem;
use crate::configurations::ConfigurationType;
use crate::rollouts::RolloutPlan;
use crate::{ApiError, Conditional, Etag, Json, Name, Nothing, Page, Paging, Time, U64};

/// The header with which an administrator overrides all rules for one request. Its value is the reason, percent-encoded.
pub const OVERRIDE_RULE: &str = "rollcall-override-rule";

crate::endpoints! {
    /// Lists the rules for changes of configurations.
    ListRules: GET "rules" (Paging, Nothing) -> Json<Page<ChangeRule>>;
    /// Adds a rule, or replaces the one with this pattern.
    SetRule: PUT "rule" (Conditional<RuleQuery>, Json<RuleBody>) -> Nothing;
    /// Removes a rule.
    RemoveRule: DELETE "rule" (Conditional<RuleQuery>, Nothing) -> Nothing;
    /// Shows who has changed the configurations of a pattern in the last 7 days. Changes nothing.
    PreviewRule: GET "rule/preview" (RuleQuery, Nothing) -> Json<RulePreview>;
    /// Says what the rules ask of this caller for a new content of a configuration, which need not exist.
    GetRequirements: GET "configuration/requirements" (Name, Nothing) -> Json<Requirements>;
    /// Lists the open proposals for the configurations that the caller may read, the oldest first.
    ListProposals: GET "proposals" (ProposalsQuery, Nothing) -> Json<Page<Proposal>>;
    /// Reads a proposal with the content of the configuration that the query names.
    GetProposal: GET "proposal" (ProposalLookup, Nothing) -> Json<ProposalWithContent>;
    /// Proposes a change of a configuration, or a set of several. Needs only the right to read them.
    ///
    /// Responds with 409 and `currentVersion` unless `baseVersion` is the present version. The same proposal of the same
    /// author is opened only once.
    OpenProposal: POST "proposal" (Name, Json<ProposalBody>) -> Json<Proposal>;
    /// Withdraws a proposal of the caller. A repeated call succeeds.
    WithdrawProposal: DELETE "proposal" (ProposalQuery, Nothing) -> Nothing;
    /// Approves the proposal of somebody else, which publishes it or starts its rollout.
    ///
    /// Only for a user with the rights to read and to write. Responds with 409 for another digest, and with 409 and
    /// `currentVersion` when the configuration has changed since the base version. A repeated call has the same response.
    ApproveProposal: POST "proposal/approve" (ProposalQuery, Json<ApprovalBody>) -> Json<Approved>;
    /// Rejects a proposal. Needs the rights to read and to write. A repeated call succeeds.
    RejectProposal: POST "proposal/reject" (ProposalQuery, Json<RejectionBody>) -> Nothing;
}

/// The configurations of a rule.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RuleQuery {
    /// As the resource of a permission, such as `prod:*:config/*.yaml` or `prod:*`. A namespace without `*` is given by
    /// its id, or by a name that only it has. The rule has the id.
    pub pattern: String,
}

/// What a rule asks for: a review, a rollout, or both.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RuleBody {
    /// True when a second user must approve each change. Needs `auth = "on"`.
    #[serde(default)]
    pub review: bool,
    /// Each new content needs a rollout, with these defaults.
    pub rollout: Option<RolloutPlan>,
    /// At most 20 roles for which the rule does not hold.
    #[serde(default)]
    pub exempt_roles: Vec<String>,
    /// True when a rollout that is less careful than `rollout`, and each promotion, needs an override.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub enforce_plan: bool,
}

/// A rule for changes of configurations.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ChangeRule {
    /// Its configurations, as `namespace:group:config/name`.
    pub pattern: String,
    /// True when a second user must approve each change.
    pub review: bool,
    /// Each new content needs a rollout, with these defaults.
    pub rollout: Option<RolloutPlan>,
    /// The roles for which the rule does not hold.
    pub exempt_roles: Vec<String>,
    /// True when a rollout that is less careful than `rollout`, and each promotion, needs an override.
    #[serde(default)]
    pub enforce_plan: bool,
    /// The number of configurations that it matches now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub configurations: Option<usize>,
    /// Stands for what it asks, as `ifMatch` of a write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub etag: Option<Etag>,
}

/// Whom a rule would concern.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct RulePreview {
    /// The pattern in its full form.
    pub pattern: String,
    /// The number of configurations that it matches now.
    pub configurations: usize,
    /// Who has changed such configurations in the last 7 days, as far as the history goes back; the latest first.
    pub writers: Vec<RecentWriter>,
    /// True when there are more than these 100 writers.
    pub truncated: bool,
}

/// An author in the history. Anonymous ones differ by their addresses.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct RecentWriter {
    /// The name; null for an anonymous caller.
    pub author: Option<String>,
    /// The present roles of the user or the machine token with this name.
    pub roles: Vec<String>,
    /// The number of changes.
    pub changes: usize,
    /// The IP address of the last change.
    pub ip: String,
    /// The time of the last change.
    pub time: Time,
    /// The configuration of the last change.
    pub configuration: Name,
}

/// What the rules ask of a caller.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Requirements {
    /// The rules that hold for the caller.
    pub patterns: Vec<String>,
    /// True when a change needs a proposal.
    pub review: bool,
    /// The default plan, if a new content needs a rollout. It needs none when certainly nobody listens. With `review` or
    /// `rollout`, a removal needs a proposal.
    pub rollout: Option<RolloutPlan>,
    /// True when the caller has logged in, as the author of a proposal must.
    pub may_propose: bool,
    /// True when a rollout must be as careful as the default plan.
    #[serde(default)]
    pub enforce_plan: bool,
    /// True when the last change was an undo. Then the rules hold for going back too.
    #[serde(default)]
    pub undone: bool,
}

/// Which proposals to list.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ProposalsQuery {
    /// Only this namespace.
    pub namespace: Option<String>,
    /// Only this group.
    pub group: Option<String>,
    /// Only configurations with this name.
    pub name: Option<String>,
    /// Also those that were closed in the last 7 days.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub include_closed: bool,
    /// The page.
    #[serde(flatten)]
    pub paging: Paging,
}

/// One proposal.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ProposalQuery {
    /// One of its configurations.
    #[serde(flatten)]
    pub name: Name,
    /// Its id.
    pub id: U64,
}

/// The proposal to read.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ProposalLookup {
    /// Its configuration and id.
    #[serde(flatten)]
    pub proposal: ProposalQuery,
    /// Also if it was closed in the last 7 days.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub include_closed: bool,
}

/// A change to propose. Attributes that are left out stay as they are.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ProposalBody {
    /// The content, of at most 1 MiB. Required, except for a removal.
    pub content: Option<String>,
    /// True proposes to remove the configuration.
    #[serde(default)]
    pub remove: bool,
    /// The version that the author has seen; 0 to create the configuration. Required without `items`.
    pub base_version: Option<U64>,
    /// Why, in at most 1,000 characters.
    pub note: Option<String>,
    /// The format.
    #[serde(rename = "type")]
    pub kind: Option<ConfigurationType>,
    /// The description.
    pub description: Option<String>,
    /// The application.
    pub application: Option<String>,
    /// The tags for searches.
    #[serde(default, deserialize_with = "crate::short_list::optional")]
    #[cfg_attr(test, schemars(!default))]
    pub tags: Option<Vec<String>>,
    /// The approval starts a rollout with this plan. Without one, it does so only where a rule asks for it.
    /// When certainly nobody listens, it publishes at once.
    pub plan: Option<RolloutPlan>,
    /// A proposal for one of the same configurations that this one closes. One of another author needs the right to write.
    /// If it is closed already, it must not have been approved.
    pub replaces: Option<U64>,
    /// The files of a set, in place of the content, the base version and the attributes. The query names any of them.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::short_list::optional"
    )]
    #[cfg_attr(test, schemars(!default))]
    pub items: Option<Vec<ChangeItem>>,
}

impl ProposalBody {
    /// Proposes these files. One has the form that earlier releases know.
    pub fn of(items: Vec<ChangeItem>) -> Self {
        match <[ChangeItem; 1]>::try_from(items) {
            Ok([one]) => ProposalBody {
                content: one.content,
                remove: one.remove,
                base_version: Some(one.base_version),
                kind: one.kind,
                description: one.description,
                application: one.application,
                tags: one.tags,
                ..ProposalBody::default()
            },
            Err(items) => ProposalBody {
                items: Some(items),
                ..ProposalBody::default()
            },
        }
    }

    /// The files of a request about `name`.
    ///
    /// # Errors
    /// It has both forms, or neither.
    pub fn into_items(self, name: &Name) -> Result<Vec<ChangeItem>, ApiError> {
        let one = ChangeItem {
            content: self.content,
            remove: self.remove,
            kind: self.kind,
            description: self.description,
            application: self.application,
            tags: self.tags,
            ..ChangeItem::default()
        };
        one.or_items(name, self.base_version, self.items)
    }
}

/// What a proposal has beside its content. Null leaves an attribute as it is.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ProposalDetails {
    /// Why.
    pub note: Option<String>,
    /// The format.
    #[serde(rename = "type")]
    pub kind: Option<ConfigurationType>,
    /// The description.
    pub description: Option<String>,
    /// The application.
    pub application: Option<String>,
    /// The tags for searches.
    pub tags: Option<Vec<String>>,
    /// The rollout that the author wants.
    pub plan: Option<RolloutPlan>,
}

/// A proposal.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Proposal {
    /// Its id, which no other proposal of the cluster has.
    pub id: U64,
    /// Its configuration. Of a set: the one that the request names, or else the first one. `baseVersion`, `remove` and the
    /// attributes are about it.
    #[serde(flatten)]
    pub name: Name,
    /// Stands for all that is proposed. An approval must name it. Empty if the caller may not read all files.
    pub digest: String,
    /// Who has proposed it.
    pub author: String,
    /// When.
    pub created: Time,
    /// When it closes by itself. For a closed one: when it is removed.
    pub expires: Time,
    /// The version that the author has seen; 0 for none. The history may no longer have it.
    pub base_version: U64,
    /// True when one of its configurations has changed since. Then only a new proposal can be approved.
    pub outdated: bool,
    /// True when it removes the configuration.
    pub remove: bool,
    /// Note, attributes and plan.
    #[serde(flatten)]
    pub details: ProposalDetails,
    /// True when the caller may approve it.
    pub may_approve: bool,
    /// True when the caller may reject it.
    pub may_reject: bool,
    /// True when the caller is its author.
    pub may_withdraw: bool,
    /// How it has ended; absent while it is open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub closed: Option<ProposalEnd>,
    /// Of a set of several files: those that the caller may read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<ProposedFile>,
    /// The number of its files that the caller may not read; absent for none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hidden_files: Option<usize>,
}

impl Proposal {
    /// Its configurations, as far as the caller may read them.
    pub fn names(&self) -> Vec<Name> {
        match self.files.is_empty() {
            true => vec![self.name.clone()],
            false => self.files.iter().map(|file| file.name.clone()).collect(),
        }
    }
}

/// One file of a proposed set.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ProposedFile {
    /// The configuration.
    #[serde(flatten)]
    pub name: Name,
    /// The version that the author has seen; 0 for none.
    pub base_version: U64,
    /// True when it has changed since.
    pub outdated: bool,
    /// True when the proposal removes it.
    pub remove: bool,
}

/// How a proposal has ended.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ProposalEnd {
    /// What has become of it.
    pub outcome: ProposalOutcome,
    /// Who has closed it; null if it has expired.
    pub by: Option<String>,
    /// When.
    pub time: Time,
    /// What the reviewer has said.
    pub remark: Option<String>,
    /// What an approval has done.
    #[serde(flatten)]
    pub approved: Approved,
    /// The proposal that has replaced it.
    pub replaced_by: Option<U64>,
}

/// What has become of a proposal.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum ProposalOutcome {
    /// A second user has approved it.
    Approved,
    /// A reviewer has rejected it.
    Rejected,
    /// Its author has withdrawn it.
    Withdrawn,
    /// Another proposal has taken its place.
    Replaced,
    /// Nobody has reviewed it in time.
    Expired,
}

/// A proposal with its content.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ProposalWithContent {
    /// The proposal.
    #[serde(flatten)]
    pub proposal: Proposal,
    /// The content; null for a removal.
    pub content: Option<String>,
    /// The plan of the rollout that an approval would start now; absent if it would change the configuration at once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollout: Option<RolloutPlan>,
    /// The verbatim versions of secrets that the content names, such as `db.1`. Each can add keys that no reviewer sees.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub verbatim_secrets: Vec<String>,
}

/// The approval of a proposal.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ApprovalBody {
    /// The digest of the proposal that the caller has read.
    pub digest: String,
    /// A remark, in at most 1,000 characters.
    pub remark: Option<String>,
}

/// The rejection of a proposal.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RejectionBody {
    /// Why, in at most 1,000 characters.
    pub remark: Option<String>,
}

/// What an approval has done. Both are null after a removal.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct Approved {
    /// The version that is published.
    pub version: Option<U64>,
    /// The id of the rollout that has started.
    pub rollout: Option<U64>,
    /// The id of the set, if several files are published.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<U64>,
}
