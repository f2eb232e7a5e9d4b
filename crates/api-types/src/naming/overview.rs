//! The state of the whole cluster at a glance.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::naming::services::InstanceCounts;
use crate::{MissingMember, Name, Time};

/// What the overview covers.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct OverviewQuery {
    /// Counts and problems of services and configurations in this namespace only. The series cover all.
    pub namespace: Option<String>,
    /// The length of the series, by default 1,440. 0 leaves them out.
    #[schemars(range(max = 1440))]
    pub minutes: Option<u16>,
}

/// Counts, problems and the last 24 hours.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Overview {
    /// How much there is of what the caller may read.
    pub counts: OverviewCounts,
    /// What needs attention, the most urgent kind first; at most 100 of each kind. Up to 100 lost services that nobody waits
    /// for follow.
    pub problems: Vec<Problem>,
    /// The number of all problems.
    pub problems_total: usize,
    /// The last minutes. Null for a caller who may not read the state of the cluster.
    pub series: Option<OverviewSeries>,
    /// The members whose clients are not counted.
    pub missing: Vec<MissingMember>,
}

/// How much there is of what the caller may read.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct OverviewCounts {
    /// Services.
    pub services: usize,
    /// Instances.
    pub instances: InstanceCounts,
    /// The items of `overrides`.
    pub overrides: usize,
    /// The items of `clients`.
    pub clients: usize,
    /// The items of `subscribers`.
    pub subscriptions: usize,
    /// Configurations.
    pub configurations: usize,
    /// Members. Null for a caller who may not read the state of the cluster.
    pub nodes: Option<usize>,
    /// Members that serve.
    pub nodes_up: Option<usize>,
}

/// Something that needs attention.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct Problem {
    /// What is wrong.
    pub kind: ProblemKind,
    /// The service, or for `listenersBehind`, `rolloutPaused` and `secretsDenied` the configuration.
    pub subject: Option<Name>,
    /// The member.
    pub node: Option<String>,
    /// Since when, if that is known.
    pub since: Option<Time>,
    /// The number of instances, subscribers or listeners.
    pub count: Option<usize>,
    /// True with `noHealthyInstance` when no service of this name is registered. Then `count` is the number of
    /// subscribers that wait for it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unregistered: bool,
    /// More about `noHealthyInstance`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<ProblemDetail>,
}

/// What is special about a service without a usable instance.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum ProblemDetail {
    /// Its last instance went without a deregistration. It stays a problem for a day, or until it is dismissed.
    Lost,
    /// It has healthy instances, but each has the weight 0.
    Weightless,
    /// Its protection threshold is reached, so clients call unhealthy instances.
    Protected,
    /// A detail of a later version.
    #[serde(other)]
    #[cfg_attr(test, schemars(skip))]
    Other,
}

/// A kind of problem.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum ProblemKind {
    /// The member is cut off from most others.
    Minority,
    /// The replicated store has no leader, so it takes no writes.
    NoLeader,
    /// The member does not serve, or does not respond.
    NodeAway,
    /// The member is short of memory.
    MemoryShort,
    /// The member lacks the data of a majority, so its lists may have dead instances, and lack new ones.
    UnconfirmedLists,
    /// With `awaits_import`, the import is not declared complete. Reads of missing configurations get 503.
    AwaitsImport,
    /// The bridge cannot reach Nacos, or Nacos refuses its login. Configurations cannot be published.
    BridgeFailing,
    /// The bridge holds back or refuses removals or changes, and an operator must decide. `count` is their number.
    BridgeIncomplete,
    /// No instance of the service is healthy, visible and of a weight above 0, although it has instances or subscribers,
    /// or has lost its last instance.
    NoHealthyInstance,
    /// Clients still get the last list of the service, because of a guard.
    KeptList,
    /// Subscribers of the service do not acknowledge pushes.
    PushesFailing,
    /// Listeners lack the current content of the configuration.
    ListenersBehind,
    /// The rollout of the configuration has paused by itself, and waits for a person.
    RolloutPaused,
    /// Listeners lack the permission for the secrets in the configuration. They get no change, and fail at their next start.
    SecretsDenied,
    /// The member lacks the key of `count` versions of secrets, and refuses the contents that name them.
    SecretsUndecryptable,
    /// A kind of a later version.
    #[serde(other)]
    #[cfg_attr(test, schemars(skip))]
    Other,
}

/// Values by minute, for the whole cluster. Members keep them in memory, so a restart loses the share of that member.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct OverviewSeries {
    /// The start of the first minute. The last minute is the current one.
    pub start: Time,
    /// The series. All have the same length.
    pub lines: Vec<SeriesLine>,
}

/// One series.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct SeriesLine {
    /// What it counts.
    pub name: SeriesName,
    /// One value a minute; null when no member knows it.
    pub values: Vec<Option<u32>>,
}

/// What a series counts.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum SeriesName {
    /// Services.
    Services,
    /// Instances.
    Instances,
    /// Unhealthy instances.
    UnhealthyInstances,
    /// Disabled and quarantined instances.
    HiddenInstances,
    /// Configurations.
    Configurations,
    /// Members that serve.
    NodesUp,
    /// gRPC connections.
    Connections,
    /// Subscriptions to services.
    Subscriptions,
    /// Listeners to configurations.
    Listeners,
    /// Pushes of lists in this minute.
    Pushes,
    /// Failed pushes in this minute.
    FailedPushes,
    /// Writes to the replicated store in this minute.
    StoreWrites,
    /// Memory of all members, in MiB.
    MemoryMib,
}
