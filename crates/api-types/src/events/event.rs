//! One event: what has changed, when, why and by whom.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Span, Time, U64};

/// One change that readers see.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Event {
    /// Names the event. Ids sort like times.
    pub id: String,
    /// When it happened.
    pub time: Time,
    /// What happened.
    pub kind: EventKind,
    /// To what it happened.
    pub subject: EventSubject,
    /// Why it happened.
    pub cause: Cause,
    /// The sender of the request that caused it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<EventAuthor>,
    /// What the author has said about it: the reason of an override, or the note of a configuration. Some causes have their detail here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The member at which it happened: the one with the connection, the one that applied the write, or for `nodeLost`
    /// the lost one. Null when that is not known, as for configurations.
    pub node: Option<String>,
    /// The values before; absent for something new.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<EventValues>,
    /// The values afterwards; absent for something that has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<EventValues>,
    /// The number of changes that the event stands for. Above 1, the subject has flapped, and this is its last change.
    pub repetitions: u32,
    /// When the first of these changes happened; present if there are several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_time: Option<Time>,
    /// For a configuration that has changed together with others: the id of their set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<U64>,
}

// The files of the journal have the position of each kind, so a new one goes right before `Other`.
/// What has happened.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum EventKind {
    /// An instance was registered.
    Up,
    /// An instance was removed.
    Down,
    /// An instance has become healthy.
    Healthy,
    /// An instance has become unhealthy.
    Unhealthy,
    /// Weight, metadata, `enabled` or quarantine of an instance have changed.
    Changed,
    /// A service has lost its last instance that is healthy, enabled, not in quarantine, and has a weight above 0.
    ServiceEmpty,
    /// Such a service has a usable instance again.
    ServiceRecovered,
    /// An override, a quarantine, a guard or the drain of a namespace was set, changed or ended.
    Override,
    /// A configuration, or a gray release of it, was published or removed.
    Configuration,
    /// A member responds again.
    MemberUp,
    /// A member has stopped, died or is out of reach.
    MemberDown,
    /// A member was added to the member list.
    MemberJoined,
    /// A member was removed from the member list.
    MemberLeft,
    /// A proposal waits for a review.
    ProposalOpened,
    /// A proposal has ended.
    ProposalClosed,
    /// A rollout has started, begun another step, or was resumed.
    RolloutAdvanced,
    /// A rollout waits for a person.
    RolloutPaused,
    /// A rollout has published its content for everybody.
    RolloutPromoted,
    /// A rollout was withdrawn, aborted or superseded.
    RolloutStopped,
    /// A bad sign has come after the promotion of a rollout.
    RolloutAlarm,
    /// A kind of a later version.
    #[serde(other)]
    #[schemars(skip)]
    Other,
}

impl EventKind {
    /// All kinds of this version.
    pub const ALL: [EventKind; 20] = [
        EventKind::Up,
        EventKind::Down,
        EventKind::Healthy,
        EventKind::Unhealthy,
        EventKind::Changed,
        EventKind::ServiceEmpty,
        EventKind::ServiceRecovered,
        EventKind::Override,
        EventKind::Configuration,
        EventKind::MemberUp,
        EventKind::MemberDown,
        EventKind::MemberJoined,
        EventKind::MemberLeft,
        EventKind::ProposalOpened,
        EventKind::ProposalClosed,
        EventKind::RolloutAdvanced,
        EventKind::RolloutPaused,
        EventKind::RolloutPromoted,
        EventKind::RolloutStopped,
        EventKind::RolloutAlarm,
    ];
}

/// Why something has happened.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum Cause {
    /// A client has registered the instance, or a member has come up.
    Registered,
    /// A request of the Nacos API has deregistered the instance.
    Deregistered,
    /// The connection of the client was closed: its process has ended, or something between has dropped it.
    ConnectionClosed,
    /// The client did not respond on its connection: its process hangs, or its machine or network is gone.
    ConnectionSilent,
    /// The heartbeats of the instance have stopped.
    BeatsStopped,
    /// The heartbeats of the instance have come back.
    BeatsResumed,
    /// The member with the connection was lost, and the client has not registered at another one in time.
    NodeLost,
    /// The health check of a persistent instance has had another result.
    Probe,
    /// An operator or an author has asked for it.
    Operator,
    /// Members have repaired a difference between their data, for example after a network partition.
    Repair,
    /// The time of an override is over.
    Expired,
    /// The member has ended the connection to protect itself, and its log has the reason.
    CutOff,
    /// The client has registered another instance in its place. `reason` has that address.
    Replaced,
    /// The user with whom the client had logged in was locked. `reason` names the account.
    AccountLocked,
    /// The user or the machine token with which the client had logged in was removed. `reason` names the account.
    AccountRemoved,
    /// The member has asked the client to move, and the client has closed its connection and not registered again.
    MoveFailed,
    /// Heartbeats still come, but are refused. Only `why` tells this from `beatsStopped`.
    BeatsRefused,
    /// Nacos has listed, changed or dropped the instance, and the bridge has followed.
    Mirrored,
    /// The bridge has ended while the instance was still registered at Nacos.
    BridgeEnded,
    /// The machine token with which the client had logged in has expired. `reason` names it.
    TokenExpired,
    /// It happened at a member of an earlier version, or while no member recorded events.
    #[serde(other)]
    Unknown,
}

/// The sender of a request.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct EventAuthor {
    /// The user or the token; absent without a login.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The IP address from which the request came.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ip: Option<String>,
}

/// What an event is about.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(tag = "type", rename_all = "camelCase")]
pub enum EventSubject {
    /// An instance, or its override or quarantine.
    Instance {
        /// The id of the namespace.
        namespace: String,
        /// The group.
        group: String,
        /// The name of the service.
        name: String,
        /// The IP address or host name.
        ip: String,
        /// The port.
        port: u16,
        /// The cluster; null for a quarantine in all clusters.
        cluster: Option<String>,
    },
    /// A service, or its guard.
    Service {
        /// The id of the namespace.
        namespace: String,
        /// The group.
        group: String,
        /// The name.
        name: String,
    },
    /// The guard of all services of a namespace, or its drain.
    Namespace {
        /// The id of the namespace.
        namespace: String,
    },
    /// A configuration.
    Configuration {
        /// The id of the namespace.
        namespace: String,
        /// The group.
        group: String,
        /// The data id.
        name: String,
        /// For a gray release: `beta`, or `tag:` and the tag.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        gray: Option<String>,
    },
    /// A member of the cluster.
    Member {
        /// Its address, as `host:port`.
        address: String,
    },
    /// A subject of a later version.
    #[serde(other)]
    #[cfg_attr(test, schemars(skip))]
    Other,
}

/// The values of a subject before or after an event. Each kind of subject has some of them.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct EventValues {
    /// Of an instance.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub healthy: Option<bool>,
    /// Of an instance as readers get it, or of an override.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,
    /// Of an instance as readers get it, or of an override.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub weight: Option<f64>,
    /// Of an instance. Always true for a quarantine itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quarantined: Option<bool>,
    /// Of an instance.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub persistent: Option<bool>,
    /// Of a changed instance or of an override: the pairs that differ between `before` and `after`, 16 at most. Long keys
    /// and values are cut.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<BTreeMap<String, String>>,
    /// Of a quarantine that ends by itself, or of a drain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Time>,
    /// Of a guard: for how long readers keep the last list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guard: Option<Span>,
    /// Of a configuration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<U64>,
    /// Of a configuration: the MD5 of its content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub md5: Option<String>,
    /// Of a closed proposal: its `outcome`, such as `rejected`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outcome: Option<String>,
    /// Of a rollout: its `state`, such as `withdrawn`. Of the drain of a namespace: `drained`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state: Option<String>,
    /// Of a rollout: its step, from 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub step: Option<u32>,
    /// Of a rollout: the `cause` of its finding, such as `unhealthy`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// Of a rollout: what that finding is about, such as an address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
}
