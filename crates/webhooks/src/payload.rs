//! The JSON of events. Receivers read it and the store keeps it, so add only optional fields.

use rollcall_api_types::events::{Cause, EventAuthor, EventKind};
use rollcall_api_types::webhooks::WebhookEventType;
use rollcall_api_types::{Time, U64};
use rollcall_core::Instance;
use serde::{Deserialize, Serialize};

use crate::state::State;

/// Largest number of changes of instances in one event.
pub const MAX_CHANGES: usize = 10;
/// Largest size of the addresses or names in one event, in bytes. With all other fields, an event stays below 20 KB.
const MAX_LIST_BYTES: usize = 4096;

/// One event.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Payload {
    /// The fields `type` and `data`.
    #[serde(flatten)]
    pub event: Event,
    /// When it happened.
    pub timestamp: Time,
    /// The name of the cluster.
    pub cluster: String,
}

/// What has happened. The variants are described at [`WebhookEventType`].
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(tag = "type", content = "data")]
#[allow(missing_docs)]
pub enum Event {
    #[serde(rename = "service.changed")]
    ServiceChanged(ServiceData),
    #[serde(rename = "service.empty")]
    ServiceEmpty(ServiceData),
    #[serde(rename = "service.recovered")]
    ServiceRecovered(ServiceData),
    #[serde(rename = "config.changed")]
    ConfigChanged(ConfigData),
    #[serde(rename = "config.removed")]
    ConfigRemoved(ConfigData),
    #[serde(rename = "member.down")]
    MemberDown(MemberData),
    #[serde(rename = "member.up")]
    MemberUp(MemberData),
    #[serde(rename = "proposal.opened")]
    ProposalOpened(NoticeData),
    #[serde(rename = "proposal.closed")]
    ProposalClosed(NoticeData),
    #[serde(rename = "rollout.advanced")]
    RolloutAdvanced(NoticeData),
    #[serde(rename = "rollout.paused")]
    RolloutPaused(NoticeData),
    #[serde(rename = "rollout.promoted")]
    RolloutPromoted(NoticeData),
    #[serde(rename = "rollout.stopped")]
    RolloutStopped(NoticeData),
    #[serde(rename = "rollout.alarm")]
    RolloutAlarm(NoticeData),
    /// So many events will never arrive.
    #[serde(rename = "events.dropped")]
    Dropped { count: u64 },
    /// An administrator tests the webhook with this name.
    #[serde(rename = "webhook.test")]
    Test { webhook: String },
}

impl Event {
    /// The event about a service with this type.
    pub fn of_service(kind: WebhookEventType, data: ServiceData) -> Self {
        match kind {
            WebhookEventType::ServiceEmpty => Event::ServiceEmpty(data),
            WebhookEventType::ServiceRecovered => Event::ServiceRecovered(data),
            _ => Event::ServiceChanged(data),
        }
    }

    /// The value of `type`.
    pub fn type_name(&self) -> &'static str {
        match self {
            Event::ServiceChanged(_) => "service.changed",
            Event::ServiceEmpty(_) => "service.empty",
            Event::ServiceRecovered(_) => "service.recovered",
            Event::ConfigChanged(_) => "config.changed",
            Event::ConfigRemoved(_) => "config.removed",
            Event::MemberDown(_) => "member.down",
            Event::MemberUp(_) => "member.up",
            Event::ProposalOpened(_) => "proposal.opened",
            Event::ProposalClosed(_) => "proposal.closed",
            Event::RolloutAdvanced(_) => "rollout.advanced",
            Event::RolloutPaused(_) => "rollout.paused",
            Event::RolloutPromoted(_) => "rollout.promoted",
            Event::RolloutStopped(_) => "rollout.stopped",
            Event::RolloutAlarm(_) => "rollout.alarm",
            Event::Dropped { .. } => "events.dropped",
            Event::Test { .. } => "webhook.test",
        }
    }
}

/// Why something has happened, as in the journal.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Why {
    /// The cause.
    pub cause: Cause,
    /// The sender of the request that caused it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<EventAuthor>,
    /// What the author has said about it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

impl Default for Why {
    fn default() -> Self {
        Why {
            cause: Cause::Unknown,
            by: None,
            reason: None,
        }
    }
}

/// Numbers of the instances of a service.
#[derive(Clone, Copy, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Counts {
    /// All but those in quarantine.
    pub instances: u32,
    /// Those that are healthy and enabled.
    pub usable: u32,
}

impl From<State> for Counts {
    fn from(state: State) -> Self {
        Counts {
            instances: state.n_instances,
            usable: state.n_usable,
        }
    }
}

/// A service with its new state.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct ServiceData {
    /// The id of the namespace.
    pub namespace: String,
    /// The group.
    pub group: String,
    /// The name.
    pub name: String,
    /// Its instances when it was reported last.
    pub before: Counts,
    /// Its instances now.
    pub after: Counts,
    /// The first usable instances, from [`addresses`].
    pub addresses: Vec<String>,
    /// The last changes of its instances, the newest first.
    pub changes: Vec<InstanceChange>,
    /// Why the last of them has happened.
    #[serde(flatten)]
    pub why: Why,
}

/// What the journal has about one instance.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct InstanceChange {
    /// When it happened.
    pub time: Time,
    /// What happened.
    pub kind: EventKind,
    /// The instance, as `ip:port`.
    pub address: String,
    /// Why.
    pub cause: Cause,
}

/// A change of a configuration. Never has its content.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct ConfigData {
    /// The id of the namespace.
    pub namespace: String,
    /// The group.
    pub group: String,
    /// The data id.
    pub name: String,
    /// For a gray release: `beta`, or `tag:` and the tag.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gray: Option<String>,
    /// The release before; null for a new one.
    pub before: Option<ConfigVersion>,
    /// The release afterwards; null for a removal.
    pub after: Option<ConfigVersion>,
    /// The id of its set, if that has several files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<U64>,
    /// Who has made the change, and why.
    #[serde(flatten)]
    pub why: Why,
}

/// Names the content of a configuration.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct ConfigVersion {
    /// The version.
    pub version: U64,
    /// The MD5 of the content; null if the history has lost it.
    pub md5: Option<String>,
}

/// What has become of a proposal or a rollout. Never has its content.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct NoticeData {
    /// The id of the namespace.
    pub namespace: String,
    /// The group.
    pub group: String,
    /// The data id; of a set, that of its first file.
    pub name: String,
    /// Of a set of several files: their data ids, from [`names`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<String>,
    /// The proposal or the rollout.
    pub id: U64,
    /// Who has done it; absent when the cluster has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<EventAuthor>,
    /// One line in English.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The fields of its type.
    #[serde(flatten)]
    pub details: serde_json::Map<String, serde_json::Value>,
}

/// A member of the cluster.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct MemberData {
    /// Its address, as `host:port`.
    pub address: String,
    /// Why it is down or up.
    #[serde(flatten)]
    pub why: Why,
}

/// An instance as `ip:port`.
pub fn address(ip: &str, port: u16) -> String {
    match ip.contains(':') && !ip.starts_with('[') {
        true => format!("[{ip}]:{port}"),
        false => format!("{ip}:{port}"),
    }
}

/// The addresses of the usable instances, as many as fit into an event.
pub fn addresses<'a>(instances: impl IntoIterator<Item = &'a Instance>) -> Vec<String> {
    let usable = instances.into_iter().filter(|instance| instance.is_usable());
    names(usable.map(|instance| address(&instance.ip, instance.port)))
}

/// The first names, as many as fit into an event.
pub fn names(all: impl Iterator<Item = String>) -> Vec<String> {
    let mut n_bytes = 0;
    all.take_while(|name| {
        n_bytes += name.len() + "\"\",".len();
        n_bytes <= MAX_LIST_BYTES
    })
    .collect()
}
