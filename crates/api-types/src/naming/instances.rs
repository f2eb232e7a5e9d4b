//! Instances, and changes of them.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::naming::borrowed::{ServiceFallback, ServiceLending};
use crate::naming::overrides::{OverrideInfo, OverrideTerm};
use crate::naming::selector::ServiceSelector;
use crate::{Conditional, Etag, May, MissingMember, Name, Paging, Span, Time};

/// Filters of the list of instances.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct InstancesQuery {
    /// The services.
    #[serde(flatten)]
    pub services: ServiceSelector,
    /// Only instances at this IP address or host name, or in this network, such as `10.0.0.0/24`.
    pub ip: Option<String>,
    /// Only instances with this port.
    pub port: Option<u16>,
    /// Only instances of this cluster.
    pub cluster: Option<String>,
    /// Only instances in one of these states.
    #[serde(default)]
    pub state: Vec<InstanceStatus>,
    /// Only instances whose effective metadata have all of these: `key=value`, or `key` for any value.
    #[serde(default)]
    pub metadata: Vec<String>,
    /// Only instances whose `ip:port`, cluster, or a `key=value` of whose metadata contains this text, in any case.
    pub text: Option<String>,
    /// The page.
    #[serde(flatten)]
    pub paging: Paging,
}

/// Names one instance.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct InstanceQuery {
    /// The service.
    #[serde(flatten)]
    pub service: Name,
    /// The IP address or host name, as registered.
    pub ip: String,
    /// The port.
    pub port: u16,
    /// The cluster. Without it, `DEFAULT`, or else the only cluster with this address.
    pub cluster: Option<String>,
}

/// Service, address and cluster of an instance.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct InstanceKey {
    /// The service.
    #[serde(flatten)]
    pub service: Name,
    /// The IP address or host name, as registered.
    pub ip: String,
    /// The port.
    pub port: u16,
    /// The cluster.
    pub cluster: String,
}

/// What clients get of an instance. Of two states that fit, the later one counts.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum InstanceStatus {
    /// It is listed as healthy.
    Healthy,
    /// It is listed as unhealthy.
    Unhealthy,
    /// It is hidden, because its publisher or an operator has disabled it.
    Disabled,
    /// It is hidden by a quarantine.
    Quarantined,
}

/// An instance.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct InstanceInfo {
    /// Service, address and cluster.
    #[serde(flatten)]
    pub key: InstanceKey,
    /// What clients get of it.
    pub state: InstanceStatus,
    /// Its health, also while it is hidden.
    pub healthy: bool,
    /// When it came into this state; with `sinceIsUnknown`, its last registration.
    pub since: Time,
    /// True when it came into this state before the start of this node, at a time that only `why` can tell.
    #[serde(
        default,
        rename = "sinceIsUnknown",
        skip_serializing_if = "std::ops::Not::not"
    )]
    pub since_is_unknown: bool,
    /// True for an instance in the replicated store, or in that of Nacos.
    pub persistent: bool,
    /// True when it is registered at Nacos, and the bridge copies it.
    #[serde(default)]
    pub mirrored: bool,
    /// The values from its publisher.
    pub registered: InstanceAttributes,
    /// The values after overrides.
    pub effective: InstanceAttributes,
    /// Who has registered it. The values of the first one count.
    pub publishers: Vec<InstancePublisher>,
    /// Its overrides and quarantines.
    pub overrides: Vec<OverrideInfo>,
    /// What the caller may do.
    pub may: May,
    /// Stands for its registered values and its overrides, as `ifMatch` of a write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub etag: Option<Etag>,
}

/// The values of an instance that operators can override.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct InstanceAttributes {
    /// Its share of the traffic.
    pub weight: f64,
    /// False hides it from clients.
    pub enabled: bool,
    /// Its metadata.
    pub metadata: BTreeMap<String, String>,
}

/// Who has registered an instance.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct InstancePublisher {
    /// What keeps the instance registered.
    pub kind: PublisherKind,
    /// The member that has the connection, or has taken the last write. Null for the store.
    pub node: Option<String>,
    /// True when that member is lost. The instance stays for a while, so that its client can register elsewhere.
    pub orphan: bool,
    /// The last registration. With heartbeats, also the last change of health.
    pub registered_at: Time,
}

/// What keeps an instance registered.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum PublisherKind {
    /// A gRPC connection.
    Connection,
    /// Heartbeats over HTTP.
    Heartbeat,
    /// The replicated store.
    Store,
    /// The bridge, as long as Nacos lists the instance.
    Mirror,
}

/// A persistent instance to register.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct NewInstance {
    /// The IP address or host name.
    pub ip: String,
    /// The port.
    pub port: u16,
    /// The cluster; by default `DEFAULT`.
    pub cluster: Option<String>,
    /// Its share of the traffic; by default 1.
    #[cfg_attr(test, schemars(range(min = 0, max = 10_000)))]
    pub weight: Option<f64>,
    /// False hides it from clients; by default true.
    pub enabled: Option<bool>,
    /// Its metadata.
    #[serde(default)]
    pub metadata: BTreeMap<String, String>,
}

/// Selects instances. A part that is left out matches all.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct InstanceSelector {
    /// The services.
    #[serde(flatten)]
    pub services: ServiceSelector,
    /// The IP address or host name; no network. Required unless the query has `metadata`, or the body `instances`.
    pub ip: Option<String>,
    /// The port.
    pub port: Option<u16>,
    /// The cluster.
    pub cluster: Option<String>,
    /// Only instances that are registered now, and whose effective metadata have all of these: `key=value`, or `key` for any value.
    #[serde(default)]
    pub metadata: Vec<String>,
}

/// What to do with instances.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum InstanceAction {
    /// Hides them from clients. Unlike `quarantine`, this also ends when an instance deregisters, or has been gone for a day.
    Disable,
    /// Shows them again: ends `disable` and `quarantine`, and overrides a publisher that has disabled its instance, until that enables it.
    #[default]
    Enable,
    /// Hides them from clients, however often they register again. For operators.
    Quarantine,
    /// Overrides their weight with `weight`.
    Weight,
    /// Returns to the registered weight.
    ResetWeight,
    /// Lays `metadata` over the registered metadata, and takes `removeKeys` out of the override.
    Metadata,
    /// Returns to the registered metadata.
    ResetMetadata,
}

/// A change of instances.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct InstanceChange {
    /// What to do.
    pub action: InstanceAction,
    /// For `weight`: the share of the traffic.
    #[cfg_attr(test, schemars(range(min = 0, max = 10_000)))]
    pub weight: Option<f64>,
    /// For `metadata`: the pairs to set.
    #[serde(default)]
    pub metadata: BTreeMap<String, String>,
    /// For `metadata`: keys that the override shall no longer have. Registered pairs stay.
    #[serde(default)]
    pub remove_keys: Vec<String>,
    /// For `disable`, `quarantine`, `weight` and `metadata`: the registered value returns after this time, from 1s to
    /// 365d. Without it, the override stays until somebody ends it.
    pub duration: Option<Span>,
    /// Why, for colleagues; at most 256 bytes.
    pub reason: Option<String>,
    /// What an instance keeps of the override that this one replaces. Where there is none, `duration` and `reason` count.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keep: Vec<OverrideTerm>,
    /// For `disable` and `quarantine`: also replaces one that would last longer. Without this, that one stays.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub shorten: bool,
    /// Of the instances that the query selects, only these. If the `ifMatch` of one fails, none changes.
    #[serde(default)]
    pub instances: Vec<Conditional<InstanceKey>>,
    /// Changes nothing, and says which instances would be touched.
    #[serde(default)]
    pub dry_run: bool,
}

/// The instances that a change has touched.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct TouchedInstances {
    /// How many have matched: at least 1, at most 10,000.
    pub touched: usize,
    /// Which ones.
    pub instances: Vec<InstanceKey>,
    /// When the override ends by itself; with several ends, the last one.
    pub until: Option<Time>,
    /// For each service of these instances, how many clients can call afterwards.
    #[serde(default)]
    pub remaining: Vec<RemainingInstances>,
    /// The overrides that stay as they are, because they last longer than the action would.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept: Vec<OverrideInfo>,
    /// The members that have not confirmed the change within a second. They get it when they are back.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<MissingMember>,
    /// For `disable`, `quarantine` and the weight 0: the services that are left with so few instances that they fall back.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fallbacks: Vec<ServiceFallback>,
    /// For the same changes: the sources of fallback rules that are left without a usable instance, as they were before; 100 at most.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lending: Vec<ServiceLending>,
}

/// The usable instances of a service: those that are healthy, are not hidden, and have a weight above 0. Borrowed ones do not count.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct RemainingInstances {
    /// The service.
    pub service: Name,
    /// Their number before the change.
    pub before: usize,
    /// Their number after it.
    pub usable: usize,
}
