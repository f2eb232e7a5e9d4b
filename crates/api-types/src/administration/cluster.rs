//! The nodes, their store, and what operators do with them.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Etag;
use crate::naming::Problem;
use crate::page::MissingMember;
use crate::scalars::{Time, U64};

/// One member.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AtNode {
    /// Its address, as `nodes` lists it. Without it, the node that gets the request.
    pub node: Option<String>,
}

/// A member of the cluster.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ClusterNode {
    /// Its address, as `host:port`.
    pub address: String,
    /// Its state, as the asked node sees it.
    pub state: NodeState,
    /// True when it serves clients.
    pub ready: bool,
    /// True for the node that responds.
    pub asked: bool,
    /// True for the leader of the store.
    pub leader: bool,
    /// True while operators keep clients away from it.
    pub drained: bool,
    /// The number of its gRPC connections, at the last probe; null if it is down or has never responded.
    pub connections: Option<usize>,
    /// When it has last responded to the asked node.
    pub last_seen: Option<Time>,
    /// Why the asked node cannot talk to it.
    pub trouble: Option<String>,
    /// What it says about itself; null for a member in `missing`.
    pub report: Option<NodeReport>,
    /// Its problems, as `overview` has them.
    #[serde(default)]
    pub problems: Option<Vec<Problem>>,
}

/// The state of a member.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum NodeState {
    /// It loads data, or has not responded yet.
    Starting,
    /// It serves.
    Up,
    /// It does not respond, or says that it is impaired.
    Suspicious,
    /// It is gone, or leaves.
    Down,
    /// Its member list and that of the others do not name each other.
    Isolated,
}

/// What a member says about itself.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct NodeReport {
    /// Its version.
    pub version: String,
    /// When its process has started.
    pub started_at: Time,
    /// The number of services that it holds.
    pub services: u64,
    /// The number of instances that it holds.
    pub instances: u64,
    /// True while it is cut off with the smaller part of the cluster.
    pub minority: bool,
    /// Present while its lists are unconfirmed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unconfirmed: Option<UnconfirmedLists>,
    /// What it does in the store.
    pub store_role: StoreRole,
    /// What is wrong with its store, in words.
    pub problems: Vec<String>,
}

/// The state of a node that serves without the data of a majority. It keeps instances that are silent, because their
/// clients may be at other members, and lacks what has changed there.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct UnconfirmedLists {
    /// When this has begun.
    pub since: Time,
    /// True after `unconfirmed_limit`: the node hides silent instances, unless a service would have none left.
    pub hides_silent: bool,
    /// The members whose data do not arrive.
    pub unheard: Vec<String>,
}

/// What a node does in the replicated store.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum StoreRole {
    /// It has no store, because `data_dir` is `none`.
    Off,
    /// It belongs to no group yet.
    Waiting,
    /// It receives data, and has no vote yet.
    Learner,
    /// It votes, and follows a leader.
    Follower,
    /// It wants to lead, but no quorum follows.
    Candidate,
    /// It orders all writes.
    Leader,
}

/// The replicated store, as one node sees it.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct StoreStatus {
    /// The node whose view this is.
    pub node: String,
    /// What this node does.
    pub role: StoreRole,
    /// The address of the leader.
    pub leader: Option<String>,
    /// The current term.
    pub term: U64,
    /// The index of the last entry in the log of this node.
    pub last: U64,
    /// The index of the last entry that this node has applied.
    pub applied: U64,
    /// True while this node lacks committed writes.
    pub behind: bool,
    /// The size of the log on disk.
    pub log_bytes: u64,
    /// The members of the group.
    pub members: Vec<StoreMember>,
    /// What is wrong, in words.
    pub problems: Vec<String>,
}

/// A member of the replicated store.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct StoreMember {
    /// The id of its data directory, in hexadecimal digits.
    pub id: String,
    /// Its last known address.
    pub address: String,
    /// False while it is still receiving data, or all seats are taken.
    pub votes: bool,
    /// The index up to which it holds the log. Only the leader knows it.
    pub position: Option<U64>,
    /// True when it has responded a moment ago.
    pub answers: bool,
    /// True when it responds, but makes no progress. Only the leader knows it.
    pub stalled: bool,
    /// Whether its replica has the same digests as that of this node. Absent for this node itself, and while they are not compared.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub equal: Option<bool>,
}

/// One member of the store.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct StoreMemberId {
    /// Its id, as `store` shows it.
    pub id: String,
}

/// Whether all members hold the same data.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Agreement {
    /// The result for instances, operator data and the stores together.
    pub verdict: AgreementVerdict,
    /// The result in words, with the nodes that cause it.
    pub reason: String,
    /// The members that were asked.
    pub nodes: Vec<ComparedNode>,
    /// What differs, at most 1,000 items.
    pub differences: Vec<DataDifference>,
    /// The members whose stores were not compared.
    pub missing: Vec<MissingMember>,
}

/// The result of a comparison of the members.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum AgreementVerdict {
    /// All serve, and hold the same data.
    Agree,
    /// Serving members hold different data.
    Differ,
    /// No difference was found, but not everything could be compared.
    Unknown,
}

/// A member in a comparison.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ComparedNode {
    /// Its address.
    pub address: String,
    /// True when it serves. Only such members are compared.
    pub ready: bool,
    /// Why it has not responded.
    pub error: Option<String>,
}

/// Data that differ between members.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct DataDifference {
    /// The service, namespace or switch, or the part of the store.
    pub subject: String,
    /// The member that wrote the data, or the store.
    pub origin: String,
    /// True when clients changed the data during the comparison.
    pub changing: bool,
    /// The digest of the data at each member, in hexadecimal digits.
    pub digests: BTreeMap<String, String>,
}

/// Rows that a member had to take from another, because its own differed.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Repair {
    /// When.
    pub time: Time,
    /// The member that has repaired its rows.
    pub node: String,
    /// The member that sent the right rows.
    pub from: String,
    /// The service, namespace or switch.
    pub subject: String,
    /// The number of rows that were taken.
    pub taken: u64,
    /// The number of rows that were removed.
    pub removed: u64,
}

/// A setting that operators change while the nodes run.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Switch {
    /// Its name.
    pub name: String,
    /// Its value at the asked node.
    pub value: String,
    /// Its value until somebody sets it.
    pub default: String,
    /// False for a switch that is kept only because tools for Nacos expect it.
    pub has_effect: bool,
    /// Stands for its value, as `ifMatch` of a write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub etag: Option<Etag>,
}

/// One switch.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SwitchName {
    /// Its name.
    pub name: String,
}

/// A new value for a switch.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SwitchValue {
    /// The value, such as `false` or `5000`.
    pub value: String,
}

/// The settings of a node.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct NodeSettings {
    /// Its address.
    pub node: String,
    /// All settings, by key.
    pub settings: Vec<NodeSetting>,
}

/// One setting.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct NodeSetting {
    /// Its key.
    pub key: String,
    /// Its value as the source gives it; null for a default, and for a secret.
    pub value: Option<String>,
    /// Its default, or the rule for it.
    pub default: String,
    /// The flag, variable or file that sets it; null when nothing does.
    pub source: Option<String>,
    /// True when its value is never shown.
    pub secret: bool,
    /// What it means.
    pub description: String,
}

/// What a node writes to its log.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct LogFilter {
    /// Its address.
    pub node: String,
    /// The setting `log_level`, followed by the levels that were set since the start.
    pub filter: String,
    /// Stands for the filter, as `ifMatch` of a write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub etag: Option<Etag>,
}

/// A new level for the log.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct LogLevelChange {
    /// The level.
    pub level: LogLevel,
    /// A module such as `rollcall_peer`. Without it, the whole program.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub module: Option<String>,
}

/// How much a log has.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum LogLevel {
    /// Nothing.
    Off,
    /// Errors.
    Error,
    /// Also warnings.
    Warn,
    /// Also what operators want to know.
    #[default]
    Info,
    /// Also what developers want to know.
    Debug,
    /// Everything.
    Trace,
}

/// Which clients of a node are to move: give `connection` or `keep`.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ClientMove {
    /// The id of one connection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connection: Option<String>,
    /// The number of connections that stay, at least 1. The newest move.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keep: Option<u32>,
    /// The member to move to. Without it, any that serves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
}

/// Clients that are asked to move. They do so within seconds.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct MovedClients {
    /// Their number.
    pub clients: usize,
    /// The members that have not been told.
    pub missing: Vec<MissingMember>,
}
